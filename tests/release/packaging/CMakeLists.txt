function(troupe_packaging_test file name)
  add_test(NAME "packaging: ${name}" COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${file} $<TARGET_FILE:troupe>)
  set_tests_properties("packaging: ${name}" PROPERTIES TIMEOUT 900 LABELS packaging
                       SKIP_REGULAR_EXPRESSION "skipped: this test needs")
endfunction()

troupe_packaging_test(kubernetes_test.py "the StatefulSet starts, renews certificates, replaces a volume and grows")
troupe_packaging_test(tarball_test.py "the tarball serves without further libraries, and has their licences")
troupe_packaging_test(manuals_test.py "man pages and completions have every command and flag")
troupe_packaging_test(container_test.py "process 1, another user, the journal, and sockets in a cgroup")
troupe_packaging_test(node_test.py "the JSON log, the Unix socket, and TLS files that change")
troupe_packaging_test(image_test.py "variables and files override the default command of the image")
troupe_packaging_test(install_test.py "the first cluster of the manual asks for TLS and a password")
