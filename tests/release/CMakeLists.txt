add_subdirectory(examples)
if(NOT TROUPE_PROGRAM)
  return()
endif()
add_subdirectory(packaging)
add_subdirectory(manual)

# These meet the library as its users do: installed.
string(TOUPPER "${CMAKE_BUILD_TYPE}" build_type)
set(example_flags "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${build_type}} -Og")
add_subdirectory(installed)
add_subdirectory(released)

set_target_properties(failover_test PROPERTIES EXCLUDE_FROM_ALL OFF)
troupe_suite_needs(examples examples_tests)
troupe_suite_needs(packaging troupe)
troupe_suite_needs(manual lock_server lock_server_1 lock_client troupe raft_peer replicated_counter failover_test kv_server
                   kv_client)
troupe_suite_needs(installed troupe troupe_library troupe_stage_library troupe_http_library)
troupe_suite_needs(released suite_installed process_tests rooms)
