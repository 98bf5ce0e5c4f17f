# What several threads use at once and needs no CAF, and the tests in which they do. Built alone, with the thread
# sanitizer: cmake --preset tsan.
include(doctest)

file(GLOB persistence CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/messages/*.cpp ${PROJECT_SOURCE_DIR}/persistence/*.cpp
     ${PROJECT_SOURCE_DIR}/persistence/conformance/*.cpp ${PROJECT_SOURCE_DIR}/app/kv/*.cpp
     ${PROJECT_SOURCE_DIR}/app/protocol/integer.cpp)
add_library(troupe_for_threads STATIC ${persistence} ${PROJECT_SOURCE_DIR}/stage/disk/simulated_disk.cpp
            ${PROJECT_SOURCE_DIR}/actors/loop/stand_in.cpp)
target_include_directories(troupe_for_threads PUBLIC ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)
target_link_libraries(troupe_for_threads PUBLIC ISAL::isal)

set(tests ${PROJECT_SOURCE_DIR}/tests)
add_executable(threads_tests ${tests}/support/main.cpp ${tests}/persistence/snapshot_test.cpp
               ${tests}/persistence/conformance_test.cpp ${tests}/persistence/conformance_paper_store.cpp
               ${tests}/app/kv/kv_trie_tests.cpp ${tests}/app/kv/sequence_tests.cpp ${tests}/app/kv/shared_value_tests.cpp
               ${tests}/loop/stand_in_test.cpp)
target_link_libraries(threads_tests PRIVATE troupe_for_threads doctest::doctest)
target_precompile_headers(threads_tests PRIVATE <doctest/doctest.h> <filesystem> <functional> <map> <random> <vector>)
troupe_unity_by_folder(troupe_for_threads)
set_target_properties(threads_tests PROPERTIES UNITY_BUILD OFF)
doctest_discover_tests(threads_tests PROPERTIES TIMEOUT 300 LABELS threads)
