#include "actors/loop/loop_actor.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

struct say_thread {};
struct count_down {
  int left = 0;
};
struct note {
  char what = 0;
};
struct say_notes {};

} // namespace

TROUPE_NUMBERED_MESSAGE(say_thread, 315)
TROUPE_NUMBERED_MESSAGE(count_down, 316)
TROUPE_NUMBERED_MESSAGE(note, 317)
TROUPE_NUMBERED_MESSAGE(say_notes, 318)

namespace {

constexpr auto patience = 20s;

using worker = caf::typed_actor<replies_to<say_thread>::with<std::string>, reacts_to<count_down>, reacts_to<note>,
                                replies_to<say_notes>::with<std::string>>;

std::string name_of_this_thread() {
  std::ostringstream words;
  words << std::this_thread::get_id();
  return words.str();
}

/// Counts down in turns with another, and notes what its timers bring.
template <class Base>
class worker_on : public Base {
public:
  explicit worker_on(caf::actor_config& config, worker other = {}) : Base{config}, other_{std::move(other)} {}

  typename Base::behavior_type make_behavior() override {
    return {
        [](say_thread) { return name_of_this_thread(); },
        [this](count_down m) {
          if (m.left == 0)
            return;
          this->send(m.left % 2 == 0 || !other_ ? worker{this} : other_, count_down{m.left - 1});
        },
        [this](note m) {
          if (m.what == 'b') { // The first one that is asked for.
            // Each call reads the clock anew, and the thread may be preempted between them.
            this->delayed_send(worker{this}, 1210ms, note{'3'});
            this->delayed_send(worker{this}, 10ms, note{'1'});
            this->delayed_send(worker{this}, 610ms, note{'2'});
          } else {
            heard_ += m.what;
          }
        },
        [this](say_notes) { return heard_; },
    };
  }
  void on_end() override { other_ = nullptr; }

private:
  worker other_;
  std::string heard_;
};

using on_shared = worker_on<on_loop<worker::base>>;

template <class Answer, class Question>
Answer ask(caf::actor_system& system, const worker& whom, const Question& question) {
  caf::scoped_actor self{system};
  Answer answer{};
  self->request(whom, patience, question)
      .receive([&](Answer& is) { answer = std::move(is); },
               [&](const caf::error& failure) { FAIL(compat::render(system, failure)); });
  return answer;
}

} // namespace

TEST_CASE("Actors of a system share a thread, one with a loop of its own has another, and CAF's go to its scheduler") {
  caf::actor_system_config config;
  caf::actor_system system{config};
  {
    const auto one = spawn_on_loop<on_shared>(system);
    const auto two = spawn_on_loop<on_shared>(system, one);
    const auto alone = spawn_at_place<on_shared>(event_loop::of_its_own(system));
    const auto elsewhere = system.spawn<worker_on<seam::actor<worker::base>>>();
    const auto here = ask<std::string>(system, one, say_thread{});
    CHECK(ask<std::string>(system, two, say_thread{}) == here);
    CHECK(ask<std::string>(system, alone, say_thread{}) != here);
    CHECK(ask<std::string>(system, elsewhere, say_thread{}) != here);
    CHECK(here != name_of_this_thread());
    for (const auto& each : {one, two, alone, elsewhere})
      caf::anon_send_exit(each, caf::exit_reason::user_shutdown);
  }
  system.await_all_actors_done();
  // The loop has ended or is about to; the next actor gets one all the same.
  for (int i = 0; i < 200; ++i) {
    const auto next = spawn_on_loop<on_shared>(system);
    CHECK_FALSE(ask<std::string>(system, next, say_thread{}).empty());
    caf::anon_send_exit(next, caf::exit_reason::user_shutdown);
  }
}

TEST_CASE("Actors that keep each other busy do not keep timers waiting, and those come in their order") {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto one = spawn_on_loop<on_shared>(system);
  const auto two = spawn_on_loop<on_shared>(system, one);
  caf::anon_send(two, count_down{2'000'000'000}); // They stay busy for longer than the test waits.
  caf::anon_send(one, note{'b'});
  const auto until = std::chrono::steady_clock::now() + patience;
  std::string heard;
  while (heard.size() < 3 && std::chrono::steady_clock::now() < until)
    heard = ask<std::string>(system, one, say_notes{});
  CHECK(heard == "123");
  for (const auto& each : {one, two})
    caf::anon_send_exit(each, caf::exit_reason::user_shutdown);
}

TEST_CASE("Messages from many threads all arrive, and none wakes a loop too late") {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto one = spawn_on_loop<on_shared>(system);
  auto senders = std::vector<std::thread>{};
  for (int i = 0; i < 4; ++i)
    senders.emplace_back([&] {
      for (int sent = 0; sent < 2000; ++sent)
        if (sent % 100 == 0)
          ask<std::string>(system, one, say_notes{}); // Waits: the loop may fall asleep meanwhile.
        else
          caf::anon_send(one, note{'x'});
    });
  for (auto& each : senders)
    each.join();
  CHECK(ask<std::string>(system, one, say_notes{}).size() == 4 * (2000 - 20));
  caf::anon_send_exit(one, caf::exit_reason::user_shutdown);
}
