cmake_minimum_required(VERSION 3.25)
project(locks LANGUAGES CXX)
find_package(troupe 0.6 REQUIRED)
add_executable(lock_server lock_server.cpp)
target_link_libraries(lock_server PRIVATE troupe::http)
# The program as it was before version 2.
add_executable(lock_server_1 lock_server.cpp)
target_link_libraries(lock_server_1 PRIVATE troupe::http)
target_compile_definitions(lock_server_1 PRIVATE LOCKS_VERSION_1)
# The client needs only CAF, which Troupe's package has found.
add_executable(lock_client lock_client.cpp)
target_link_libraries(lock_client PRIVATE CAF::io)
target_compile_features(lock_client PRIVATE cxx_std_20)
