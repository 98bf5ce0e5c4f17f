/// \file
/// The effects that wait for a watcher. An applier has one queue for its relay, and the relay one for each watcher.
#pragma once

#include "messages/effects.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <variant>

namespace troupe {

/// A full queue drops all its effects, and keeps their last id for a notice.
class effect_queue {
public:
  /// Begins with the notice that the effects up to `last` are missed.
  effect_queue(std::size_t most_bytes, std::uint64_t last) : most_bytes_{most_bytes} { skip_to(last); }

  void skip_to(std::uint64_t id) {
    waiting_.missed = last_ = id;
    waiting_.effects.clear();
    bytes_ = 0;
  }

  void add(const effect& next) {
    if (bytes_ >= most_bytes_)
      return skip_to(next.id);
    waiting_.effects.push_back(next);
    bytes_ += cost_of(next);
    last_ = next.id;
  }

  void add(const effect_news& news) {
    if (news.missed)
      skip_to(*news.missed);
    for (const auto& each : news.effects)
      add(each);
  }

  /// Adds the effects that `source` has emitted since the last call.
  void add_new(const agenda& source) {
    const auto& all = source.effects();
    auto next = all.end();
    while (next != all.begin() && (next - 1)->id > last_)
      --next;
    for (; next != all.end(); ++next)
      add(*next);
  }

  [[nodiscard]] bool empty() const { return !waiting_.missed && waiting_.effects.empty(); }

  [[nodiscard]] effect_news take_all() {
    bytes_ = 0;
    return std::exchange(waiting_, {});
  }

  /// Returns the id for a notice, or else the next effect. The queue must not be empty.
  [[nodiscard]] std::variant<std::uint64_t, effect> take() {
    if (const auto missed = std::exchange(waiting_.missed, std::nullopt))
      return *missed;
    auto next = std::move(waiting_.effects.front());
    waiting_.effects.pop_front();
    bytes_ -= cost_of(next);
    return next;
  }

private:
  static std::size_t cost_of(const effect& one) { return one.content.size() + agenda::effect_overhead_bytes; }

  std::size_t most_bytes_;
  effect_news waiting_;
  std::size_t bytes_ = 0;
  std::uint64_t last_ = 0; ///< The newest id that was added or skipped.
};

} // namespace troupe
