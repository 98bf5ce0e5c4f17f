// Which threads keep the signals of failed writes blocked, so that a write to the log needs no change of the mask.
#include "actors/persister/disk_worker.hpp"
#include "actors/persister/persister.hpp"
#include "messages/sync_reporter.hpp"
#include "persistence/host_process.hpp"

#include <doctest/doctest.h>

#include <future>
#include <stdexcept>

namespace troupe::write_signals_test {

namespace {

bool is_size_signal_blocked() {
  sigset_t mask{};
  ::pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  return ::sigismember(&mask, SIGXFSZ) == 1;
}

/// Notes the signal mask of the persister's thread, behind a guarded write. Each read fails.
struct users_store : storage {
  recovered_group recover(group_id /*group*/, std::size_t /*tail_bytes*/) override {
    print_to_stderr("");
    was_blocked = is_size_signal_blocked();
    return {};
  }
  void submit(std::vector<log_write> /*writes*/, std::function<void()> done) override { done(); }
  read_plan plan_read(const log_range& /*range*/) override { throw std::runtime_error{"no read"}; }

  bool was_blocked = false;
};

struct own_store final : users_store, sync_reporter {
  void report_syncs_to(std::function<void()> /*report*/) override {}
};

template <class Store>
bool blocks_size_signal(placement where) {
  std::promise<bool> blocked_at_failure;
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto store = std::make_shared<Store>();
  const fatal_handler on_fatal = [&](const std::string&) { blocked_at_failure.set_value(is_size_signal_blocked()); };
  const auto worker = spawn_disk_worker(system, where, on_fatal);
  const auto persister = spawn_persister(system, where, store, worker, on_fatal);
  CHECK(caf::make_function_view(persister)(recover_log{}));
  caf::anon_send(persister, read_log_request{});
  CHECK_FALSE(blocked_at_failure.get_future().get());
  caf::anon_send_exit(worker, caf::exit_reason::user_shutdown);
  return store->was_blocked;
}

} // namespace

TEST_CASE("A persister keeps SIGXFSZ blocked on its own thread, but not for the program's code") {
  CHECK(blocks_size_signal<own_store>(placement::detached));
  CHECK_FALSE(blocks_size_signal<users_store>(placement::detached));
  CHECK_FALSE(blocks_size_signal<own_store>(placement::io));
  CHECK_FALSE(blocks_size_signal<own_store>(placement::scheduled));
}

} // namespace troupe::write_signals_test
