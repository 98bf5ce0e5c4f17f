/// \file
/// A server whose replica also tells it of clients that wait.
#pragma once

#include "tests/server/app/fake_gateway.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace troupe::resp {

struct waiting_room : fake_gateway {
  /// The peer answers all there is, and the replica's news are heard, until nothing is left to be said.
  void settles() {
    do {
      reports_keys();
      turn_ends();
      for (auto next = batches.upper_bound(answered); next != batches.end(); next = batches.upper_bound(answered))
        answers(answered = next->first);
      for (const auto& each : std::exchange(news, {}))
        step(each);
    } while (is_reminded || batches.upper_bound(answered) != batches.end() || !news.empty());
  }
  std::string does(std::uint64_t id, std::string_view bytes) {
    says(id, bytes);
    settles();
    return hears(id);
  }
  void passes(duration time) {
    passed += time;
    if (wakes_at && now() >= *wakes_at) {
      wakes_at.reset();
      wakes();
    }
    settles();
  }
};

} // namespace troupe::resp
