# Writes a C++ source to `output` that holds stage/lessons. A file's number gives its place, and is no part of its name.
function(troupe_embed_lessons output)
  file(GLOB files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/stage/lessons/*.scenario)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
  set(rows "")
  foreach(file ${files})
    string(REGEX REPLACE ".*/[0-9]+-(.*).scenario" "\\1" name ${file})
    file(READ ${file} text)
    string(APPEND rows "{\"${name}\", R\"lesson(${text})lesson\"},\n")
  endforeach()
  file(CONFIGURE OUTPUT ${output} @ONLY CONTENT [[
#include "app/cli/play/lessons.hpp"

std::vector<troupe::playing::lesson> troupe::playing::built_in_lessons() {
  return {@rows@};
}
]])
  set_source_files_properties(${output} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
endfunction()
