/// \file
/// Sees all copies of all shards, whatever their state machines are, and checks I29 to I31 and I44.
/// `operation_ledger` checks their answers.
#pragma once

#include "actors/shards/group/host.hpp"
#include "stage/cluster/client_surroundings.hpp"
#include "stage/engine/verdict.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

namespace troupe {

class shard_ledger {
public:
  /// `judge` must outlive it.
  explicit shard_ledger(verdict& judge) : judge_{judge} {}

  /// A client without a gate submits an operation at that life of its node.
  void submitted(const direct_operation& one, std::uint64_t life);
  void answered(const direct_operation& one, std::uint64_t life, std::uint64_t place);

  /// Any copy of a shard applies a command.
  void note_command(shard_id shard, std::size_t generation, operation_id id, const command& applied);
  /// A replica of `group` has applied an entry. Returns the step of a move that it is, if no replica has applied it
  /// yet.
  std::optional<sharding::operation_kind> note_entry(group_id group, const command& applied,
                                                     const sharding::host& host);

  /// A repair gives up groups. `survives` has each one's last committed entry that is durable at a survivor.
  void give_up(const std::map<group_id, log_index>& survives, const shard_map& before);
  /// A repair activates a copy with the first `kept` commands of that generation. Or a survivor's tail begins there.
  void note_generation(shard_id shard, std::size_t earlier, std::uint64_t kept, bool is_served);

  /// Returns the shard of the newest command.
  [[nodiscard]] shard_id last_shard() const { return last_shard_; }
  /// Returns how many inactive copies of shards the committed state of `group` has.
  [[nodiscard]] std::size_t inactive_copies(group_id group) const;
  /// Returns how many entries of that kind were applied.
  [[nodiscard]] std::uint64_t steps(sharding::operation_kind kind) const;

private:
  using sender = std::pair<peer_id, std::uint64_t>; ///< A life of a node.

  struct held_copy {
    bool is_served = false;
    bool is_inactive = false;
    std::uint64_t count = 0;
    std::uint64_t sealed_move = 0; ///< 0 unless it is sealed.
  };
  using command_history =
      std::vector<std::tuple<std::uint32_t, std::int64_t, feature_level>>; ///< Checksum, time, level.
  struct shard_record {
    std::vector<command_history> generations = std::vector<command_history>(1);
    std::size_t served = 0;                                        ///< The generation.
    std::map<std::size_t, std::uint64_t> tails;                    ///< By generation: the commands ahead of the tail.
    std::map<group_id, held_copy> copies;                          ///< By each group's furthest replica.
    std::map<group_id, std::map<log_index, std::uint64_t>> counts; ///< Of each group's copy, behind each entry.
    std::uint64_t must_keep = 0;                                   ///< The commands that its repair may not lose.
    std::map<sender, operation_id> last_commands;
    std::map<sender, std::uint64_t> last_read_places;
    std::uint64_t built_move = 0; ///< The highest move whose target has built its copy.
  };

  void check_times(group_id group, const command& applied, const sharding::host& host,
                   const sharding::operation_header& header);

  void note_remains(group_id group, log_index survives, const shard_map& before);

  verdict& judge_;
  std::map<operation_id, sender> senders_; ///< Of commands that have not run.
  std::map<shard_id, shard_record> shards_;
  shard_id last_shard_ = 0;
  std::map<group_id, log_index> furthest_;
  std::set<group_id> given_up_;
  std::map<group_id, std::int64_t> offsets_; ///< Each group's time offset at that entry.
  std::map<sharding::operation_kind, std::uint64_t> steps_;
};

} // namespace troupe
