# The Raft labs' tests, with only the sources that they need. Built alone, for script/labs: cmake --preset labs.
add_library(course_raft OBJECT)
target_include_directories(course_raft PUBLIC ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/include)
target_compile_definitions(course_raft PUBLIC CAF_ENABLE_TYPE_ID_CHECKS SPDLOG_FMT_EXTERNAL)
target_link_libraries(course_raft PUBLIC CAF::core spdlog::spdlog ISAL::isal URING::uring OpenSSL::SSL doctest::doctest)
add_executable(course_tests)
include(${PROJECT_SOURCE_DIR}/stage/page/embed.cmake)
troupe_embed_page(${CMAKE_CURRENT_BINARY_DIR}/page.cpp)
add_library(course_stage OBJECT ${CMAKE_CURRENT_BINARY_DIR}/page.cpp)
target_link_libraries(course_stage PRIVATE course_raft)
add_executable(kv_test ${PROJECT_SOURCE_DIR}/examples/kv_service/lab_3_test.cpp)
add_executable(shard_test ${PROJECT_SOURCE_DIR}/examples/sharded_kv/lab_4_test.cpp)
target_link_libraries(course_tests PRIVATE course_raft)
target_link_libraries(kv_test PRIVATE course_raft course_stage)
target_link_libraries(shard_test PRIVATE course_raft course_stage)
set_target_properties(course_raft course_stage course_tests PROPERTIES UNITY_BUILD_MODE GROUP)

# course_unit(TARGET NAME PATTERN...): these sources form one text. A later call takes sources from an earlier one.
function(course_unit target name)
  list(TRANSFORM ARGN REPLACE ".+" "${PROJECT_SOURCE_DIR}/\\0.cpp")
  file(GLOB sources CONFIGURE_DEPENDS ${ARGN})
  target_sources(${target} PRIVATE ${sources})
  set_source_files_properties(${sources} PROPERTIES UNITY_GROUP ${name})
endfunction()

course_unit(course_raft cores actors/peer/* actors/peer/policies/* actors/replicator/* actors/persister/* actors/applier/* actors/requests/*
            actors/members/*)
course_unit(course_raft loop actors/loop/* actors/support/* actors/tls/*)
course_unit(course_raft uring actors/loop/socket_calls)
course_unit(course_raft actors actors/seam/local_message actors/logging actors/node actors/loop/event_loop
            actors/loop/stray_messages actors/peer/peer actors/replicator/replicator actors/persister/persister
            actors/persister/disk_worker actors/persister/shared_log actors/applier/applier)
course_unit(course_raft stage stage/engine/runtime stage/network/network stage/network/switchboard stage/disk/*
            stage/cluster/node stage/cluster/service_player stage/checkers/safety_checker* stage/checkers/durable_model
            stage/report/disputed)
course_unit(course_raft messages messages/*)
course_unit(course_raft persistence persistence/*)

course_unit(course_tests course tests/support/course tests/support/logs tests/support/seeds tests/simulated/stories/course_*)
course_unit(course_tests main tests/support/main)

course_unit(course_stage scripted stage/scripted/* actors/port/port actors/port/courier actors/port/remote_guard
            actors/port/request_batcher actors/port/typed_* actors/port/version_gate actors/port/handle_service
            actors/connect/handle_core actors/connect/host_watch)
course_unit(course_stage faults stage/scenario/fault stage/scenario/line_of_words)
course_unit(course_stage recording stage/checkers/call_order stage/cluster/timeline_recorder stage/engine/log_listener
            stage/network/packet_network stage/report/diagram stage/report/reading stage/report/standing
            stage/report/story* stage/report/teller stage/report/transcript)
course_unit(course_stage links stage/cluster/identities actors/link/hello actors/link/identity_checks)
