# Floor 2: files, fsync, recovery.
file(GLOB sources CONFIGURE_DEPENDS *.cpp conformance/*.cpp)
add_library(troupe_persistence STATIC ${sources})
target_link_libraries(troupe_persistence PUBLIC troupe_messages)
target_precompile_headers(troupe_persistence REUSE_FROM troupe_messages)
troupe_unity_by_folder(troupe_persistence)
