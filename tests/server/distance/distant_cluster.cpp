#include "tests/server/distance/distant_cluster.hpp"

#include "actors/client/resp_reply_reader.hpp"
#include "app/protocol/slots.hpp"
#include "app/workloads/served/simulated_nodes.hpp"
#include "stage/cluster/gate.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

namespace troupe::distance {

namespace {

using namespace std::chrono_literals;
using served::line_event;

/// Carries the bytes of clients without any delay. It has no clients of its own.
class instant_gate final : public client_gate, private served::simulated_lines {
public:
  struct connection {
    peer_id node;
    resp_reply_reader reader = {};
    std::vector<resp_reply> replies = {};
    std::string file = {}; ///< The reply to SYNC, which is no RESP.
    instant sent_at = {};
    instant replied_at = {};
  };

  client_id connect(peer_id node) {
    const client_id line = connections_.size() + 1;
    connections_[line].node = node;
    nodes_->notify(node, {line_event::connected, line});
    return line;
  }

  const connection& send(client_id line, const pipeline& commands) {
    std::string bytes;
    for (const auto& each : commands) {
      bytes += '*' + std::to_string(each.size()) + "\r\n";
      for (const auto& word : each)
        bytes += '$' + std::to_string(word.size()) + "\r\n" + word + "\r\n";
    }
    auto& on = connections_.at(line);
    on.replies.clear();
    on.sent_at = around_->runtime.now();
    nodes_->notify(on.node, {line_event::received, line, std::move(bytes)});
    return on;
  }

  /// After an idle second, a node's next command first waits for a confirmation of the users. These pings prevent that.
  void keep_busy(client_id line) {
    send(line, {{"PING"}});
    around_->runtime.after(20ms, [this, line] { keep_busy(line); });
  }

private:
  void attach(const client_surroundings& around, dice /*chance*/) override {
    around_ = &around;
    nodes_.emplace(around.runtime, static_cast<simulated_lines&>(*this));
  }
  void detach() override { nodes_.reset(); }

  std::shared_ptr<state_machine> machine_at(peer_id node) override {
    return nodes_->make_stores(node, around_->knobs.shards.has_value()).root();
  }
  sharding::setup shards_at(peer_id node, sharding::setup given) override {
    given.factory = nodes_->stores_of(node).shards();
    return given;
  }

  void open(peer_id node) override {
    resp::gateway_options options;
    options.home = {node.value(), around_->chance.roll()};
    if (around_->knobs.shards)
      options.shards = around_->shards_of(node)->handle();
    nodes_->open(node, *around_->peer_of(node), std::move(options),
                 [this, node] { return 1000 * around_->time_at(node); });
  }
  void close(peer_id node) override { nodes_->close(node); }
  void ask(unsigned /*client*/, peer_id /*node*/, std::uint64_t /*count*/) override {}
  void write_once(peer_id /*node*/) override {}
  void end_faults() override {}
  void finish(const std::set<peer_id>& /*healed*/) override {}

  void write(client_id line, std::string_view bytes) override {
    auto& on = connections_.at(line);
    nodes_->notify(on.node, {line_event::written, line, std::string{bytes}});
    on.replied_at = around_->runtime.now();
    if (!on.file.empty() || bytes.starts_with("$EOF:"))
      on.file += bytes;
    else
      on.reader.feed(bytes);
    for (resp_reply reply; on.reader.next(reply) == resp_reply_reader::outcome::reply;) {
      if (reply.is_error())
        around_->runtime.judge().fail("a client receives " + reply.text);
      on.replies.push_back(std::exchange(reply, {}));
    }
  }
  void read(client_id /*line*/, bool /*is_wanted*/) override {}
  void end_output(client_id /*line*/) override {}
  [[nodiscard]] bool has_unread_input(client_id /*line*/) const override { return false; }

  const client_surroundings* around_ = nullptr;
  std::optional<served::simulated_nodes> nodes_;
  std::map<client_id, connection> connections_;
};

instant_gate& gate_of(stage_world& world) {
  return dynamic_cast<instant_gate&>(world.asked());
}

world_options world_for(const cluster_options& options) {
  auto knobs = plain_knobs(options.nodes);
  knobs.is_served = knobs.wall_clocks = knobs.peers.has_long_evaluations = true;
  knobs.wanted_level = knobs.supported_level;
  knobs.latency = {10us, 10us};
  knobs.segment_bytes = std::size_t{4} << 20;
  if (options.is_sharded)
    knobs.shards = sharding::setup{{.shards = shard_count}, nullptr};
  return {.knobs = knobs, .crash_image_every = 0};
}

} // namespace

distant_cluster::distant_cluster(const cluster_options& options)
    : round_trip_{options.round_trip}, world_{1, world_for(options), std::make_unique<instant_gate>()} {
  world_.start_all();
  world_.clients().let_ask(false);
  run_until([&] {
    const auto& map = world_.shards().map();
    return leader() != nobody
        && (!options.is_sharded || (!map.configuration.joined.empty() && map.shards_to_move() == 0));
  });
  world_.runtime().run_for(5s); // The level rises, and each group gets its preferred leader.
  for (const auto node : world_.ids())
    gate_of(world_).keep_busy(connect(node));
  world_.network().set_quality({options.round_trip / 2, options.round_trip / 2});
  world_.runtime().run_for(1s);
}

std::string distant_cluster::key_led_by(peer_id node) {
  for (int i = 0; i < 1000; ++i)
    if (auto key = '{' + std::to_string(i) + '}';
        world_.group(world_.shards().map().owners.at(shard_of(slot_of(key)))).leader() == node)
      return key;
  throw story_failed{"the node leads no shard"};
}

client_id distant_cluster::connect(peer_id node) {
  return gate_of(world_).connect(node);
}

std::vector<resp_reply> distant_cluster::call(client_id client, const pipeline& commands) {
  const auto& on = gate_of(world_).send(client, commands);
  run_until([&] { return on.replies.size() == commands.size(); });
  return on.replies;
}

std::string distant_cluster::fetch_rdb(client_id client) {
  constexpr std::size_t mark_bytes = 40;
  constexpr std::size_t head_bytes = 5 + mark_bytes + 2;
  ask(client, {"REPLCONF", "rdb-only", "1"});
  const auto& file = gate_of(world_).send(client, {{"SYNC"}}).file;
  run_until([&] { return file.size() > head_bytes && file.ends_with(file.substr(5, mark_bytes)); });
  return file.substr(head_bytes, file.size() - head_bytes - mark_bytes);
}

double distant_cluster::round_trips(const std::function<void()>& act) {
  const auto began = world_.runtime().now();
  act();
  return (world_.runtime().now() - began) / round_trip_;
}

double distant_cluster::round_trips_of_arrivals(peer_id node, const words& command) {
  constexpr int count = 100;
  std::vector<const instant_gate::connection*> clients;
  for (int i = 0; i < count; ++i) {
    world_.runtime().run_for(std::chrono::duration_cast<duration>(round_trip_ * world_.chance().below(500) / 1000));
    clients.push_back(&gate_of(world_).send(connect(node), {command}));
  }
  duration waited{};
  for (const auto* each : clients) {
    run_until([&] { return !each->replies.empty(); });
    waited += each->replied_at - each->sent_at;
  }
  return waited / count / round_trip_;
}

void distant_cluster::run_until(const std::function<bool()>& holds) {
  if (!world_.runtime().run_until(world_.runtime().now() + 60s, holds))
    throw story_failed{"the cluster has not got there within a minute"};
}

} // namespace troupe::distance
