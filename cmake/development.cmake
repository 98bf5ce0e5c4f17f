# What only builds of Troupe by itself need: where programs go, warnings, the compiler cache.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

add_compile_options(-Wall -Wextra)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  # The compiler collects no garbage below 1 GiB. A unity build makes it take sources for headers, hence the warning.
  add_compile_options(--param=ggc-min-heapsize=1048576 $<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage>)
endif()

# gold comes with binutils, and links the many test programs several times as fast.
include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=gold TROUPE_HAS_GOLD)
if(TROUPE_QUICK_BUILD AND TROUPE_HAS_GOLD AND CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  add_link_options(-fuse-ld=gold)
endif()

find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_CURRENT_SOURCE_DIR}/cmake/compile_through_ccache.sh ${CCACHE_PROGRAM})
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
    add_compile_options(-fpch-preprocess)
  endif()
endif()
