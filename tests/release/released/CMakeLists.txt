# The last release's examples and programs, from git's history. These tests skip in a clone without history.
set(release 0.9)
set(commit c001f402)
set(installed_prefix ${PROJECT_BINARY_DIR}/tests/release/installed/prefix)
set(launcher)

# The caller's `launcher`, if it has one, precedes the command.
function(troupe_released_test name fixture)
  add_test(NAME "released: ${name}" COMMAND ${launcher} ${ARGN})
  set_tests_properties("released: ${name}" PROPERTIES FIXTURES_REQUIRED released_${fixture} TIMEOUT 300
                       LABELS released SKIP_REGULAR_EXPRESSION "skipped: this test needs")
endfunction()

# Builds an example against today's library, as tests/release/installed installs it, and runs it.
function(troupe_released_example name)
  set(examples ${CMAKE_CURRENT_BINARY_DIR}/${commit}/examples)
  set(launcher bash ${CMAKE_CURRENT_SOURCE_DIR}/with_examples.sh ${PROJECT_SOURCE_DIR} ${commit} ${examples})
  set(bin ${CMAKE_CURRENT_BINARY_DIR}/${commit}/${name})
  set(fixture ${name}_${release})
  set(test "released: ${name} of ${release} is built against today's library")
  add_test(NAME ${test}
           COMMAND ${launcher} ${CMAKE_COMMAND} -DSOURCE=${examples}/${name} -DBUILD=${bin}
                   -DPREFIX=${installed_prefix} -DGENERATOR=${CMAKE_GENERATOR} -DCOMPILER=${CMAKE_CXX_COMPILER}
                   "-DFLAGS=${example_flags}"
                   -DCCACHE=${CCACHE_PROGRAM} -P ${PROJECT_SOURCE_DIR}/tests/release/installed/build_example.cmake)
  set_tests_properties(${test} PROPERTIES FIXTURES_REQUIRED installed_library FIXTURES_SETUP released_${fixture}
                       TIMEOUT 900 LABELS released COST 900 SKIP_REGULAR_EXPRESSION "skipped: this test needs")

  if(name STREQUAL counter)
    troupe_released_test("counter of ${release} counts on after kills" ${fixture}
                         bash ${PROJECT_SOURCE_DIR}/tests/release/installed/counter_survives.sh ${bin}/counter)
    set_tests_properties("released: counter of ${release} counts on after kills" PROPERTIES RESOURCE_LOCK example_ports)
  elseif(name STREQUAL bank)
    troupe_released_test("bank of ${release} breaks no promise on the stage" ${fixture}
                         ${CMAKE_COMMAND} -E env ${bin}/bank_on_stage --seeds 5)
  elseif(name STREQUAL client)
    troupe_released_test("client of ${release} counts in a demo cluster" ${fixture}
                         bash ${PROJECT_SOURCE_DIR}/tests/release/installed/visits_counts.sh ${installed_prefix}/bin/troupe
                         ${bin}/visits)
  elseif(name STREQUAL failover_test)
    troupe_released_test("failover test of ${release} passes" ${fixture} ${CMAKE_COMMAND} -E env ${bin}/failover_test)
  elseif(name STREQUAL kv_service)
    set(test "key/value service of ${release} passes the hardest scenario of lab 3")
    troupe_released_test(${test} ${fixture} ${CMAKE_COMMAND} -E env ${bin}/kv_test --test-case=3B-9:*)
    set_tests_properties("released: ${test}" PROPERTIES FAIL_REGULAR_EXPRESSION "test cases: +0 ")
  elseif(name STREQUAL sharded_kv)
    set(test "sharded service of ${release} is linearizable in a world of four clusters")
    troupe_released_test(${test} ${fixture} ${CMAKE_COMMAND} -E env ${bin}/shard_test --test-case=4B-11:*)
    set_tests_properties("released: ${test}" PROPERTIES FAIL_REGULAR_EXPRESSION "test cases: +0 ")
  elseif(name STREQUAL foreign_world)
    # An election, agreement without a node, the worst network, and a snapshot that is installed.
    foreach(scenario 2A-2 2B-5 2C-6 2D-2)
      troupe_released_test("foreign world of ${release}, ${scenario}" ${fixture}
                           ${CMAKE_COMMAND} -E env ${bin}/foreign_world --scenario ${scenario} --seed 1)
    endforeach()
  endif()
endfunction()

# Two are left out. caf_1_account needs CAF 1.1. locks calls troupe::connect, whose upgrade step is in the changelog.
foreach(name bank client counter failover_test foreign_world kv_service over_middleman raft_peer replicated_counter
             rooms sharded_kv sqlite)
  troupe_released_example(${name})
endforeach()

# A rolling upgrade needs the old programs themselves.
set(old ${CMAKE_CURRENT_BINARY_DIR}/${commit}/program)
set(build "released: the programs of ${release} are built from git's history")
add_test(NAME ${build} COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/build_program.sh ${PROJECT_SOURCE_DIR} ${commit} ${old}
                               -G ${CMAKE_GENERATOR} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER})
set_tests_properties(${build} PROPERTIES FIXTURES_SETUP released_program_${release} TIMEOUT 3600 LABELS released
                     COST 2000 SKIP_REGULAR_EXPRESSION "skipped: this test needs")
foreach(cluster cluster "sharded cluster with TLS" "full cache")
  set(upgrade "a ${cluster} of ${release} upgrades node by node under load, and goes back")
  troupe_released_test(${upgrade} program_${release} process_tests --no-skip
                       "--test-case=A ${cluster} of release ${release} upgrades*")
  # A filter that matches no test case would pass.
  set_tests_properties("released: ${upgrade}" PROPERTIES ENVIRONMENT TROUPE_OLD_PROGRAM=${old}/troupe TIMEOUT 900
                       FAIL_REGULAR_EXPRESSION "test cases: +0 ")
endforeach()
set(upgrade "a cluster of rooms of ${release} upgrades host by host under load, and goes back")
troupe_released_test(${upgrade} program_${release} ${python} ${PROJECT_SOURCE_DIR}/tests/release/released/rooms_upgrade_test.py ${old}/rooms $<TARGET_FILE:rooms> -v)
set_tests_properties("released: ${upgrade}" PROPERTIES TIMEOUT 900)
