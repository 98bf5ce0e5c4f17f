# The fuzz targets. The preset `fuzz` builds them alone, with clang and libFuzzer.
find_package(fmt REQUIRED)

# Only what the targets look at is built, with coverage.
set(coverage -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all)
file(GLOB looked_at CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/messages/*.cpp ${PROJECT_SOURCE_DIR}/persistence/*.cpp)
file(GLOB_RECURSE server CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/app/*.cpp)
list(FILTER server EXCLUDE REGEX "^${PROJECT_SOURCE_DIR}/app/(cli/|workloads/|http/|server/|health/health_actor)")
file(GLOB_RECURSE shards CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/actors/shards/*.cpp)
list(FILTER shards EXCLUDE REGEX "(shard_actor|replica_keeper).cpp$")
file(GLOB tls CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/actors/tls/*.cpp ${PROJECT_SOURCE_DIR}/actors/support/*.cpp)
file(GLOB connect CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/actors/connect/*.cpp)
list(FILTER connect EXCLUDE REGEX "/(connect|client_listener).cpp$")
add_library(troupe_looked_at STATIC ${looked_at} ${server} ${shards} ${tls} ${connect}
            ${PROJECT_SOURCE_DIR}/actors/link/frame.cpp
            ${PROJECT_SOURCE_DIR}/actors/link/hello.cpp ${PROJECT_SOURCE_DIR}/actors/port/request_batcher.cpp
            ${PROJECT_SOURCE_DIR}/actors/members/change.cpp
            ${PROJECT_SOURCE_DIR}/actors/link/endpoint.cpp
            ${PROJECT_SOURCE_DIR}/actors/client/resp_reply_reader.cpp ${PROJECT_SOURCE_DIR}/stage/disk/simulated_disk.cpp)
target_include_directories(troupe_looked_at PUBLIC ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)
target_compile_options(troupe_looked_at PUBLIC ${coverage})
target_link_libraries(troupe_looked_at PUBLIC ISAL::isal OpenSSL::SSL LUA51::lua fmt::fmt)
troupe_unity_by_folder(troupe_looked_at)
troupe_unit(troupe_looked_at shards "/actors/shards/")

# troupe_fuzz(name [option...]): libFuzzer's options. A length that is believed shows as one allocation beyond
# -malloc_limit_mb; the frame parser may reserve 2 MiB.
set(found ${CMAKE_BINARY_DIR}/found)
set(crashes ${CMAKE_BINARY_DIR}/crashes)
file(MAKE_DIRECTORY ${crashes})
function(troupe_fuzz name)
  add_executable(fuzz_${name} ${name}.cpp)
  target_link_libraries(fuzz_${name} PRIVATE troupe_looked_at)
  target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer,address,undefined)
  file(MAKE_DIRECTORY ${found}/${name})
  set(options -timeout=10 -rss_limit_mb=1024 -malloc_limit_mb=8 -artifact_prefix=${crashes}/${name}- ${ARGN})
  list(JOIN options "\n" lines)
  file(WRITE ${found}/${name}.options "${lines}\n")
  add_test(NAME "Fuzz corpus: ${name}"
           COMMAND fuzz_${name} ${options} -runs=0 -seed=1 -timeout=120 ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
endfunction()

set(words -dict=${CMAKE_CURRENT_SOURCE_DIR}/resp.dict)
troupe_fuzz(frame -max_len=4096)
troupe_fuzz(hello -max_len=2048)
troupe_fuzz(client -max_len=2048)
troupe_fuzz(codec -max_len=2048)
troupe_fuzz(resp_parser -max_len=2048 ${words})
troupe_fuzz(conversation -max_len=1024 ${words})
troupe_fuzz(transcript -max_len=1024 ${words})
troupe_fuzz(tls -max_len=2048 ${words})
troupe_fuzz(reply -max_len=2048 ${words})
# Strings grow up to 16 MiB, and by half as much again where more is expected.
troupe_fuzz(store -max_len=2048 -malloc_limit_mb=64 -dict=${CMAKE_CURRENT_SOURCE_DIR}/store.dict)
troupe_fuzz(restore -max_len=2048)
troupe_fuzz(lua_codecs -max_len=1024 -malloc_limit_mb=256)
troupe_fuzz(shards -max_len=512)
troupe_fuzz(snapshot -max_len=6144)
troupe_fuzz(votes -max_len=4096)
troupe_fuzz(hint -max_len=1025)
troupe_fuzz(log -max_len=4096)

add_executable(fuzz_seeds seeds.cpp)
target_link_libraries(fuzz_seeds PRIVATE troupe_looked_at)
target_link_options(fuzz_seeds PRIVATE ${coverage})
