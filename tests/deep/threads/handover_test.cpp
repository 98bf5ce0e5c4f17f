// A real event loop lends its thread, and spare threads take the loop meanwhile. Plain jobs stand for the actors,
// because the sanitizer cannot see into CAF's mailboxes.
#include "actors/loop/event_loop.hpp"
#include "tests/support/patience.hpp"

#include <doctest/doctest.h>

#include <atomic>
#include <functional>
#include <thread>

namespace troupe::handover_test {

namespace {

void await(const std::function<bool()>& holds) {
  const auto until = std::chrono::steady_clock::now() + testing::longest_wait;
  while (!holds() && std::chrono::steady_clock::now() < until)
    std::this_thread::yield();
  CHECK(holds());
}

/// Runs `work` once for each `wake`, and never twice at a time. So its count stands for a mailbox.
class job final : public caf::resumable {
public:
  explicit job(subtype_t kind) : kind_{kind} {}

  void wake(event_loop& by) {
    if (pending_.fetch_add(1) == 0)
      by.exec_later(this);
  }
  [[nodiscard]] bool is_idle() const { return pending_ == 0; }

  std::function<void()> work;

private:
  [[nodiscard]] subtype_t subtype() const override { return kind_; }
  resume_result resume(seam::context* /*unit*/, std::size_t /*most_messages*/) override {
    work();
    return pending_.fetch_sub(1) > 1 ? resume_later : awaiting_message;
  }
  void intrusive_ptr_add_ref_impl() override {}
  void intrusive_ptr_release_impl() override {}

  subtype_t kind_;
  std::atomic<int> pending_{0};
};

class timer_receiver final : public seam::mail_slot {
public:
  timer_receiver(caf::actor_config& config, std::atomic<int>* count) : mail_slot{config}, count_{count} {}

private:
  void take(caf::mailbox_element& /*element*/) override { ++*count_; }

  std::atomic<int>* count_;
};

/// `sender` is on a shared loop. It wakes a persister's job and a program's job in each round, and both reply.
/// The first run of `slow` on the loop's thread lasts until a spare thread has played a round.
void play(caf::resumable::subtype_t slow) {
  job sender{caf::resumable::io_actor};
  job replies{caf::resumable::io_actor};
  job persister{caf::resumable::io_actor};
  job program{caf::resumable::scheduled_actor};
  std::atomic<std::thread::id> loops_thread;
  std::atomic<int> rounds{0};
  std::atomic<int> timers{0};
  std::atomic<bool> has_lasted{false};
  int of_loop = 0; // These three are plain. Each has one owner at a time, on changing threads.
  int of_persister = 0;
  int of_program = 0;
  {
    caf::actor_system_config config;
    config.set("scheduler.policy", caf::atom("sharing")).set("scheduler.max-threads", 2);
    caf::actor_system system{config};
    caf::actor_config plain;
    const auto receiver = caf::make_actor<timer_receiver, caf::strong_actor_ptr>(system.next_actor_id(), system.node(),
                                                                                 &system, plain, &timers);
    const auto shared = event_loop::shared_by(system);
    const auto own = event_loop::of_its_own(system);
    auto& loop = *shared.loop();

    const auto reply = [&](caf::resumable::subtype_t kind) {
      if (kind == slow && std::this_thread::get_id() == loops_thread && !has_lasted.exchange(true)) {
        const int before = rounds;
        sender.wake(loop);
        await([&] { return rounds > before; });
      }
      replies.wake(loop);
    };
    replies.work = [&] { ++of_loop; };
    sender.work = [&] {
      if (of_loop++ == 0)
        loops_thread = std::this_thread::get_id();
      persister.wake(*own.loop());
      program.wake(loop);
      ++rounds;
    };
    program.work = [&] {
      ++of_program;
      reply(caf::resumable::scheduled_actor);
    };
    persister.work = [&] { own.loop()->allow_borrowing(); };
    persister.wake(*own.loop());
    await([&] { return persister.is_idle(); });
    persister.work = [&] {
      ++of_persister;
      own.loop()->send_at({}, receiver, seam::make_element(nullptr, {}, 1));
      reply(caf::resumable::io_actor);
    };

    const auto is_idle = [&] { return sender.is_idle() && persister.is_idle() && program.is_idle(); };
    await([&] {
      if (is_idle() && !has_lasted)
        sender.wake(loop);
      return has_lasted.load();
    });
    await([&] { return is_idle() && replies.is_idle() && timers == rounds; });
  }
  CHECK(of_persister == rounds);
  CHECK(of_program == rounds);
  CHECK(of_loop == 3 * rounds);
}

} // namespace

TEST_CASE("A spare thread takes the loop, with the persister that it holds back, while a program's actor lasts") {
  for (int run = 0; run < 10; ++run)
    play(caf::resumable::scheduled_actor);
}

TEST_CASE("A spare thread takes the loop while a sync lasts, and the persister's timers stay on their own thread") {
  for (int run = 0; run < 10; ++run)
    play(caf::resumable::io_actor);
}

} // namespace troupe::handover_test

// Each actor system has actors of CAF's own. The sanitizer sees their allocations, and not what orders them.
extern "C" const char* __tsan_default_suppressions() { // NOLINT(bugprone-reserved-identifier,readability-*,cert-*)
  return "race:libcaf_core.so";
}
