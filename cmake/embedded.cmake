# What only holds when another project takes Troupe in. All of it is about Troupe's own targets.

# That project links what Troupe links, so it has to see the targets that are found here.
set(CMAKE_FIND_PACKAGE_TARGETS_GLOBAL ON)

# That project's warnings are for its own code: with -Werror among its options, Troupe's would end its build.
add_compile_options(-w)

# Several times quicker to build.
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()
