add_executable(group_hosts group_hosts.cpp)
target_link_libraries(group_hosts PRIVATE troupe_actors troupe_app_reporting)
target_precompile_headers(group_hosts REUSE_FROM troupe_actors)
troupe_cold(group_hosts)
add_dependencies(group_hosts rooms)
troupe_suite_needs(groups group_hosts rooms troupe)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS groups_test.py)
file(STRINGS groups_test.py cases REGEX "^    def test_")
list(TRANSFORM cases REPLACE "^    def (test_[a-z0-9_]+).*" "\\1")
foreach(case ${cases})
  string(REGEX REPLACE "^test_|_" " " name "${case}")
  add_test(NAME "Hosts of groups:${name}"
           COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/migration python3 -B
                   ${CMAKE_CURRENT_SOURCE_DIR}/groups_test.py ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} -v Hosts.${case})
  set_tests_properties("Hosts of groups:${name}" PROPERTIES TIMEOUT 900 LABELS groups)
endforeach()
