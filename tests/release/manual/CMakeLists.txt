function(troupe_manual_test class name)
  add_test(NAME "manual: ${name}" COMMAND ${CMAKE_COMMAND} -E env TROUPE_PROGRAM=$<TARGET_FILE:troupe>
           ${python} ${CMAKE_CURRENT_SOURCE_DIR}/manual_test.py ${class})
  set_tests_properties("manual: ${name}" PROPERTIES TIMEOUT 900 LABELS manual)
endfunction()

troupe_manual_test(Commands "the commands of the README and of docs/start work")
troupe_manual_test(Embedded "the pages on remote clients and on production work")
troupe_manual_test(References "references are current, and broken links are found")
