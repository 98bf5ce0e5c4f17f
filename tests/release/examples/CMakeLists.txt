# The examples for actors, built from this tree. tests/release/installed also builds them as their users do.
set(examples ${PROJECT_SOURCE_DIR}/examples)

add_executable(lock_client ${examples}/locks/lock_client.cpp)
add_executable(bank_branches ${examples}/bank/bank.cpp ${examples}/bank/branches.cpp)
set(programs lock_client)
add_executable(over_middleman ${examples}/over_middleman/over_middleman.cpp)
list(APPEND programs over_middleman)
add_executable(lock_server ${examples}/locks/lock_server.cpp)
add_executable(lock_server_1 ${examples}/locks/lock_server.cpp)
target_compile_definitions(lock_server_1 PRIVATE LOCKS_VERSION_1)
target_link_libraries(lock_server PRIVATE troupe_app_reporting)
target_link_libraries(lock_server_1 PRIVATE troupe_app_reporting)
list(APPEND programs lock_server lock_server_1)
if(CAF_SERIES STREQUAL 1.1)
  add_executable(caf_1_account ${examples}/caf_1_account/account.cpp)
  target_link_libraries(caf_1_account PRIVATE troupe_actors)
  target_compile_options(caf_1_account PRIVATE -Wdeprecated-declarations -Werror)
  troupe_cold(caf_1_account)
endif()
foreach(name ${programs})
  target_link_libraries(${name} PRIVATE troupe_actors CAF::io)
  target_precompile_headers(${name} REUSE_FROM troupe_peer)
  troupe_cold(${name})
endforeach()
target_link_libraries(bank_branches PRIVATE troupe_actors)
target_precompile_headers(bank_branches REUSE_FROM troupe_peer)
troupe_cold(bank_branches)

# Processes of this build, alone and beside those of build/release.
if(CAF_SERIES STREQUAL 1.1)
  list(REMOVE_ITEM programs lock_server_1)
  troupe_suite_needs(caf_1 caf_1_account raft_peer replicated_counter kv_server kv_client bank_branches failover_test
                     ${programs})
  troupe_python_tests("CAF 1.1" caf_1 caf_1_test.py Builds ${PROJECT_SOURCE_DIR}/build/release/bin)
endif()
if(NOT TROUPE_PROGRAM)
  return()
endif()

find_package(SQLite3 REQUIRED)
add_executable(sql_node ${examples}/sqlite/main.cpp ${examples}/sqlite/database.cpp ${examples}/sqlite/sql_machine.cpp)
target_link_libraries(sql_node PRIVATE troupe_actors SQLite3::SQLite3)

add_executable(examples_tests $<TARGET_OBJECTS:troupe_tests_main> examples_test.cpp ../../server/process/power_failure.cpp
                              ${examples}/sqlite/database.cpp ${examples}/sqlite/sql_machine.cpp)
target_link_libraries(examples_tests PRIVATE troupe_namespaces SQLite3::SQLite3)
target_compile_definitions(examples_tests PRIVATE TROUPE_EXAMPLES="$<TARGET_FILE_DIR:sql_node>"
                                                  TROUPE_DISK_SHIM="$<TARGET_FILE:disk_shim>")
add_dependencies(examples_tests raft_peer replicated_counter troupe lock_server lock_server_1 lock_client sql_node bank_branches disk_shim
                 kv_server kv_client sharded_kv over_middleman)
foreach(name sql_node examples_tests)
  troupe_cold(${name})
endforeach()
doctest_discover_tests(examples_tests PROPERTIES TIMEOUT 900 LABELS examples
                       SKIP_REGULAR_EXPRESSION "skipped: this test needs")

set(name "The lock service upgrades host by host, and can be seen into")
add_test(NAME ${name} COMMAND ${CMAKE_COMMAND} -E env TROUPE_PROGRAM=$<TARGET_FILE:troupe>
         ${python} ${CMAKE_CURRENT_SOURCE_DIR}/upgrade_test.py)
set_tests_properties(${name} PROPERTIES TIMEOUT 900 LABELS examples)

set(name "script/demo raft compares what the peers applied, names failures, and leaves nothing behind")
add_test(NAME ${name} COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/raft_demo_test.py $<TARGET_FILE:raft_peer>)
set_tests_properties(${name} PROPERTIES TIMEOUT 900 LABELS examples SKIP_REGULAR_EXPRESSION "skipped: this test needs")

set(name "script/demo shards moves shards between real processes, and finds a lost append")
add_test(NAME ${name} COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/shards_demo_test.py $<TARGET_FILE:sharded_kv>)
set_tests_properties(${name} PROPERTIES TIMEOUT 900 LABELS examples SKIP_REGULAR_EXPRESSION "skipped: this test needs")
