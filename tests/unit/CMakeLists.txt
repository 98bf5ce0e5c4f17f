# What reports and checks runs is the stage's, and as plain as a core.
set(of_stage report/reading report/story report/teller report/story_lines report/disputed report/standing report/diagram
             checkers/call_order checkers/key_history checkers/key_oracle checkers/register_model)
list(TRANSFORM of_stage REPLACE ".+" "${PROJECT_SOURCE_DIR}/stage/\\0.cpp")
troupe_tests(cores LINK troupe_cores troupe_page troupe_seeds nlohmann_json::nlohmann_json SOURCES ${of_stage}
             SPLIT "/stage/")
troupe_tests(peer LINK troupe_cores)

# The disk that loses power is the stage's, but needs none of its actors. failing_calls.cpp passes system calls on.
# Simulated files come and go by the hundred thousand: pages given back each time cost more than the tests.
troupe_tests(persistence LINK troupe_conformance ${CMAKE_DL_LIBS} SOURCES ${PROJECT_SOURCE_DIR}/stage/disk/simulated_disk.cpp
             SPLIT "/stage/" PROPERTIES ENVIRONMENT MALLOC_TOP_PAD_=67108864)
target_compile_definitions(persistence_tests PRIVATE TROUPE_GOLDEN="${CMAKE_CURRENT_SOURCE_DIR}/persistence/golden")
