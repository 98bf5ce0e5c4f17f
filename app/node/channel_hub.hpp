/// \file
/// Delivers the replica's messages to the subscribers of one node. See docs/decisions/0025-pubsub.md.
#pragma once

#include "app/commands/glob.hpp"
#include "app/node/change_log.hpp"
#include "app/node/subscriptions.hpp"
#include "app/node/time_slice.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace troupe::resp {

/// A client's changes take effect where their marker stands among the messages, and its reply leaves there.
/// So a subscriber receives exactly the messages between its two confirmations. After a gap, all subscribers end.
class channel_hub {
public:
  /// The limit for `subscription_bytes` of all clients.
  static constexpr std::size_t most_bytes = std::size_t{128} << 20;

  /// Its functions may call `submit` and `leave`, but nothing else that changes the hub.
  class clients {
  public:
    virtual ~clients() = default;
    /// The message is `head` and `body`, behind its type byte.
    virtual void deliver(std::uint64_t client, std::string_view head, const shared_bytes& body) = 0;
    [[nodiscard]] virtual bool is_at_cluster_port(std::uint64_t /*client*/) { return false; }
    /// The client's oldest changes have taken effect. Returns whether it is there, and `subscriptions::is_in_use`.
    [[nodiscard]] virtual bool confirm(std::uint64_t client) = 0;
    /// The client has lost all its subscriptions and waiting changes. `error` begins with a code word.
    virtual void end(std::uint64_t client, std::string_view error) = 0;
  };

  /// Counts subscriptions towards the limit until the client's next `submit`. A transaction may take turns until then.
  void reserve(std::uint64_t client, std::size_t bytes);
  void submit(std::uint64_t client, subscription_changes changes);
  /// Removes all subscriptions of a client whose connection has ended.
  void leave(std::uint64_t client, subscriptions& its);
  /// Queues messages. Ends all subscribers instead, if over `most_waiting_bytes` are queued already.
  /// Clients of Redis Cluster subscribe at every master, so they skip keyspace events that are of other masters.
  void receive(std::shared_ptr<const kv::message_feed> feed, std::size_t most_waiting_bytes,
               bool is_of_other_masters = false);
  /// Ends all subscribers. `error` must outlive the hub.
  void end_all(std::string_view error);

  /// Returns whether `work` has anything to do.
  [[nodiscard]] bool has_work() const { return has_work_; }
  /// Works until nothing is left, or the slice is late. Always does some.
  void work(clients& to, const time_slice& slice);

  [[nodiscard]] change_log& log() { return log_; }
  [[nodiscard]] bool has_room(std::size_t bytes) const { return bytes_ + reserved_bytes_ + bytes <= most_bytes; }
  /// Returns whether so many messages wait that this node's publishers should pause.
  [[nodiscard]] bool is_congested() const { return waiting_bytes_ > congested_bytes; }
  /// Returns the clients whose channels or patterns could receive keyspace events.
  [[nodiscard]] std::set<std::uint64_t> event_subscribers() const;
  /// Returns how many different names of a kind have subscribers at this node.
  [[nodiscard]] std::size_t names(channel_kind kind) const;

private:
  static constexpr std::size_t congested_bytes = std::size_t{1} << 20;

  struct receivers {
    std::set<std::uint64_t> clients;
    std::unique_ptr<commands::glob> pattern; ///< Null for a channel.
  };
  using index = std::map<std::string, receivers, std::less<>>; ///< By name.

  struct waiting_feed {
    std::shared_ptr<const kv::message_feed> feed;
    bool is_of_other_masters;
  };

  /// How far the delivery of the first message has come. The indexes do not change meanwhile.
  struct fan_out {
    index::const_iterator next_pattern;
    std::set<std::uint64_t>::const_iterator next_client = {};
    std::set<std::uint64_t>::const_iterator end_of_clients = {};
    std::string head = {};
  };

  [[nodiscard]] index& index_of(channel_kind kind);
  // Each of these does one small step, and returns its work.
  [[nodiscard]] std::size_t step(clients& to);
  [[nodiscard]] std::size_t apply_change(clients& to);
  [[nodiscard]] std::size_t read_feed(clients& to);
  [[nodiscard]] std::size_t deliver(clients& to, const kv::message_feed::message& message);
  void pass_item();
  void release(std::uint64_t client);
  void note_gap(std::string_view error);

  change_log log_;
  std::deque<client_changes> ready_; ///< They take effect before the next message.
  std::size_t next_change_ = 0;      ///< In the first of them.
  index channels_;
  index patterns_;
  index sharded_;
  std::size_t bytes_ = 0;
  std::map<std::uint64_t, std::size_t> reserved_; ///< By client.
  std::size_t reserved_bytes_ = 0;
  std::set<std::uint64_t> members_; ///< The clients that have subscriptions or waiting changes.

  std::deque<waiting_feed> feeds_;
  std::size_t next_item_ = 0; ///< In the first of them.
  std::size_t waiting_bytes_ = 0;
  std::optional<fan_out> fan_out_;

  // What is left of `end_all`.
  std::set<std::uint64_t> ending_;
  std::string_view ending_error_;
  std::deque<index> unused_;
  bool has_work_ = false;
};

} // namespace troupe::resp
