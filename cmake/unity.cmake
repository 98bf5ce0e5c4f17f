# In a unity build, the sources of each folder of `target` are compiled as one text. Most compile time goes to templates
# that they share. So the files of a folder must give their private helpers different names.
# The same holds across a whole target that sets UNITY_BUILD_BATCH_SIZE to 0.
function(troupe_unity_by_folder target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cpp$")
  foreach(source ${sources})
    cmake_path(ABSOLUTE_PATH source)
    cmake_path(GET source PARENT_PATH folder)
    cmake_path(GET folder FILENAME group)
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${group})
  endforeach()
endfunction()

# troupe_unit(TARGET NAME REGEX): the sources of TARGET that match form one text. A later call takes sources from an
# earlier one. Split a unit that takes over a minute, or 2 GiB.
function(troupe_unit target name regex)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  foreach(source ${sources})
    string(REPLACE "${CMAKE_CURRENT_SOURCE_DIR}/" "" relative ${source})
    if(relative MATCHES "\\.cpp$" AND relative MATCHES "${regex}")
      set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${name})
    endif()
  endforeach()
endfunction()

option(TROUPE_QUICK_BUILD "Hardly optimise code that does not run for each request" OFF)

# Marks a target as code that does not run for each request. -Og compiles twice as fast as -O2, and faster than -O0.
# GCC optimises as the precompiled header was optimised, whatever the flags say. So cold targets share a twin of it.
function(troupe_cold target)
  if(NOT TROUPE_QUICK_BUILD)
    return()
  endif()
  # With -Og, GCC 12 warns wrongly about <regex> and <optional>.
  target_compile_options(${target} PRIVATE -Og $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  set_target_properties(${target} PROPERTIES TROUPE_IS_COLD ON)
  get_target_property(owner ${target} PRECOMPILE_HEADERS_REUSE_FROM)
  if(NOT owner)
    return()
  endif()
  get_target_property(is_owner_cold ${owner} TROUPE_IS_COLD)
  if(is_owner_cold)
    return()
  endif()
  if(NOT TARGET ${owner}_cold)
    file(CONFIGURE OUTPUT ${owner}_cold.cpp CONTENT "")
    add_library(${owner}_cold OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${owner}_cold.cpp)
    foreach(property PRECOMPILE_HEADERS COMPILE_DEFINITIONS COMPILE_OPTIONS INCLUDE_DIRECTORIES LINK_LIBRARIES)
      get_property(value TARGET ${owner} PROPERTY ${property})
      set_property(TARGET ${owner}_cold PROPERTY ${property} ${value})
    endforeach()
    troupe_cold(${owner}_cold)
  endif()
  set_target_properties(${target} PROPERTIES PRECOMPILE_HEADERS_REUSE_FROM ${owner}_cold)
endfunction()
