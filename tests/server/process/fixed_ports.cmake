# The stored clusters of all releases link on the same ports. With this lock, waiting for them counts towards no timeout.
foreach(name IN LISTS process_tests_TESTS)
  if(name MATCHES "data directories of release")
    set_tests_properties("${name}" PROPERTIES RESOURCE_LOCK released_ports)
  endif()
endforeach()
