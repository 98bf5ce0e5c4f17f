# The target suite_NAME builds what the tests with the label NAME need. `script/test -L` builds only those targets.
function(troupe_suite_needs name)
  if(NOT TARGET suite_${name})
    add_custom_target(suite_${name})
  endif()
  if(ARGN)
    add_dependencies(suite_${name} ${ARGN})
  endif()
endfunction()

# Adds each test of that class in a Python file as "TITLE: its name". Further arguments follow the folder of programs.
function(troupe_python_tests title label file class)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(STRINGS ${file} cases REGEX "^    def test_")
  list(TRANSFORM cases REPLACE "^    def (test_[a-z0-9_]+).*" "\\1")
  foreach(case IN LISTS cases)
    string(REGEX REPLACE "^test_|_" " " name "${case}")
    add_test(NAME "${title}:${name}"
             COMMAND ${CMAKE_COMMAND} -E env PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/server/migration python3 -B
                     ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${ARGN} -v ${class}.${case})
    set_tests_properties("${title}:${name}" PROPERTIES TIMEOUT 900 LABELS ${label}
                         SKIP_REGULAR_EXPRESSION "this test needs")
  endforeach()
endfunction()

# `troupe_tests` adds each doctest program to its suite. These suites have none, or need more.
troupe_suite_needs(scripted kv_test shard_test)
if(NOT TROUPE_PROGRAM)
  return()
endif()
foreach(name packaging modes full)
  troupe_suite_needs(${name} troupe)
endforeach()
troupe_suite_needs(migration troupe disk_shim sql_node lock_server lock_server_1 lock_client kv_server kv_client raft_peer
                   replicated_counter rooms)
troupe_suite_needs(http troupe disk_shim)
troupe_suite_needs(browser troupe disk_shim)
troupe_suite_needs(manual lock_server lock_server_1 lock_client troupe raft_peer replicated_counter failover_test kv_server kv_client)
troupe_suite_needs(examples examples_tests)
troupe_suite_needs(installed troupe troupe_library troupe_stage_library troupe_http_library)
troupe_suite_needs(released suite_installed process_tests rooms)
troupe_suite_needs(scripts)
