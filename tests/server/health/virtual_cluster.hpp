/// \file
/// Three health monitors that exchange reports on a virtual clock.
#pragma once

#include "app/cli/node_status.hpp"
#include "app/health/diagnosis.hpp"
#include "app/health/health_monitor.hpp"
#include "app/health/status.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace troupe::diagnosis_test {

using namespace std::chrono_literals;
using lines = std::vector<std::string>;

struct virtual_node {
  peer_state peer;
  resp::health_monitor monitor;
  std::int64_t clock_ahead = 0;
  bool is_running = true;
  resp::service_state service;                   ///< It is sent before each step.
  std::map<std::uint64_t, std::uint64_t> breaks; ///< Of its links, by their other end.
  bool is_importing = false;
  lines log;
};

/// Node 1 leads, and all have 100 entries.
struct virtual_cluster {
  virtual_cluster() {
    for (const std::uint64_t id : {1, 2, 3}) {
      auto& peer = nodes[id].peer;
      peer.id = peer_id{id};
      peer.is_leader = id == 1;
      peer.role = id == 1 ? "leader" : "follower";
      peer.term = term_number{4};
      peer.leader = peer_id{1};
      peer.last = peer.durable = peer.commit = peer.applied = log_index{100};
      for (const std::uint64_t member : {1, 2, 3})
        peer.members.push_back({peer_id{member}, member_role::voter, "host" + std::to_string(member) + ":7100", {}});
      if (id != 1)
        at(1).followers.push_back({peer.id, peer.last, true});
    }
    run(3s);
  }

  peer_state& at(std::uint64_t id) { return nodes[id].peer; }

  void lose_leader() {
    for (auto& [id, node] : nodes) {
      node.peer.leader = nobody;
      node.peer.role = "candidate";
      node.peer.is_leader = false;
      node.peer.followers.clear();
    }
  }

  void set_sync(std::uint64_t id, duration took) {
    for (int i = 0; i < 5; ++i)
      at(id).sync_times.add(at(id).recent_sync = took);
  }

  bool is_up(std::uint64_t from, std::uint64_t to) {
    return nodes[from].is_running && nodes[to].is_running && !cuts.contains({from, to});
  }

  /// Each node reports once a second. A report takes 10 ms.
  void run(std::chrono::seconds span) {
    for (const auto until = now + span; now < until; now += 970ms)
      for (auto& [id, node] : nodes) {
        inbound_links inbound;
        for (const auto& [other, its] : nodes)
          if (other != id) {
            node.monitor.note(
                link_traffic{peer_id{other}, is_up(id, other), 1, 1, 1, 7s, "", node.breaks[other], "no sign of life"});
            inbound.members[peer_id{other}] = {is_up(other, id), 7s};
          }
        node.monitor.note(inbound);
        node.monitor.note(node.service);
        const auto out = node.monitor.step(node.peer, now.time_since_epoch() / 1us + node.clock_ahead, now);
        for (const auto& line : out.lines)
          node.log.push_back(line.text);
        now += 10ms;
        for (auto& [other, its] : nodes)
          if (other != id && is_up(id, other))
            its.monitor.note(health_frame{out.report, peer_id{id}}, now);
      }
  }

  resp::diagnosis seen_by(std::uint64_t id) { return {at(id), *nodes[id].monitor.records(now)}; }

  nlohmann::json json_at(std::uint64_t id, resp::audience reader = resp::audience::server) {
    resp::node_status status{at(id)};
    status.set_health(nodes[id].monitor.records(now));
    status.now = now;
    status.shards = nodes[id].service.shards;
    status.is_importing = nodes[id].is_importing;
    status.is_memory_full = nodes[id].service.is_memory_full;
    status.reader = reader;
    return nlohmann::json::parse(resp::status_json(status));
  }

  /// `groups` is that list of a sharded node's status.
  node_status status_at(std::uint64_t id, const std::string& groups = {}) {
    auto json = json_at(id);
    if (!groups.empty())
      json["shards"]["groups"] = nlohmann::json::parse(groups);
    return read_status(json.dump()).value();
  }

  /// Returns the texts of the problems, a line each.
  std::string problems(std::uint64_t id) {
    const auto found = seen_by(id);
    std::string all;
    for (const auto& each : found.problems()) {
      CHECK(!remedy_text(each).empty());
      all += (all.empty() ? "" : "\n") + each.text;
    }
    return all;
  }

  std::map<std::uint64_t, virtual_node> nodes;
  std::set<std::pair<std::uint64_t, std::uint64_t>> cuts; ///< The first cannot dial the second.
  instant now{1h};
};

} // namespace troupe::diagnosis_test
