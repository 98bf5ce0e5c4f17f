# A project of somebody else's that takes Troupe in and builds it with its own program: from the git repository
# TROUPE_URL, or from the directory TROUPE_DIRECTORY. Its warnings are strict, and its settings are its own.
cmake_minimum_required(VERSION 4.4)
project(embedding LANGUAGES CXX)

add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wconversion -Werror)

set(mine CMAKE_CXX_STANDARD CMAKE_CXX_COMPILER_LAUNCHER CMAKE_RUNTIME_OUTPUT_DIRECTORY CMAKE_UNITY_BUILD CMAKE_MODULE_PATH
         CMAKE_EXPORT_COMPILE_COMMANDS BUILD_TESTING)
foreach(setting ${mine})
  set(before_${setting} "${${setting}}")
endforeach()

include(FetchContent)
if(TROUPE_URL)
  FetchContent_Declare(troupe GIT_REPOSITORY ${TROUPE_URL} GIT_TAG main GIT_SHALLOW ON)
  FetchContent_MakeAvailable(troupe)
else()
  add_subdirectory(${TROUPE_DIRECTORY} ${FETCHCONTENT_BASE_DIR}/troupe-build)
endif()

foreach(setting ${mine})
  if(NOT "${${setting}}" STREQUAL "${before_${setting}}")
    message(FATAL_ERROR "Troupe changed ${setting} from '${before_${setting}}' to '${${setting}}'")
  endif()
endforeach()

add_executable(counter ${EXAMPLES}/counter/counter.cpp)
target_link_libraries(counter PRIVATE troupe::troupe)
install(TARGETS counter)

# Built when it is asked for, and the stage with it.
add_executable(bank_on_stage EXCLUDE_FROM_ALL ${EXAMPLES}/bank/bank.cpp ${EXAMPLES}/bank/bank_workload.cpp
                                              ${EXAMPLES}/bank/main.cpp)
target_link_libraries(bank_on_stage PRIVATE troupe::stage)
