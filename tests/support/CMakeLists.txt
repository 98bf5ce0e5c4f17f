# The start of every test program, and what nearly every test includes, parsed once.
add_library(troupe_tests_main OBJECT main.cpp)
target_link_libraries(troupe_tests_main PRIVATE doctest::doctest)
target_precompile_headers(troupe_tests_main PRIVATE <doctest/doctest.h> <algorithm> <filesystem> <functional> <map>
                          <memory> <optional> <random> <set> <sstream> <string> <variant> <vector> <chrono> <deque>
                          <expected> <fstream> <iostream> <span> <thread> <unordered_map> <nlohmann/json.hpp>)
troupe_cold(troupe_tests_main)

# troupe_test_support(NAME [CAF] SOURCES FILE... LINK TARGET...): what several suites share, compiled once.
function(troupe_test_support name)
  cmake_parse_arguments(arg "CAF" "" "SOURCES;LINK" ${ARGN})
  add_library(${name} STATIC ${arg_SOURCES})
  target_link_libraries(${name} PUBLIC doctest::doctest ${arg_LINK})
  troupe_test_code(${name} ${arg_CAF})
endfunction()

troupe_test_support(troupe_seeds SOURCES seeds.cpp LINK troupe_messages)
troupe_test_support(troupe_namespaces SOURCES network.cpp LINK troupe_messages)
# The course's harness, and what else stories stand on.
troupe_test_support(troupe_story_support CAF SOURCES client_ledger.cpp clients.cpp course.cpp logs.cpp lone_peer.cpp
                    LINK troupe_stage troupe_seeds)
if(NOT TARGET troupe_app_reporting)
  message(FATAL_ERROR "The tests need troupe::http, and so libboost-dev and nlohmann-json3-dev")
endif()
troupe_test_support(troupe_test_nodes CAF SOURCES world.cpp LINK troupe_app_reporting troupe_client CAF::io)
