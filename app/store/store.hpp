/// \file
/// The state machine of the `troupe` program.
#pragma once

#include "app/kv/command.hpp"
#include "app/kv/databases.hpp"
#include "app/store/effects.hpp"
#include "app/store/eviction.hpp"
#include "app/store/key_changes.hpp"
#include "app/store/open_backups.hpp"
#include "app/store/promised_level.hpp"
#include "app/store/replica_events.hpp"
#include "app/store/room_request.hpp"
#include "app/store/sessions.hpp"
#include "app/store/store_statistics.hpp"
#include "app/store/uploads.hpp"
#include "app/store/waiting.hpp"
#include "app/users/confirmations.hpp"
#include "app/users/user_table.hpp"
#include "messages/memory_account.hpp"
#include "messages/view_holder.hpp"
#include "troupe/state_machine.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::kv {

/// All that is replicated.
struct store_state {
  databases all;
  commands::waiting_clients waiting;
  users::shared_table users = users::user_table::initial();
  commands::uploads uploads;
  commands::sessions sessions;
  memory_account account = {}; ///< A shard uses its group's instead.

  [[nodiscard]] std::uint64_t state_hash() const {
    return all.state_hash() + waiting.state_hash() + users->state_hash() + uploads.state_hash() + sessions.state_hash()
        + account.state_hash();
  }
  /// Returns a copy for the leader's tip. Keys and sessions are shared; blocked clients and uploads are copied.
  [[nodiscard]] store_state fork(fork_kind of_kind = fork_kind::lasting);
  /// When an entry is wanted next; see `commands::entry_due`. 0: at no time.
  [[nodiscard]] std::int64_t next_due() const;
};

/// What a store reports to its own node, beside its answers. All of it may be left out.
struct store_listeners {
  /// Called by whoever applies entries, at most once for those that came together.
  std::function<void(const commands::replica_events&)> notify;
  /// Answers to GET and MGET may share large strings with the store (`answer_list::shared`).
  bool shares_values = false;
  /// Runs scripts while this node leads. Without it they are refused.
  std::shared_ptr<commands::script_engine> scripts = {};
  /// What the store is to a sharded cluster.
  enum role_kind : std::uint8_t { whole, root, shard } role = whole;
  /// Without it, no view or script is ended for lack of memory.
  memory_gauge memory_before = {};
  /// Without it, queries go by the level of the last entry.
  std::shared_ptr<const promised_level> promised = {};
  /// See `view_holder::return_free_pages`.
  void (*return_free_pages)() = nullptr;
};

/// The databases that clients see. Takes the commands of command.hpp, answers with the bytes of replies that Redis 7.0
/// would give. Deterministic: the answer and the new state follow from the old state, the command, its index and its
/// log time alone. A malformed entry changes nothing and answers an error. For a code or a command that this release
/// does not know, `apply` throws `commands::unknown_entry`, which stops the node.
///
/// Reads may come through the log (`apply`) as well as by `query`.
class store final : public state_machine, public account_user, public view_holder {
public:
  store() = default;
  explicit store(store_listeners listeners) : listeners_{std::move(listeners)} {}

  [[nodiscard]] std::size_t apply(std::span<const command> commands, answer_list& answers) override;
  void query(std::string_view content, answer_list& answers) override;
  void prefetch_queries(std::span<const std::string_view> contents) const override;

  /// In constant time, and shares the entries with the view; each part of the store is copied when it is next
  /// written to. Equal states make equal bytes, whatever their histories and wherever chunks end.
  [[nodiscard]] std::unique_ptr<state_view> save() override;

  /// Throws std::runtime_error, and leaves the state as it was, if the chunks are not what `save` wrote. Takes memory
  /// for the state, and beside it for one entry and a chunk. Frees the old state before it returns, which is as long a
  /// turn again: `build` spares the caller both.
  void load(chunk_source& chunks) override;

  /// As `load`, but aside. Taking the place is a swap; the state whose place was taken is freed with the `built_state`.
  [[nodiscard]] std::unique_ptr<built_state> build(chunk_source& chunks) override;

  /// `other` must be a store. Takes as long as `fork`.
  [[nodiscard]] std::unique_ptr<built_state> share_state(state_machine& other) override;

  /// The tries'; see there what it tells.
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return state_.state_hash(); }

  [[nodiscard]] state_size measure_state() const override;

  [[nodiscard]] std::optional<std::int64_t> time_offset() const override { return all_.clock().offset; }
  /// Removes keys that are due, and raises the offset once none is left: no expired key returns. Held elements and
  /// uploads keep their remaining time. Keys and sessions keep their deadlines.
  void set_time_back(const command& at, std::int64_t offset) override;

  [[nodiscard]] bool needs_evaluation(std::string_view content) const override;
  /// The fork has no listeners, so it notifies nobody. It cannot be saved or forked, and stays with the caller's actor.
  /// If it is destroyed before the next entry, this store copies nothing for it.
  [[nodiscard]] std::unique_ptr<state_machine> fork() override;
  [[nodiscard]] evaluation evaluate(const command& request, const evaluation_limits& limits) override;

  void use_account(memory_account& account) override { account_ = &account; }

  [[nodiscard]] bool has_guarded_views() const override {
    return listeners_.memory_before && (is_saving() || !backups_.is_empty());
  }
  [[nodiscard]] std::uint64_t memory_before(shortage stage) const override {
    return listeners_.memory_before ? listeners_.memory_before(stage) : UINT64_MAX;
  }
  void drop_views() override { backups_.drop_all(); }
  void note_abandoned_snapshot() override { has_abandoned_snapshot_ = true; }
  /// Removes only the keys, and notifies nobody.
  std::uint64_t drop_data() override;
  void return_free_pages() override {
    if (listeners_.return_free_pages != nullptr)
      listeners_.return_free_pages();
  }
  /// See `script_engine::trim`.
  void trim_scripts(std::uint64_t most_bytes) const {
    if (listeners_.scripts)
      listeners_.scripts->trim(most_bytes);
  }

  /// All three are for the same thread as `apply`. No `build` may be under way when options change.
  /// `notify_keys` receives `keys_changed`. It must reach the gateway before the answers that follow it.
  void set_options(const commands::replica_options& options, commands::event_listener notify_keys = {});
  void add_statistics(commands::store_statistics& to);
  [[nodiscard]] store_state& state() { return state_; }

  /// The last entry that was applied; 0: none.
  [[nodiscard]] std::uint64_t last_index() const { return all_.clock().index; }

  /// How many keys database 0 has.
  [[nodiscard]] std::size_t size() const { return all_.at(0).size(); }

private:
  [[nodiscard]] bool is_saving() const { return view_token_.use_count() > 1; }
  void separate_from_forks();
  void begin_entries();
  void begin_entry(const command& entry);
  void end_entry();
  void open_account(feature_level level);
  void settle_account();
  [[nodiscard]] bool lacks_room() const;
  [[nodiscard]] std::int64_t growth_of_entry() const;
  void evict_for_entry();
  void end_entries();
  [[nodiscard]] commands::effect_target as_effect_target();
  void prefetch(std::span<const command> next) const;
  void execute(std::string_view content, bool is_entry, std::string& out);
  bool execute(opcode code, command_reader& arguments, bool is_entry, std::string& out);
  bool change(opcode code, command_reader& arguments, std::string& out);
  bool watch(command_reader& arguments, bool is_entry, std::string& out);
  bool reload(command_reader& arguments, bool is_entry, std::string& out);

  /// Before the first entry that release 0.1 does not know: old snapshots do not tell what was changed when, so no
  /// replica may know it then.
  void forget_old_changes();

  void report_events(bool is_new_state);
  void add_shard_reports(commands::replica_events& to);
  /// A snapshot has taken the state's place.
  void report_new_state();

  store_state state_;
  databases& all_ = state_.all;
  memory_account* account_ = &state_.account;
  std::optional<std::uint64_t> live_bytes_before_; ///< At the entry's beginning, if the account was set.
  std::uint64_t session_bytes_before_ = 0;
  /// Each view owns it, too. Its count only tells measurements that one is held, and orders nothing.
  std::shared_ptr<const void> view_token_ = std::make_shared<char>();
  store_listeners listeners_;
  commands::replica_options options_;
  commands::event_listener notify_keys_; ///< Empty unless the node has caching clients.
  commands::marks_changed reported_marks_;
  std::uint64_t reported_expired_ = 0;
  std::int64_t reported_due_ = 0;
  std::uint64_t reported_users_ = 0;                               ///< Their version.
  std::uint64_t reported_scripts_ = 0;                             ///< Their hash.
  key_log keys_;                                                   ///< Not reported yet.
  std::string events_;                                             ///< A shard's keyspace events. Not reported yet.
  message_feed feed_;                                              ///< Not reported yet.
  std::shared_ptr<read_log> reads_ = std::make_shared<read_log>(); ///< A fork shares it.
  commands::eviction_sampler sampler_;
  commands::room_request room_request_;
  std::int64_t room_before_ = 0;                  ///< The present entry.
  std::optional<memory_account> changed_account_; ///< Not reported yet.
  commands::open_backups backups_;
  users::confirmations confirmations_;
  std::int64_t held_up_ = 0;       ///< See `effect_target`. Only within an entry.
  std::uint64_t skipped_scripts_ = 0; ///< Not reported yet.
  bool has_abandoned_snapshot_ = false; ///< Not reported yet.
  bool is_fork_ = false;
  bool was_forked_ = false;   ///< Since the last entry.
  bool is_reloading_ = false; ///< DEBUG RELOAD replaces the state by an equal one.
};

} // namespace troupe::kv
