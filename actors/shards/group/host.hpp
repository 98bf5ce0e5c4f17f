/// \file
/// The state machine of a data group (lab 4B). It holds the group's shards, and executes the steps of their moves.
#pragma once

#include "actors/applier/fork_source.hpp"
#include "actors/applier/part_builder.hpp"
#include "actors/applier/request_namer.hpp"
#include "actors/shards/group/hosted_shard.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "messages/machine_visit.hpp"
#include "messages/view_holder.hpp"

#include <set>

namespace troupe::sharding {

/// What a replica's applied state holds.
struct holdings {
  /// A shard that the group has frozen or released, in its latest move.
  struct departure {
    std::uint64_t move = 0;
    epoch_number epoch = 0;
    bool is_released = false;
    friend bool operator==(const departure&, const departure&) = default;
  };

  std::map<shard_id, epoch_number> served;
  std::map<shard_id, std::uint64_t> copies; ///< The inactive ones, with their moves.
  std::map<shard_id, departure> departures = {};
  friend bool operator==(const holdings&, const holdings&) = default;
};

/// What a replica's state machine reports once a second.
struct host_figures {
  shard_sizes sizes; ///< Of the shards that the group owns.
  replica_load load;
};

/// Its snapshot has a section with all records, and then one for each shard that has a state or a part of one.
class host final : public state_machine,
                   public fork_source,
                   public part_builder,
                   public request_namer,
                   public composite_machine,
                   public view_keeper {
public:
  struct parts {
    std::uint32_t shards = 0;
    shard_surroundings around;
    /// This node and its `command_number::start`. A replica takes a view only for its own node's mover.
    peer_id self = {};
    std::uint64_t start = 0;
    /// Called like `apply`, when the holdings have changed.
    std::function<void(const holdings&)> notify = {};
    group_id group = {}; ///< Memory limits for another group are ignored.
  };

  explicit host(parts made_of);
  host(const host&) = delete;
  host& operator=(const host&) = delete;

  [[nodiscard]] const std::vector<hosted_shard>& shards() const { return shards_; }
  [[nodiscard]] host_figures figures() const;
  [[nodiscard]] const memory_account& account() const { return account_; }

  /// Sets the share of memory for kept replies. It is local to this replica: see `reply_table`.
  void limit_replies(std::size_t most_bytes) { most_reply_bytes_ = most_bytes; }
  [[nodiscard]] std::size_t reply_bytes() const { return replies_.bytes(); }
  /// Drops the large replies of nodes that are gone. Call it about once a second.
  void expire_replies();
  /// Call it before a recovery applies a log to its end: see `shard_surroundings::keeps_released`.
  void keep_released() { parts_.around.keeps_released = true; }

  [[nodiscard]] std::size_t count_ready(std::span<const command> commands) const override;
  [[nodiscard]] std::size_t apply(std::span<const command> commands, answer_list& answers) override;
  void query(std::string_view content, answer_list& answers) override;
  void prefetch_queries(std::span<const std::string_view> contents) const override;
  [[nodiscard]] std::unique_ptr<state_view> save() override;
  void load(chunk_source& chunks) override { build(chunks)->take_place(); }
  [[nodiscard]] std::unique_ptr<built_state> build(chunk_source& chunks) override;
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override;
  /// Returns nothing until a shard of level 3 has been here whose time can be set back: release 0.3 ignores the entry.
  [[nodiscard]] std::optional<std::int64_t> time_offset() const override { return offset_; }
  void set_time_back(const command& at, std::int64_t offset) override;
  /// Returns the sum over the shards that the group owns.
  [[nodiscard]] state_size measure_state() const override;
  /// Visits the shards that the group owns.
  void visit_parts(machine_visitor& by) override;
  /// Abandons the exports. Their movers then cancel the moves.
  void drop_views() override;

  [[nodiscard]] bool needs_evaluation(std::string_view content) const override;
  /// The fork gains no shards: it is outdated once this host has activated one.
  [[nodiscard]] std::unique_ptr<state_machine> fork() override;
  [[nodiscard]] bool is_fork_outdated() const override { return has_activated_; }
  [[nodiscard]] bool is_early(std::string_view content) const override;
  [[nodiscard]] evaluation evaluate(const command& request, const evaluation_limits& limits) override;
  [[nodiscard]] request_name name_of(std::string_view request) const override;

private:
  class built_host;

  /// Returns null unless the group serves the shard in that epoch.
  [[nodiscard]] hosted_shard* serving(const operation_header& header);
  void prefetch(const auto& operations, const auto& bytes_of, bool are_entries) const;
  void apply(const command& entry, answer_list& answers);
  void step(const operation_header& header, const command_number& by, std::string_view content, std::string& reply);
  /// Returns the group's time at an entry.
  [[nodiscard]] std::int64_t time_of(const command& entry) const { return entry.leader_time - offset_.value_or(0); }
  void note_level(const hosted_shard& shard, const command& entry);
  void catch_up_time(shard_id id, const command& entry);
  void notify();

  parts parts_;
  std::vector<hosted_shard> shards_;
  reply_table replies_;
  std::optional<std::int64_t> offset_;
  std::set<shard_id> skipped_; ///< Of a fork: the shards whose `activate` it has not executed.
  std::size_t most_reply_bytes_ = std::size_t{16} << 20;
  memory_account account_{parts_.group.value()}; ///< All shards take their growth from it.
  answer_list scratch_;
  holdings notified_;
  replica_load load_;
  bool has_stepped_ = false;   ///< Since the last `notify`.
  bool has_activated_ = false; ///< Since the last `fork`.
  bool is_fork_ = false;
};

/// Fetches the figures of the host that it visits, and has it expire replies.
class host_meter final : public machine_visitor {
public:
  void visit(state_machine& machine) override;

  std::optional<host_figures> found; ///< Nothing if the replica has stopped.
};

/// Calls `keep_released` of the host that it visits.
class released_keeper final : public machine_visitor {
public:
  void visit(state_machine& machine) override;
};

/// Asks the host that it visits one query, whoever leads.
class host_reader final : public machine_visitor {
public:
  explicit host_reader(std::string query) : query_{std::move(query)} {}
  void visit(state_machine& machine) override;

  std::optional<std::string> answer; ///< Without its verdict. Nothing if the replica has stopped.

private:
  std::string query_;
};

} // namespace troupe::sharding
