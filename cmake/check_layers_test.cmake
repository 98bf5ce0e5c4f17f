# Shows that check_layers.cmake finds what it is there to find: a small house with one offence of each kind, and the
# same house without. SCRATCH names a directory to build it in.
set(house ${SCRATCH}/check_layers_house)

function(build_house)
  file(REMOVE_RECURSE ${house})
  file(WRITE ${house}/include/troupe/types.hpp "#pragma once\n")
  file(WRITE ${house}/messages/protocol.hpp "#include <caf/all.hpp>\n")
  file(WRITE ${house}/actors/CMakeLists.txt "set(actors\n    peer/peer.cpp)\n")
  file(WRITE ${house}/actors/peer/peer.cpp "#include \"messages/protocol.hpp\"\n")
  file(WRITE ${house}/actors/peer/vote.hpp "#include \"troupe/types.hpp\"\n")
  file(WRITE ${house}/actors/peer/vote.cpp "#include \"actors/peer/vote.hpp\"\n")
  file(WRITE ${house}/app/CMakeLists.txt "set(folders kv cli)\n")
  file(WRITE ${house}/app/kv/trie.hpp "#include \"actors/peer/vote.hpp\"\n")
  file(WRITE ${house}/app/cli/main.cpp "#include \"app/kv/trie.hpp\"\n")
  foreach(folder include/troupe messages actors/peer app/kv app/cli)
    file(WRITE ${house}/${folder}/README.md "\n")
  endforeach()
endfunction()

# `offence` is what must be said; empty if nothing may be.
function(expect offence)
  execute_process(COMMAND ${CMAKE_COMMAND} -DROOT=${house} -P ${CMAKE_CURRENT_LIST_DIR}/check_layers.cmake
                  RESULT_VARIABLE code OUTPUT_VARIABLE said ERROR_VARIABLE said)
  string(FIND "${said}" "${offence}" at)
  if("${offence}" STREQUAL "" AND NOT code EQUAL 0)
    message(FATAL_ERROR "a good house was refused:\n${said}")
  elseif(NOT "${offence}" STREQUAL "" AND (code EQUAL 0 OR at EQUAL -1))
    message(FATAL_ERROR "not found: ${offence}\n${said}")
  endif()
endfunction()

build_house()
expect("")

file(WRITE ${house}/messages/persistence.hpp "\n#include \"actors/peer/vote.hpp\"\n")
expect("messages/persistence.hpp:2: includes upward: actors/peer/vote.hpp")

build_house()
file(WRITE ${house}/actors/peer/vote.hpp "\n\n#include <caf/actor.hpp>\n")
expect("actors/peer/vote.hpp:3: a core includes CAF")
expect("actors/peer/vote.cpp:1: a core includes CAF") # And whoever includes it.

build_house()
file(WRITE ${house}/actors/peer/vote.cpp "#include \"messages/protocol.hpp\"\n")
expect("actors/peer/vote.cpp:1: a core includes CAF")

build_house()
file(WRITE ${house}/app/cli/main.cpp "#include \"app/missing.hpp\"\n")
expect("app/cli/main.cpp:1: app/missing.hpp does not exist")

build_house()
file(WRITE ${house}/app/kv/trie.hpp "#include \"app/cli/main.cpp\"\n")
expect("app/kv/trie.hpp:1: includes upward: app/cli/main.cpp")

build_house()
file(WRITE ${house}/actors/peer/peer.cpp "caf::scoped_actor self{system};\n")
expect("actors/peer/peer.cpp:1: this keeps its actor system from ending")

build_house()
file(WRITE ${house}/app/attic/box.hpp "\n")
expect("app/attic/box.hpp:1: its folder is not in the list")

build_house()
file(REMOVE ${house}/app/cli/README.md)
expect("app/cli:1: no README.md")

build_house()
file(WRITE ${house}/actors/peer/vote.hpp "\nstd::shared_mutex lock;\n")
expect("actors/peer/vote.hpp:2: std::shared_mutex: use messages: this folder may have no lock")

build_house()
set(atomics "std::atomic<state> state_{};\nstd::atomic<std::uint64_t> progress_{};\n")
file(WRITE ${house}/include/troupe/evaluation_watch.hpp "${atomics}")
expect("")
file(WRITE ${house}/include/troupe/evaluation_watch.hpp "${atomics}std::mutex label_mutex_;\n")
expect("evaluation_watch.hpp:3: std::mutex: use messages: this folder may have no lock")
file(WRITE ${house}/include/troupe/evaluation_watch.hpp "${atomics}std::atomic<int> third_;\n")
expect("evaluation_watch.hpp:3: std::atomic: use messages, or list it")

build_house()
file(WRITE ${house}/app/cli/large_buffers.cpp "std::mutex mutex_;\nvoid wait(std::unique_lock<std::mutex>& hold);\n")
expect("")
file(APPEND ${house}/app/cli/large_buffers.cpp "struct other { std::mutex mutex_; };\n")
expect("std::mutex: use messages, or list it")
file(WRITE ${house}/app/cli/large_buffers.cpp "\n")
expect("large_buffers.cpp:1: it no longer has std::mutex mutex_")

build_house()
file(WRITE ${house}/actors/loop/timers.hpp "#include \"actors/peer/vote.hpp\"\n")
expect("actors/loop/timers.hpp:1: includes upward: actors/peer/vote.hpp")

build_house()
file(WRITE ${house}/actors/attic/box.hpp "\n")
expect("actors/attic/box.hpp:1: it has no place in the list")
