cmake_minimum_required(VERSION 4.4)
project(replicated_counter LANGUAGES CXX)
find_package(troupe 0.9 REQUIRED)
add_compile_options(-Wno-deprecated-declarations) # CAF 1.1 deprecates calls that 0.17 has no successor of.
add_executable(replicated_counter counter.cpp)
target_link_libraries(replicated_counter PRIVATE troupe::troupe)
