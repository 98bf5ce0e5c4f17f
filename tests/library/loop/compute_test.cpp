#include "actors/applier/applier.hpp"
#include "actors/loop/loop_actor.hpp"
#include "messages/single_entry.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <future>
#include <memory>
#include <thread>
#include <vector>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

struct add {
  int what = 0;
};
struct compute_until_told {
  std::shared_ptr<std::promise<void>> begun;
  std::shared_ptr<std::shared_future<void>> told;
};
struct sum {};

} // namespace

TROUPE_NUMBERED_MESSAGE(add, 312)
TROUPE_NUMBERED_MESSAGE(compute_until_told, 313)
TROUPE_NUMBERED_MESSAGE(sum, 314)

namespace {

constexpr auto longest_wait = 20s;

using adder = caf::typed_actor<reacts_to<add>, reacts_to<compute_until_told>, replies_to<sum>::with<int>>;

class adder_on_loop : public on_loop<adder::base> {
public:
  using on_loop::on_loop;

  behavior_type make_behavior() override {
    return {
        [this](add m) { sum_ += m.what; },
        [this](const compute_until_told& m) {
          compute([&] {
            m.begun->set_value();
            m.told->wait_for(longest_wait);
          });
          send(adder{this}, add{100}); // The loop is this thread's again.
        },
        [this](sum) { return sum_; },
    };
  }

private:
  int sum_ = 0;
};

int sum_of(caf::actor_system& system, const adder& whom) {
  caf::scoped_actor self{system};
  int answer = -1;
  self->request(whom, longest_wait, sum{})
      .receive([&](int is) { answer = is; }, [&](const caf::error& failure) { FAIL(compat::render(system, failure)); });
  return answer;
}

/// Freeing its fork takes until the test allows it.
struct slowly_freed final : state_machine {
  std::size_t apply(std::span<const command> /*commands*/, answer_list& answers) override {
    answers.end_answer();
    return 1;
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.end_answer(); }
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source& /*chunks*/) override {}
  std::unique_ptr<state_machine> fork() override {
    auto copy = std::make_unique<slowly_freed>();
    copy->data = {nullptr, [this](void*) {
                    begun.set_value();
                    was_allowed.set_value(allowed.get_future().wait_for(longest_wait / 2) == std::future_status::ready);
                  }};
    return copy;
  }

  std::promise<void> begun;
  std::promise<void> allowed;
  std::promise<bool> was_allowed;
  std::shared_ptr<void> data;
};

} // namespace

TEST_CASE("While several actors of a loop compute, the others answer") {
  caf::actor_system_config config;
  caf::actor_system system{config};
  std::vector<adder> busy(3);
  for (auto& each : busy)
    each = spawn_on_loop<adder_on_loop>(system);
  const auto other = spawn_on_loop<adder_on_loop>(system);
  std::promise<void> enough;
  const auto told = std::make_shared<std::shared_future<void>>(enough.get_future());
  for (const auto& each : busy) {
    const auto begun = std::make_shared<std::promise<void>>();
    caf::anon_send(each, compute_until_told{begun, told});
    REQUIRE(begun->get_future().wait_for(longest_wait) == std::future_status::ready);
  }
  caf::anon_send(other, add{1});
  CHECK(sum_of(system, other) == 1);
  enough.set_value();
  for (const auto& each : busy)
    for (const auto until = std::chrono::steady_clock::now() + longest_wait;
         sum_of(system, each) < 100 && std::chrono::steady_clock::now() < until;)
      std::this_thread::yield();
  busy.push_back(other);
  for (const auto& each : busy)
    caf::anon_send_exit(each, caf::exit_reason::user_shutdown);
}

TEST_CASE("While an actor computes, the others on its loop answer, and messages to it wait") {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto busy = spawn_on_loop<adder_on_loop>(system);
  const auto other = spawn_on_loop<adder_on_loop>(system);
  for (int round = 1; round <= 3; ++round) {
    const auto begun = std::make_shared<std::promise<void>>();
    std::promise<void> enough;
    caf::anon_send(busy, compute_until_told{begun, std::make_shared<std::shared_future<void>>(enough.get_future())});
    begun->get_future().wait();
    caf::anon_send(busy, add{1});
    caf::anon_send(other, add{1});
    CHECK(sum_of(system, other) == round);
    enough.set_value();
    // Its own message came behind the one that waited.
    for (const auto until = std::chrono::steady_clock::now() + longest_wait;
         sum_of(system, busy) < round * 101 && std::chrono::steady_clock::now() < until;)
      std::this_thread::yield();
    CHECK(sum_of(system, busy) == round * 101);
  }
  for (const auto& each : {busy, other})
    caf::anon_send_exit(each, caf::exit_reason::user_shutdown);
}

TEST_CASE("While an applier frees its tip, the others on its loop answer") {
  const auto machine = std::make_shared<slowly_freed>();
  caf::actor_system_config config;
  caf::actor_system system{config};
  peer_parts parts;
  parts.machine = machine;
  parts.where.applier = placement::io;
  const auto applier = spawn_applier(system, parts, {}, 2);
  const auto other = spawn_on_loop<adder_on_loop>(system);
  caf::anon_send(applier, evaluate_entries{1, {}, single_entry(entry_kind::command), {term_number{1}, log_index{1}}});
  CHECK(machine->begun.get_future().wait_for(longest_wait) == std::future_status::ready);
  CHECK(sum_of(system, other) == 0);
  machine->allowed.set_value();
  CHECK(machine->was_allowed.get_future().get());
  caf::anon_send_exit(applier, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(other, caf::exit_reason::user_shutdown);
}
