/// \file
/// What the kernel knows of output that a client has not acknowledged.
#pragma once

#include "troupe/types.hpp"

namespace troupe::resp {

struct pending_output {
  duration silent_for{};    ///< Since the client's machine last sent any packet.
  duration stalled_for{};   ///< Since the kernel last sent any output.
  bool owes_packet = false; ///< Output in flight, or two probes of a full window, are not acknowledged.
};

} // namespace troupe::resp
