# The two passes of script/package. They share a build directory, so each profile lies beside its object.
# Only code that runs for each request gets a profile. The rest is compiled once.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL GNU OR NOT TROUPE_PROGRAM)
  message(FATAL_ERROR "TROUPE_PROFILE needs GCC and TROUPE_PROGRAM")
elseif(TROUPE_PROFILE STREQUAL "generate")
  set(profile_options -fprofile-generate -fprofile-update=prefer-atomic)
  # A node runs no exit handlers. It calls this function if the program has it.
  target_link_options(troupe PRIVATE -fprofile-generate LINKER:--undefined=__gcov_dump)
elseif(TROUPE_PROFILE STREQUAL "use")
  # Other threads still count while a profile is written, hence the correction.
  # Code that the training has missed is optimised as usual, not for size. Lone requests count as hot beside pipelines.
  set(profile_options -fprofile-use -fprofile-correction -fprofile-partial-training --param=hot-bb-count-fraction=100000
                      -Wno-error=coverage-mismatch)
else()
  message(FATAL_ERROR "TROUPE_PROFILE is '${TROUPE_PROFILE}'; it must be generate, use or empty")
endif()

foreach(part client stage app_workloads app_cli)
  troupe_cold(troupe_${part})
endforeach()

set(profiled messages persistence peer_cores cores peer actors app app_protocol app_kv app_users app_commands app_store app_node
             app_scripts app_connection app_server)
list(TRANSFORM profiled PREPEND troupe_)
foreach(target troupe ${profiled})
  target_compile_options(${target} PRIVATE ${profile_options})
  set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "") # No cache may return an older profile's code.
endforeach()
