# Floor 5: the `troupe` program. Only the node command and the gateway's actors include CAF: what they share with the
# rest is plain, and quick to compile.
set(actors server/gateway.cpp server/replica_news.cpp cli/node_command.cpp cli/sim/clients_of.cpp cli/sim/sim_command.cpp
           cli/sim/scenario_command.cpp cli/sim/bench.cpp cli/sim/resp_gateway.cpp cli/sim/resp_gate.cpp)

# The command line's code does not run per request. Optimising it less makes the build shorter.
file(GLOB tools CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} cli/*.cpp cli/cert/*.cpp cli/members/*.cpp cli/options/*.cpp cli/recover/*.cpp)
list(REMOVE_ITEM tools cli/main.cpp cli/large_buffers.cpp ${actors})
add_library(troupe_app_tools OBJECT ${tools})
target_compile_options(troupe_app_tools PRIVATE $<$<CONFIG:Release>:-O1>)
target_compile_definitions(troupe_app_tools PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
target_link_libraries(troupe_app_tools PRIVATE CLI11::CLI11 tomlplusplus::tomlplusplus)

file(GLOB_RECURSE plain CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
list(REMOVE_ITEM plain cli/main.cpp cli/large_buffers.cpp ${tools} ${actors})
add_library(troupe_app_cores STATIC ${plain})
# Who links one file of a folder links all of them, and so needs what any of them needs.
target_link_libraries(troupe_app_cores PRIVATE troupe_app_tools INTERFACE $<LINK_ONLY:troupe_stage>)
foreach(target troupe_app_tools troupe_app_cores)
  target_link_libraries(${target} PUBLIC troupe_cores PRIVATE nlohmann_json::nlohmann_json spdlog::spdlog)
  target_compile_definitions(${target} PUBLIC SPDLOG_FMT_EXTERNAL)
  target_precompile_headers(${target} REUSE_FROM troupe_messages)
endforeach()
troupe_unity_by_folder(troupe_app_cores)
set_target_properties(troupe_app_tools PROPERTIES UNITY_BUILD_BATCH_SIZE 0)

add_library(troupe_app STATIC ${actors})
target_link_libraries(troupe_app PUBLIC troupe_app_cores troupe_stage)
target_precompile_headers(troupe_app REUSE_FROM troupe_actors)
set_target_properties(troupe_app PROPERTIES UNITY_BUILD_BATCH_SIZE 0)

add_executable(troupe cli/main.cpp cli/large_buffers.cpp)
target_link_libraries(troupe PRIVATE troupe_app)
