add_executable(group_hosts group_hosts.cpp)
target_link_libraries(group_hosts PRIVATE troupe_actors troupe_app_reporting)
target_precompile_headers(group_hosts REUSE_FROM troupe_peer)
troupe_cold(group_hosts)
add_dependencies(group_hosts rooms)
troupe_suite_needs(groups group_hosts rooms)
troupe_python_tests("Hosts of groups" groups groups_test.py Hosts)
# Three such hosts need a fair part of two cores. docs/develop/groups.md states that limit.
set_tests_properties("Hosts of groups: a thousand groups elect after a start and after a death" PROPERTIES RUN_SERIAL ON)
