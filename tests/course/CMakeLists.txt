# The Raft labs' tests, with only the sources that they need. Built alone, for script/labs: cmake --preset labs.
add_executable(course_tests)
set_target_properties(course_tests PROPERTIES UNITY_BUILD_MODE GROUP)
target_include_directories(course_tests PRIVATE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)
target_compile_definitions(course_tests PRIVATE CAF_ENABLE_TYPE_ID_CHECKS SPDLOG_FMT_EXTERNAL)
target_link_libraries(course_tests PRIVATE CAF::core spdlog::spdlog ISAL::isal URING::uring OpenSSL::SSL doctest::doctest)

# course_unit(NAME PATTERN...): these sources form one text. A later call takes sources from an earlier one.
function(course_unit name)
  list(TRANSFORM ARGN REPLACE ".+" "${PROJECT_SOURCE_DIR}/\\0.cpp")
  file(GLOB sources CONFIGURE_DEPENDS ${ARGN})
  target_sources(course_tests PRIVATE ${sources})
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${name})
endfunction()

course_unit(cores actors/peer/* actors/replicator/* actors/persister/* actors/applier/* actors/requests/* actors/members/*)
course_unit(loop actors/loop/* actors/tls/*)
course_unit(uring actors/loop/socket_calls)
course_unit(actors actors/local_message actors/logging actors/node actors/loop/event_loop actors/peer/peer
            actors/replicator/replicator actors/persister/persister actors/persister/disk_worker actors/applier/applier)
course_unit(course stage/engine/runtime stage/network/network stage/network/switchboard stage/disk/* stage/cluster/node
            stage/checkers/safety_checker* stage/checkers/durable_model stage/report/disputed
            tests/support/course tests/support/logs tests/support/seeds tests/stories/course_*)
course_unit(messages messages/*)
course_unit(persistence persistence/*)
course_unit(main tests/support/main)
