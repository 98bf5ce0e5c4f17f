add_executable(sums sums.cpp)
target_link_libraries(sums PRIVATE troupe_actors CAF::io)
target_precompile_headers(sums REUSE_FROM troupe_peer)
troupe_suite_needs(handles sums)
troupe_python_tests("Remote handles" handles handles_test.py Sums)
troupe_python_tests("Remote handles" handles connections_test.py Connections)
# These two fill both cores, and would starve the hosts of other tests.
set_tests_properties("Remote handles: 8 clients with tls add 100000 exactly under kills freezes and partitions"
                     "Remote handles: a flood of bad handshakes causes no election and takes little memory"
                     PROPERTIES RUN_SERIAL ON)
