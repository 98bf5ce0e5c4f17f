/// \file
/// What the handler of a connection command is given, and the groups of those commands.
#pragma once

#include "app/admin/node_call.hpp"
#include "app/connection/entry_encoder.hpp"
#include "app/connection/pending_command.hpp"
#include "app/connection/pipeline.hpp"
#include "app/connection/split_commands.hpp"
#include "app/connection/transaction.hpp"
#include "app/connection/upload.hpp"

#include <bitset>
#include <list>
#include <memory>
#include <optional>
#include <utility>

namespace troupe::resp {

/// What preparations have done for the command that waits in the parser.
struct prepared_state {
  bool has_asked_for_users = false;
  bool has_awaited_join = false;              ///< It has waited for the node's `join_check`.
  bool has_fenced = false;                    ///< It has waited for the node's earlier changes of subscriptions.
  std::optional<refusal> users_refused;       ///< Why the leader did not answer that query.
  std::optional<level_outcome> level_refused; ///< Why the feature level did not rise.
  std::unique_ptr<upload> large_value;
  bool may_keep_upload = false; ///< The pending write was uploaded. The replicas keep its value while it lacks room.
  /// What group 0 has answered about a script's code: the code, an error reply, or nothing if it has none.
  std::shared_ptr<const std::string> script_code;
};

/// A reply that waits until its command's changes of subscriptions have taken effect.
struct unconfirmed_reply {
  std::uint64_t sequence = 0;
  std::string text;
};

/// What the commands of one connection read and change.
struct connection_state {
  /// `node`, `limits` and `to` must outlive the state.
  connection_state(client_identity who, node_state& node, const client_limits& limits, submissions& to)
      : node{node}, limits{limits}, client{std::move(who)}, requests{node, client, actions, limits, to}, encoder{
                                                                                                             node,
                                                                                                             client} {}
  connection_state(const connection_state&) = delete;
  connection_state& operator=(const connection_state&) = delete;

  /// Copies into `client.usage` what the reply queue and the transaction take up.
  void publish_usage() {
    const auto& replies = requests.replies();
    client.usage.unsent_bytes = replies.unsent_bytes();
    client.usage.held_bytes = replies.held_bytes();
    client.usage.open_replies = replies.size();
    client.usage.queued_commands = multi.is_open() ? std::optional{multi.queued().size()} : std::nullopt;
    client.usage.queued_bytes = multi.bytes();
    client.usage.remembered_bytes = multi.memory_bytes() + pending_bytes + client.subscribed.bytes() + unconfirmed_bytes
        + splits.bytes() + (client.caching ? client.caching->bytes() : 0);
  }

  /// Forgets the watched keys, and releases them at their store. If that entry is lost, they lapse there.
  void unwatch();
  /// Ends the transaction and its watches without an EXEC at the store.
  void discard_transaction() {
    unwatch();
    multi.close();
  }

  node_state& node;
  const client_limits& limits;
  client_state client;
  client_actions actions;
  pipeline requests;
  split_commands splits{requests};
  entry_encoder encoder;
  transaction multi;
  prepared_state prepared;
  std::list<unconfirmed_reply> unconfirmed;
  std::size_t unconfirmed_bytes = 0;
  std::set<store_id> waited_at; ///< The stores at which it has ever blocked.
  /// The shards for which a cluster client's present pipeline has had no MOVED.
  std::bitset<shard_count> served_shards;
  /// The node's status, during the step in which it has arrived. A null pointer: the peer did not answer.
  std::optional<const node_status*> status;
  std::size_t pending_bytes = 0;  ///< An estimate of the memory that the pending command holds.
  bool is_pending_sliced = false; ///< The pending command has stopped with the time slice. It goes on at `woken`.
  bool has_input_ended = false;
};

/// A command that is being dispatched. The number of its arguments is checked already.
struct connection_call : client_request {
  connection_state& connection;
  const connection_call* wrapper = nullptr; ///< The TROUPE.ONCE around the command, if there is one.

  [[nodiscard]] std::size_t size() const { return arguments.size(); }
  [[nodiscard]] std::string_view operator[](std::size_t i) const { return arguments[i]; }
  [[nodiscard]] bool is(std::size_t i, std::string_view word) const { return is_word(arguments[i], word); }

  /// `text` is a whole reply in the client's protocol.
  [[nodiscard]] dispatch_result reply(std::string_view text) const {
    connection.requests.reply(text);
    return dispatch_result::done();
  }
  [[nodiscard]] dispatch_result error(std::string_view text) const {
    connection.requests.reply_error(text);
    return dispatch_result::done();
  }
  /// An error that also aborts the open transaction.
  [[nodiscard]] dispatch_result abort(std::string_view text) const {
    connection.multi.abort();
    return error(text);
  }
  /// The same, and the statistics count the call as rejected.
  [[nodiscard]] dispatch_result reject(std::string_view text) const {
    connection.node.statistics.rejected(row.number);
    return abort(text);
  }
  /// Call if the cluster refuses a command that Redis would accept. A WATCH then aborts the next transaction.
  void note_refusal() const {
    if (row.name == "watch" && !connection.multi.is_open())
      for (const auto each : arguments.subspan(1))
        connection.multi.refuse_watch(connection.client.database, each);
  }

  /// Submits the command's operation. Its answer is the client's reply.
  template <class Encode>
  [[nodiscard]] dispatch_result submit(const operation_plan& plan, const Encode& encode) const {
    return {connection.requests.submit(*this, plan, encode) != admission::postponed};
  }
  /// Submits the command's operation. Its answer goes to the pending command that `make_pending` then returns.
  template <class Encode, class Make>
  [[nodiscard]] dispatch_result submit(const operation_plan& plan, const Encode& encode,
                                       const Make& make_pending) const {
    const auto result = connection.requests.submit(*this, plan, encode);
    return result == admission::submitted ? dispatch_result::awaiting(make_pending())
                                          : dispatch_result{result == admission::refused};
  }
};

extern const command_group level_commands;
extern const command_group maintenance_commands;
extern const command_group member_commands;
extern const command_group once_commands;
extern const command_group reset_commands;
extern const command_group shard_commands;
extern const command_group sync_commands;
extern const command_group transaction_commands;
extern const command_group user_commands;
extern const command_group wait_commands;

} // namespace troupe::resp
