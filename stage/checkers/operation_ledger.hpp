/// \file
/// What clients asked for, what they were told, and what was applied, for any state machine: judged apart from the code
/// that did it.
///
/// Every operation carries a number of its own in front of its content, and a `watched_machine` around each node's
/// state machine tells at which place of the history a command was applied, and behind which a query was answered. So
/// every answer says when it belongs, and linearizability is a comparison of numbers (Herlihy and Wing 1990: each
/// operation takes effect at one instant between its call and its answer).
///
/// Group 0 and each shard are *stores*. Each store has its own history, and a place names its store.
/// A repair begins a new *generation* of a shard's history, from a prefix of the old one. Its places lie behind all old
/// ones, so an answer from the old generation is stale once the new one has answered.
///
/// Checked:
/// - each operation has one end;
/// - a command's answer is that of its own place, and is the same on every node that applies it;
/// - no command is applied twice, nor one that its client was told is certainly not carried out, nor one nobody asked;
/// - all nodes apply the same commands in the same order, without gaps, in each of their lives, and come to the same
///   state (`state_hash`) after each of them, snapshots included;
/// - in real time: what is asked after an answer has come takes effect behind it, and nobody sees what was not asked.
#pragma once

#include "messages/memory_account.hpp"
#include "stage/engine/verdict.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/history.hpp"
#include "troupe/monitors.hpp"
#include "troupe/shard_map.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

class shard_factory;

/// How many operations have come to which end.
struct operation_tally {
  std::uint64_t asked = 0;
  std::uint64_t answered = 0;
  std::uint64_t refused = 0;   ///< Certainly not carried out.
  std::uint64_t uncertain = 0; ///< Their clients were told so, or their node crashed.
};

/// 0 is group 0's state machine, and shard N is store N + 1.
using store_number = std::uint32_t;

class operation_ledger {
public:
  /// Returns the store whose history has that place. Only places of one store compare.
  [[nodiscard]] static store_number store_of(std::uint64_t place) { return static_cast<store_number>(place >> 48); }
  /// Returns the place before the store's first command.
  [[nodiscard]] static std::uint64_t start_of(store_number store) { return std::uint64_t{store} << 48; }

  /// A place's low bits count its commands. The eight above them count the store's repairs.
  static constexpr unsigned count_bits = 40;
  [[nodiscard]] static std::size_t generation_of(std::uint64_t place) { return place >> count_bits & 0xff; }

  enum class fate : std::uint8_t { open, answered, refused, uncertain };

  /// Instants are told as time since `began`.
  explicit operation_ledger(verdict& judge, instant began = {}) : judge_{judge}, began_{began} {}

  /// False where gates write the entries. Contents and answers then pass unchanged, and every command has the id 0.
  /// The ledger still compares the nodes with each other, and sees that each operation has one end.
  bool is_numbered = true;

  /// Set while a given-up group's survivor applies an entry that is not known to be committed. Another command may
  /// have that place already. So such commands form a generation of their own, which serves nobody.
  group_id in_tail_of;
  /// The nodes that a repair has declared lost. Their clients may go on in the old generation.
  std::set<peer_id> lost_nodes;

  /// A command is applied for the first time anywhere; in order of their places.
  std::function<void(operation_id, std::string_view content, std::string_view answer)> on_applied;
  /// Precedes `on_applied`: the machine is about to get that command. Only a shard has its group's account.
  std::function<void(state_machine&, const command&, const memory_account* of_group)> before_applied;

  /// A command of group 0 is applied by a node, whether or not others have applied it.
  std::function<void(peer_id node, operation_id id, const command& what, std::string_view answer)> on_each;
  /// The same for any copy of a shard.
  std::function<void(shard_id shard, std::size_t generation, operation_id id, const command& what)> on_each_of_shard;
  /// A shard's next generation begins with so many commands of an earlier one.
  std::function<void(shard_id shard, std::size_t earlier, std::uint64_t kept, bool is_served)> on_generation;
  /// A node loads group 0's state behind so many commands.
  std::function<void(peer_id node, std::uint64_t position)> on_loaded;
  /// A node with an agenda has applied a command or a timer, after `earlier` timers with the same index.
  std::function<void(peer_id node, const command& what, unsigned earlier, const agenda& after)> on_agenda;
  /// A node has applied a command that ends monitors.
  std::function<void(peer_id node, const command& what, const down_notice& notice)> on_notice;
  /// A node with an agenda answers a query.
  std::function<void(peer_id node, const agenda& its_agenda, instant asked_at)> on_timed_query;

  // What clients do and hear.
  /// Returns the content to submit: the number, and what was asked. `at` is the node that is asked.
  [[nodiscard]] std::pair<operation_id, std::string> asks(operation what, std::string_view content, instant now,
                                                          peer_id at = nobody);
  /// Returns the answer without what was put in front of it.
  std::string_view is_answered(operation_id id, std::string_view answer, instant now);
  /// The same for an answer that names no place.
  void is_answered(operation_id id, instant now);
  /// Takes an answer of a watched machine apart. Nothing if it is none.
  [[nodiscard]] static std::optional<std::pair<std::uint64_t, std::string_view>> parts_of(std::string_view answer);
  void is_refused(operation_id id, refusal why, instant now);
  /// Its node is gone: nobody will tell.
  void is_cut_off(operation_id id);
  [[nodiscard]] bool has_ended(operation_id id) const { return at(id).end != fate::open; }
  /// What its client has heard.
  [[nodiscard]] fate end_of(operation_id id) const { return at(id).end; }
  [[nodiscard]] instant asked_at(operation_id id) const { return at(id).asked_at; }
  /// Whether a command was applied by anybody.
  [[nodiscard]] bool is_applied(operation_id id) const { return at(id).position > 0; }

  // What services do.
  /// A node applies a command, as number `position` of its history, and answers.
  void applies(peer_id node, std::uint64_t position, const command& what, std::string_view answer,
               std::optional<std::uint64_t> state_hash);
  /// A node survives a query that throws. The simulator still reports it.
  void query_throws(const std::string& what) { broken("the state machine's query has thrown: " + what); }
  /// A node loads the state behind so many commands.
  void loads(peer_id node, std::uint64_t position, std::optional<std::uint64_t> state_hash);
  /// A repair activates a copy that stands at `position`. Returns its position in the generation of that epoch.
  /// Within a tail, the group's id stands for the epoch.
  [[nodiscard]] std::uint64_t begin_generation(std::uint64_t position, std::uint64_t epoch);
  /// An entry that is no command has changed the state behind the command at `position`.
  void changes_behind(std::uint64_t position, std::optional<std::uint64_t> state_hash) {
    later_hashes_.emplace(position, state_hash);
  }

  /// An operation open for longer than `patience`, in words; nothing if there is none.
  [[nodiscard]] std::optional<std::string> overdue(instant now, duration patience) const;
  /// The log index of the command at a place of the history; 0 for none.
  [[nodiscard]] log_index index_at(std::uint64_t position) const {
    const auto* there = place_at(position);
    return there == nullptr ? log_index{} : there->index;
  }
  /// Commands of group 0 that were applied anywhere.
  [[nodiscard]] std::uint64_t applied() const { return last_place(0); }
  /// Returns whether no node has applied a command behind this place.
  [[nodiscard]] bool is_last(std::uint64_t position) const { return position == last_place(position); }
  [[nodiscard]] const operation_tally& tally() const { return tally_; }

private:
  struct asked_operation {
    operation what = operation::command;
    fate end = fate::open;
    peer_id at;
    instant asked_at{};
    instant ended_at{};
    std::uint64_t seen = 0;     ///< The place its answer is from.
    std::uint64_t position = 0; ///< Where it was applied; 0: nowhere yet.
  };

  struct place {
    operation_id id;
    log_index index;
    term_number term;
    std::size_t answer_hash = 0;
    std::optional<std::uint64_t> state_hash;
  };

  /// An answer from a longer history than all before it.
  struct furthest_answer {
    std::uint64_t asked = 0; ///< How many operations had been asked when it came.
    std::uint64_t seen = 0;
    operation_id by;
  };

  struct store_history {
    std::map<std::uint64_t, std::uint64_t> generations; ///< By the epoch that begins each. The first has none.
    std::vector<furthest_answer> answers;
  };

  /// Null if no command is there.
  [[nodiscard]] const place* place_at(std::uint64_t position) const;
  /// Returns the last place of that position's store and generation.
  [[nodiscard]] std::uint64_t last_place(std::uint64_t position) const;
  /// Returns the store's furthest answer that had come when `id` was asked.
  [[nodiscard]] furthest_answer floor_of(operation_id id, store_number store) const;
  [[nodiscard]] const asked_operation& at(operation_id id) const { return operations_[id.value() - 1]; }
  void give_place(operation_id id, std::uint64_t position, const command& what);
  void broken(const std::string& what, const std::vector<operation_id>& about = {});
  [[nodiscard]] std::string biography(operation_id id) const;

  verdict& judge_;
  instant began_;
  std::vector<asked_operation> operations_;
  std::map<store_number, store_history> stores_;
  std::map<std::uint64_t, std::vector<place>> places_; ///< By the place before a generation's first command.
  std::set<std::pair<std::uint64_t, std::optional<std::uint64_t>>> later_hashes_;
  mutable std::size_t ended_before_ = 0; ///< All operations before this one have ended.
  std::uint64_t commands_asked_ = 0;
  operation_tally tally_;
};

/// A node's state machine, with the ledger looking on. Both must outlive it.
[[nodiscard]] std::shared_ptr<state_machine> watch(std::shared_ptr<state_machine> inner, operation_ledger& ledger,
                                                   peer_id node, store_number store = 0);

/// The same for each machine that `inner` makes.
[[nodiscard]] std::shared_ptr<shard_factory> watch(std::shared_ptr<shard_factory> inner, operation_ledger& ledger,
                                                   peer_id node);

/// A repair has activated a shard in `epoch`. `watch` must have made its machine. A second call does nothing.
void note_repair(state_machine& watched, std::uint64_t epoch);

} // namespace troupe
