cmake_minimum_required(VERSION 4.4)
project(locks LANGUAGES CXX)
find_package(troupe 0.10 REQUIRED)
add_compile_options(-Wno-deprecated-declarations) # CAF 1.1 deprecates calls that 0.17 has no successor of.
add_executable(lock_server lock_server.cpp)
target_link_libraries(lock_server PRIVATE troupe::http)
# The program as it was before version 2.
add_executable(lock_server_1 lock_server.cpp)
target_link_libraries(lock_server_1 PRIVATE troupe::http)
target_compile_definitions(lock_server_1 PRIVATE LOCKS_VERSION_1)
add_executable(lock_client lock_client.cpp)
target_link_libraries(lock_client PRIVATE troupe::troupe)
