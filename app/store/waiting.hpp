/// \file
/// The clients that wait for elements: a part of the replicated state.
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

/// Who waits, in which order, and what was taken for them. Deterministic, as all of the state machine.
///
/// The state keeps a client's reply if it was served at once, or if its node has fetched the reply. The reply stays
/// until the client's next blocking command, or its end. So a node that lost track of its entry can ask again, and no
/// element is lost or doubled. A large reply is dropped earlier, when the node confirms that it has it.
class waiting_clients {
public:
  /// How long a served client's elements are held for its node. After that the node counts as dead: its clients stop
  /// waiting, and the elements go back. A node that still runs queues its clients again.
  static constexpr std::int64_t held_ms = 2000;

  /// Carry out the contents of `opcode::wait` and `opcode::end_wait`, and append one answer. False, and nothing done,
  /// if it makes no sense.
  [[nodiscard]] bool wait(kv::databases& all, std::string_view content, std::string& out);
  [[nodiscard]] bool end(kv::databases& all, std::string_view content, std::string& out);

  /// An entry begins: what was held too long goes back.
  void begin_entry(kv::databases& all);
  /// An entry ends: clients that wait for what it has changed are served, first come, first served.
  void serve(kv::databases& all) {
    if (!all.shared().touched.empty()) // Seldom.
      serve_touched(all);
  }

  /// When the first held elements are to go back; 0 if there are none.
  [[nodiscard]] std::int64_t next_due() const { return held_.empty() ? 0 : held_.begin()->first; }
  /// Clients to be asked about, since this was last called.
  [[nodiscard]] std::vector<waiter_id> take_changed() { return std::exchange(changed_, {}); }

  /// What snapshots say of each client, in order.
  [[nodiscard]] std::vector<std::string> rows() const;
  /// Reads one of them; false if it makes no sense or is not in order.
  [[nodiscard]] bool read_row(kv::databases& all, std::string_view row);
  /// Kept up to date with each change, so it takes no longer for large replies.
  [[nodiscard]] std::uint64_t state_hash() const;

private:
  enum class phase : std::uint8_t {
    waits = 1,
    held = 2,     ///< Served; its node has not taken it.
    answered = 3, ///< Its node has been answered, or is about to be.
  };
  /// A client, as its node counts them.
  using client_key = std::pair<node_start, std::uint64_t>;
  using awaited_key = std::pair<unsigned, std::string>;
  struct client {
    std::uint64_t number = 0; ///< Of its command.
    phase now = phase::answered;
    std::uint64_t since = 0;       ///< The entry that queued it.
    std::string call;              ///< Its command, until it is answered.
    std::string waits_reply;       ///< `still_waits` and so on.
    std::string reply;             ///< What it was served with.
    std::string undo;              ///< What puts back what is held, as `append_call` writes it.
    std::int64_t due = 0;          ///< When that happens.
    std::vector<awaited_key> keys; ///< While it waits.
    kv::kind wants{};              ///< What they have to stand for.
    bool reads_group = false;      ///< XREADGROUP, which also ends when its stream or group goes.
    std::uint64_t hash = 0;        ///< What it adds to `hash_`.
  };
  using clients = std::map<client_key, client>;
  [[nodiscard]] bool read_starts(std::string_view numbers);
  struct queue {
    std::map<std::uint64_t, client_key> line; ///< By the entry that queued the client.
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
  void serve_touched(kv::databases& all);
  void serve_from(kv::databases& all, const awaited_key& key);
  void serve_one(kv::databases& all, const client_key& who, const awaited_key& key);

  [[nodiscard]] static std::string words_of(std::uint64_t node, const std::vector<std::uint64_t>& starts);
  [[nodiscard]] static std::string words_of(const client_key& who, const client& one);
  /// Brings the hash up to date: the client is new, or what its row says has changed.
  void note_change(const client_key& who, client& one);

  /// The starts of each node: the present one last. An entry of an earlier one may come late, and does nothing.
  std::map<std::uint64_t, std::vector<std::uint64_t>> starts_;
  clients all_;
  std::uint64_t hash_ = 0; ///< Of all clients: the sum of theirs.
  std::map<awaited_key, queue> queues_;
  std::set<std::pair<std::int64_t, client_key>> held_; ///< By when it goes back.
  std::vector<waiter_id> changed_;
};

} // namespace troupe::commands
