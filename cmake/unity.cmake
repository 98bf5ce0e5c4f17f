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

# -Og compiles twice as fast as -O2, and faster than -O0. With it, GCC 12 warns wrongly about <regex> and <optional>.
set(troupe_quick_options -Og $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)

# troupe_cold(TARGET [UNIT...]): marks a target, or these units of it, as code that does not run for each request.
function(troupe_cold target)
  if(NOT TROUPE_QUICK_BUILD)
    return()
  endif()
  if(NOT ARGN)
    target_compile_options(${target} PRIVATE ${troupe_quick_options})
  endif()
  foreach(unit IN LISTS ARGN)
    # Options on the sources themselves would take them out of their unit.
    set_property(SOURCE ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/Unity/unity_${unit}_cxx.cxx APPEND
                 PROPERTY COMPILE_OPTIONS ${troupe_quick_options})
  endforeach()
endfunction()
