// Which threads keep the signals of failed writes blocked, so that a write to the log needs no change of the mask.
#include "actors/persister/disk_worker.hpp"
#include "actors/persister/persister.hpp"
#include "persistence/host_process.hpp"

#include <doctest/doctest.h>

namespace troupe::write_signals_test {

namespace {

/// Notes the signal mask of the persister's thread, behind a guarded write.
struct mask_store final : storage {
  recovered_group recover(group_id /*group*/, std::size_t /*tail_bytes*/) override {
    print_to_stderr("");
    ::pthread_sigmask(SIG_BLOCK, nullptr, &mask);
    return {};
  }
  void submit(std::vector<log_write> /*writes*/, std::function<void()> done) override { done(); }
  read_plan plan_read(const log_range& /*range*/) override { return {}; }

  sigset_t mask{};
};

bool blocks_size_signal(placement where) {
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto store = std::make_shared<mask_store>();
  const fatal_handler on_fatal = [](const std::string& why) { FAIL_CHECK(why); };
  const auto worker = spawn_disk_worker(system, where, on_fatal);
  const auto persister = spawn_persister(system, where, store, worker, on_fatal);
  CHECK(caf::make_function_view(persister)(recover_log{}));
  caf::anon_send_exit(persister, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(worker, caf::exit_reason::user_shutdown);
  return ::sigismember(&store->mask, SIGXFSZ) == 1;
}

} // namespace

TEST_CASE("A persister keeps SIGXFSZ blocked on its own thread, and on none that the program's code shares") {
  CHECK(blocks_size_signal(placement::detached));
  CHECK_FALSE(blocks_size_signal(placement::io));
  CHECK_FALSE(blocks_size_signal(placement::scheduled));
}

} // namespace troupe::write_signals_test
