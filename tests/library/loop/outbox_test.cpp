// When a turn wakes the actors of other threads.
#include "actors/loop/outbox.hpp"
#include "actors/placement.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <functional>
#include <future>
#include <optional>
#include <thread>

namespace troupe::outbox_test {

using namespace std::chrono_literals;

namespace {

class runner;
using task = std::function<void(runner&)>;

/// Runs a task for its first message, and ends.
class runner final : public on_loop<caf::event_based_actor> {
public:
  runner(caf::actor_config& config, task work) : on_loop{config}, work_{std::move(work)} {}

  caf::behavior make_behavior() override {
    return {[this](int) {
      work_(*this);
      quit();
    }};
  }

private:
  task work_;
};

enum class waits { in_handler, in_long_work, in_bypass };

/// An actor sends to an idle one, and waits. Returns whether the message has arrived meanwhile. It must arrive later.
bool arrives_within(duration time, placement from, placement to, waits how) {
  std::promise<void> arrival;
  const auto arrived = arrival.get_future();
  std::promise<bool> result;
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto receiver = spawn_at<runner, caf::actor>(system, to, task{[&](runner&) { arrival.set_value(); }});
  while (!caf::actor_cast<runner*>(receiver)->mailbox().blocked())
    std::this_thread::yield();
  const auto wait = [&] { result.set_value(arrived.wait_for(time) == std::future_status::ready); };
  const task send = [&](runner& self) {
    self.send(receiver, 1);
    std::optional<outbox_bypass> bypass;
    if (how == waits::in_bypass)
      bypass.emplace();
    how == waits::in_long_work ? self.compute(wait) : wait();
  };
  caf::anon_send(spawn_at<runner, caf::actor>(system, from, send), 1);
  const bool has_arrived = result.get_future().get();
  CHECK(arrived.wait_for(20s) == std::future_status::ready);
  return has_arrived;
}

} // namespace

TEST_CASE("A shared loop wakes other threads behind its turn, or before code that may wait") {
  for (const auto to : {placement::scheduled, placement::detached}) {
    CAPTURE(static_cast<int>(to));
    CHECK_FALSE(arrives_within(100ms, placement::io, to, waits::in_handler));
    CHECK(arrives_within(20s, placement::io, to, waits::in_long_work));
    CHECK(arrives_within(20s, placement::io, to, waits::in_bypass));
  }
}

TEST_CASE("An actor with its own loop wakes other threads at once, since it may block next") {
  for (const auto to : {placement::scheduled, placement::detached, placement::io})
    CHECK(arrives_within(20s, placement::detached, to, waits::in_handler));
}

} // namespace troupe::outbox_test
