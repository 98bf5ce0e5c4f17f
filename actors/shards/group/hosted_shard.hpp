/// \file
/// One shard in one data group: its state machine, and where the group stands in its latest move.
#pragma once

#include "actors/shards/group/arriving_view.hpp"
#include "actors/shards/group/sections.hpp"
#include "actors/shards/group/transfer.hpp"
#include "messages/features.hpp"
#include "messages/memory_account.hpp"
#include "messages/program_version.hpp"

#include <functional>

namespace troupe::sharding {

/// What all shards of one replica share.
struct shard_surroundings {
  std::shared_ptr<shard_factory> factory;
  std::size_t part_bytes = std::size_t{1} << 20;
  /// Has another thread call `run`, and send the result to the applier. Without it, the applier builds.
  std::function<void(shard_build)> build = {};
  /// Has another thread free something large. Without it, the applier does.
  std::function<void(std::shared_ptr<const void>)> let_go = {};
  /// Times the commands of a shard that is being exported.
  std::function<instant()> now = [] { return instant{}; };
  /// Offers a copy that shares a leaving shard's memory to this node's replica of the move's target.
  std::function<void(shard_id, std::uint64_t move, std::shared_ptr<shard_copy>)> lend = {};
  std::shared_ptr<lent_copies> borrowed = {}; ///< What the node's other replicas have offered.
  bool checks_hashes = true;                  ///< Whether the activation of a copy with another hash is an error.
  /// Whether a released shard stays for a recovery, since the move's target may be lost too.
  /// Snapshots hold such a copy, but no hash or reply shows it.
  bool keeps_released = false;
};

/// Applies a shard's commands and move steps. It refuses a step of an earlier move, and ignores a repeated step.
class hosted_shard {
public:
  hosted_shard(const shard_surroundings& around, shard_id id) : around_{&around}, id_{id} {}

  /// Returns the epoch in which the group serves the shard; 0 if it does not.
  [[nodiscard]] epoch_number served_epoch() const { return is_owned() && phase_ != move_phase::frozen ? epoch_ : 0; }
  /// Returns the move of a copy that is not active; 0 if there is none.
  [[nodiscard]] std::uint64_t copied_move() const;
  /// Returns whether the group holds the shard itself, frozen or not.
  [[nodiscard]] bool is_owned() const { return machine_ && copied_move() == 0 && phase_ != move_phase::released; }
  /// Null unless the group holds the shard, a built copy, or one that it has released and kept.
  [[nodiscard]] const std::shared_ptr<state_machine>& machine() const { return machine_; }
  /// Returns the highest level that has come with a command of the shard, in any group.
  [[nodiscard]] versioned_level level() const { return level_; }
  /// Returns how much of `memory_for_move` the shard or its copy no longer needs here.
  [[nodiscard]] std::uint64_t arrived_bytes() const;
  [[nodiscard]] move_report report() const;
  [[nodiscard]] std::uint64_t hash() const;

  /// Raises the level for the next command and all later ones. Throws if this release does not know it.
  void raise_level(versioned_level level) {
    if (!covers(level_, level)) [[unlikely]]
      enter_level(level);
  }
  /// Applies a command of the shard's own, and adds its answer. `answers` must not be full.
  /// `time` is the group's, in microseconds. The command gets it plus the machine's own `time_offset`.
  /// It takes its growth from `account`, which is the group's.
  void execute(std::int64_t time, std::string_view content, memory_account& account, answer_list& answers,
               bool is_awaited = true, bool is_kept_for_retry = false);
  [[nodiscard]] evaluation evaluate(std::int64_t time, std::string_view content, memory_account& account,
                                    const evaluation_limits& limits);
  /// Sets the machine's time back to `time` if it is ahead by over 500 ms. Returns false if that needs another call.
  [[nodiscard]] bool set_time_back(std::int64_t time);

  /// Applies one step of a move. With `is_exporter`, this replica is the one that takes the view.
  void step(operation_kind kind, const move_step& asked, bool is_exporter);
  /// Returns whether `add_part` needs a copy that another thread has not delivered yet.
  [[nodiscard]] bool awaits_copy(const move_step& part) const;
  /// Answers the queries of moves. The report's bytes last until the next call.
  [[nodiscard]] move_report read(operation_kind kind, const move_step& asked);
  /// Frees the export at once. Its further parts are missing, as after a restart.
  void abandon_export() { export_.reset(); }
  /// Frees a copy that was released and kept.
  void drop_released() {
    if (phase_ == move_phase::released)
      drop_state();
  }

  /// Returns a fork of the shard. It holds no inactive copy.
  [[nodiscard]] hosted_shard fork(const shard_surroundings& around) const;

  /// Appends the record to `head`. Returns the view of the shard's section; null if it needs none.
  [[nodiscard]] std::unique_ptr<state_view> save(std::string& head) const;
  /// Reads what `save` wrote, on any thread. The applier then calls `take_place` of a result that is not null.
  [[nodiscard]] std::unique_ptr<built_state> load(number_reader& head, bool has_level, section_reader& sections);
  /// Begins the build that a loaded snapshot may need.
  void resume();

private:
  [[nodiscard]] move_report report_of_copy() const;
  [[nodiscard]] command next_command(std::int64_t time, std::string_view content);
  [[nodiscard]] std::int64_t time_offset() const { return machine_->time_offset().value_or(0); }
  void enter_level(versioned_level level);
  void set_level(versioned_level level);
  void set_machine(std::shared_ptr<state_machine> machine);
  void step_at_source(operation_kind kind, const move_step& asked, bool is_exporter);
  void step_at_target(operation_kind kind, const move_step& asked);
  void add_part(const move_step& part);
  [[nodiscard]] shard_build build_order() const {
    return {around_->factory, id_, view_.pieces(), copy_, version_in(level_)};
  }
  [[nodiscard]] bool is_being_built() const { return around_->build && copy_ && !copy_->machine; }
  void seal(const move_step& asked);
  void follow_seal_of_others(const move_step& activation, bool is_repair);
  void lend_copy(std::uint64_t move);
  void borrow_copy();
  void take_copy();
  void replay(std::string_view bytes);
  void replay_command(std::int64_t time, std::string_view content);
  void read_remains(const move_step& asked, move_report& out);
  void drop_state();
  void drop_export();

  const shard_surroundings* around_;
  shard_id id_;
  std::shared_ptr<state_machine> machine_;
  account_user* account_user_ = nullptr; ///< The same machine, if it is one.
  epoch_number epoch_ = 0;
  std::uint64_t count_ = 0;
  std::int64_t time_ = 0;
  versioned_level level_ = feature::shards;

  std::uint64_t move_ = 0;
  move_phase phase_ = move_phase::none;
  std::uint64_t attempt_ = 0;
  std::uint64_t parts_ = 0;
  arriving_view view_;     ///< Until the first commands come.
  std::string unfinished_; ///< The beginning of a command whose rest is in later parts.

  std::optional<move_step> refused_seal_; ///< Only its hash has differed. No snapshot holds this.
  std::shared_ptr<shard_export> export_;
  std::shared_ptr<shard_copy> copy_; ///< In the phase `building`. It is empty until its build has arrived.
};

} // namespace troupe::sharding
