# tests/server/programs installs the packages from npm.
foreach(subject simulator live play tutorial)
  set(name "browser: ${subject}_test.js passes in Chromium")
  add_test(NAME ${name} COMMAND node ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.js $<TARGET_FILE:troupe> $<TARGET_FILE:disk_shim>)
  set_tests_properties(${name} PROPERTIES TIMEOUT 900 LABELS browser FIXTURES_REQUIRED npm_packages
                       ENVIRONMENT NODE_PATH=$<TARGET_FILE_DIR:troupe>/programs/node_modules)
endforeach()
