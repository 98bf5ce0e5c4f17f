# Programs written against the headers of a release, built against today's library as tests/installed installs it.
set(installed_prefix ${PROJECT_BINARY_DIR}/tests/installed/prefix)
set(launcher)

# The caller's `launcher`, if it has one, precedes the command.
function(troupe_released_test name fixture)
  add_test(NAME "released: ${name}" COMMAND ${launcher} ${ARGN})
  set_tests_properties("released: ${name}" PROPERTIES FIXTURES_REQUIRED released_${fixture} TIMEOUT 300
                       LABELS released SKIP_REGULAR_EXPRESSION "skipped: this test needs")
endfunction()

# Sets `result` to a hash of all files that an example is built from.
function(troupe_example_hash folder result)
  file(GLOB_RECURSE files CONFIGURE_DEPENDS RELATIVE ${folder} ${folder}/*pp ${folder}/CMakeLists.txt)
  set(all)
  foreach(name IN LISTS files)
    file(SHA1 ${folder}/${name} hash)
    string(APPEND all ${name} ${hash})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${folder}/${name})
  endforeach()
  string(SHA1 hash "${all}")
  set(${result} ${hash} PARENT_SCOPE)
endfunction()

# Builds and runs a stored example, unless it equals today's (see tests/installed) or an earlier release's.
function(troupe_released_example name release commit)
  set(source ${CMAKE_CURRENT_SOURCE_DIR}/${commit}/examples/${name})
  troupe_example_hash(${source} released)
  troupe_example_hash(${PROJECT_SOURCE_DIR}/examples/${name} today)
  if(released STREQUAL today OR released IN_LIST built_examples)
    return()
  endif()
  set(built_examples ${built_examples} ${released} PARENT_SCOPE)
  troupe_example_tests(${name} ${release} ${commit} ${source})
endfunction()

# Builds and runs an example from git's history. Its tests skip in a clone without history.
function(troupe_example_from_history name release commit)
  set(examples ${CMAKE_CURRENT_BINARY_DIR}/${commit}/examples)
  set(launcher bash ${CMAKE_CURRENT_SOURCE_DIR}/with_examples.sh ${PROJECT_SOURCE_DIR} ${commit} ${examples})
  troupe_example_tests(${name} ${release} ${commit} ${examples}/${name})
endfunction()

function(troupe_example_tests name release commit source)
  set(bin ${CMAKE_CURRENT_BINARY_DIR}/${commit}/${name})
  set(fixture ${name}_${release})
  set(test "released: ${name} of ${release} is built against today's library")
  add_test(NAME ${test}
           COMMAND ${launcher} ${CMAKE_COMMAND} -DSOURCE=${source} -DBUILD=${bin}
                   -DPREFIX=${installed_prefix} -DGENERATOR=${CMAKE_GENERATOR} -DCOMPILER=${CMAKE_CXX_COMPILER}
                   "-DFLAGS=${example_flags}"
                   -DCCACHE=${CCACHE_PROGRAM} -P ${PROJECT_SOURCE_DIR}/tests/installed/build_example.cmake)
  set_tests_properties(${test} PROPERTIES FIXTURES_REQUIRED installed_library FIXTURES_SETUP released_${fixture}
                       TIMEOUT 900 LABELS released COST 900 SKIP_REGULAR_EXPRESSION "skipped: this test needs")

  if(name STREQUAL counter)
    troupe_released_test("counter of ${release} counts on after kills" ${fixture}
                         bash ${PROJECT_SOURCE_DIR}/tests/installed/counter_survives.sh ${bin}/counter)
    set_tests_properties("released: counter of ${release} counts on after kills" PROPERTIES RESOURCE_LOCK example_ports)
  elseif(name STREQUAL bank)
    troupe_released_test("bank of ${release} breaks no promise on the stage" ${fixture}
                         ${CMAKE_COMMAND} -E env ${bin}/bank_on_stage --seeds 5)
  elseif(name STREQUAL client)
    troupe_released_test("client of ${release} counts in a demo cluster" ${fixture}
                         bash ${PROJECT_SOURCE_DIR}/tests/installed/visits_counts.sh ${installed_prefix}/bin/troupe
                         ${bin}/visits)
  elseif(name STREQUAL failover_test)
    troupe_released_test("failover test of ${release} passes" ${fixture} ${CMAKE_COMMAND} -E env ${bin}/failover_test)
  elseif(name STREQUAL kv_service)
    set(test "key/value service of ${release} passes the hardest scenario of lab 3")
    troupe_released_test(${test} ${fixture} ${CMAKE_COMMAND} -E env ${bin}/kv_test --test-case=3B-9:*)
    set_tests_properties("released: ${test}" PROPERTIES FAIL_REGULAR_EXPRESSION "test cases: +0 ")
  elseif(name STREQUAL foreign_world)
    # An election, agreement without a node, the worst network, and a snapshot that is installed.
    foreach(scenario 2A-2 2B-5 2C-6 2D-2)
      troupe_released_test("foreign world of ${release}, ${scenario}" ${fixture}
                           ${CMAKE_COMMAND} -E env ${bin}/foreign_world --scenario ${scenario} --seed 1)
    endforeach()
  endif()
endfunction()

foreach(name counter foreign_world bank)
  troupe_released_example(${name} 0.1 022c53a)
  troupe_released_example(${name} 0.2 c60195c)
endforeach()
# Release 0.3 has the counter and the foreign world of 0.2.
foreach(name bank client locks replicated_counter sqlite)
  troupe_released_example(${name} 0.3 530e518f)
endforeach()
# Release 0.4 changed only this one, and release 0.5 none.
troupe_released_example(locks 0.4 b1b3121b)
foreach(name failover_test locks raft_peer replicated_counter)
  troupe_released_example(${name} 0.6 8919122e)
endforeach()
foreach(name kv_service replicated_counter)
  troupe_released_example(${name} 0.7 0c384e42)
endforeach()
# Only caf_1_account is left out, because it needs CAF 1.1.
foreach(name bank client counter failover_test foreign_world kv_service locks raft_peer replicated_counter sqlite)
  troupe_example_from_history(${name} 0.8 4875fbbd)
endforeach()

# A rolling upgrade needs the old program itself. These tests skip in a clone without history.
function(troupe_released_upgrades release commit)
  set(old ${CMAKE_CURRENT_BINARY_DIR}/${commit}/program)
  set(build "released: the program of ${release} is built from git's history")
  add_test(NAME ${build} COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/build_program.sh ${PROJECT_SOURCE_DIR} ${commit} ${old}
                                 -G ${CMAKE_GENERATOR} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER})
  set_tests_properties(${build} PROPERTIES FIXTURES_SETUP released_program_${release} TIMEOUT 3600 LABELS released
                       COST 2000 SKIP_REGULAR_EXPRESSION "skipped: this test needs")
  foreach(cluster IN LISTS ARGN)
    set(upgrade "a ${cluster} of ${release} upgrades node by node under load, and goes back")
    troupe_released_test(${upgrade} program_${release} process_tests --no-skip
                         "--test-case=A ${cluster} of release ${release} upgrades*")
    # A filter that matches no test case would pass.
    set_tests_properties("released: ${upgrade}" PROPERTIES ENVIRONMENT TROUPE_OLD_PROGRAM=${old}/troupe TIMEOUT 900
                         FAIL_REGULAR_EXPRESSION "test cases: +0 ")
  endforeach()
endfunction()

troupe_released_upgrades(0.2 c60195c cluster)
troupe_released_upgrades(0.3 530e518f cluster "sharded cluster with TLS")
troupe_released_upgrades(0.4 b1b3121b cluster "sharded cluster with TLS" "full cache")
troupe_released_upgrades(0.5 95e6fb1e cluster "sharded cluster with TLS" "full cache")
troupe_released_upgrades(0.6 8919122e cluster "sharded cluster with TLS" "full cache")
troupe_released_upgrades(0.7 0c384e42 cluster "sharded cluster with TLS" "full cache")
troupe_released_upgrades(0.8 4875fbbd cluster "sharded cluster with TLS" "full cache")
