/// \file
/// A port's part in monitors: it names the senders of commands, and reports their exits.
#pragma once

#include "actors/support/fifo.hpp"
#include "messages/monitor_commands.hpp"
#include "messages/mutant_names.hpp"

#include <unordered_map>

namespace troupe {

/// It reports every sender, because a command without a reply may have set a monitor too.
/// Its first notice ends the monitors of the node's earlier starts.
class sender_watch {
public:
  /// Of an exit's reason.
  static constexpr std::size_t most_text_bytes = 200;

  explicit sender_watch(const sender_id& host) : last_{host} {
    if (!TROUPE_MUTANT(restart_keeps_monitors))
      unsent_.push_back(encode(down_notice{down_reason::node_restarted, host}));
  }

  [[nodiscard]] bool knows(const void* actor) const { return ids_.contains(actor); }

  [[nodiscard]] sender_id id_of(const void* actor) {
    if (!knows(actor))
      ids_[actor] = ++last_.actor;
    return {last_.node, last_.start, ids_.at(actor)};
  }

  void note_exit(const void* actor, const std::string& reason) {
    if (knows(actor))
      unsent_.push_back(encode(down_notice{down_reason::exited, id_of(actor), 0, reason.substr(0, most_text_bytes)}));
    ids_.erase(actor);
  }

  /// Returns the next notice to submit. `note_end` is to follow.
  [[nodiscard]] std::optional<std::string> take_notice() {
    if (unsent_.empty() || under_way_ == most_under_way)
      return std::nullopt;
    ++under_way_;
    auto next = std::move(unsent_.front());
    unsent_.pop_front();
    return next;
  }

  void note_end(std::string notice, bool is_answered) {
    --under_way_;
    if (!is_answered && !TROUPE_MUTANT(exit_not_resent))
      unsent_.push_back(std::move(notice));
  }

private:
  static constexpr std::size_t most_under_way = 4096;

  sender_id last_;
  std::unordered_map<const void*, std::uint64_t> ids_;
  fifo<std::string> unsent_;
  std::size_t under_way_ = 0;
};

} // namespace troupe
