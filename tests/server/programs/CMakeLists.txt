# What programs_tests starts, in one folder beside the program `troupe`: this folder, a program in C, and packages from
# npm, which are installed when tests run.
get_target_property(place troupe RUNTIME_OUTPUT_DIRECTORY)
string(APPEND place /programs)
file(MAKE_DIRECTORY ${place})
file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR} ${place}/source SYMBOLIC)

enable_language(C)
find_path(hiredis_include hiredis/hiredis.h REQUIRED)
find_library(hiredis_library hiredis REQUIRED)
add_executable(hiredis_program hiredis.c)
target_include_directories(hiredis_program PRIVATE ${hiredis_include})
target_link_libraries(hiredis_program PRIVATE ${hiredis_library})
set_target_properties(hiredis_program PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${place})
add_dependencies(programs_tests hiredis_program)

set(install "programs: npm installs the clients that package-lock.json names")
add_test(NAME ${install} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install_packages.sh ${place})
set_tests_properties(${install} PROPERTIES FIXTURES_SETUP npm_packages TIMEOUT 900 LABELS programs COST 1000
                     SKIP_REGULAR_EXPRESSION "skipped: this test needs")
