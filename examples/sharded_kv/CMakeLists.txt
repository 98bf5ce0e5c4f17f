cmake_minimum_required(VERSION 4.4)
project(sharded_kv LANGUAGES CXX)
find_package(troupe 0.9 REQUIRED)
add_compile_options(-Wno-deprecated-declarations) # CAF 1.1 deprecates calls that 0.17 has no successor of.
add_executable(sharded_kv main.cpp)
target_link_libraries(sharded_kv PRIVATE troupe::troupe)

find_package(doctest REQUIRED)
add_executable(shard_test lab_4_test.cpp)
target_link_libraries(shard_test PRIVATE troupe::stage doctest::doctest)
