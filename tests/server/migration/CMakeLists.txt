foreach(file command_line_test.py procedures_test.py import_test.py backup_test.py restore_test.py replay_test.py
             recover_test.py regions_test.py replicas_test.py large_keys_test.py pause_test.py)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(STRINGS ${file} classes REGEX "^class [A-Za-z]+\\(Case\\):")
  foreach(class ${classes})
    string(REGEX REPLACE "^class ([A-Za-z]+).*" "\\1" class "${class}")
    add_test(NAME "migration: ${class}" COMMAND ${CMAKE_COMMAND} -E env TROUPE_PROGRAM=$<TARGET_FILE:troupe>
             ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${class})
    set_tests_properties("migration: ${class}" PROPERTIES TIMEOUT 900 LABELS migration SKIP_REGULAR_EXPRESSION "OK .skipped")
  endforeach()
endforeach()
