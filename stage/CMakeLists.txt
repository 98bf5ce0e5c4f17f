# Floor 4: the production actors on a virtual clock.
file(GLOB sources CONFIGURE_DEPENDS *.cpp */*.cpp)
add_library(troupe_stage STATIC ${sources})
target_link_libraries(troupe_stage PUBLIC troupe_actors)
target_precompile_headers(troupe_stage REUSE_FROM troupe_actors)
set_target_properties(troupe_stage PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
