/// \file
/// The keeper's calls to group 0. Each ends once the keeper has followed the catalog up to its effect. Pure.
#pragma once

#include "actors/groups/catalog.hpp"
#include "troupe/client_messages.hpp"

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::groups {

/// The answer comes from the leader, and may overtake its entry. A program could then not make the group that it has
/// just created.
class catalog_calls {
public:
  using result = std::expected<catalog_answer, refusal>;
  using continuation = std::function<void(const result&)>;

  /// Returns the call's number. Its continuation is due at `deadline` at the latest, once the port has replied.
  [[nodiscard]] std::uint64_t add(continuation then, instant deadline) {
    open_[++last_] = {std::move(then), deadline};
    return last_;
  }

  void note_reply(std::uint64_t number, const outcome& reply) {
    if (auto one = open_.extract(number)) {
      one.mapped().reply = reply.refused ? result{std::unexpect, *reply.refused} : decode_catalog_answer(reply.answer);
      replied_.push_back(std::move(one.mapped()));
    }
  }

  /// Runs the continuations that are due. The keeper has followed the catalog up to that `version`.
  /// A call that is late ends as `uncertain`, because nothing here shows its effect.
  void step(std::uint64_t version, instant now) {
    for (auto& each : std::exchange(replied_, {}))
      if (!each.reply || each.reply->version <= version)
        each.then(each.reply);
      else if (now >= each.deadline)
        each.then(std::unexpected{refusal::uncertain});
      else
        replied_.push_back(std::move(each));
  }

  /// Returns whether `step` must follow even if nothing else happens.
  [[nodiscard]] bool has_replied() const { return !replied_.empty(); }

  /// Ends all calls as `uncertain`.
  void close() {
    for (auto& [number, each] : std::exchange(open_, {}))
      replied_.push_back(std::move(each));
    for (const auto& each : std::exchange(replied_, {}))
      each.then(std::unexpected{refusal::uncertain});
  }

private:
  struct call {
    continuation then;
    instant deadline;
    result reply = {};
  };

  std::uint64_t last_ = 0;
  std::map<std::uint64_t, call> open_;
  std::vector<call> replied_;
};

} // namespace troupe::groups
