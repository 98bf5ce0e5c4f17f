/// \file
/// Takes in what happens: always as a hash, and word by word while somebody wants to be told.
#pragma once

#include "stage/engine/trace.hpp"

#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

class trace_log {
public:
  /// Words are made only while they are wanted.
  explicit trace_log(bool wants_words) : wants_words_{wants_words} {}

  /// Called, if set, before an event is stored. It must only read.
  std::function<void()> before_event;

  /// Hashes an event. A told run also stores and returns it, so the caller can fill its typed fields.
  /// The pointer is valid until the next event. Other runs return null.
  template <class Words>
  trace_event* note(duration at, trace_event::kind what, peer_id node, peer_id other, term_number term,
                    std::uint64_t message, const Words& words) {
    fold(static_cast<std::uint64_t>(at.count()));
    fold(static_cast<std::uint64_t>(what) << 48 ^ node.value() << 32 ^ other.value() << 16 ^ term.value());
    fold(message);
    ++count_;
    return wants_words_ ? &store(trace_event{at, what, node, other, term, message, words()}) : nullptr;
  }

  /// What only stories have, and hashes do not: whoever does not want words has no such events.
  void remark(trace_event event) {
    if (wants_words_)
      store(std::move(event));
  }

  /// More to be hashed than an event shows.
  void fold(std::uint64_t value) { hash_ = (hash_ ^ value) * 0x9e3779b97f4a7c15ull ^ hash_ >> 29; }

  /// Of everything so far: equal for equal runs.
  [[nodiscard]] std::uint64_t hash() const { return hash_; }
  [[nodiscard]] std::uint64_t count() const { return count_; }
  [[nodiscard]] const std::vector<trace_event>& events() const { return events_; }
  [[nodiscard]] std::vector<trace_event> take() { return std::move(events_); }

private:
  trace_event& store(trace_event event) {
    if (before_event)
      before_event();
    return events_.emplace_back(std::move(event));
  }

  bool wants_words_;
  std::uint64_t hash_ = 0x2545f4914f6cdd1dull;
  std::uint64_t count_ = 0;
  std::vector<trace_event> events_;
};

} // namespace troupe
