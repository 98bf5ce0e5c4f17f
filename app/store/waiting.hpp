/// \file
/// The blocked clients: a part of the replicated state.
#pragma once

#include "app/kv/databases.hpp"
#include "app/store/waiting_calls.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::commands {

/// Records the blocked clients, their order, and the elements popped for them. Deterministic, like the whole store.
///
/// The state keeps a client's reply if it was served at once, or if its node has fetched the reply. The reply stays
/// until the client's next blocking command, or its end. So a node that lost track of its entry can ask again, and no
/// element is lost or doubled. A large reply is dropped earlier, when the node confirms that it has it.
class waiting_clients {
public:
  /// How long a served client's elements are held for its node. After that the node counts as dead: its clients stop
  /// waiting, and the elements go back. A node that still runs queues its clients again. From feature level 2 on, a
  /// command that cannot be undone keeps its reply instead, and XREAD goes on waiting.
  static constexpr std::int64_t held_ms = 2000;
  /// The limit for the large replies that the state keeps for one node, from feature level 2 on. Beyond it, commands
  /// that would copy a value into their reply are refused.
  static constexpr std::size_t most_kept_bytes = std::size_t{256} << 20;

  /// Execute the content of `opcode::wait` and `opcode::end_wait`, and append one answer. Return false, and change
  /// nothing, if `content` is malformed.
  [[nodiscard]] bool wait(kv::databases& all, std::string_view content, std::string& out);
  [[nodiscard]] bool end(kv::databases& all, std::string_view content, std::string& out);

  /// Call before each entry. Puts back the elements that were held too long.
  void begin_entry(kv::databases& all) {
    if (!held_.empty() && held_.begin()->first < all.clock().now)
      end_overdue(all);
  }
  /// The store's time has gone back by `step` milliseconds. Held elements keep their remaining time.
  void set_time_back(std::int64_t step);
  /// Call after each entry. Serves the clients that are blocked on the changed keys, in the order they blocked.
  void serve(kv::databases& all) {
    if (!all.shared().touched.empty()) // Seldom.
      serve_touched(all);
  }

  /// Returns how many keys have a blocked client.
  [[nodiscard]] std::size_t blocking_keys() const { return queues_.size(); }
  /// Returns how many keys have a blocked XREADGROUP.
  [[nodiscard]] std::size_t group_blocking_keys() const { return group_blocking_keys_; }

  /// Returns when the first held elements go back; 0 if there are none.
  [[nodiscard]] std::int64_t next_due() const { return held_.empty() ? 0 : held_.begin()->first; }
  /// Returns the clients that were served or dropped since the last call. Their nodes must ask about them.
  [[nodiscard]] std::vector<waiter_id> take_changed() { return std::exchange(changed_, {}); }

  /// Returns the rows for a snapshot, in order: the starts of each node, then the clients.
  [[nodiscard]] std::vector<std::string> rows() const;
  /// Restores one row. Returns false if the row is malformed or out of order.
  [[nodiscard]] bool read_row(kv::databases& all, std::string_view row);
  /// The hash is updated with each change, so large replies do not slow this call.
  [[nodiscard]] std::uint64_t state_hash() const;

private:
  enum class phase : std::uint8_t {
    waits = 1,
    held = 2,     ///< Served, but the node has not fetched the reply.
    answered = 3, ///< The node has received the reply, or is about to.
  };
  /// A node's start, and the client's id at that node.
  using client_key = std::pair<node_start, std::uint64_t>;
  using awaited_key = std::pair<unsigned, std::string>;
  struct client {
    std::uint64_t number = 0; ///< The sequence number of the client's command.
    phase now = phase::answered;
    std::uint64_t since = 0;          ///< The entry that queued the client.
    std::string call;                 ///< The command, until it is answered.
    std::string waits_reply;          ///< The `still_waits` answer, with the timeout.
    std::string reply;                ///< The reply, once the client is served.
    std::string undo;                 ///< The call that puts the held elements back, as `append_call` writes it.
    std::int64_t due = 0;             ///< When the held elements go back.
    std::vector<awaited_key> keys;    ///< The keys that the client is blocked on.
    std::vector<std::string> demands; ///< Its `demand_on` each of them.
    kv::kind wants{};                 ///< The type that these keys must have.
    bool reads_group = false;         ///< XREADGROUP, which also ends when its stream or group is deleted.
    std::uint64_t hash = 0;           ///< This client's share of `hash_`.
    std::size_t kept_bytes = 0;       ///< Its share of `kept_bytes_`.
  };
  using clients = std::map<client_key, client>;
  [[nodiscard]] bool read_starts(std::string_view numbers);
  struct queue {
    std::map<std::uint64_t, client_key> line; ///< By the entry that queued the client.
    /// The keys of `line`, by `demand_on`.
    std::map<std::string, std::set<std::uint64_t>> by_demand;
    std::size_t group_readers = 0;
  };

  void append_answer(kv::databases& all, clients::iterator known, const waiter_id& who, end_of_wait why,
                     std::string& out);
  [[nodiscard]] bool enqueue(kv::databases& all, const client_key& who, client& one);
  void leave_queue(kv::databases& all, client& one);
  void answer(const client_key& who, client& one, std::string reply);
  void put_back(kv::databases& all, const client_key& who, client& one);
  void forget(kv::databases& all, clients::iterator who);
  [[nodiscard]] bool is_present(kv::databases& all, const node_start& home);
  void forget_start(kv::databases& all, const node_start& home);
  void take_for_dead(kv::databases& all, const node_start& home);
  void end_overdue(kv::databases& all);
  void serve_touched(kv::databases& all);
  void serve_from(kv::databases& all, const awaited_key& key);
  /// Returns false if there is nothing for the client, which then goes on waiting.
  [[nodiscard]] bool serve_one(kv::databases& all, const client_key& who, const awaited_key& key);

  [[nodiscard]] static std::string words_of(std::uint64_t node, const std::vector<std::uint64_t>& starts);
  [[nodiscard]] static std::string words_of(const client_key& who, const client& one);
  /// Updates the hash. Call when a client is new or its snapshot row has changed.
  void note_change(const client_key& who, client& one);
  void count_kept(const node_start& home, client& one, std::size_t bytes);
  [[nodiscard]] bool is_at_limit(kv::databases& all, const node_start& home, std::string_view call) const;

  /// The starts of each node, the current start last. A late entry of an earlier start does nothing.
  std::map<std::uint64_t, std::vector<std::uint64_t>> starts_;
  clients all_;
  std::uint64_t hash_ = 0;                       ///< The sum of all clients' hashes.
  std::map<node_start, std::size_t> kept_bytes_; ///< Of large replies.
  std::map<awaited_key, queue> queues_;
  std::size_t group_blocking_keys_ = 0;
  std::set<std::pair<std::int64_t, client_key>> held_; ///< Sorted by when the elements go back.
  std::vector<waiter_id> changed_;
};

} // namespace troupe::commands
