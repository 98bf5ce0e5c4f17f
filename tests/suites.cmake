# The target suite_NAME builds what the tests with the label NAME need. `script/test -L` builds only those targets.
function(troupe_suite_needs name)
  if(NOT TARGET suite_${name})
    add_custom_target(suite_${name})
  endif()
  if(ARGN)
    add_dependencies(suite_${name} ${ARGN})
  endif()
endfunction()

# Tests take longer to compile than to run. So their sources form one text, and are hardly optimised.
function(troupe_test_code target has_caf)
  if(has_caf)
    target_precompile_headers(${target} REUSE_FROM troupe_peer)
  else()
    target_precompile_headers(${target} REUSE_FROM troupe_tests_main)
  endif()
  troupe_unit(${target} all .)
  troupe_cold(${target})
endfunction()

# troupe_tests(NAME [CAF] LINK TARGET... [SOURCES FILE...] [SPLIT REGEX...] [PROPERTIES ...])
# The doctest program of the folder NAME. ctest runs each of its cases by itself, with those properties.
# All its files must give their private helpers different names. Those that match a REGEX compile as a text of their own.
function(troupe_tests name)
  cmake_parse_arguments(arg "CAF" "" "LINK;SOURCES;SPLIT;PROPERTIES" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${name}/*.cpp ${name}/*/*_tests.cpp)
  list(FILTER sources EXCLUDE REGEX "_shim\\.cpp$") # Loaded into the program under test, not into the tests.
  add_executable(${name}_tests $<TARGET_OBJECTS:troupe_tests_main> ${sources} ${arg_SOURCES})
  target_link_libraries(${name}_tests PRIVATE doctest::doctest ${arg_LINK})
  troupe_suite_needs(${name} ${name}_tests)
  troupe_test_code(${name}_tests ${arg_CAF})
  foreach(regex IN LISTS arg_SPLIT)
    string(MAKE_C_IDENTIFIER ${regex} unit)
    troupe_unit(${name}_tests ${unit} ${regex})
  endforeach()
  doctest_discover_tests(${name}_tests PROPERTIES TIMEOUT 900 LABELS ${name} ${arg_PROPERTIES}
                         SKIP_REGULAR_EXPRESSION "skipped: this test needs")
endfunction()

# Starts a Python test. It is Debian's Python, which has the modules of script/setup, whichever comes first in PATH.
set(python_path ${PROJECT_SOURCE_DIR}/tests/support ${PROJECT_SOURCE_DIR}/tests/library/groups
                ${PROJECT_SOURCE_DIR}/tests/server/migration ${PROJECT_SOURCE_DIR}/tests/release/packaging)
list(JOIN python_path : python_path)
find_program(TROUPE_PYTHON python3 HINTS /usr/bin REQUIRED)
set(python ${CMAKE_COMMAND} -E env PYTHONPATH=${python_path} ${TROUPE_PYTHON} -B)

# Adds each test of that class in a Python file as "TITLE: its name". Further arguments follow the folder of programs.
function(troupe_python_tests title label file class)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(STRINGS ${file} cases REGEX "^    def test_")
  list(TRANSFORM cases REPLACE "^    def (test_[a-z0-9_]+).*" "\\1")
  foreach(case IN LISTS cases)
    string(REGEX REPLACE "^test_|_" " " name "${case}")
    add_test(NAME "${title}:${name}"
             COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${ARGN} -v ${class}.${case})
    set_tests_properties("${title}:${name}" PROPERTIES TIMEOUT 900 LABELS ${label}
                         SKIP_REGULAR_EXPRESSION "this test needs")
  endforeach()
endfunction()
