# The libraries that users link: troupe::troupe, troupe::stage for tests of state machines, and troupe::http for seeing
# into a node. They have the same names here as in the installed package.

# One archive of the floors that users' programs link: all below stage/ and app/.
add_library(troupe_library STATIC)
foreach(floor messages persistence conformance peer_cores cores client peer actors)
  target_sources(troupe_library PRIVATE $<TARGET_OBJECTS:troupe_${floor}>)
  if(TARGET troupe_${floor}_setup)
    target_sources(troupe_library PRIVATE $<TARGET_OBJECTS:troupe_${floor}_setup>)
  endif()
endforeach()
set_target_properties(troupe_library PROPERTIES OUTPUT_NAME troupe EXPORT_NAME troupe LINKER_LANGUAGE CXX)
target_include_directories(troupe_library SYSTEM INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>)
# Troupe itself needs no CAF::io. Programs load its middleman for their own clients, as examples/locks does.
target_link_libraries(troupe_library INTERFACE CAF::io spdlog::spdlog ISAL::isal URING::uring OpenSSL::SSL)
target_compile_features(troupe_library INTERFACE cxx_std_23)
target_compile_definitions(troupe_library INTERFACE CAF_ENABLE_TYPE_ID_CHECKS ${definitions_for_caf})
add_library(troupe::troupe ALIAS troupe_library)

add_library(troupe_stage_library STATIC $<TARGET_OBJECTS:troupe_stage> $<TARGET_OBJECTS:troupe_stage_reports>
                                        $<TARGET_OBJECTS:troupe_stage_scripted> $<TARGET_OBJECTS:troupe_page>)
set_target_properties(troupe_stage_library PROPERTIES OUTPUT_NAME troupe_stage EXPORT_NAME stage LINKER_LANGUAGE CXX
                                                      ARCHIVE_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/package)
target_link_libraries(troupe_stage_library INTERFACE troupe_library)
add_library(troupe::stage ALIAS troupe_stage_library)

if(NOT TROUPE_INSTALL)
  # The stage takes a while to compile: only who links it has it built.
  set_target_properties(troupe_stage troupe_stage_library PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

if(TARGET troupe_app_reporting)
  add_library(troupe_http_library STATIC)
  foreach(part app_health app_http app_reporting page)
    target_sources(troupe_http_library PRIVATE $<TARGET_OBJECTS:troupe_${part}>)
  endforeach()
  set_target_properties(troupe_http_library PROPERTIES OUTPUT_NAME troupe_http EXPORT_NAME http LINKER_LANGUAGE CXX)
  target_link_libraries(troupe_http_library INTERFACE troupe_library)
  add_library(troupe::http ALIAS troupe_http_library)
  if(NOT TROUPE_INSTALL)
    set_target_properties(troupe_http_library PROPERTIES EXCLUDE_FROM_ALL ON)
  endif()
endif()
