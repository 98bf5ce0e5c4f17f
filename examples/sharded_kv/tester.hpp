// The course's tester: a controller, three groups and their clerks in one virtual world.
#pragma once

#include "clerk.hpp"
#include "controller.hpp"
#include "group.hpp"

#include <troupe/linearizability.hpp>
#include <troupe/scripted_cluster.hpp>

#include <cstdlib>
#include <memory>

namespace shards {

using namespace std::chrono_literals;

/// One key that executes one operation after the other, for `troupe::linearize`. A get has its reply as its value.
struct key_model {
  using state = std::string;
  using operation = shards::operation;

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

/// A server's name is that of its cluster, and its id: "100/2".
inline server_names servers_of(const std::string& cluster) {
  return {cluster + "/1", cluster + "/2", cluster + "/3"};
}

inline change joining(const std::vector<group_number>& groups) {
  change made;
  for (const auto each : groups)
    made.joining[each] = servers_of(std::to_string(each));
  return made;
}

class tester {
public:
  /// Returns a client's next operation, or nothing at its end.
  using script = std::function<std::optional<operation>()>;

  /// Starts a controller, and so many groups from 100 on. None has joined yet.
  explicit tester(unsigned groups, options with = {}) : chosen{with} {
    add_controller("controller");
    for (group_number own = 100; own < 100 + groups; ++own)
      add_cluster(std::to_string(own), [own, with, find = find_](caf::actor_system& system, const auto& peer) {
        return system.spawn<group>(peer, own, servers_of("controller"), find, with);
      });
    clerk_ = add_clerk();
  }

  void add_controller(const std::string& name) {
    add_cluster(name, [](caf::actor_system& system, const auto& peer) { return system.spawn<controller>(peer); });
  }

  caf::actor add_clerk(const server_names& controllers = servers_of("controller")) {
    return world.spawn([&](caf::actor_system& system) { return system.spawn<clerk>(++clerks_, controllers, find_); });
  }

  troupe::scripted_cluster& cluster(const std::string& name) { return clusters.at(name); }
  troupe::scripted_cluster& cluster(group_number group) { return cluster(std::to_string(group)); }

  /// Sends a request to a clerk, and lets no time pass. The reply appears in the result.
  template <class Reply>
  std::shared_ptr<std::optional<Reply>> begin(const auto& request, const caf::actor& by) {
    auto reply = std::make_shared<std::optional<Reply>>();
    spawn([=](caf::event_based_actor* self) {
      self->request(by, caf::infinite, request).then([reply](const Reply& m) { *reply = m; });
    });
    return reply;
  }

  /// Sends a `change` or a `query` through a clerk, and waits for the reply.
  configuration ask(const auto& request, const caf::actor& by = {}) {
    const auto reply = begin<configuration>(request, by ? by : clerk_);
    require(world.run_until([&] { return reply->has_value(); }, 60s), "the controller has not replied in a minute");
    return **reply;
  }
  configuration join(const std::vector<group_number>& groups, const caf::actor& by = {}) {
    return ask(joining(groups), by);
  }
  configuration leave(const std::vector<group_number>& groups) { return ask(change{.leaving = groups}); }

  /// Starts a client, which pauses between its operations. They enter the history.
  void start(const script& next, troupe::duration pause = {}, caf::actor by = {}) {
    ++running_;
    spawn([this, next, pause, by = by ? by : add_clerk()](caf::event_based_actor* self) -> caf::behavior {
      self->send(self, caf::update_atom_v);
      return {[=, this](caf::update_atom) { play(self, next(), pause, by); }};
    });
  }
  void start(const operation& only, const caf::actor& by = {}) {
    start([left = std::make_shared<std::optional<operation>>(only)] { return std::exchange(*left, {}); }, {}, by);
  }

  /// Executes one operation, and returns its reply.
  std::string call(const operation& one) {
    start(one, clerk_);
    require(world.run_until([&, others = running_ - 1] { return running_ <= others; }, 60s),
            "an operation has no reply after a minute");
    return history_.at(one.key).back().what.value;
  }

  /// Returns how many clients have not ended.
  [[nodiscard]] std::size_t running() const { return running_; }
  void finish() {
    require(world.run_until([&] { return running_ == 0; }, 60s), "a client has not ended in a minute");
  }

  /// Checks the history, and returns how many operations it has.
  std::size_t check_history() {
    std::size_t count = 0;
    for (const auto& [key, calls] : history_) {
      const auto found = troupe::linearize<key_model>(calls);
      require(found.verdict == troupe::linearizable::yes, "key " + key + ": " + found.explanation);
      count += calls.size();
    }
    return count;
  }

  void require(bool holds, const std::string& otherwise) const {
    if (!holds)
      throw std::runtime_error{world.report() + ": " + otherwise};
  }

  const options chosen;
  troupe::scripted_world world = make_world();
  std::map<std::string, troupe::scripted_cluster> clusters;

private:
  static troupe::scripted_world make_world() {
    troupe::compat::add_types<caf::id_block::shard_types>();
    return troupe::scripted_world{chosen_seed()};
  }

  void add_cluster(const std::string& name, const auto& spawn_service) {
    const auto factory = [spawn_service](caf::actor_system& system, troupe::peer_id, const troupe::peer_handle& peer) {
      return caf::actor_cast<troupe::service_actor>(spawn_service(system, peer));
    };
    clusters.try_emplace(name, factory, troupe::scripted_options{.world = &world, .name = name});
  }

  void spawn(const auto& body) {
    world.spawn([&](caf::actor_system& system) { return system.spawn(body); });
  }

  void play(caf::event_based_actor* self, const std::optional<operation>& one, troupe::duration pause,
            const caf::actor& by) {
    if (!one) {
      --running_;
      return self->quit();
    }
    self->request(by, caf::infinite, *one).then([=, this, invoked = ++events_](const result& reply) {
      const auto& value = one->what == verb::get ? reply.value : one->value;
      history_[one->key].push_back({invoked, ++events_, {one->what, one->key, value}});
      self->delayed_send(self, pause, caf::update_atom_v);
    });
  }

  directory find_ = [this](caf::event_based_actor*, const std::string& name, const auto& found) {
    found(world.service(name.substr(0, name.size() - 2), troupe::peer_id{std::stoul(name.substr(name.size() - 1))}));
  };
  caf::actor clerk_;
  std::uint64_t clerks_ = 0;
  std::uint64_t events_ = 0;
  std::size_t running_ = 0;
  std::map<std::string, std::vector<troupe::client_call<operation>>> history_; ///< By key.
};

} // namespace shards
