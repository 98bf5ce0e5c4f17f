/// \file
/// What is to happen later. Pure: no CAF, no clock.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace troupe {

/// Things that come due, in the order of their times; of equal times the one that was added first.
///
/// A thing may have slack: it need not be taken until so long after it is due. So an idle thread can take it when it
/// wakes for something else, and wakes less often.
template <class Thing>
class timers {
public:
  void add(instant when, Thing what, duration slack = {}) {
    waiting_.emplace(std::pair{when, ++last_}, entry{when + slack, std::move(what)});
  }

  /// When `take_due` must be called at the latest; nothing if none waits.
  [[nodiscard]] std::optional<instant> next() const {
    auto latest = instant::max();
    for (auto at = waiting_.begin(); at != waiting_.end() && at->first.first < latest; ++at)
      latest = std::min(latest, at->second.latest);
    return waiting_.empty() ? std::nullopt : std::optional{latest};
  }

  /// Hands over those that are due at `now`. One that is added meanwhile waits for the next call, even if it is due.
  template <class F>
  void take_due(instant now, F&& each) {
    const auto newest = last_;
    for (auto at = waiting_.begin(); at != waiting_.end() && at->first.first <= now;) {
      if (at->first.second > newest) {
        ++at;
        continue;
      }
      auto what = std::move(at->second.what);
      at = waiting_.erase(at);
      each(std::move(what));
    }
  }

  void clear() { waiting_.clear(); }

private:
  struct entry {
    instant latest;
    Thing what;
  };

  std::map<std::pair<instant, std::uint64_t>, entry> waiting_;
  std::uint64_t last_ = 0;
};

} // namespace troupe
