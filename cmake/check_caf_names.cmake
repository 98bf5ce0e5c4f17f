# Keeps what differs between CAF 0.17 and 1.1 in the seam. script/check runs it, or by hand:
#
#   cmake [-DROOT=DIR] -P cmake/check_caf_names.cmake        (ROOT: another tree to look at)
#
#  1. Outside the seam, no source that builds with both versions tests the version, or uses a name of only one.
#  2. The seam lists each local message of those sources.
cmake_minimum_required(VERSION 4.4)

if(NOT ROOT)
  cmake_path(GET CMAKE_CURRENT_LIST_DIR PARENT_PATH ROOT)
endif()

set(folders include messages persistence actors stage app/health app/http examples bench tests/library tests/simulated
            tests/support)
set(exempt "/seam/|^include/troupe/(compat|detail/local_message|remote_fields)\\.hpp$|^examples/caf_1_")

set(version_tests "CAF_(MAJOR_|MINOR_)?VERSION" "TROUPE_CAF_1" "CAF_ENABLE_TYPE_ID_CHECKS")
set(only_0_17
    "caf::(reacts_to|replies_to|atom|atom_value|atom_constant|atom_from_string|is_atom_constant)[^a-z_]"
    "caf::(optional|variant|duration|string_view|meta|execution_unit|type_erased_[a-z_]*|message_view|no_stages)[^a-z_]"
    "caf::(type_nr|make_type_token|mailbox_element_vals|send_as|group|stream_manager|scheduler::)"
    "_atom::value" "exit_reason::unhandled_exception" "set_current_actor_system" "_detached_threads"
    "add_message_type" "[.>]render\\(" "[.>]engaged\\(" "[.>]stages[^a-z_]" "type_token\\(" "_content_to_message"
    "scheduler\\(\\)\\.enqueue" "[.>]set\\(\"scheduler\\." "<caf/(meta|scheduler)/" "<caf/(atom|optional|variant)\\.hpp>")
set(only_1_1
    "caf::(anon_mail|type_list|skippable_result|scheduler|disposable|action|byte_buffer|async|flow)[^a-z_]"
    "[^a-z_:]mail\\(" "init_global_meta_objects" "query_type_name" "inspector_access" "CAF_ERROR_CODE_ENUM"
    "sec::broken_promise" "\"caf\\.scheduler\\.")
# The calls of these take other arguments in each version.
set(differing "caf::make_mailbox_element" "caf::binary_(de)?serializer" "load<caf::io::")

set(offences 0)
macro(offend text)
  message("${text}")
  math(EXPR offences "${offences} + 1")
endmacro()

file(READ ${ROOT}/include/troupe/detail/seam/message_numbers.hpp numbered)
foreach(folder ${folders})
  file(GLOB_RECURSE files RELATIVE ${ROOT} ${ROOT}/${folder}/*.hpp ${ROOT}/${folder}/*.cpp)
  list(FILTER files EXCLUDE REGEX "${exempt}")
  foreach(file ${files})
    file(READ ${ROOT}/${file} code)
    if(file MATCHES "^tests/" AND code MATCHES "#ifn?def TROUPE_CAF_1") # It has parts for one version.
      continue()
    endif()
    string(REGEX REPLACE "//[^\n]*|compat::load<" "" code "${code}")
    foreach(name IN LISTS version_tests only_0_17 only_1_1 differing)
      if(code MATCHES "${name}")
        offend("${file}: `${CMAKE_MATCH_0}` does not build with both versions of CAF: see actors/seam/README.md")
      endif()
    endforeach()
    string(REGEX MATCHALL "\nTROUPE_LOCAL_MESSAGE\\([a-z_:]+" messages "${code}")
    list(TRANSFORM messages REPLACE ".*\\(" "")
    foreach(name ${messages})
      if(NOT numbered MATCHES "[\" ]${name} ")
        offend("${file}: add ${name} to include/troupe/detail/seam/message_numbers.hpp")
      endif()
    endforeach()
  endforeach()
endforeach()

if(offences GREATER 0)
  message(FATAL_ERROR "${offences} uses of one version of CAF")
endif()
