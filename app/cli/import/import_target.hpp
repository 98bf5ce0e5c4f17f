/// \file
/// The cluster into which one run imports.
#pragma once

#include "app/cli/backup/patient_client.hpp"
#include "app/cli/import/import_step.hpp"
#include "app/cli/import/slot_crossing.hpp"
#include "app/cli/import/source_master.hpp"
#include "app/cli/options/program_options.hpp"

namespace troupe::importing {

/// Thrown when another run has resumed, restarted or ended the import.
struct superseded {};

/// The replies of all stores to TROUPE IMPORT STATE. An import begins and ends with group 0's.
struct target_state {
  bool has_begun = false; ///< Some import has, at any time.
  bool is_following = false;
  bool is_ending = false;  ///< Some shards have not learnt of the end.
  position_list positions; ///< Group 0's. None until all RDB files are loaded.
  std::string failure;     ///< In words, with a remedy. Empty if no command has failed.
  std::int64_t keys = 0;   ///< Libraries of functions included.
  /// What a run knew of its single master, if it has ended before the RDB file was loaded.
  std::optional<source_position> unloaded = {};
};

/// Every call retries for up to `--timeout`, at all nodes. Then it throws `backup::given_up`.
class import_target {
public:
  /// Checks the feature level, and reads the state. Changes nothing. `settings` must outlive this object.
  explicit import_target(const import_settings& settings);

  /// The state when this run began or resumed.
  [[nodiscard]] const target_state& state() const { return state_; }
  [[nodiscard]] const import_limits& limits() const { return limits_; }
  /// Returns how many bytes `maxmemory` leaves once the cluster has no keys; nothing without a limit.
  [[nodiscard]] std::optional<std::uint64_t> memory_budget() const { return memory_budget_; }

  /// Sets the masters, which are named by their place in this list from now on.
  void follow(const std::vector<source_master>& masters);
  /// Returns the master's position at each of its stores; none if some store has none.
  [[nodiscard]] std::vector<source_position> positions_of(std::size_t master) const;
  /// Asks briefly whether an import is under way. Returns nothing if no node replies, and never throws `given_up`.
  [[nodiscard]] std::optional<bool> is_still_following();

  /// Makes the cluster read-only, and stops expiry. With `--flush` it deletes all keys first.
  /// Throws `superseded` if the import that `state` shows has ended meanwhile.
  void begin();
  /// Stores `target_state::unloaded`, as a position with the offset -1.
  void note_unloaded(source_position source);
  /// Takes over from earlier runs, and updates `state`.
  void resume();
  /// Executes a step of an RDB file. Throws `must_begin_again` if a command fails.
  void load(import_step step);
  /// Executes each command of the master's step exactly once. The stores that get any keep `position` with them.
  /// With `is_for_all`, so do the master's other stores.
  void apply(std::size_t master, import_step step, const source_position& position, bool is_for_all);
  /// Returns what this run or an earlier one has noted since the import began.
  [[nodiscard]] const slot_crossing& crossing() const { return crossing_; }
  /// Stores `found` with group 0's next position. A run that takes over before that reads the transaction again.
  void note_crossing(const slot_crossing& found) { crossing_ = found; }
  /// Lets clients write, and keys expire.
  void end();

private:
  /// Group 0's store, or a shard.
  struct target_store {
    backup::words head; ///< Begins its commands.
    position_list positions = {};
    std::uint64_t steps = 0;
    backup::words next = {}; ///< The commands of its next step.
    bool is_due = false;     ///< It gets a next step, even without commands.

    [[nodiscard]] backup::words command(std::initializer_list<std::string> words) const;
    void add(unsigned database, backup::words words);
  };
  struct followed_master {
    std::string name;
    std::vector<std::size_t> stores; ///< Group 0's, and the shards with its slots.
  };

  std::vector<resp_reply> ask(const cluster_connection::command_list& commands);
  /// Asks group 0, and then all shards.
  std::vector<resp_reply> ask_stores(std::initializer_list<std::string> words);
  [[nodiscard]] target_store& store_for(slot_number slot) {
    return stores_[limits_.is_sharded ? 1 + shard_of(slot) : 0];
  }
  void send_steps();
  [[nodiscard]] std::string failure_in_words(const std::string& failure) const;
  void read_state(const std::vector<resp_reply>& replies);
  void run_function_command(const std::vector<std::string>& command);

  const import_settings& settings_;
  cluster_connection nodes_;
  import_limits limits_;
  std::optional<std::uint64_t> memory_budget_;
  target_state state_;
  slot_crossing crossing_;
  std::int64_t run_ = 0;
  std::vector<target_store> stores_;
  std::vector<followed_master> masters_;
};

} // namespace troupe::importing
