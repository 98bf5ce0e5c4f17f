# What `cmake --install` puts where, in three components:
#   library  headers, archive, CMake package `troupe` (targets troupe::troupe and troupe::http), pkg-config module `troupe`
#   stage    the same for tests of state machines: target troupe::stage, pkg-config module `troupe-stage`
#   program  bin/troupe
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

# strip_installed(component directory target): takes out of what was just installed what only a debugger reads. `--strip` of
# `cmake --install` does it to programs only.
function(strip_installed component directory target)
  if(TROUPE_INSTALL_DEBUG_INFORMATION OR NOT CMAKE_STRIP)
    return()
  endif()
  if(NOT IS_ABSOLUTE "${directory}")
    set(directory "\${CMAKE_INSTALL_PREFIX}/${directory}")
  endif()
  set(file "\$ENV{DESTDIR}${directory}/$<TARGET_FILE_NAME:${target}>")
  # With its time kept, the next installation finds it up to date.
  install(CODE "execute_process(COMMAND \"${CMAKE_STRIP}\" --strip-unneeded --preserve-dates \"${file}\"
                                COMMAND_ERROR_IS_FATAL ANY)" COMPONENT ${component})
endfunction()

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/troupe)
install(TARGETS troupe_library EXPORT troupe_targets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library
        INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
strip_installed(library ${CMAKE_INSTALL_LIBDIR} troupe_library)
install(EXPORT troupe_targets NAMESPACE troupe:: FILE troupe_targets.cmake DESTINATION ${package_dir} COMPONENT library)

install(TARGETS troupe_stage_library EXPORT troupe_stage_targets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT stage)
strip_installed(stage ${CMAKE_INSTALL_LIBDIR} troupe_stage_library)
install(EXPORT troupe_stage_targets NAMESPACE troupe:: FILE troupe_stage_targets.cmake DESTINATION ${package_dir}
        COMPONENT stage)

if(TARGET troupe_http_library)
  install(TARGETS troupe_http_library EXPORT troupe_targets ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library)
  strip_installed(library ${CMAKE_INSTALL_LIBDIR} troupe_http_library)
endif()

set(stage_headers history.hpp linearizability.hpp scripted_cluster.hpp stage.hpp workload.hpp)
set(headers ${CMAKE_INSTALL_INCLUDEDIR}/troupe)
file(GLOB library_headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/troupe/*.hpp)
list(TRANSFORM stage_headers PREPEND ${PROJECT_SOURCE_DIR}/include/troupe/)
list(REMOVE_ITEM library_headers ${stage_headers})
install(FILES ${library_headers} DESTINATION ${headers} COMPONENT library)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/troupe/detail DESTINATION ${headers} COMPONENT library
        FILES_MATCHING PATTERN "*.hpp")
install(FILES ${stage_headers} DESTINATION ${headers} COMPONENT stage)

# The archives need the ABI that they were compiled with: spdlog's changes with its minor version, fmt's with its major.
if(spdlog_VERSION MATCHES "^([0-9]+)\\.([0-9]+)")
  math(EXPR next "${CMAKE_MATCH_2} + 1")
  set(spdlog_from ${CMAKE_MATCH_0})
  set(spdlog_below ${CMAKE_MATCH_1}.${next})
endif()
if(fmt_VERSION MATCHES "^([0-9]+)\\.[0-9]+")
  math(EXPR fmt_below "${CMAKE_MATCH_1} + 1")
  set(fmt_from ${CMAKE_MATCH_0})
endif()
set(abi_dependencies)
set(abi_modules)
foreach(name spdlog fmt)
  if(${name}_from) # A project that takes Troupe in may bring its own, without a version.
    string(APPEND abi_dependencies "find_dependency(${name} ${${name}_from}...<${${name}_below})\n")
    string(APPEND abi_modules ", ${name} >= ${${name}_from}, ${name} < ${${name}_below}")
  endif()
endforeach()

configure_package_config_file(${CMAKE_CURRENT_LIST_DIR}/troupe-config.cmake.in
                              ${PROJECT_BINARY_DIR}/package/troupe-config.cmake INSTALL_DESTINATION ${package_dir})
# Programs written for the last release still build: tests/release/released checks that.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/package/troupe-config-version.cmake
                                 COMPATIBILITY SameMajorVersion)
install(FILES ${PROJECT_BINARY_DIR}/package/troupe-config.cmake
              ${PROJECT_BINARY_DIR}/package/troupe-config-version.cmake
              ${CMAKE_CURRENT_LIST_DIR}/FindCAF.cmake ${CMAKE_CURRENT_LIST_DIR}/FindISAL.cmake
              ${CMAKE_CURRENT_LIST_DIR}/FindURING.cmake
        DESTINATION ${package_dir} COMPONENT library)

# Found from where the file lies, so that an installed tree can be moved.
file(RELATIVE_PATH to_prefix ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})
cmake_path(APPEND pc_libdir "\${prefix}" "${CMAKE_INSTALL_LIBDIR}") # An absolute folder replaces the prefix.
cmake_path(APPEND pc_includedir "\${prefix}" "${CMAKE_INSTALL_INCLUDEDIR}")
if(CAF_SERIES STREQUAL 1.1) # The system's own folders may have CAF 0.17.
  find_library(caf_core caf_core HINTS ${CAF_INCLUDE_DIR}/.. PATH_SUFFIXES ${CMAKE_INSTALL_LIBDIR} lib NO_CACHE)
  cmake_path(GET caf_core PARENT_PATH caf_folder)
  set(caf_cflags " -I${CAF_INCLUDE_DIR}")
  set(caf_libs " -L${caf_folder}")
else()
  set(caf_cflags " -D${definitions_for_caf}")
endif()
set(module_of_library troupe)
set(module_of_stage troupe-stage)
foreach(component library stage)
  set(module ${module_of_${component}})
  configure_file(${CMAKE_CURRENT_LIST_DIR}/${module}.pc.in ${PROJECT_BINARY_DIR}/package/${module}.pc @ONLY)
  install(FILES ${PROJECT_BINARY_DIR}/package/${module}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig
          COMPONENT ${component})
endforeach()

if(TROUPE_PROGRAM)
  install(TARGETS troupe RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT program)
  strip_installed(program ${CMAKE_INSTALL_BINDIR} troupe)
endif()
