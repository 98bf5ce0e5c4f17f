# Floor 5: the `troupe` program. Only the node command and the gateway's actors include CAF: what they share with the
# rest is plain, and quick to compile.
set(actors node_command.cpp resp/gateway.cpp resp/replica_news.cpp sim/clients_of.cpp sim/sim_command.cpp sim/scenario_command.cpp sim/bench.cpp
           sim/resp_gateway.cpp sim/resp_gate.cpp)

file(GLOB plain CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} kv/*.cpp users/*.cpp cert/*.cpp members/*.cpp commands/*.cpp resp/*.cpp options/*.cpp sim/*.cpp bench/*.cpp backup/*.cpp recover/*.cpp *.cpp)
list(REMOVE_ITEM plain main.cpp large_buffers.cpp ${actors})
add_library(troupe_app_cores STATIC ${plain})
target_link_libraries(troupe_app_cores PUBLIC troupe_cores PRIVATE CLI11::CLI11 tomlplusplus::tomlplusplus
                                                                   nlohmann_json::nlohmann_json spdlog::spdlog)
target_compile_definitions(troupe_app_cores PUBLIC SPDLOG_FMT_EXTERNAL)
target_precompile_headers(troupe_app_cores REUSE_FROM troupe_messages)
target_compile_definitions(troupe_app_cores PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
# Who links one file of a folder links all of them, and so needs what any of them needs.
target_link_libraries(troupe_app_cores INTERFACE $<LINK_ONLY:troupe_stage>)
troupe_unity_by_folder(troupe_app_cores)

add_library(troupe_app STATIC ${actors})
target_link_libraries(troupe_app PUBLIC troupe_app_cores troupe_stage)
target_precompile_headers(troupe_app REUSE_FROM troupe_actors)
set_target_properties(troupe_app PROPERTIES UNITY_BUILD_BATCH_SIZE 0)

add_executable(troupe main.cpp large_buffers.cpp)
target_link_libraries(troupe PRIVATE troupe_app)
