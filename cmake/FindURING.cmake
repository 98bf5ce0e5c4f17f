# Finds liburing (Debian's liburing-dev): one system call for many sockets. Target: URING::uring
include(FindPackageHandleStandardArgs)
find_path(URING_INCLUDE_DIR NAMES liburing.h)
find_library(URING_LIBRARY NAMES uring)
find_package_handle_standard_args(URING REQUIRED_VARS URING_LIBRARY URING_INCLUDE_DIR)
if(URING_FOUND AND NOT TARGET URING::uring)
  add_library(URING::uring UNKNOWN IMPORTED)
  set_target_properties(URING::uring PROPERTIES IMPORTED_LOCATION "${URING_LIBRARY}"
                                                INTERFACE_INCLUDE_DIRECTORIES "${URING_INCLUDE_DIR}")
endif()
mark_as_advanced(URING_INCLUDE_DIR URING_LIBRARY)
