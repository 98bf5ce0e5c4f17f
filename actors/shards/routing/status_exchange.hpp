/// \file
/// What sharded nodes send each other beside Raft: who leads which shards, and notices from shards.
///
/// Each frame travels as a `forwarded::shard_status` (varints, messages/numbers.hpp):
///
///     1 | start | notices so far | sequence | is full | is disk full | is behind
///       | count | per open replica: group | health
///       | count | groups that the sender wants to lead
///       | count | per led group: id | term | is time ahead | count | lagging nodes
///         | count | per served shard: shard | epoch
///       | per further field: tag | length | content
///     2 | start | number | the notice
///     3 | origin | receiver | one of the other frames, on its way around a cut link
///     4 | group | from | to (a `transfer_order`)
///     5 | group | an `evaluation_report`, for a node that the leader's own message cannot reach
///
/// A receiver skips unknown tags. A missing field keeps its default.
#pragma once

#include "actors/shards/group/operations.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "actors/shards/routing/pace.hpp"

namespace troupe::sharding {

/// A node's status. It goes to all other nodes, at each change and once a second.
struct node_report {
  struct led_group {
    term_number term;
    std::map<shard_id, epoch_number> served; ///< By the leader's applied state.
    bool is_time_ahead = false;
    std::set<peer_id> lagging = {};
  };
  bool is_full = false; ///< By its program: see `budget_changed`.
  bool is_disk_full = false;
  bool is_behind = false; ///< See `shard_view::behind`.
  std::set<group_id> wants_to_lead;
  std::map<group_id, led_group> leads;
  std::map<group_id, replica_health> replicas = {};

  // The further fields:
  std::map<group_id, replica_figures> figures = {};
  std::map<group_id, shard_sizes> sizes = {};
  std::set<peer_id> senders = {};  ///< See `relay_routes::senders`.
  std::set<group_id> unready = {}; ///< Its replicas that could not serve at once as leader.
  shard_paces paces = {};          ///< Of the shards that it moves.
  std::optional<cancelled_move> last_cancelled = {};
  std::string zone = {};
  std::optional<std::uint64_t> budget = {};       ///< See `budget_changed`.
  std::uint64_t evictable = 0;                    ///< Likewise.
  std::map<group_id, log_position> log_ends = {}; ///< Of the open replicas.

  std::map<std::uint64_t, std::uint64_t> reserved = {}; ///< See `budget_changed`.

  disk_fault full_disk_cause = disk_fault::none;
  std::map<group_id, std::vector<peer_id>> refusing = {}; ///< The full disks for which its leaders refuse writes.
};

/// Encodes and orders the frames. A lost status is repeated anyway, and a lost notice is detected.
class status_exchange {
public:
  static constexpr auto interval = std::chrono::seconds{1};

  struct frame {
    peer_id to;
    std::string bytes;
  };
  struct received {
    std::optional<node_report> report;
    std::optional<std::string_view> notice;
    bool has_lost_notices = false;
    std::optional<transfer_order> transfer = {};
    std::optional<evaluation_report> evaluation = {};
  };
  struct relayed {
    peer_id origin;
    peer_id receiver;
    std::string_view bytes;
  };

  explicit status_exchange(std::uint64_t start) : start_{start} {}

  [[nodiscard]] std::vector<frame> encode(const node_report& own, const std::vector<peer_id>& receivers);
  [[nodiscard]] frame encode_notice(peer_id to, std::string_view notice);
  [[nodiscard]] static frame encode_transfer(peer_id to, const transfer_order& order);
  [[nodiscard]] static frame encode_evaluation(peer_id to, const evaluation_report& report);
  /// Returns a frame for `relay`, which passes it on unchanged.
  [[nodiscard]] static frame wrap(peer_id origin, const frame& inner, peer_id relay);
  /// Returns nothing unless `wrap` has made the frame.
  [[nodiscard]] static std::optional<relayed> unwrap(std::string_view bytes);
  /// Ignores what is malformed or outdated.
  [[nodiscard]] received decode(peer_id from, std::string_view bytes);

private:
  struct sender {
    std::uint64_t start = 0;
    std::uint64_t sequence = 0;
    std::uint64_t notices = 0;
  };

  std::uint64_t start_;
  std::uint64_t sequence_ = 0;
  std::map<peer_id, std::uint64_t> notices_sent_;
  std::map<peer_id, sender> senders_;
};

} // namespace troupe::sharding
