# Floor 4: the production actors on a virtual clock.
file(GLOB sources CONFIGURE_DEPENDS *.cpp */*.cpp)
add_library(troupe_stage STATIC ${sources})
target_link_libraries(troupe_stage PUBLIC troupe_actors)
target_precompile_headers(troupe_stage REUSE_FROM troupe_actors)
# These name helpers of their own like other files do.
set_source_files_properties(scenario/fault.cpp report/diagram.cpp report/disputed.cpp report/reading.cpp report/story.cpp
                            report/story_lines.cpp report/teller.cpp checkers/operation_ledger.cpp engine/runtime.cpp
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
