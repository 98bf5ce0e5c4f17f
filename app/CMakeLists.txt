# Floor 5: the `troupe` program. Each folder is a target, and links the one below it.
# Only the files in this list include CAF. The rest is plain, and quick to compile.
set(actors server/gateway.cpp server/socket_gateway.cpp server/node_stores.cpp server/replica_relay.cpp
           health/health_actor.cpp http/embedded.cpp http/embedded_admin.cpp server/socket_actor.cpp
           cli/node_command.cpp cli/sim/clients_of.cpp cli/sim/sim_command.cpp
           cli/sim/scenario_command.cpp cli/sim/bench.cpp workloads/served/served_workload.cpp
           workloads/served/redis_connections.cpp workloads/served/simulated_nodes.cpp
           cli/play/narrator.cpp cli/play/recorder.cpp cli/play/session.cpp cli/play/play_command.cpp
           cli/play/client_view.cpp cli/play/harm_watch.cpp cli/play/lessons.cpp cli/play/static_page.cpp)
set(program cli/main.cpp cli/large_buffers.cpp)
# The command line.
file(GLOB tools CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} cli/*.cpp cli/cert/*.cpp cli/members/*.cpp
     cli/options/*.cpp cli/recover/*.cpp)
list(REMOVE_ITEM tools ${program} ${actors})

function(troupe_plain_app_target target)
  target_link_libraries(${target} PUBLIC troupe_cores PRIVATE nlohmann_json::nlohmann_json spdlog::spdlog)
  target_compile_definitions(${target} PUBLIC SPDLOG_FMT_EXTERNAL)
  target_precompile_headers(${target} REUSE_FROM troupe_messages)
endfunction()

# From the bottom up. cmake/check_layers.cmake reads this list, and holds includes to it.
set(folders protocol health http kv users commands store node scripts admin connection server workloads cli)
if(NOT TROUPE_PROGRAM)
  set(folders health http) # For troupe::http.
endif()
set(below)
foreach(folder ${folders})
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${folder}/*.cpp)
  list(REMOVE_ITEM sources ${program} ${tools} ${actors})
  add_library(troupe_app_${folder} STATIC ${sources})
  troupe_plain_app_target(troupe_app_${folder})
  target_link_libraries(troupe_app_${folder} PUBLIC ${below})
  set_target_properties(troupe_app_${folder} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
  set(below troupe_app_${folder})
endforeach()
target_link_libraries(troupe_app_http PRIVATE Boost::headers)

set(reporting health/health_actor.cpp http/embedded.cpp http/embedded_admin.cpp)
list(REMOVE_ITEM actors ${reporting})
add_library(troupe_app_reporting STATIC ${reporting})
target_link_libraries(troupe_app_reporting PUBLIC troupe_app_http troupe_actors troupe_page PRIVATE nlohmann_json::nlohmann_json)
target_precompile_headers(troupe_app_reporting REUSE_FROM troupe_peer)
foreach(part health http reporting)
  troupe_cold(troupe_app_${part})
endforeach()
if(NOT TROUPE_PROGRAM)
  return()
endif()

target_link_libraries(troupe_app_scripts PUBLIC LUA51::lua)

add_library(troupe_app_tools OBJECT ${tools})
troupe_plain_app_target(troupe_app_tools)
target_link_libraries(troupe_app_tools PRIVATE CLI11::CLI11 tomlplusplus::tomlplusplus)
set_target_properties(troupe_app_tools PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
# Who links one file of a folder links all of them, and so needs what any of them needs.
target_link_libraries(troupe_app_cli PUBLIC troupe_client PRIVATE troupe_app_tools INTERFACE $<LINK_ONLY:troupe_stage>)
troupe_unity_by_folder(troupe_app_cli)
target_link_libraries(troupe_app_workloads PUBLIC troupe_client INTERFACE $<LINK_ONLY:troupe_stage>)
troupe_unity_by_folder(troupe_app_workloads)

include(cli/play/embed.cmake)
troupe_embed_lessons(${CMAKE_CURRENT_BINARY_DIR}/lesson_files.cpp)
set(playing ${actors})
list(FILTER playing INCLUDE REGEX "^cli/play/")
list(REMOVE_ITEM actors ${playing})
add_library(troupe_app_play STATIC ${playing} ${CMAKE_CURRENT_BINARY_DIR}/lesson_files.cpp)
target_link_libraries(troupe_app_play PUBLIC troupe_app_cli troupe_stage PRIVATE nlohmann_json::nlohmann_json)
target_precompile_headers(troupe_app_play REUSE_FROM troupe_peer)

add_library(troupe_app STATIC ${actors})
target_link_libraries(troupe_app PUBLIC troupe_app_cli troupe_app_reporting troupe_stage)
target_precompile_headers(troupe_app REUSE_FROM troupe_peer)
troupe_unit(troupe_app server .)
troupe_unit(troupe_app commands "^cli/(.*_command|sim/bench)")

foreach(part admin tools play)
  troupe_cold(troupe_app_${part})
endforeach()

add_executable(troupe ${program})
target_link_libraries(troupe PRIVATE troupe_app troupe_app_play)
# The linker keeps the first copy of each template that it meets. So the optimised objects come first.
foreach(part messages persistence peer_cores cores app_protocol app_kv app_commands app_store app_node app_scripts
             app_connection app_server peer actors app stage)
  target_sources(troupe PRIVATE $<TARGET_OBJECTS:troupe_${part}>)
endforeach()
