# Installs into a scratch prefix, builds the examples against it and nothing else, and runs them.
set(installed_prefix ${CMAKE_CURRENT_BINARY_DIR}/prefix)
set(examples_dir ${PROJECT_SOURCE_DIR}/examples)

add_test(NAME "installed: the library and the program install into an empty prefix"
         COMMAND ${CMAKE_COMMAND} -DBUILD=${PROJECT_BINARY_DIR} -DPREFIX=${installed_prefix}
                 -P ${CMAKE_CURRENT_SOURCE_DIR}/install_afresh.cmake)
set_tests_properties("installed: the library and the program install into an empty prefix"
                     PROPERTIES FIXTURES_SETUP installed_library LABELS installed)

add_test(NAME "installed: library, stage and program, each by itself, without debug information"
         COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/components.sh ${PROJECT_BINARY_DIR} ${CMAKE_CURRENT_BINARY_DIR}/components
                 ${examples_dir} -G ${CMAKE_GENERATOR} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER})
set_tests_properties("installed: library, stage and program, each by itself, without debug information"
                     PROPERTIES TIMEOUT 300 LABELS installed)

# A project that finds the installed package, built with the flags of this build: a test by itself, and what others need.
function(troupe_example_builds name)
  set(test "installed: ${name} is built against the installed package alone")
  add_test(NAME ${test}
           COMMAND ${CMAKE_COMMAND} -DSOURCE=${examples_dir}/${name} -DBUILD=${CMAKE_CURRENT_BINARY_DIR}/${name}
                   -DPREFIX=${installed_prefix} -DGENERATOR=${CMAKE_GENERATOR} -DCOMPILER=${CMAKE_CXX_COMPILER}
                   "-DFLAGS=${example_flags}"
                   -DCCACHE=${CCACHE_PROGRAM} -P ${CMAKE_CURRENT_SOURCE_DIR}/build_example.cmake)
  set_tests_properties(${test} PROPERTIES FIXTURES_REQUIRED installed_library FIXTURES_SETUP ${name}_program
                       TIMEOUT 900 LABELS installed COST 900)
endfunction()
troupe_example_builds(foreign_world)
troupe_example_builds(counter)
troupe_example_builds(bank)
troupe_example_builds(client)
troupe_example_builds(replicated_counter)
troupe_example_builds(raft_peer)
troupe_example_builds(over_middleman)
troupe_example_builds(locks)
troupe_example_builds(sqlite)
troupe_example_builds(failover_test)
troupe_example_builds(kv_service)
troupe_example_builds(rooms)
troupe_example_builds(sharded_kv)

add_test(NAME "installed: the sharded service is linearizable in a world of four clusters"
         COMMAND ${CMAKE_COMMAND} -E env ${CMAKE_CURRENT_BINARY_DIR}/sharded_kv/shard_test --test-case=4B-11:*)
set_tests_properties("installed: the sharded service is linearizable in a world of four clusters"
                     PROPERTIES FIXTURES_REQUIRED sharded_kv_program TIMEOUT 300 LABELS installed
                                FAIL_REGULAR_EXPRESSION "test cases: +0 ")

add_test(NAME "installed: the key/value service passes the hardest scenario of lab 3"
         COMMAND ${CMAKE_COMMAND} -E env ${CMAKE_CURRENT_BINARY_DIR}/kv_service/kv_test --test-case=3B-9:*)
set_tests_properties("installed: the key/value service passes the hardest scenario of lab 3"
                     PROPERTIES FIXTURES_REQUIRED kv_service_program TIMEOUT 300 LABELS installed
                                FAIL_REGULAR_EXPRESSION "test cases: +0 ")

add_test(NAME "installed: the manual's doctest suite passes"
         COMMAND ${CMAKE_COMMAND} -E env ${CMAKE_CURRENT_BINARY_DIR}/failover_test/failover_test)
set_tests_properties("installed: the manual's doctest suite passes"
                     PROPERTIES FIXTURES_REQUIRED failover_test_program TIMEOUT 300 LABELS installed)

add_test(NAME "installed: the client example counts in a demo cluster"
         COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/visits_counts.sh ${installed_prefix}/bin/troupe
                 ${CMAKE_CURRENT_BINARY_DIR}/client/visits)
set_tests_properties("installed: the client example counts in a demo cluster"
                     PROPERTIES FIXTURES_REQUIRED client_program TIMEOUT 120 LABELS installed)

# The library taken into another project's build. It compiles the library once more, with the quickest flags.
function(troupe_embedded way name)
  add_test(NAME "embedded: ${name}"
           COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/embed.sh ${way} ${PROJECT_SOURCE_DIR} ${CMAKE_CURRENT_BINARY_DIR}/embedded
                   -G ${CMAKE_GENERATOR} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER} "-DCMAKE_CXX_FLAGS=${embedded_flags}"
                   "-DCMAKE_CXX_COMPILER_LAUNCHER=${CMAKE_CXX_COMPILER_LAUNCHER}")
  set_tests_properties("embedded: ${name}" PROPERTIES TIMEOUT 1200 LABELS installed ${ARGN})
endfunction()
set(embedded_flags -Og)
if(CCACHE_PROGRAM AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  string(APPEND embedded_flags " -fpch-preprocess")
endif()
troupe_embedded(fetched "FetchContent takes the library from a git URL, and nothing but the library"
                FIXTURES_SETUP embedded_library RUN_SERIAL ON COST 1000)
troupe_embedded(subdirectory "add_subdirectory gives the same" FIXTURES_REQUIRED embedded_library FIXTURES_SETUP embedded_counter)

function(troupe_foreign_test name)
  cmake_parse_arguments(arg "" "" "COMMAND" ${ARGN})
  # Through CMake: ctest looks for a program by itself when it lists tests, and this one is not there yet.
  add_test(NAME "foreign world: ${name}" COMMAND ${CMAKE_COMMAND} -E env
                                                 ${CMAKE_CURRENT_BINARY_DIR}/foreign_world/foreign_world ${arg_COMMAND} --seed 1)
  set_tests_properties("foreign world: ${name}" PROPERTIES FIXTURES_REQUIRED foreign_world_program TIMEOUT 300
                       LABELS installed COST 800)
endfunction()

# As `foreign_world --list` says them.
set(foreign_scenarios
    "2A-1 InitialElection: a leader appears and stays"
    "2A-2 ReElection: leaders are replaced and come back"
    "2A-3 ManyElections: a minority may go at any time"
    "2B-1 BasicAgree: commands get the first indices"
    "2B-2 RPCBytes: each command travels once per peer"
    "2B-3 FollowerFailure: agreement ends with the last follower"
    "2B-4 LeaderFailure: agreement goes on under the next leader"
    "2B-5 FailAgree: a follower that was away catches up"
    "2B-6 FailNoAgree: without a quorum nothing is agreed on"
    "2B-8 Rejoin: a partitioned leader comes back"
    "2B-9 Backup: long wrong logs are repaired"
    "2B-7 ConcurrentStarts: commands given at once get places of their own"
    "2B-10 Count: few requests suffice"
    "2C-1 Persist1: what was promised survives crashes"
    "2C-6 Figure8Unreliable: replies are lost or seconds late"
    "2D-1 SnapshotBasic: logs are trimmed behind snapshots"
    "2D-2 SnapshotInstall: who was cut off is sent a snapshot"
    "2D-6 SnapshotAllCrash: indices go on after a crash of all"
    "2D-7 SnapshotInit: a server that restarts carries its snapshot along")
foreach(scenario IN LISTS foreign_scenarios)
  string(REGEX MATCH "^[^ ]+" number "${scenario}")
  troupe_foreign_test("${scenario}" COMMAND --scenario ${number})
endforeach()
troupe_foreign_test("its blob store keeps the contract of storage" COMMAND conformance)

list(JOIN foreign_scenarios "\n" foreign_scenario_lines)
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/foreign_scenarios.txt "${foreign_scenario_lines}\n")
add_test(NAME "foreign world: every scenario it has is a test here"
         COMMAND ${CMAKE_COMMAND} -DPROGRAM=${CMAKE_CURRENT_BINARY_DIR}/foreign_world/foreign_world
                 -DEXPECTED=${CMAKE_CURRENT_BINARY_DIR}/foreign_scenarios.txt
                 -P ${CMAKE_CURRENT_SOURCE_DIR}/scenarios_listed.cmake)
set_tests_properties("foreign world: every scenario it has is a test here"
                     PROPERTIES FIXTURES_REQUIRED foreign_world_program LABELS installed)

add_test(NAME "counter: one of three is killed and values go on, all are restarted and the value is still there"
         COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/counter_survives.sh ${CMAKE_CURRENT_BINARY_DIR}/counter/counter)
set_tests_properties("counter: one of three is killed and values go on, all are restarted and the value is still there"
                     PROPERTIES FIXTURES_REQUIRED counter_program TIMEOUT 300 LABELS installed RESOURCE_LOCK example_ports)

add_test(NAME "embedded: the counter built so keeps its value, too"
         COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/counter_survives.sh ${CMAKE_CURRENT_BINARY_DIR}/embedded/build/counter)
set_tests_properties("embedded: the counter built so keeps its value, too"
                     PROPERTIES FIXTURES_REQUIRED embedded_counter TIMEOUT 300 LABELS installed RESOURCE_LOCK example_ports)

function(troupe_pkg_config_builds name module)
  set(test "installed: ${name} is built with pkg-config, too")
  list(TRANSFORM ARGN PREPEND ${examples_dir}/${name}/ OUTPUT_VARIABLE sources)
  add_test(NAME ${test}
           COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/build_with_pkg_config.sh ${CMAKE_CXX_COMPILER} ${installed_prefix} ${module}
                   ${CMAKE_CURRENT_BINARY_DIR}/${name}_by_pkg_config "${example_flags}"
                   ${sources})
  set_tests_properties(${test} PROPERTIES FIXTURES_REQUIRED installed_library TIMEOUT 600 LABELS installed)
endfunction()
troupe_pkg_config_builds(counter troupe counter.cpp)
troupe_pkg_config_builds(bank troupe-stage bank.cpp bank_workload.cpp main.cpp)

set(name "installed: a node runs in a shared object")
add_test(NAME ${name} COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/plugin.sh ${CMAKE_CXX_COMPILER} ${installed_prefix}
                              ${CMAKE_CURRENT_BINARY_DIR}/plugin "${example_flags}")
set_tests_properties(${name} PROPERTIES FIXTURES_REQUIRED installed_library TIMEOUT 600 LABELS installed)

function(troupe_bank_test name)
  add_test(NAME "bank: ${name}" COMMAND ${ARGN})
  set_tests_properties("bank: ${name}" PROPERTIES FIXTURES_REQUIRED bank_program TIMEOUT 300 LABELS installed)
endfunction()
set(bank_on_stage ${CMAKE_CURRENT_BINARY_DIR}/bank/bank_on_stage)
set(bank_bugs bash ${CMAKE_CURRENT_SOURCE_DIR}/bank_bugs.sh ${bank_on_stage})
troupe_bank_test("as it should be, it breaks no promise in 20 seeds" ${CMAKE_COMMAND} -E env ${bank_on_stage} --seeds 20)
troupe_bank_test("interest in the order of a hash map is found, and called not deterministic"
                 ${bank_bugs} order "the state machine is not deterministic" 3)
troupe_bank_test("a snapshot that leaves something out is found" ${bank_bugs} save "loads a state" 3)
troupe_bank_test("a transfer of more than there is is found by the workload's own oracle, and no fault is needed"
                 ${bank_bugs} overdraw " has -" 0)
