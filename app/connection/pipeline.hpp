/// \file
/// The requests of one connection that are under way: submits their operations, and turns answers into replies.
#pragma once

#include "app/connection/flow_control.hpp"
#include "app/connection/refusals.hpp"
#include "app/connection/reply_queue.hpp"
#include "app/connection/submissions.hpp"
#include "app/node/client_actions.hpp"
#include "app/node/command_timer.hpp"
#include "app/node/node_state.hpp"
#include "app/store/key_changes.hpp"
#include "app/store/shard_store.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

#include <bitset>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::resp {

/// What the pipeline has to know of an operation before it is encoded.
struct operation_plan {
  bool is_read = false;
  std::size_t bytes = 0;      ///< An upper bound of its content.
  std::size_t values = 0;     ///< How many values of the store the reply may bring.
  bool answers_resp2 = false; ///< The answer is in RESP2, whatever the client uses.
  bool needs_leader = false;  ///< No other node may answer this read.
  bool is_slow_read = false;  ///< It may take long, and changes nothing even as an entry.
};

enum class admission : std::uint8_t {
  submitted,
  postponed, ///< Earlier requests have to be answered first.
  refused,   ///< The node is busy, and the client has that error.
};

/// Writes go through the log. Reads go by read index, unless an entry of the same client is unanswered: then they
/// follow it through the log, and so see it. A write waits for the reads by index before it, so that none sees it.
/// If a read by index is sent through the log after all, the reads behind it follow, and their first answers are
/// dropped. See docs/decisions/0003-reads-behind-writes.md.
///
/// A data group does not keep the reply to a slow read in its log. After a failover that read runs again, so the
/// client's next operation for the same shard waits for it.
///
/// Operations for different stores are under way together where `submissions::may_overlap` allows it.
class pipeline {
public:
  /// The sequence number of an operation that prepares a command. It has no slot.
  static constexpr auto preparation_sequence = std::numeric_limits<std::uint64_t>::max() / 2;

  /// All arguments must outlive the pipeline.
  pipeline(node_state& node, client_state& client, client_actions& actions, const client_limits& limits,
           submissions& to)
      : node_{node}, client_{client}, actions_{actions},
        submissions_{to}, replies_{limits, node.repeated}, flow_{limits, to.value_bytes()}, timer_{node, client} {}

  /// Chooses where the next operations go.
  void aim_at(store_id store) { store_ = store; }
  [[nodiscard]] store_id store() const { return store_; }
  /// Returns whether an operation for `store` may go beside those that are under way.
  [[nodiscard]] bool may_overlap(store_id store) const {
    return submissions::may_overlap(store, last_store_) || !has_operations();
  }

  // Replies that are known at once.
  void reply(std::string_view text) { replies_.append(client_.gets_no_reply() ? std::string_view{} : text); }
  /// Also counts the command in the statistics.
  void reply_to(const client_request& request, std::string_view text);
  /// `text` begins with its code word.
  void reply_error(std::string_view text);

  /// Submits a request's operation, and reserves its slot. `encode(std::string&)` appends the content to the batch.
  template <class Encode>
  admission submit(const client_request& request, const operation_plan& plan, const Encode& encode);
  /// Reserves the slot of a pending or split command. No operation is submitted.
  void reserve(const client_request& request) { reserve(request, reply_queue::awaits::pending_command); }
  /// Submits a further entry for a slot. A query's slot awaits that entry from now on.
  void resubmit(std::uint64_t sequence, std::string_view entry);
  /// Submits an operation of at most `bytes` under `preparation_sequence`.
  template <class Encode>
  void submit_preparation(operation way, std::size_t bytes, const Encode& encode, const read_policy& reads = {}) {
    submissions_.add(store_, way, {client_.who.id, preparation_sequence}, bytes, 0, reads, encode);
  }
  /// Submits one of several operations of a pending command that has reserved the slot `sequence`.
  void submit_part(std::uint64_t sequence, store_id store, operation way, std::string_view content,
                   const read_policy& policy = {}, std::size_t answer_bytes = 0) {
    submissions_.add(store, way, {client_.who.id, sequence}, content.size(), answer_bytes, policy,
                     [content](std::string& out) { out += content; });
  }
  /// Returns who may answer the client's reads. A shard's follower may be behind the invalidations of its leader.
  [[nodiscard]] read_policy reads() const {
    return client_.caching && node_.shards ? read_policy{read_policy::kind::local} : client_.reads;
  }
  /// Submits an entry whose answer nobody needs.
  void submit_unanswered(std::string_view entry) { submissions_.add(store_, operation::command, {}, entry); }
  /// Returns whether the node has room for an operation of `bytes`. If not, the client gets the error.
  [[nodiscard]] bool admit(std::size_t bytes);

  // The parts of `split_commands`. Later commands keep their order with each of them.
  /// Returns whether the order of requests lets a read or a write go to any shards now.
  [[nodiscard]] bool may_split(bool is_read) const;
  /// Returns the way that the part has gone; nothing if earlier operations have to end first.
  [[nodiscard]] std::optional<operation> submit_split(std::uint64_t sequence, store_id shard,
                                                      const operation_plan& plan, std::string_view content);
  /// Sends a part's query through the log after all.
  void resubmit_split(std::uint64_t sequence, store_id shard, std::size_t values, std::string_view entry);
  /// Called when a part has ended with an answer of `bytes`.
  void end_split(operation way, std::size_t values, std::size_t bytes);

  /// Gives a slot its reply, and sends all replies that are then in order.
  void complete(std::uint64_t sequence, std::string_view reply, reply_queue::shared_parts shared = {});

  /// Sends a message that no request asked for.
  void push(std::string_view message, reply_queue::shared_parts shared = {});
  /// Sends the invalidations of CLIENT TRACKING that no open reply has to precede.
  void send_invalidations();
  /// Sends one now, to the client or to that of its REDIRECT.
  void send_invalidation(std::string message);

  /// Returns whether all requests so far have their reply.
  [[nodiscard]] bool is_idle() const { return replies_.empty(); }
  /// Returns whether an earlier read has gone through the log after all, so that the open queries must follow it.
  [[nodiscard]] bool repeats_queries() const { return repeats_queries_; }
  [[nodiscard]] bool has_entries() const { return entries_ > 0; }
  [[nodiscard]] bool has_operations() const { return queries_ + entries_ > 0; }
  /// Returns whether this client has operations under way, and those of all clients take `bytes` or more.
  [[nodiscard]] bool fills_window(std::size_t bytes) const {
    return has_operations() && submissions_.unanswered_bytes() >= bytes;
  }
  [[nodiscard]] reply_queue& replies() { return replies_; }
  [[nodiscard]] const reply_queue& replies() const { return replies_; }
  [[nodiscard]] flow_control& flow() { return flow_; }
  [[nodiscard]] const flow_control& flow() const { return flow_; }

private:
  reply_queue::slot& reserve(const client_request& request, reply_queue::awaits what);
  [[nodiscard]] bool takes_repeatable(store_id store) const {
    return store != root_store && has_feature(node_.level, feature::bounded_replies);
  }
  [[nodiscard]] bool awaits_repeatable(store_id store) const {
    return store != root_store && repeatable_[store] && !TROUPE_MUTANT(command_overtakes_repeatable);
  }
  [[nodiscard]] bool awaits_earlier(store_id store, bool is_read) const {
    return (!is_read && queries_ > 0) || repeats_queries_ || !may_overlap(store) || awaits_repeatable(store);
  }
  [[nodiscard]] operation way_of(const operation_plan& plan) const {
    return plan.is_read && entries_ == 0 ? operation::query : operation::command;
  }
  void note_submitted(store_id store, operation way, std::size_t values) {
    last_store_ = store;
    flow_.requested(values);
    ++(way == operation::query ? queries_ : entries_);
  }
  void note_logged();
  void note_ended(operation way);
  void note_values(std::size_t values, std::size_t bytes);
  void close_if_cut_off(std::string_view error);
  void track(const client_request& request, bool is_query, std::string& content, std::size_t from);
  void sign(std::string& content, std::size_t from, std::uint64_t number) const;

  node_state& node_;
  client_state& client_;
  client_actions& actions_;
  submissions& submissions_;
  reply_queue replies_;
  flow_control flow_;
  command_timer timer_;
  std::size_t queries_ = 0; ///< Slots and split parts that await a query.
  std::size_t entries_ = 0; ///< Those that await an entry.
  store_id store_ = root_store;
  store_id last_store_ = root_store;    ///< That of the last slot with an operation.
  std::bitset<shard_count> repeatable_; ///< The shards whose last slot awaits a repeatable read.
  bool repeats_queries_ = false;
};

template <class Encode>
admission pipeline::submit(const client_request& request, const operation_plan& plan, const Encode& encode) {
  using awaits = reply_queue::awaits;
  if (awaits_earlier(store_, plan.is_read) || !flow_.may_request(plan.values))
    return admission::postponed;
  const auto bytes = plan.bytes + (plan.is_slow_read ? 1 : 0) + (client_.caching ? commands::author_bytes : 0);
  if (!admit(bytes))
    return admission::refused;
  const auto way = way_of(plan);
  // Release 0.1 does not know the request for a read index alone.
  const bool may_be_local =
      way == operation::query && !plan.needs_leader && has_feature(node_.level, feature::follower_reads);
  const bool is_repeatable = plan.is_slow_read && way == operation::command && takes_repeatable(store_);
  submissions_.add(store_, way, {client_.who.id, replies_.next_sequence()}, bytes, plan.values * flow_.value_bytes(),
                   may_be_local ? reads() : read_policy{}, [&](std::string& content) {
                     const auto from = content.size();
                     if (is_repeatable) [[unlikely]]
                       content += kv::code_of_repeatable;
                     encode(content);
                     if (client_.caching) [[unlikely]]
                       track(request, way == operation::query, content, from);
                   });
  auto& slot = reserve(request,
                       way == operation::query ? awaits::query
                           : plan.is_read      ? awaits::logged_read
                                               : awaits::write);
  slot.needs_resp3 = plan.answers_resp2 && client_.resp3;
  slot.is_slow_read = is_repeatable || (plan.is_slow_read && way == operation::query);
  if (is_repeatable) [[unlikely]]
    repeatable_.set(store_);
  slot.values = static_cast<std::uint32_t>(plan.values);
  slot.store = store_;
  note_submitted(store_, way, plan.values);
  return admission::submitted;
}

} // namespace troupe::resp
