// The course's tester: services on a scripted cluster, clerks that retry, and the check of their history.
#pragma once

#include "service.hpp"

#include <troupe/linearizability.hpp>
#include <troupe/scripted_cluster.hpp>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <functional>
#include <optional>

namespace kv {

using namespace std::chrono_literals;

/// What a clerk has asked and seen.
struct operation {
  verb what = verb::get;
  std::string key;
  std::string value = {}; ///< Of a get: the reply.
};

/// One key that executes one operation after the other, for `troupe::linearize`.
struct key_model {
  using state = std::string;
  using operation = kv::operation;

  static state initial() { return {}; }
  static std::optional<state> step(const state& before, const operation& next) {
    if (next.what == verb::get)
      return next.value == before ? std::optional{before} : std::nullopt;
    return next.what == verb::put ? next.value : before + next.value;
  }
  static bool only_looks(const operation& one) { return one.what == verb::get; }
  static std::string words(const state& value) {
    return value.size() > 60 ? "..." + value.substr(value.size() - 60) : '"' + value + '"';
  }
  static std::string words(const operation& one) {
    return (one.what == verb::get ? "get " : one.what == verb::put ? "put " : "append ") + words(one.value);
  }
};

inline std::uint64_t chosen_seed() {
  const auto* text = std::getenv("TROUPE_SEED");
  return text != nullptr ? std::stoull(text) : 1;
}

/// With `KV_BATCHES` in the environment, the services take and start their commands in batches.
inline troupe::scripted_cluster make_cluster(unsigned servers, options chosen) {
  troupe::compat::add_types<caf::id_block::kv_types>();
  chosen.starts_batches = std::getenv("KV_BATCHES") != nullptr;
  const auto spawn = [chosen](caf::actor_system& system, troupe::peer_id, const troupe::peer_handle& peer) {
    return system.spawn<service>(peer, chosen);
  };
  const troupe::scripted_options options{.peers = servers, .seed = chosen_seed()};
  if (chosen.starts_batches)
    return troupe::scripted_cluster{spawn, options};
  return troupe::scripted_cluster{troupe::scripted_cluster::service_factory{spawn}, options};
}

class tester {
public:
  /// A clerk with its place in the network.
  struct client {
    kv::clerk clerk;
    std::vector<troupe::peer_id> servers;
    /// Returns the next operation, whenever the client is idle.
    std::function<std::optional<operation>()> script = {};
    troupe::duration pause = {}; ///< Between two operations.

    std::optional<request> open = {};
    std::uint64_t invoked = 0; ///< The number of its first attempt.
    std::optional<troupe::pending_reply<caf::expected<std::string>>> attempt = {};
    troupe::duration due = {}; ///< When the attempt times out, or the pause ends.
    std::string last_reply = {};
  };

  tester(unsigned servers, const options& chosen) : cluster{make_cluster(servers, chosen)} {}

  client& add_client(const std::vector<troupe::peer_id>& servers = {}) {
    return clients_.emplace_back(client{clerk{clients_.size()}, servers.empty() ? cluster.peers() : servers});
  }

  static void begin(client& by, const operation& next) {
    by.open = by.clerk.next(next.what, next.key, next.value);
    by.invoked = 0;
  }

  /// Executes one operation, and returns its reply.
  std::string call(client& by, const operation& next) {
    begin(by, next);
    require(play(60s, [&] { return !by.open; }), "an operation has no reply after a minute");
    return by.last_reply;
  }

  /// Lets the clerks work until `is_done`, or for `limit`. Returns whether it is done.
  bool play(troupe::duration limit, const std::function<bool()>& is_done = {}) {
    const auto has_reply = [](const client& one) { return one.attempt && one.attempt->is_ready(); };
    for (const auto end = cluster.elapsed() + limit;;) {
      auto due = end;
      for (auto& each : clients_) {
        advance(each);
        due = each.due > cluster.elapsed() ? std::min(due, each.due) : due;
      }
      if (const bool is_over = is_done && is_done(); is_over || cluster.elapsed() >= end)
        return is_over;
      static_cast<void>(
          cluster.run_until([&] { return std::ranges::any_of(clients_, has_reply); }, due - cluster.elapsed()));
    }
  }

  /// Waits until all clerks have finished their operations and scripts.
  void finish() {
    const auto is_idle = [](const client& one) { return !one.open && !one.script; };
    require(play(60s, [&] { return std::ranges::all_of(clients_, is_idle); }), "a clerk has not finished in a minute");
  }

  void check_history() {
    finish();
    for (const auto& [key, calls] : history_) {
      const auto found = troupe::linearize<key_model>(calls);
      require(found.verdict == troupe::linearizable::yes, "key " + key + ": " + found.explanation);
    }
  }

  void require(bool holds, const std::string& otherwise) const {
    if (!holds)
      throw std::runtime_error{cluster.report() + ": " + otherwise};
  }

  [[nodiscard]] std::size_t operations() const {
    std::size_t count = 0;
    for (const auto& each : history_)
      count += each.second.size();
    return count;
  }

  troupe::scripted_cluster cluster;

private:
  void advance(client& one) {
    const auto now = cluster.elapsed();
    if (one.attempt && (one.attempt->is_ready() || now >= one.due))
      end_attempt(one);
    if (one.attempt || now < one.due)
      return;
    if (const auto next = !one.open && one.script ? one.script() : std::nullopt)
      begin(one, *next);
    if (!one.open) {
      one.script = nullptr;
      return;
    }
    one.attempt =
        cluster.ask<std::string>(one.servers[one.clerk.server(one.open->what, one.servers.size())], *one.open);
    one.invoked = one.invoked == 0 ? one.attempt->invoked() : one.invoked;
    one.due = now + clerk::timeout;
  }

  void end_attempt(client& one) {
    const auto attempt = *std::exchange(one.attempt, std::nullopt);
    const bool has_succeeded = attempt.is_ready() && attempt.get();
    one.due = cluster.elapsed() + (has_succeeded ? one.pause : clerk::pause);
    if (!has_succeeded)
      return one.clerk.note_failure(one.open->what);
    const auto done = *std::exchange(one.open, std::nullopt);
    one.last_reply = *attempt.get();
    const auto& value = done.what == verb::get ? one.last_reply : done.value;
    history_[done.key].push_back({one.invoked, attempt.returned(), {done.what, done.key, value}});
  }

  std::deque<client> clients_;
  std::map<std::string, std::vector<troupe::client_call<operation>>> history_; ///< By key.
};

} // namespace kv
