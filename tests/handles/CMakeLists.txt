add_executable(sums sums.cpp)
target_link_libraries(sums PRIVATE troupe_actors CAF::io)
target_precompile_headers(sums REUSE_FROM troupe_actors)
troupe_suite_needs(library sums)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS handles_test.py)
file(STRINGS handles_test.py cases REGEX "^    def test_")
list(TRANSFORM cases REPLACE "^    def (test_[a-z0-9_]+).*" "\\1")
foreach(case ${cases})
  string(REGEX REPLACE "^test_|_" " " name "${case}")
  add_test(NAME "Remote handles:${name}"
           COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/migration python3 -B
                   ${CMAKE_CURRENT_SOURCE_DIR}/handles_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} -v Sums.${case})
  set_tests_properties("Remote handles:${name}" PROPERTIES TIMEOUT 900 LABELS library)
endforeach()
