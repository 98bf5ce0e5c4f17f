/// \file
/// A simulated cluster whose nodes are a fixed round trip apart, and Redis clients beside its nodes.
#pragma once

#include "stage/cluster/world.hpp"
#include "tests/support/logs.hpp"
#include "troupe/resp_reply.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::distance {

using words = std::vector<std::string>;
using pipeline = std::vector<words>;
using client_id = std::uint64_t;

struct cluster_options {
  std::uint64_t nodes = 3;
  bool is_sharded = false;
  duration round_trip = std::chrono::milliseconds{40};
};

/// An error reply, a missing reply, or a violated invariant throws `story_failed`.
class distant_cluster {
public:
  /// Returns once the cluster serves at the newest feature level, and all shards are placed.
  explicit distant_cluster(const cluster_options& options = {});

  [[nodiscard]] stage_world& world() { return world_; }
  /// Both are of group 0.
  [[nodiscard]] peer_id leader() { return world_.leader(); }
  [[nodiscard]] peer_id follower() { return peer_id{leader().value() % world_.nodes() + 1}; }
  /// Returns a key of a shard whose group that node leads.
  [[nodiscard]] std::string key_led_by(peer_id node);

  [[nodiscard]] client_id connect(peer_id node);
  /// Sends the commands together, and waits for all replies.
  std::vector<resp_reply> call(client_id client, const pipeline& commands);
  resp_reply ask(client_id client, const words& command) { return call(client, {command}).front(); }
  /// Returns the file that `redis-cli --rdb` would fetch. The client can send nothing afterwards.
  [[nodiscard]] std::string fetch_rdb(client_id client);

  /// Returns the round trips that pass during `act`.
  [[nodiscard]] double round_trips(const std::function<void()>& act);
  [[nodiscard]] double round_trips(client_id client, const pipeline& commands) {
    return round_trips([&] { call(client, commands); });
  }
  /// Returns the mean wait of clients that send one command each. About four come in each round trip, at random times.
  [[nodiscard]] double round_trips_of_arrivals(peer_id node, const words& command);
  void run_until(const std::function<bool()>& holds);

private:
  std::chrono::duration<double> round_trip_;
  stage_world world_;
  story_logs logs_{world_.runtime()};
};

} // namespace troupe::distance
