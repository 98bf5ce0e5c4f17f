file(GLOB http_tests CONFIGURE_DEPENDS *_test.py)
foreach(file ${http_tests})
  cmake_path(GET file STEM stem)
  string(REPLACE "_test" "" subject ${stem})
  add_test(NAME "HTTP: ${subject}" COMMAND ${python} ${file} -v)
  set_tests_properties("HTTP: ${subject}" PROPERTIES TIMEOUT 900 LABELS http ENVIRONMENT
                       "TROUPE_PROGRAM=$<TARGET_FILE:troupe>;DISK_SHIM=$<TARGET_FILE:disk_shim>")
endforeach()
