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
# These name helpers of their own like other files do; and who links neither stage nor persistence must not need what
# sim/ and log_command.cpp need of them.
set(alone ${plain})
list(FILTER alone INCLUDE REGEX "^(sim|kv|users|cert|members|commands|resp|backup|bench|recover)/")
set_source_files_properties(${alone} data_path.cpp log_command.cpp child_process.cpp demo_cluster.cpp demo_once.cpp resp_client.cpp 
                            options/security_tables.cpp options/cert_table.cpp options/member_table.cpp options/checks.cpp
                            options/help.cpp options/log_verb.cpp options/recover_verb.cpp options/sim_verb.cpp
                            PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
set_source_files_properties(options/parse.cpp PROPERTIES COMPILE_DEFINITIONS TROUPE_VERSION="${PROJECT_VERSION}")

set(present)
foreach(actor ${actors})
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${actor})
    list(APPEND present ${actor})
  endif()
endforeach()
if(present)
  add_library(troupe_app STATIC ${present})
  target_link_libraries(troupe_app PUBLIC troupe_app_cores troupe_stage)
  target_precompile_headers(troupe_app REUSE_FROM troupe_actors)
endif()

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/node_command.cpp)
  add_executable(troupe main.cpp large_buffers.cpp)
  target_link_libraries(troupe PRIVATE troupe_app)
endif()
