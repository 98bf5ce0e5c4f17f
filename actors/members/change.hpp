/// \file
/// The steps of a change of members (paper §6). Pure.
#pragma once

#include "messages/membership.hpp"

#include <expected>

namespace troupe {

/// Names a goal, not a step: asking twice does no harm.
struct change_request {
  /// The first five are those of `member_change`. Never renumbered.
  enum class kind : std::uint8_t {
    add,
    remove,
    promote,
    replace,
    move,
    join,         ///< `disk` has shown the ticket of `id`.
    check_ticket, ///< Changes nothing: whether that ticket is good. Any member answers it.
    catch_up,     ///< Changes nothing: all members are connected and have the log up to `index`.
    transfer,     ///< Changes no member: the leader hands over to `id`, or to any voter.
  };

  kind what = kind::catch_up;
  peer_id id = {};
  std::string address = {};
  bool stays_learner = false;
  std::string ticket_hash = {};
  uuid disk = {}; ///< Of `join`. With `add` and `replace`: the new member is that disk, and needs no ticket.
  log_index index = {};
  /// The version of the last entry that was written for this request. Of `transfer`: the term that is to end.
  std::uint64_t begun_with = 0;
  /// In a sharded cluster: the version of the members by which a replacement or removal was found safe for the
  /// shards.
  std::optional<std::uint64_t> checked_with = {};
};

/// A disk has come with a good ticket. It dials all members again and again, so only the leader acts on this.
struct ticket_shown {
  change_request request;
  feature_level promised = 1; ///< By that disk.
};

struct change_step {
  /// Never renumbered.
  enum class kind : std::uint8_t {
    done,    ///< `members` is the goal.
    refused, ///< For good.
    later,   ///< Nothing was written, and it may be possible soon.
    next,    ///< `members` is the next configuration entry.
  };

  kind what = kind::later;
  std::string why = {};
  membership members = {};
};

/// What leads from `present`, which is not joint, to the goal. Voters change only by way of a joint configuration.
[[nodiscard]] change_step plan_change(const membership& present, const change_request& request);

/// The configuration that ends a joint one.
[[nodiscard]] membership leave_joint(membership joint);

/// Fails if no configuration entry may be written for this request yet.
/// The first one names each founder's disk. So it would lock out a founder in `unmet`, who may only leave.
[[nodiscard]] std::expected<void, std::string>
check_disks_known(const membership& present, const std::set<peer_id>& unmet, const change_request& request);

/// Fails if the node `self`, whose settings name only itself, refuses this request.
/// As the only member it refuses to add another: with those settings, an empty disk would found a second cluster.
[[nodiscard]] std::expected<void, std::string> check_may_grow(peer_id self, const membership& present,
                                                              const change_request& request);

/// Between the node that was asked and the leader.
[[nodiscard]] std::string encode(const change_request& request);
[[nodiscard]] std::optional<change_request> decode_change_request(std::string_view bytes);
[[nodiscard]] std::string encode(const change_step& step);
[[nodiscard]] change_step decode_change_step(std::string_view bytes);

[[nodiscard]] inline std::string node_name(peer_id id) {
  return "node " + std::to_string(id.value());
}

} // namespace troupe
