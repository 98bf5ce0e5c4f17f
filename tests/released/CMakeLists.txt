# Programs written against the headers of a release, built against today's library as tests/installed installs it.
set(installed_prefix ${PROJECT_BINARY_DIR}/tests/installed/prefix)
string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type_upper)

function(troupe_released_test name fixture)
  add_test(NAME "released: ${name}" COMMAND ${ARGN})
  set_tests_properties("released: ${name}" PROPERTIES FIXTURES_REQUIRED released_${fixture} TIMEOUT 300
                       LABELS released)
endfunction()

function(troupe_released_examples release commit)
  set(examples ${CMAKE_CURRENT_SOURCE_DIR}/${commit}/examples)
  set(bin ${CMAKE_CURRENT_BINARY_DIR}/${commit})
  foreach(name counter foreign_world bank)
    set(test "released: ${name} of ${release} is built against today's library")
    add_test(NAME ${test}
             COMMAND ${CMAKE_COMMAND} -DSOURCE=${examples}/${name} -DBUILD=${bin}/${name}
                     -DPREFIX=${installed_prefix} -DGENERATOR=${CMAKE_GENERATOR} -DCOMPILER=${CMAKE_CXX_COMPILER}
                     -DTYPE=${CMAKE_BUILD_TYPE} "-DFLAGS=${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${build_type_upper}}"
                     -DCCACHE=${CCACHE_PROGRAM} -P ${PROJECT_SOURCE_DIR}/tests/installed/build_example.cmake)
    set_tests_properties(${test} PROPERTIES FIXTURES_REQUIRED installed_library FIXTURES_SETUP released_${name}_${release}
                         TIMEOUT 900 LABELS released COST 900)
  endforeach()

  troupe_released_test("counter of ${release} counts on after kills" counter_${release}
                       bash ${PROJECT_SOURCE_DIR}/tests/installed/counter_survives.sh ${bin}/counter/counter)
  set_tests_properties("released: counter of ${release} counts on after kills" PROPERTIES RESOURCE_LOCK example_ports)
  troupe_released_test("bank of ${release} breaks no promise on the stage" bank_${release}
                       ${CMAKE_COMMAND} -E env ${bin}/bank/bank_on_stage --seeds 5)
  # An election, agreement without a node, the worst network, and a snapshot that is installed.
  foreach(scenario 2A-2 2B-5 2C-6 2D-2)
    troupe_released_test("foreign world of ${release}, ${scenario}" foreign_world_${release}
                         ${CMAKE_COMMAND} -E env ${bin}/foreign_world/foreign_world --scenario ${scenario})
  endforeach()
endfunction()

troupe_released_examples(0.1 022c53a)
troupe_released_examples(0.2 c60195c)

# A rolling upgrade needs the old program itself. Both tests skip in a clone without history.
set(old ${CMAKE_CURRENT_BINARY_DIR}/c60195c/program)
set(build "released: the program of 0.2 is built from git's history")
add_test(NAME ${build} COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/build_program.sh ${PROJECT_SOURCE_DIR} c60195c ${old}
                               -G ${CMAKE_GENERATOR} -DCMAKE_CXX_COMPILER=${CMAKE_CXX_COMPILER})
set_tests_properties(${build} PROPERTIES FIXTURES_SETUP released_program_0.2 TIMEOUT 3600 LABELS released COST 2000
                     SKIP_REGULAR_EXPRESSION "skipped: this test needs")
set(upgrade "a cluster of 0.2 upgrades node by node under load, and goes back")
troupe_released_test(${upgrade} program_0.2 process_tests --no-skip "--test-case=A cluster of release 0.2 upgrades*")
# A filter that matches no test case would pass.
set_tests_properties("released: ${upgrade}" PROPERTIES ENVIRONMENT TROUPE_OLD_PROGRAM=${old}/build/bin/troupe TIMEOUT 900
                     SKIP_REGULAR_EXPRESSION "skipped: this test needs" FAIL_REGULAR_EXPRESSION "test cases: +0 ")
