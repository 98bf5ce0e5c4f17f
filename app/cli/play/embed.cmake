# Writes a C++ source to `output` that holds stage/lessons. A file's number gives its place, and is no part of its name.
function(troupe_embed_lessons output)
  file(GLOB files CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/stage/lessons/*.scenario)
  set(recordings ${PROJECT_SOURCE_DIR}/stage/lessons/recordings)
  file(GLOB recorded CONFIGURE_DEPENDS ${recordings}/*)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files} ${recorded})
  set(rows "")
  foreach(file ${files})
    string(REGEX REPLACE ".*/[0-9]+-(.*).scenario" "\\1" name ${file})
    string(APPEND rows "{\"${name}\"")
    foreach(part ${file} ${recordings}/${name}.txt ${recordings}/${name}.json)
      set(text "")
      if(EXISTS ${part})
        file(READ ${part} text)
      endif()
      string(APPEND rows ", R\"lesson(${text})lesson\"sv")
    endforeach()
    string(APPEND rows "},\n")
  endforeach()
  file(CONFIGURE OUTPUT ${output} @ONLY CONTENT [[
#include "app/cli/play/lesson_files.hpp"

#pragma GCC diagnostic ignored "-Woverlength-strings"

std::vector<troupe::playing::lesson_files> troupe::playing::built_in_lessons() {
  using namespace std::string_view_literals;
  return {@rows@};
}
]])
  set_source_files_properties(${output} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON SKIP_PRECOMPILE_HEADERS ON)
endfunction()
