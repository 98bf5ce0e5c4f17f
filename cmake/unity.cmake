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
