/// \file
/// Remote clients add to a replicated sum under faults. Their history must be linearizable, and a monitor must stay.
#pragma once

#include "troupe/dice.hpp"
#include "troupe/linearizability.hpp"
#include "troupe/scripted_cluster.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace troupe::handle_story {

using namespace std::chrono_literals;

struct watched_sum {
  using messages = tags<tag<"add", int>, tag<"get", caf::get_atom>, tag<"watch", std::string>>;
  using timers = tags<tag<"down", monitor_down>>;

  int handle(int amount) { return sum += amount; }
  [[nodiscard]] int handle(caf::get_atom) const { return sum; }
  bool handle(const std::string& name, handler_context<watched_sum>& context) { return !context.monitor(name, 1s); }
  void handle(const monitor_down& m) { downs.emplace_back(m.name, m.reason); }
  friend auto inspect(auto& f, watched_sum& x) { return f(x.sum, x.downs); }

  int sum = 0;
  std::vector<std::pair<std::string, down_reason>> downs;
};

struct sum_model {
  using state = int;
  struct operation {
    int amount = 0; ///< 0 for a read.
    std::optional<int> reply = {};
  };
  [[nodiscard]] static state initial() { return 0; }
  [[nodiscard]] static std::optional<state> step(state sum, const operation& one) {
    return one.reply.value_or(sum + one.amount) == sum + one.amount ? std::optional{sum + one.amount} : std::nullopt;
  }
  [[nodiscard]] static bool only_looks(const operation& one) { return one.amount == 0; }
  [[nodiscard]] static std::string words(state sum) { return std::to_string(sum); }
  [[nodiscard]] static std::string words(const operation& one) {
    return "add " + std::to_string(one.amount) + ": " + std::to_string(one.reply.value_or(-1));
  }
};

class story {
public:
  explicit story(std::uint64_t seed) : chance_{seed}, cluster_{options_for(seed)} {}

  /// Throws `std::runtime_error` with the broken promise.
  void play() {
    const auto watcher = cluster_.connect();
    require(cluster_.request(std::string{"idle"}, watcher) == true, "no monitor is set");
    for (int round = 0; round < 40; ++round) {
      for (auto count = chance_.below(8); count > 0; --count)
        begin(chance_.below(clients_.size()), chance_.chance(30) ? 0 : 1 + static_cast<int>(chance_.below(1000)));
      cluster_.advance(std::chrono::microseconds{chance_.below(3000)});
      strike();
      cluster_.advance(std::chrono::milliseconds{chance_.below(chance_.chance(30) ? 9000 : 100)});
    }
    heal();
    const auto certain = calls_.size();
    lose_reply_and_session();
    require(cluster_.state(cluster_.leader()).downs.empty(), "the monitor of a running client has ended");
    cluster_.close(watcher);
    cluster_.advance(5s);
    const decltype(watched_sum::downs) exited{{"idle", down_reason::exited}};
    require(cluster_.state(cluster_.leader()).downs == exited, "the monitor has not ended with its handle");
    begin(0, 0);
    heal();
    judge(certain);
  }

private:
  struct sum_call {
    std::size_t client = 0;
    int amount = 0;
    pending_reply<caf::expected<int>> reply;
  };

  static scripted_options options_for(std::uint64_t seed) {
    scripted_options made{.seed = seed};
    made.options.times.heartbeat = 500ms;
    made.options.times.election_timeout_min = 1500ms;
    made.options.times.election_timeout_max = 3s;
    made.options.snapshots.log_entries = 20;
    made.options.state_hash_entries = 10;
    return made;
  }

  static void require(bool holds, const std::string& otherwise) {
    if (!holds)
      throw std::runtime_error{otherwise};
  }

  void begin(std::size_t client, int amount) {
    const auto at = clients_.at(client);
    calls_.push_back({client, amount,
                      amount != 0 ? cluster_.begin_request(amount, at) : cluster_.begin_request(caf::get_atom_v, at)});
  }

  void strike() {
    const peer_id host{1 + chance_.below(3)};
    const auto client = clients_.at(chance_.below(clients_.size()));
    switch (chance_.below(8)) {
    case 0: return cluster_.crash(host);
    case 1:
    case 2: return cluster_.restart(host);
    case 3: return cluster_.partition({host});
    case 4: return cluster_.disconnect(client, host);
    case 5: return cluster_.reconnect(client, host);
    case 6: return cluster_.restart(cluster_.leader() != nobody ? cluster_.leader() : host);
    default: return cluster_.heal();
    }
  }

  void heal() {
    cluster_.heal();
    for (const auto host : cluster_.peers()) {
      cluster_.restart(host);
      for (const auto client : clients_)
        cluster_.reconnect(client, host);
    }
    const auto have_ended = [&] {
      return std::ranges::all_of(calls_, [](auto& each) { return each.reply.is_ready(); });
    };
    require(cluster_.run_until(have_ended, 2min), "a request has no outcome in a healthy cluster");
    begin(2, 1);
    require(cluster_.run_until(have_ended, 2min), "a command has no outcome in a healthy cluster");
    cluster_.advance(5s);
  }

  /// A command runs, and its client is cut off until its session has ended. Then it reaches a host.
  void lose_reply_and_session() {
    begin(0, 1);
    cluster_.advance(5s);
    const auto& state = cluster_.state(cluster_.leader());
    const auto before = state.sum;
    begin(0, 7);
    require(cluster_.run_until([&] { return state.sum != before; }, 1min), "a command has not run");
    for (const auto host : cluster_.peers())
      cluster_.disconnect(clients_[0], host);
    cluster_.advance(11min);
    begin(1, 1);
    for (const auto first = chance_.below(3); const auto step : {0U, 1U, 2U}) {
      cluster_.reconnect(clients_[0], peer_id{1 + (first + step) % 3});
      cluster_.advance(5s);
    }
  }

  /// Of the first `certain` calls, none may fail: no session has ended, and no timeout has passed.
  void judge(std::size_t certain) const {
    std::vector<client_call<sum_model::operation>> history;
    std::vector<int> last_sums(clients_.size());
    for (const auto& [client, amount, reply] : calls_) {
      const auto result = reply.get();
      if (!result) {
        require(history.size() >= certain && may_have_run(result.error()), "a request has failed");
        history.push_back({reply.invoked(), never, {amount}});
        continue;
      }
      history.push_back({reply.invoked(), reply.returned(), {amount, *result}});
      require(*result - amount >= last_sums[client], "a request has overtaken a command of its sender");
      last_sums[client] = amount != 0 ? *result : last_sums[client];
    }
    const auto found = linearize<sum_model>(history);
    require(found.verdict == linearizable::yes, "the history is not linearizable: " + found.explanation);
  }

  dice chance_;
  replicated_cluster<watched_sum> cluster_;
  std::vector<client_id> clients_{cluster_.connect(1h), cluster_.connect(1h), cluster_.connect(1h)};
  std::vector<sum_call> calls_;
};

/// Returns the broken promise, or nothing.
inline std::string play(std::uint64_t seed) try {
  story{seed}.play();
  return {};
} catch (const std::runtime_error& broken) {
  return broken.what();
}

} // namespace troupe::handle_story
