# `cpack` makes two Debian packages of a build: `troupe`, the program as a service of systemd, and `libtroupe-dev`, the
# library and the stage. The target `tarball` packs the program with its libraries.
set(packaging ${PROJECT_SOURCE_DIR}/packaging)
set(CPACK_PACKAGE_CONTACT "The Troupe maintainers" CACHE STRING "Maintainer that packages name: Name <address>")
set(CPACK_DEBIAN_PACKAGE_MAINTAINER "${CPACK_PACKAGE_CONTACT}")
if(NOT CPACK_PACKAGE_CONTACT MATCHES "@")
  string(APPEND CPACK_DEBIAN_PACKAGE_MAINTAINER " <maintainers@troupe.invalid>") # Debian's policy demands an address.
endif()

# Installs the two documents that Debian's policy demands of every package.
function(install_package_documents package component)
  set(documents /usr/share/doc/${package})
  string(TIMESTAMP package_date "%a, %d %b %Y %H:%M:%S +0000" UTC)
  configure_file(${packaging}/changelog.in ${PROJECT_BINARY_DIR}/package/${package}/changelog @ONLY)
  install(FILES ${packaging}/copyright ${PROJECT_BINARY_DIR}/package/${package}/changelog DESTINATION ${documents}
          COMPONENT ${component} EXCLUDE_FROM_ALL)
  install(CODE "execute_process(COMMAND gzip -9nf \"\$ENV{DESTDIR}${documents}/changelog\" COMMAND_ERROR_IS_FATAL ANY)"
          COMPONENT ${component} EXCLUDE_FROM_ALL)
endfunction()

if(TROUPE_PROGRAM)
  # These have their places on a Debian machine. Only the package brings them, not `cmake --install`.
  install(FILES ${packaging}/troupe.service ${packaging}/troupe-backup.service ${packaging}/troupe-backup.timer
          DESTINATION /usr/lib/systemd/system COMPONENT service EXCLUDE_FROM_ALL)
  install(FILES ${packaging}/node.toml ${packaging}/backup.toml DESTINATION /usr/share/troupe COMPONENT service
          EXCLUDE_FROM_ALL)
  install(DIRECTORY DESTINATION /etc/troupe COMPONENT service EXCLUDE_FROM_ALL)
  install(FILES ${packaging}/sysusers.conf DESTINATION /usr/lib/sysusers.d RENAME troupe.conf COMPONENT service
          EXCLUDE_FROM_ALL)
  install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs/ DESTINATION /usr/share/doc/troupe COMPONENT service EXCLUDE_FROM_ALL
          PATTERN Doxyfile EXCLUDE)
  install(FILES ${PROJECT_SOURCE_DIR}/CHANGELOG.md DESTINATION /usr/share/doc/troupe RENAME releases.md COMPONENT service
          EXCLUDE_FROM_ALL) # Debian keeps the name `changelog` for its own format.
  install(FILES ${packaging}/prometheus/alerts.yml ${packaging}/grafana/dashboard.json
          DESTINATION /usr/share/doc/troupe COMPONENT service EXCLUDE_FROM_ALL)
  install(CODE "execute_process(COMMAND python3 \"${packaging}/manuals.py\" \"$<TARGET_FILE:troupe>\"
                                        \"\$ENV{DESTDIR}/usr/share\" COMMAND_ERROR_IS_FATAL ANY)
                execute_process(COMMAND chmod -R u=rwX,go=rX \"\$ENV{DESTDIR}/usr/share\" COMMAND_ERROR_IS_FATAL ANY)"
          COMPONENT service EXCLUDE_FROM_ALL)
  install_package_documents(troupe service)
  install(DIRECTORY DESTINATION /usr/lib/troupe COMPONENT service EXCLUDE_FROM_ALL)
  foreach(library libstdc++.so.6 libgcc_s.so.1) # The compiler's runtime is newer than Debian's.
    execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=${library} OUTPUT_VARIABLE original
                    OUTPUT_STRIP_TRAILING_WHITESPACE)
    install(CODE "set(copy \"\$ENV{DESTDIR}/usr/lib/troupe/${library}\")
                  execute_process(COMMAND \"${CMAKE_STRIP}\" --strip-unneeded -o \"\${copy}\" \"${original}\"
                                  COMMAND_ERROR_IS_FATAL ANY)
                  file(CHMOD \"\${copy}\" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)"
            COMPONENT service EXCLUDE_FROM_ALL)
  endforeach()
  install(CODE "execute_process(COMMAND patchelf --set-rpath [[$ORIGIN/../lib/troupe]] \"\$ENV{DESTDIR}/usr/bin/troupe\"
                                COMMAND_ERROR_IS_FATAL ANY)" COMPONENT service EXCLUDE_FROM_ALL)
  # These libraries are compiled into the program or packed with it, and their licences must come with it.
  foreach(package libcli11-dev liblua5.1-0-dev nlohmann-json3-dev libstdc++6)
    install(FILES /usr/share/doc/${package}/copyright DESTINATION /usr/share/doc/troupe/licences
            RENAME ${package}.copyright COMPONENT service EXCLUDE_FROM_ALL)
  endforeach()
  set(CPACK_COMPONENTS_ALL program service)
  add_custom_target(tarball COMMAND ${packaging}/tarball $<TARGET_FILE:troupe> ${PROJECT_BINARY_DIR} DEPENDS troupe VERBATIM)
endif()
install_package_documents(libtroupe-dev development_files)
list(APPEND CPACK_COMPONENTS_ALL library stage development_files)

set(CPACK_COMPONENT_PROGRAM_GROUP program)
set(CPACK_COMPONENT_SERVICE_GROUP program)
set(CPACK_COMPONENT_LIBRARY_GROUP development)
set(CPACK_COMPONENT_STAGE_GROUP development)
set(CPACK_COMPONENT_DEVELOPMENT_FILES_GROUP development)

set(CPACK_GENERATOR DEB)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING ONE_PER_GROUP)
set(CPACK_SET_DESTDIR ON)
# Whatever the umask of who builds it: the service runs as a user of its own.
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ
    WORLD_EXECUTE)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_DEBIAN_PROGRAM_PACKAGE_NAME troupe)
set(CPACK_DEBIAN_PROGRAM_PACKAGE_SECTION database)
set(CPACK_DEBIAN_PROGRAM_DESCRIPTION "Replicated, durable key-value server for Redis clients
A cluster of nodes that any Redis client can use. What was acknowledged is on
the disks of a majority; reads are linearizable from any node.")
set(CPACK_DEBIAN_PROGRAM_PACKAGE_SHLIBDEPS ON)
# procps has the /bin/kill of the unit's ExecReload.
set(CPACK_DEBIAN_PROGRAM_PACKAGE_DEPENDS "procps, systemd | systemd-standalone-sysusers")
set(CPACK_DEBIAN_PROGRAM_PACKAGE_RECOMMENDS redis-tools)
set(CPACK_DEBIAN_PROGRAM_PACKAGE_CONTROL_EXTRA ${packaging}/postinst ${packaging}/prerm ${packaging}/postrm)

set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_NAME libtroupe-dev)
set(CPACK_DEBIAN_DEVELOPMENT_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_DEVELOPMENT_DESCRIPTION "Raft as actors: development files
Replicates a state machine of your own, and tries it on a virtual clock with
everything going wrong.")
# install.cmake finds the versions of one ABI. Debian's spdlog has the epoch 1.
string(JOIN ", " CPACK_DEBIAN_DEVELOPMENT_PACKAGE_DEPENDS "libcaf-dev (>= 0.17)" "libcaf-dev (<< 0.18)"
       "libspdlog-dev (>= 1:${spdlog_from})" "libspdlog-dev (<< 1:${spdlog_below})"
       "libfmt-dev (>= ${fmt_from})" "libfmt-dev (<< ${fmt_below})" libisal-dev liburing-dev "libssl-dev (>= 3)")

include(CPack)
