# Floor 2: files, fsync, recovery.
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cpp)
add_library(troupe_persistence STATIC ${sources})
target_link_libraries(troupe_persistence PUBLIC troupe_messages)
target_precompile_headers(troupe_persistence REUSE_FROM troupe_messages)
troupe_unity_by_folder(troupe_persistence)
troupe_setup_part(troupe_persistence "^(data_directory|disk_identity|errors|first_start|given_up|good_part|inspected_\
|log_(dump|inspection|opening)|loss|new_|node_backup|readable_part|recovered_mark|replica_directory\
|skipped_damage|unused_log)")

# The checks for users' own stores. The library has them; the program does not need them.
file(GLOB sources CONFIGURE_DEPENDS conformance/*.cpp)
add_library(troupe_conformance STATIC ${sources})
target_link_libraries(troupe_conformance PUBLIC troupe_persistence)
target_precompile_headers(troupe_conformance REUSE_FROM troupe_messages)
troupe_unity_by_folder(troupe_conformance)
troupe_cold(troupe_conformance)
