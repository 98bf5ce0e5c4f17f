# Finds LuaJIT (Debian's libluajit-5.1-dev), which runs the program's scripts. Target: LUAJIT::luajit
include(FindPackageHandleStandardArgs)
find_path(LUAJIT_INCLUDE_DIR NAMES luajit.h PATH_SUFFIXES luajit-2.1)
find_library(LUAJIT_LIBRARY NAMES luajit-5.1)
find_package_handle_standard_args(LUAJIT REQUIRED_VARS LUAJIT_LIBRARY LUAJIT_INCLUDE_DIR)
if(LUAJIT_FOUND AND NOT TARGET LUAJIT::luajit)
  add_library(LUAJIT::luajit UNKNOWN IMPORTED)
  set_target_properties(LUAJIT::luajit PROPERTIES IMPORTED_LOCATION "${LUAJIT_LIBRARY}"
                                                  INTERFACE_INCLUDE_DIRECTORIES "${LUAJIT_INCLUDE_DIR}")
endif()
mark_as_advanced(LUAJIT_INCLUDE_DIR LUAJIT_LIBRARY)
