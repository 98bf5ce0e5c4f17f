# Programs written against the headers of a release, built against today's library as tests/installed installs it.
set(installed_prefix ${PROJECT_BINARY_DIR}/tests/installed/prefix)
string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type_upper)
set(released ${CMAKE_CURRENT_SOURCE_DIR}/022c53a/examples)

foreach(name counter foreign_world bank)
  set(test "released: ${name} of 022c53a is built against today's library")
  add_test(NAME ${test}
           COMMAND ${CMAKE_COMMAND} -DSOURCE=${released}/${name} -DBUILD=${CMAKE_CURRENT_BINARY_DIR}/${name}
                   -DPREFIX=${installed_prefix} -DGENERATOR=${CMAKE_GENERATOR} -DCOMPILER=${CMAKE_CXX_COMPILER}
                   -DTYPE=${CMAKE_BUILD_TYPE} "-DFLAGS=${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${build_type_upper}}"
                   -DCCACHE=${CCACHE_PROGRAM} -P ${PROJECT_SOURCE_DIR}/tests/installed/build_example.cmake)
  set_tests_properties(${test} PROPERTIES FIXTURES_REQUIRED installed_library FIXTURES_SETUP released_${name}
                       TIMEOUT 900 LABELS released COST 900)
endforeach()

function(troupe_released_test name program)
  add_test(NAME "released: ${name}" COMMAND ${ARGN})
  set_tests_properties("released: ${name}" PROPERTIES FIXTURES_REQUIRED released_${program} TIMEOUT 300
                       LABELS released)
endfunction()
set(bin ${CMAKE_CURRENT_BINARY_DIR})
troupe_released_test("counter of 022c53a counts on after kills" counter
                     bash ${PROJECT_SOURCE_DIR}/tests/installed/counter_survives.sh ${bin}/counter/counter)
set_tests_properties("released: counter of 022c53a counts on after kills" PROPERTIES RESOURCE_LOCK example_ports)
troupe_released_test("bank of 022c53a breaks no promise on the stage" bank
                     ${CMAKE_COMMAND} -E env ${bin}/bank/bank_on_stage --seeds 5)
# An election, agreement without a node, the worst network, and a snapshot that is installed.
foreach(scenario 2A-2 2B-5 2C-6 2D-2)
  troupe_released_test("foreign world of 022c53a, ${scenario}" foreign_world
                       ${CMAKE_COMMAND} -E env ${bin}/foreign_world/foreign_world --scenario ${scenario})
endforeach()
