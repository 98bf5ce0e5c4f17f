cmake_minimum_required(VERSION 4.4)
project(over_middleman LANGUAGES CXX)
find_package(troupe 0.9 REQUIRED)
add_compile_options(-Wno-deprecated-declarations) # CAF 1.1 deprecates calls that 0.17 has no successor of.
add_executable(over_middleman over_middleman.cpp)
target_link_libraries(over_middleman PRIVATE troupe::troupe)
