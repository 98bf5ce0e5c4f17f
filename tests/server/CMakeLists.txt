add_library(troupe_server_terms OBJECT terms.cpp)
target_link_libraries(troupe_server_terms PUBLIC troupe_app_cli nlohmann_json::nlohmann_json)
troupe_test_code(troupe_server_terms NO)

# A disk that stalls or fails: LD_PRELOAD puts it before the node's C library.
add_library(disk_shim MODULE process/disk_shim.cpp)
target_include_directories(disk_shim PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(disk_shim PRIVATE ${CMAKE_DL_LIBS})

set(docs TROUPE_DOCS="${PROJECT_SOURCE_DIR}/docs")
set(released TROUPE_RELEASED="${PROJECT_SOURCE_DIR}/tests/release/released")
set(shim TROUPE_DISK_SHIM="$<TARGET_FILE:disk_shim>")

troupe_tests(app LINK troupe_server_terms troupe_persistence)
troupe_unity_by_folder(app_tests)
target_compile_definitions(app_tests PRIVATE ${docs} ${released})
troupe_tests(options LINK troupe_server_terms)
target_compile_definitions(options_tests PRIVATE ${released})
troupe_tests(kv_labs CAF LINK troupe_story_support troupe_app)
troupe_tests(distance CAF LINK troupe_story_support troupe_app)

# These start the program itself. Those with the longest tests start first.
add_library(troupe_test_loads STATIC process/token_load.cpp process/token_ledger.cpp process/register_clients.cpp
                                     process/register_history.cpp)
target_link_libraries(troupe_test_loads PUBLIC troupe_app_cli doctest::doctest nlohmann_json::nlohmann_json)
target_compile_definitions(troupe_test_loads PRIVATE TROUPE_PROGRAM="$<TARGET_FILE:troupe>")
troupe_test_code(troupe_test_loads NO)
function(troupe_program_tests name)
  troupe_tests(${name} ${ARGN})
  target_compile_definitions(${name}_tests PRIVATE TROUPE_PROGRAM="$<TARGET_FILE:troupe>")
  add_dependencies(${name}_tests troupe)
endfunction()
troupe_program_tests(programs LINK troupe_server_terms PROPERTIES FIXTURES_REQUIRED npm_packages)
foreach(name clients sim health lua)
  troupe_program_tests(${name} LINK troupe_server_terms)
endforeach()
troupe_program_tests(security LINK troupe_server_terms troupe_test_loads)
troupe_program_tests(native_client LINK troupe_app_cli nlohmann_json::nlohmann_json)
troupe_program_tests(process LINK troupe_server_terms PROPERTIES COST 1000)
troupe_program_tests(redis LINK troupe_server_terms PROPERTIES COST 1000)
troupe_program_tests(namespaces LINK troupe_server_terms troupe_namespaces PROPERTIES COST 1000)
troupe_program_tests(sharded_server LINK troupe_server_terms troupe_test_loads PROPERTIES COST 1000)
troupe_program_tests(tool CAF LINK troupe_test_nodes troupe_story_support troupe_namespaces troupe_app_cli)
target_compile_definitions(redis_tests PRIVATE TROUPE_REDIS_COMMANDS="${CMAKE_CURRENT_SOURCE_DIR}/redis")
target_compile_definitions(process_tests PRIVATE ${shim} ${released} ${docs})
target_compile_definitions(health_tests PRIVATE ${shim} ${docs})
add_dependencies(process_tests disk_shim)
add_dependencies(health_tests disk_shim)
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_SOURCE_DIR}/process/fixed_ports.cmake)
troupe_python_tests("Hosts of groups" tool tool/hosts_test.py Hosts)
troupe_suite_needs(tool group_hosts)

# The tests of limits, ends and TLS once more, with the clients' sockets on threads of their own.
function(troupe_tests_with_io_threads suite)
  foreach(begin IN LISTS ARGN)
    add_test(NAME "I/O threads: ${begin}" COMMAND ${suite}_tests "--test-case=${begin}*")
    set_tests_properties("I/O threads: ${begin}" PROPERTIES ENVIRONMENT TROUPE_IO_THREADS=2 TIMEOUT 900 LABELS ${suite}
                         SKIP_REGULAR_EXPRESSION "skipped: this test needs" FAIL_REGULAR_EXPRESSION "test cases: +0 ")
  endforeach()
endfunction()
troupe_tests_with_io_threads(clients "a protocol error is read" "one client more than allowed" "a client that never reads"
                             "commands that never end" "clients that vanish" "a client that ends its input"
                             "a client that sends its whole pipeline")
troupe_tests_with_io_threads(security "large values and pipelines pass TLS" "SIGHUP replaces the CA")

foreach(name programs http browser migration modes disks)
  add_subdirectory(${name})
endforeach()
foreach(name http browser migration modes full)
  troupe_suite_needs(${name} troupe disk_shim)
endforeach()
troupe_suite_needs(migration sql_node lock_server lock_server_1 lock_client kv_server kv_client raft_peer replicated_counter
                   rooms)

# Whole clusters with everything going wrong. Each is a minute or so of real time, and an hour and a half of virtual.
foreach(quarter RANGE 0 3)
  math(EXPR first "${quarter} * 60 + 1")
  add_test(NAME "Seeds ${first} to ${first} + 59 of the stage: nothing is broken" COMMAND troupe sim --seed ${first}
           --seeds 60 --quiet --out ${CMAKE_BINARY_DIR})
  set_tests_properties("Seeds ${first} to ${first} + 59 of the stage: nothing is broken" PROPERTIES TIMEOUT 900 LABELS full)
endforeach()
add_test(NAME "Seeds of the stage at six faults a second: nothing is broken"
         COMMAND troupe sim --seed 1001 --seeds 30 --rate 6 --quiet --out ${CMAKE_BINARY_DIR})
set_tests_properties("Seeds of the stage at six faults a second: nothing is broken" PROPERTIES TIMEOUT 900 LABELS full)

# The sample of those. One run in three is served.
function(troupe_short_runs about)
  add_test(NAME "Short runs of the stage, ${about}" COMMAND troupe sim --hours 15s --quiet --out ${CMAKE_BINARY_DIR} ${ARGN})
  set_tests_properties("Short runs of the stage, ${about}" PROPERTIES TIMEOUT 900 LABELS sim COST 100)
endfunction()
troupe_short_runs("served or not" --seeds 40)
troupe_short_runs("at six faults a second" --seed 1001 --seeds 10 --rate 6)
troupe_short_runs("with shards" --sharded --seeds 12)
