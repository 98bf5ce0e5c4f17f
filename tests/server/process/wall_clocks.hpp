/// \file
/// Wall clocks that jump, through libfaketime.
#pragma once

#include "tests/server/process/program.hpp"

namespace troupe {

/// The wall clocks of the nodes that are started through `program()`. Their monotonic clocks stay true.
class wall_clocks {
public:
  /// The loader expands $LIB.
  static constexpr const char* preload = "LD_PRELOAD='/usr/$LIB/faketime/libfaketimeMT.so.1'";

  wall_clocks() {
    // The third word is the node's id: troupe node --id N.
    std::ofstream{program()} << "#!/bin/sh\nexport FAKETIME_TIMESTAMP_FILE=\"" << (files_ / "clock-") << "$3\"\n"
                             << "export FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1\n"
                             << preload << " exec \"" << troupe_program << "\" \"$@\"\n";
    std::filesystem::permissions(program(), std::filesystem::perms::owner_all);
    for (const std::uint64_t id : {1, 2, 3})
      set(peer_id{id}, "+0");
  }

  [[nodiscard]] std::string program() const { return files_ / "troupe-with-clock"; }

  /// `offset` is as libfaketime takes it: "+1d".
  void set(peer_id node, const std::string& offset) const {
    std::ofstream{files_ / "next"} << offset << '\n';
    std::filesystem::rename(files_ / "next", files_ / ("clock-" + std::to_string(node.value())));
  }

private:
  scratch_directory files_;
};

} // namespace troupe
