// How a loop shares its time with users' code, and what its actors leave behind.
#include "actors/loop/loop_actor.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <vector>

namespace users_code_test {

using namespace troupe;
using namespace std::chrono_literals;

/// Calls `act` for each `tick_atom`. If that returns true, it gets another by a timer.
class ticker final : public on_loop<caf::event_based_actor> {
public:
  ticker(caf::actor_config& config, bool is_of_user, std::function<bool(ticker&)> act)
      : on_loop{config}, act_{std::move(act)} {
    if (is_of_user)
      take_turns_with_users_code();
  }

  caf::behavior make_behavior() override {
    return {[this](caf::tick_atom) { act_(*this) ? delayed_send(this, 0s, caf::tick_atom_v) : quit(); }};
  }

private:
  std::function<bool(ticker&)> act_;
};

TEST_CASE("Timers fire between the actors of users, however many are busy, and those take turns") {
  constexpr int users = 60;
  std::vector<int> order; // A user's number, or -1 for a timer.
  {
    caf::actor_system_config config;
    caf::actor_system system{config};
    const auto place = event_loop::shared_by(system);
    std::vector<caf::actor> all;
    const auto add = [&](bool is_of_user, std::function<bool(ticker&)> act) {
      return caf::actor_cast<caf::actor>(spawn_at_place<ticker>(place, is_of_user, std::move(act)));
    };
    auto left = std::make_shared<int>(2 * users);
    all.reserve(static_cast<std::size_t>(users));
    for (int user = 0; user < users; ++user)
      all.push_back(add(true, [&order, left, user, runs = 0](ticker&) mutable {
        std::this_thread::sleep_for(7ms);
        order.push_back(user);
        --*left;
        return ++runs < 2;
      }));
    caf::anon_send(add(false,
                       [&order, left, all](ticker& self) mutable {
                         for (const auto& each : std::exchange(all, {}))
                           self.send(each, caf::tick_atom_v);
                         order.push_back(-1);
                         return *left > 0;
                       }),
                   caf::tick_atom_v);
  }
  std::vector<int> of_users;
  int in_a_row = 0;
  int most_in_a_row = 0;
  for (const auto each : order) {
    most_in_a_row = std::max(most_in_a_row, in_a_row = each < 0 ? 0 : in_a_row + 1);
    if (each >= 0)
      of_users.push_back(each);
  }
  CHECK(most_in_a_row < users / 2);
  REQUIRE(of_users.size() == 2 * users);
  CHECK(std::set(of_users.begin(), of_users.begin() + users).size() == users);
}

TEST_CASE("An actor of a loop sees the pause that has interrupted its own turn") {
  duration seen{};
  {
    caf::actor_system_config config;
    caf::actor_system system{config};
    const std::function<bool(ticker&)> pause = [&seen](ticker& self) {
      const auto before = self.paused_until(self.clock().now()).value();
      std::this_thread::sleep_for(300ms);
      seen = self.paused_until(self.clock().now()).value() - before;
      return false;
    };
    caf::anon_send(spawn_on_loop<ticker>(system, false, pause), caf::tick_atom_v);
  }
  CHECK(seen >= 300ms - pause_meter::tolerance);
}

TEST_CASE("An actor that has ended leaves no monitor at an actor that lives on") {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const caf::scoped_actor lives_on{system};
  caf::weak_actor_ptr ended;
  {
    const std::function<bool(ticker&)> watch = [address = lives_on->address()](ticker& self) {
      self.monitor(address);
      return false;
    };
    const auto watcher = spawn_on_loop<ticker>(system, false, watch);
    ended = caf::actor_cast<caf::weak_actor_ptr>(watcher);
    caf::anon_send(watcher, caf::tick_atom_v);
  }
  for (const auto end = std::chrono::steady_clock::now() + 20s;
       ended->weak_refs > 1 && std::chrono::steady_clock::now() < end;)
    std::this_thread::sleep_for(1ms);
  CHECK(ended->weak_refs == 1);
}

} // namespace users_code_test
