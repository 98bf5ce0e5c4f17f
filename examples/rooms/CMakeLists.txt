cmake_minimum_required(VERSION 4.4)
project(rooms LANGUAGES CXX)
find_package(troupe 0.9 REQUIRED)
add_compile_options(-Wno-deprecated-declarations) # CAF 1.1 deprecates calls that 0.17 has no successor of.
add_executable(rooms rooms.cpp)
target_link_libraries(rooms PRIVATE troupe::troupe)
