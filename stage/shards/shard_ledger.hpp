/// \file
/// A small key/value store for shards, and the checker that sees all its copies. docs/testing.md names the invariants.
#pragma once

#include "actors/shards/host.hpp"
#include "stage/engine/verdict.hpp"

namespace troupe {

struct lab_operation {
  /// The leader evaluates a `request`, which then appends.
  enum kind : std::uint8_t { get, put, append, request, evaluated };
  kind what = get;
  shard_id shard = 0;
  std::string key = {};
  std::string value = {};
  /// A clerk may submit a write again under its number, and the shard skips the repeat. Clerk 0 never does.
  std::uint64_t clerk = 0;
  std::uint64_t number = 0;
};

/// One shard's keys.
struct lab_state {
  std::map<std::string, std::string> values;
  std::map<std::uint64_t, std::uint64_t> last_numbers; ///< By clerk.
  std::uint64_t count = 0;                             ///< Of its commands.

  void execute(const lab_operation& write);
};

class shard_ledger {
public:
  /// `judge` must outlive it.
  shard_ledger(verdict& judge, std::uint32_t shards) : judge_{judge}, shards_(shards) {}

  /// Both results refer to the ledger.
  [[nodiscard]] std::shared_ptr<shard_factory> factory();
  [[nodiscard]] std::shared_ptr<state_machine> watch(group_id group, std::shared_ptr<sharding::host> host);

  /// Notes an operation that `sender`, one start of a node, is about to submit. Returns its id and its content.
  [[nodiscard]] std::pair<std::uint64_t, std::string> begin(std::uint64_t sender, const lab_operation& asked);
  /// Checks the outcome. Returns the key's value for a `get`, and nothing for a refusal.
  [[nodiscard]] std::optional<std::string> end(std::uint64_t id, const outcome& result);

  /// Called when a step of a move is applied for the first time.
  std::function<void(group_id, sharding::operation_kind)> on_step;

  /// Returns how many inactive copies of shards the committed state of `group` has.
  [[nodiscard]] std::size_t inactive_copies(group_id group) const;
  [[nodiscard]] std::uint64_t steps(sharding::operation_kind kind) const;

private:
  class machine;
  class machine_factory;
  class watched_host;

  struct submitted {
    std::uint64_t sender = 0;
    lab_operation asked;
    std::uint64_t floor = 0;      ///< The highest count that any client had seen when it began.
    std::uint64_t applied_at = 0; ///< The shard's count.
    bool is_refused = false;      ///< Its client knows that it has not run.
  };
  struct shard_record {
    std::vector<std::pair<std::uint64_t, std::int64_t>> history; ///< Each command's id and time.
    lab_state state;
    std::map<std::string, std::map<std::uint64_t, std::uint32_t>> versions; ///< By key and count: a value's checksum.
    std::map<std::uint64_t, std::uint64_t> last_ids;                        ///< By sender.
    std::map<std::uint64_t, std::uint64_t> last_read_counts;                ///< Likewise.
    std::uint64_t floor = 0;
  };
  struct held_copy {
    bool is_served = false;
    bool is_inactive = false;
    std::uint64_t count = 0;
  };
  struct group_record {
    std::map<log_index, std::uint32_t> entries; ///< Their checksums.
    std::map<shard_id, held_copy> copies;       ///< By the replica that is furthest.
  };

  void note_command(shard_id shard, const command& applied, std::uint64_t id, const lab_operation& write);
  void note_entry(group_id group, const command& applied, const sharding::host& host);

  verdict& judge_;
  std::vector<submitted> submitted_; ///< An operation's id is its position.
  std::vector<shard_record> shards_;
  std::map<group_id, group_record> groups_;
  std::map<sharding::operation_kind, std::uint64_t> steps_;
};

} // namespace troupe
