# Floor 4: the production actors on a virtual clock.
file(GLOB sources CONFIGURE_DEPENDS *.cpp */*.cpp)
include(page/embed.cmake)
troupe_embed_page(${CMAKE_CURRENT_BINARY_DIR}/page.cpp)
add_library(troupe_stage STATIC ${sources} ${CMAKE_CURRENT_BINARY_DIR}/page.cpp)
target_link_libraries(troupe_stage PUBLIC troupe_actors)
target_precompile_headers(troupe_stage REUSE_FROM troupe_actors)
set_target_properties(troupe_stage PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
