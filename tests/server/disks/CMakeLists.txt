foreach(class DeletedFiles DeletedFilesOfShards Causes)
  add_test(NAME "disks: ${class}" COMMAND ${CMAKE_COMMAND} -E env TROUPE_PROGRAM=$<TARGET_FILE:troupe>
           TROUPE_DISK_SHIM=$<TARGET_FILE:disk_shim> ${python} ${CMAKE_CURRENT_SOURCE_DIR}/disks_test.py ${class})
  set_tests_properties("disks: ${class}" PROPERTIES TIMEOUT 900 LABELS process SKIP_REGULAR_EXPRESSION "OK .skipped")
endforeach()
