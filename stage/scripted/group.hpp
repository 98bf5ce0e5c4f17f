/// \file
/// One Raft group that a test directs step by step. The labs' harness and `scripted_cluster` both stand on it.
#pragma once

#include "stage/cluster/node.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace troupe {

/// Joins runtime, network, safety checker and nodes. Server i is peer i + 1.
/// `Network` is a `switchboard` with `cut`: the course's network of calls, or that of packets.
template <class Network>
class scripted_group {
public:
  scripted_group(const scripted_group&) = delete;
  scripted_group& operator=(const scripted_group&) = delete;

  [[nodiscard]] int servers() const { return static_cast<int>(ids_.size()); }
  [[nodiscard]] const std::vector<peer_id>& ids() const { return ids_; }
  [[nodiscard]] stage_runtime& runtime() { return runtime_; }
  [[nodiscard]] Network& network() { return network_; }
  [[nodiscard]] safety_checker& checker() { return checker_; }
  [[nodiscard]] stage_node& node(int server) { return *nodes_[static_cast<std::size_t>(server)]; }
  [[nodiscard]] verdict& judge() { return judge_; }
  [[nodiscard]] dice& chance() { return chance_; }

  /// Lets a server reach the other connected ones.
  void connect(int server) {
    connected_.insert(server);
    update_links(server);
  }
  /// Cuts a server off, in both directions.
  void disconnect(int server) {
    connected_.erase(server);
    update_links(server);
  }
  void connect_all() {
    for (int i = 0; i < servers(); ++i)
      connect(i);
  }
  /// Cuts the servers of `side` off from the others, in place of an earlier partition.
  void partition(std::set<int> side) {
    side_ = std::move(side);
    for (const auto server : connected_)
      update_links(server);
  }
  [[nodiscard]] bool connected(int server) const { return connected_.contains(server); }
  /// Advances virtual time.
  void sleep(duration span) { runtime_.run_for(span); }

protected:
  /// Small, so that tests cross the borders of segments.
  static constexpr std::size_t segment_bytes = 64 << 10;

  /// Several groups may share a runtime. `place` counts them from 0, and the first one seeds it.
  scripted_group(std::uint64_t seed, int servers,
                 std::shared_ptr<stage_runtime> runtime = std::make_shared<stage_runtime>(0), std::size_t place = 0)
      : ids_{ids_up_to(servers)}, place_{place}, chance_{seed * 1000003 + static_cast<std::uint64_t>(servers)
                                                         + (std::uint64_t{place} << 40)},
        shared_runtime_{seeded(std::move(runtime))} {
    network_.watch([this](const peer_message& message) {
      if (about(message).group == group_id{})
        checker_.leaves(message);
    });
  }
  ~scripted_group() = default;

  /// Adds the next server, which does not run yet. `complete` fills in its options and observers.
  void add_node(std::unique_ptr<node_disk> disk, const auto& complete) {
    stage_node_parts parts{
        runtime_,       network_,        checker_,       ids_.at(nodes_.size()), group_id{}, configuration::of(ids_),
        peer_options{}, std::move(disk), sync_latency{}, chance_.fork(),         nullptr};
    parts.cluster = place_;
    complete(parts);
    nodes_.push_back(std::make_unique<stage_node>(std::move(parts)));
  }

  /// Makes room for a server that is no founder, and returns its id. `add_node` must follow.
  peer_id add_id() {
    const auto id = ids_.emplace_back(ids_.back().next());
    checker_.add_spare(id);
    for (const auto& each : nodes_)
      each->introduce(id);
    return id;
  }

  /// Ends all actors. The derived destructor calls it, while the observers still exist.
  void shut_down() {
    for (const auto& each : nodes_)
      if (each->alive())
        each->crash();
    runtime_.strike();
  }

  std::vector<peer_id> ids_;
  std::size_t place_;
  dice chance_;
  std::shared_ptr<stage_runtime> shared_runtime_;
  stage_runtime& runtime_{*shared_runtime_};
  verdict judge_{&runtime_.judge()};
  Network network_{runtime_, chance_.fork()};
  safety_checker checker_{judge_, ids_};
  std::vector<std::unique_ptr<stage_node>> nodes_;

private:
  std::shared_ptr<stage_runtime> seeded(std::shared_ptr<stage_runtime> runtime) {
    if (place_ == 0)
      runtime->reseed(chance_.roll());
    return runtime;
  }

  static std::vector<peer_id> ids_up_to(int last) {
    std::vector<peer_id> all;
    for (int id = 1; id <= last; ++id)
      all.emplace_back(static_cast<std::uint64_t>(id));
    return all;
  }

  void update_links(int server) {
    for (int other = 0; other < servers(); ++other) {
      if (other == server || (connected(server) && !connected(other)))
        continue;
      const bool is_cut = !connected(server) || side_.contains(server) != side_.contains(other);
      network_.cut(node(server).id(), node(other).id(), is_cut);
      network_.cut(node(other).id(), node(server).id(), is_cut);
    }
  }

  std::set<int> connected_;
  std::set<int> side_;
};

} // namespace troupe
