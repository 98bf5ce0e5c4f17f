# What several threads use at once and needs no mailbox of CAF, and the tests in which they do. Built alone, with the
# thread sanitizer: cmake --preset tsan.
include(doctest)

file(GLOB persistence CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/messages/*.cpp ${PROJECT_SOURCE_DIR}/persistence/*.cpp
     ${PROJECT_SOURCE_DIR}/persistence/conformance/*.cpp ${PROJECT_SOURCE_DIR}/app/kv/*.cpp
     ${PROJECT_SOURCE_DIR}/app/protocol/integer.cpp)
add_library(troupe_for_threads STATIC ${persistence} ${PROJECT_SOURCE_DIR}/stage/disk/simulated_disk.cpp
            ${PROJECT_SOURCE_DIR}/actors/loop/stand_in.cpp)
target_include_directories(troupe_for_threads PUBLIC ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)
target_link_libraries(troupe_for_threads PUBLIC ISAL::isal)

set(tests ${PROJECT_SOURCE_DIR}/tests)
add_executable(threads_tests ${tests}/support/main.cpp ${tests}/unit/persistence/snapshot_test.cpp
               ${tests}/unit/persistence/conformance_test.cpp ${tests}/unit/persistence/conformance_paper_store.cpp
               ${tests}/server/app/kv/kv_trie_tests.cpp ${tests}/server/app/kv/sequence_tests.cpp ${tests}/server/app/kv/shared_value_tests.cpp
               ${tests}/library/loop/stand_in_test.cpp)
target_link_libraries(threads_tests PRIVATE troupe_for_threads doctest::doctest)
target_precompile_headers(threads_tests PRIVATE <doctest/doctest.h> <filesystem> <functional> <map> <random> <vector>)
troupe_unity_by_folder(troupe_for_threads)
set_target_properties(threads_tests PROPERTIES UNITY_BUILD OFF)
doctest_discover_tests(threads_tests PROPERTIES TIMEOUT 300 LABELS threads)

find_package(CAF MODULE REQUIRED)
if(CAF_SERIES STREQUAL 1.1) # The jobs of this test have the interface of 0.17.
  return()
endif()
find_package(URING REQUIRED)
find_package(OpenSSL REQUIRED)
file(GLOB tls CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/actors/tls/*.cpp ${PROJECT_SOURCE_DIR}/actors/support/*.cpp)
set(loop event_loop.cpp held_handles.cpp outbox.cpp socket_calls.cpp sockets.cpp sockets_tls.cpp)
list(TRANSFORM loop PREPEND ${PROJECT_SOURCE_DIR}/actors/loop/)
add_executable(handover_tests ${tests}/support/main.cpp handover_test.cpp ${loop} ${tls})
target_link_libraries(handover_tests PRIVATE troupe_for_threads doctest::doctest CAF::core OpenSSL::SSL URING::uring)
set_target_properties(handover_tests PROPERTIES UNITY_BUILD OFF)
doctest_discover_tests(handover_tests PROPERTIES TIMEOUT 300 LABELS threads)
