/// \file
/// Gathers the output of several steps of a replicator, so that a test can look at it later.
#pragma once

#include "actors/replicator/progress.hpp"

namespace troupe::test {

template <class Event>
void add_step(progress& core, const Event& event, instant now, progress_output& all) {
  const auto out = core.step(event, now);
  all.send.insert(all.send.end(), out.send.begin(), out.send.end());
  all.send_pieces.insert(all.send_pieces.end(), out.send_pieces.begin(), out.send_pieces.end());
  all.fetch = out.fetch ? out.fetch : all.fetch;
  all.fetch_piece = out.fetch_piece ? out.fetch_piece : all.fetch_piece;
  all.heard = out.heard ? out.heard : all.heard;
}

} // namespace troupe::test
