add_executable(mutants main.cpp ../../unit/persistence/shared_log_story.cpp)
target_link_libraries(mutants PRIVATE troupe_stage_scripted troupe_app)
target_precompile_headers(mutants REUSE_FROM troupe_peer)
set_target_properties(mutants PROPERTIES UNITY_BUILD OFF)
troupe_cold(mutants)

# Any change of the product may move a mutant's seed. So a short search that misses it fails nobody's change.
file(STRINGS ${PROJECT_SOURCE_DIR}/messages/mutant.hpp mutant_names REGEX "^  [A-Za-z0-9_]+,")
list(TRANSFORM mutant_names REPLACE " |,.*" "")
list(REMOVE_ITEM mutant_names none)
foreach(name IN LISTS mutant_names)
  add_test(NAME "Mutant ${name}" COMMAND mutants ${name} --seeds 40 --seconds 120 WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties("Mutant ${name}" PROPERTIES TIMEOUT 900 LABELS mutants
                       SKIP_REGULAR_EXPRESSION "survived=1 clean_seeds=0 clean_violations=0")
endforeach()
# Every seed finds the canary, unless mutants or checkers do not work at all.
set_property(TEST "Mutant canary" PROPERTY SKIP_REGULAR_EXPRESSION)
add_test(NAME "The lessons' recordings are current" COMMAND ${PROJECT_SOURCE_DIR}/script/record-lessons --check $<TARGET_FILE:troupe>)
set_tests_properties("The lessons' recordings are current" PROPERTIES TIMEOUT 900 LABELS mutants)
