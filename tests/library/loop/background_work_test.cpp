// The persister and the disk worker carry out the pauses of background work. The clock is virtual.
#include "actors/persister/disk_worker.hpp"
#include "actors/seam/seam.hpp"
#include "messages/snapshot_content.hpp"
#include "persistence/errors.hpp"

#include <doctest/doctest.h>

namespace troupe::background_work_test {

using namespace std::chrono_literals;

namespace {

constexpr int all_steps = 20;
constexpr std::size_t step_bytes = std::size_t{64} << 10;

/// Each chore, and each part of a snapshot, takes a millisecond.
class slow_store final : public storage {
public:
  explicit slow_store(instant& now) : now_{now} {}

  recovered_group recover(group_id, std::size_t) override { return {}; }
  void submit(std::vector<log_write>, std::function<void()> done) override {
    CHECK_FALSE(has_chore_out); // Otherwise a store that waits for its chore here would wait for ever.
    done();
  }
  read_plan plan_read(const log_range&) override { return {}; }
  std::optional<chore> next_chore() override {
    if (chores_left == 0)
      return std::nullopt;
    --chores_left;
    has_chore_out = true;
    return [this] {
      take_step();
      has_chore_out = false;
    };
  }
  [[nodiscard]] bool is_full() const override { return is_disk_full; }
  [[nodiscard]] bool keeps_snapshots() const override { return true; }
  snapshot_write_plan plan_snapshot(group_id, const snapshot_mark&) override {
    return [this] { return std::make_unique<sink>(*this); };
  }
  snapshot_read_plan plan_snapshot_read(group_id, log_index) override { return open_snapshot; }

  snapshot_read_plan open_snapshot;
  duration step_takes = 1ms;
  int chores_left = 0;
  bool has_chore_out = false;
  bool is_disk_full = false;
  std::vector<instant> steps;
  std::string snapshot;
  bool is_snapshot_whole = false;

private:
  struct sink final : snapshot_sink {
    explicit sink(slow_store& of) : store{of} {}
    void append(std::string_view bytes) override {
      CHECK(bytes.size() <= step_bytes);
      store.snapshot += bytes;
      if (bytes.size() == step_bytes)
        store.take_step();
    }
    void finish() override { store.is_snapshot_whole = true; }
    slow_store& store;
  };

  void take_step() {
    steps.push_back(now_);
    now_ += step_takes;
  }

  instant& now_;
};

struct slow_disk {
  explicit slow_disk(bool is_restart = false) : has_log{is_restart} {}
  slow_disk(const slow_disk&) = delete;
  slow_disk& operator=(const slow_disk&) = delete;
  ~slow_disk() {
    for (const auto& each : {caf::actor_cast<caf::actor>(persister), caf::actor_cast<caf::actor>(worker), peer})
      caf::anon_send_exit(each, caf::exit_reason::user_shutdown);
    settle();
    stage.cancel_timers();
  }

  void settle() {
    while (!stage.ready_actors().empty()) {
      stage.deliver_one_message();
    }
  }

  void commit() {
    entry_block_builder block;
    block.add(entry_kind::command, std::string(commit_bytes, 'x'));
    persist what;
    what.what.append = {entry_batch::stamp(block.take(), term_number{1}, log_index{1}, 0)};
    caf::anon_send(persister, persist_request{caf::actor_cast<log_writer_actor>(peer), std::move(what)});
    settle();
  }

  /// `is_in_use`: with a commit in each millisecond.
  void let_pass(duration time, bool is_in_use) {
    for (const auto end = stage.now() + time; stage.now() < end;) {
      settle();
      if (is_in_use)
        commit();
      for (stage.now() += 1ms; stage.next_timer().value_or(instant::max()) <= stage.now();)
        stage.fire_timer();
    }
  }

  [[nodiscard]] duration mean_interval() const {
    REQUIRE(store->steps.size() == all_steps);
    return (store->steps.back() - store->steps.front()) / (all_steps - 1);
  }

  bool has_log;
  std::size_t commit_bytes = 100;
  seam::virtual_system stage;
  caf::actor_system& system = stage.system();
  std::shared_ptr<slow_store> store = std::make_shared<slow_store>(stage.now());
  fatal_handler on_fatal = [](const std::string& why) { FAIL_CHECK(why); };
  disk_worker_actor worker = spawn_disk_worker(system, placement::scheduled, on_fatal);
  persister_actor persister = spawn_persister(system, placement::scheduled, store, worker, on_fatal, has_log);
  bool is_reported_full = false;
  caf::actor peer = system.spawn([this]() -> caf::behavior {
    return {[](const persisted&) {}, [this](const disk_room& room) { is_reported_full = room.is_full; },
            [](const snapshot_written&) {}};
  });
};

} // namespace

TEST_CASE("Chores pause between group commits, and end also when no commit follows") {
  slow_disk disk;
  disk.store->chores_left = all_steps;
  disk.commit();
  SUBCASE("commits go on") {
    disk.let_pass(200ms, true);
    CHECK(disk.mean_interval() == 6ms);
  }
  SUBCASE("large commits go on, until the load counts as heavy") {
    disk.commit_bytes = step_bytes;
    disk.let_pass(1100ms, true);
    const auto& steps = disk.store->steps;
    REQUIRE(steps.size() == all_steps);
    CHECK(steps[2] - steps[1] == 51ms);
    CHECK(steps[all_steps - 1] - steps[all_steps - 2] == 1ms);
  }
  SUBCASE("no commit follows") {
    disk.let_pass(200ms, false);
    CHECK(disk.mean_interval() < 6ms);
  }
  SUBCASE("the disk is full") {
    disk.store->is_disk_full = true;
    disk.let_pass(200ms, true);
    CHECK(disk.mean_interval() <= 2ms); // Each commit begins one.
  }
}

TEST_CASE("After a restart chores wait for a second, or for many commits, and the store is not asked for one before") {
  slow_disk disk{true};
  disk.store->chores_left = all_steps;
  disk.commit();
  disk.let_pass(30ms, true);
  CHECK(disk.store->chores_left == all_steps);
  SUBCASE("no commit follows") {
    disk.let_pass(900ms, false);
    CHECK(disk.store->chores_left == all_steps);
    disk.let_pass(200ms, false);
  }
  SUBCASE("commits go on") {
    disk.let_pass(300ms, true);
  }
  SUBCASE("the disk is full") {
    disk.store->is_disk_full = true;
    disk.let_pass(45ms, true);
  }
  CHECK(disk.store->steps.size() == all_steps);
}

TEST_CASE("Z1 Z2 Z3: the peer learns within half a second that a full disk has room again, however long it was full") {
  slow_disk disk;
  for (const duration full_for : {1ms, 499ms, 501ms, 1234ms, 60'000ms}) {
    CAPTURE(full_for / 1ms);
    disk.store->is_disk_full = true;
    disk.commit();
    disk.let_pass(full_for, false);
    CHECK(disk.is_reported_full);
    disk.store->is_disk_full = false;
    disk.let_pass(502ms, false);
    CHECK_FALSE(disk.is_reported_full);
  }
}

TEST_CASE("Slow chores that leave a disk full back off, and quick ones keep their pace") {
  for (const auto [takes, interval] : {std::array{1ms, 500ms}, {300ms, 3500ms}}) {
    slow_disk disk;
    disk.store->step_takes = takes;
    disk.store->chores_left = all_steps;
    disk.store->is_disk_full = true;
    disk.commit();
    disk.let_pass(70s, false);
    const auto& steps = disk.store->steps;
    REQUIRE(steps.size() == all_steps);
    CHECK(steps[2] - steps[1] <= 1s);
    CHECK((steps[all_steps - 1] - steps[all_steps - 2]) / 1ms == interval.count());
  }
}

TEST_CASE("A snapshot pauses only while the log is in use, and is whole either way") {
  for (const bool is_in_use : {false, true}) {
    CAPTURE(is_in_use);
    slow_disk disk;
    std::string state;
    while (state.size() < all_steps * step_bytes + 100)
      state += std::to_string(state.size());
    if (is_in_use)
      disk.commit();
    caf::anon_send(disk.persister,
                   snapshot_job{caf::actor_cast<snapshot_listener>(disk.peer), group_id{},
                                write_snapshot{group_id{}, {}, "head", view_of(state)}});
    disk.let_pass(200ms, is_in_use);
    CHECK(disk.mean_interval() == (is_in_use ? 6ms : 1ms));
    CHECK(disk.store->is_snapshot_whole);
    snapshot_content wanted{"head", view_of(state)};
    CHECK((disk.store->snapshot == read_all(wanted)));
  }
}

namespace {

/// ENOMEM stands for `std::bad_alloc`.
void check_reads_after(int error) {
  slow_disk disk;
  int tries = 0;
  const auto open = [&] {
    if (++tries >= 3)
      return;
    if (error == ENOMEM)
      throw std::bad_alloc{};
    throw io_error{"open", "a file", error};
  };
  const snapshot_read_plan open_snapshot = [&]() -> std::unique_ptr<snapshot_reader> {
    open();
    throw std::runtime_error{"it is gone"};
  };
  int replies = 0;
  const auto reader = disk.system.spawn([&]() -> caf::behavior {
    return {[&](const log_read&) { ++replies; }, [&](const snapshot_checked&) { ++replies; },
            [&](const state_built&) { ++replies; }, [&](const piece_read&) { ++replies; }};
  });
  SUBCASE("a deleted snapshot to load") {
    disk.store->open_snapshot = [&]() -> std::unique_ptr<snapshot_reader> {
      if (++tries < 3)
        throw deleted_snapshot{"a file", "it is gone"};
      throw std::runtime_error{"a later one replaces it"};
    };
    caf::anon_send(disk.persister, build_job{caf::actor_cast<state_listener>(reader), {}});
  }
  SUBCASE("entries") {
    caf::anon_send(disk.worker, carry_out_read{caf::actor_cast<log_reader_actor>(reader), {}, 1, [&] {
                                                 open();
                                                 return std::vector<entry_batch>{};
                                               }});
  }
  SUBCASE("a snapshot to check") {
    caf::anon_send(
        disk.worker,
        carry_out_job{{caf::actor_cast<snapshot_listener>(reader), {}, check_snapshot{}}, {}, open_snapshot, {}});
  }
  SUBCASE("a snapshot to send") {
    caf::anon_send(
        disk.worker,
        carry_out_job{{caf::actor_cast<snapshot_listener>(reader), {}, fetch_piece{}}, {}, open_snapshot, {}});
  }
  SUBCASE("a snapshot to load") {
    caf::anon_send(disk.worker,
                   carry_out_build{{caf::actor_cast<decltype(build_job::from)>(reader), {}}, open_snapshot});
  }
  disk.let_pass(900ms, false);
  CHECK(replies == 0);
  disk.let_pass(900ms, false);
  CHECK(tries == 3);
  CHECK(replies == 1);
  caf::anon_send_exit(reader, caf::exit_reason::user_shutdown);
}

/// Runs out of memory once, at its `failing` read.
struct starved_reader final : snapshot_reader {
  starved_reader(const std::string& whole, int& failing) : content{whole}, reads_left{failing} {
    at.size_bytes = whole.size();
  }
  [[nodiscard]] const snapshot_mark& mark() const override { return at; }
  std::string read(std::uint64_t offset, std::size_t max_bytes) override {
    if (--reads_left == 0)
      throw std::bad_alloc{};
    return content.substr(offset, max_bytes);
  }
  const std::string& content;
  int& reads_left;
  snapshot_mark at;
};

} // namespace

TEST_CASE("The disk worker opens a file again after a pause, while it is deleted or something is short") {
  SUBCASE("space") {
    check_reads_after(ENOSPC);
  }
  SUBCASE("the file") {
    check_reads_after(ENOENT);
  }
  SUBCASE("descriptors") {
    check_reads_after(EMFILE);
  }
  SUBCASE("memory") {
    check_reads_after(ENOMEM);
  }
}

TEST_CASE("A snapshot is checked again, and is not damaged, whichever read runs out of memory") {
  snapshot_content content{encode(snapshot_head{configuration::of({peer_id{1}}), {}}), view_of("state")};
  const auto whole = read_all(content);
  for (int failing = 1, left = 0; left <= 0; ++failing) {
    left = failing;
    slow_disk disk;
    std::vector<std::string> troubles;
    const auto peer = disk.system.spawn(
        [&]() -> caf::behavior { return {[&](const snapshot_checked& m) { troubles.push_back(m.trouble); }}; });
    disk.store->open_snapshot = [&] { return std::make_unique<starved_reader>(whole, left); };
    caf::anon_send(disk.persister, snapshot_job{caf::actor_cast<snapshot_listener>(peer), {}, check_snapshot{}});
    disk.let_pass(600ms, false);
    CHECK(troubles == std::vector<std::string>{""});
    caf::anon_send_exit(peer, caf::exit_reason::user_shutdown);
  }
}

} // namespace troupe::background_work_test
