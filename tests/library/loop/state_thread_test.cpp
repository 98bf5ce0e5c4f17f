// A disk worker on a real thread: a state machine's code holds up nothing else, and a copy leaves room on its disk.
#include "actors/logging.hpp"
#include "actors/persister/disk_worker.hpp"
#include "messages/snapshot_content.hpp"
#include "tests/support/patience.hpp"
#include "troupe/logging.hpp"

#include <doctest/doctest.h>
#include <spdlog/sinks/ringbuffer_sink.h>

#include <atomic>
#include <filesystem>
#include <future>
#include <thread>

namespace troupe::state_thread_test {

using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t mebibyte = 1 << 20;

bool comes_true(const std::function<bool()>& holds) {
  for (const auto end = std::chrono::steady_clock::now() + testing::longest_wait; !holds();) {
    if (std::chrono::steady_clock::now() > end)
      return false;
    std::this_thread::sleep_for(5ms);
  }
  return true;
}

std::ptrdiff_t count_threads() {
  return std::distance(std::filesystem::directory_iterator{"/proc/self/task"}, {});
}

std::set<std::filesystem::path> list_threads() {
  return {std::filesystem::directory_iterator{"/proc/self/task"}, {}};
}

struct view_by final : state_view {
  explicit view_by(std::function<std::string()> given) : next{std::move(given)} {}
  std::string next_chunk() override { return next(); }
  std::function<std::string()> next;
};

struct builder final : state_machine {
  struct nothing final : built_state {
    void take_place() override {}
  };
  explicit builder(std::function<void(chunk_source&)> given) : work{std::move(given)} {}
  std::size_t apply(std::span<const command> /*commands*/, answer_list& /*answers*/) override { return 1; }
  void query(std::string_view /*content*/, answer_list& /*answers*/) override {}
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source& /*chunks*/) override {}
  std::unique_ptr<built_state> build(chunk_source& chunks) override {
    work(chunks);
    return std::make_unique<nothing>();
  }
  std::function<void(chunk_source&)> work;
};

/// Holds one snapshot, on a volume of that capacity. It counts the calls that come from a second thread.
class small_store final : public storage {
public:
  recovered_group recover(group_id /*group*/, std::size_t /*tail_bytes*/) override { return {}; }
  void submit(std::vector<log_write> /*writes*/, std::function<void()> done) override { done(); }
  read_plan plan_read(const log_range& /*range*/) override {
    return [this] {
      note_call();
      return std::vector<entry_batch>{};
    };
  }
  [[nodiscard]] bool keeps_snapshots() const override { return true; }
  snapshot_write_plan plan_snapshot(group_id /*group*/, const snapshot_mark& /*at*/) override {
    return [this] {
      content.clear();
      return std::make_unique<sink>(*this);
    };
  }
  snapshot_read_plan plan_snapshot_read(group_id /*group*/, log_index /*index*/) override {
    return [this] {
      ++opened;
      return std::make_unique<reader>(*this);
    };
  }

  std::string content;
  std::uint64_t capacity = 0; ///< 0: unknown.
  std::atomic<int> opened = 0;
  std::atomic<int> foreign_calls = 0;

private:
  struct sink final : snapshot_sink {
    explicit sink(small_store& of) : store{of} {}
    void append(std::string_view bytes) override {
      store.note_call();
      store.content += bytes;
    }
    void finish() override { store.note_call(); }
    std::uint64_t free_bytes() override { return store.capacity - std::min(store.capacity, store.content.size()); }
    small_store& store;
  };
  struct reader final : snapshot_reader {
    explicit reader(small_store& of) : store{of} { at.size_bytes = of.content.size(); }
    [[nodiscard]] const snapshot_mark& mark() const override { return at; }
    std::string read(std::uint64_t offset, std::size_t max_bytes) override {
      store.note_call();
      return store.content.substr(offset, max_bytes);
    }
    small_store& store;
    snapshot_mark at;
  };

  void note_call() {
    std::thread::id first;
    if (!caller_.compare_exchange_strong(first, std::this_thread::get_id()) && first != std::this_thread::get_id())
      ++foreign_calls;
  }

  std::atomic<std::thread::id> caller_;
};

struct real_disk {
  explicit real_disk(placement place = placement::detached) : where{place} {}
  real_disk(const real_disk&) = delete;
  real_disk& operator=(const real_disk&) = delete;
  ~real_disk() {
    close();
    CHECK((where == placement::scheduled || store->foreign_calls == 0));
  }

  void close() {
    for (const auto& each : {caf::actor_cast<caf::actor>(persister), caf::actor_cast<caf::actor>(worker)}) {
      const caf::scoped_actor waiter{system};
      caf::anon_send_exit(each, caf::exit_reason::user_shutdown);
      waiter->wait_for(each);
    }
  }

  template <class Message>
  Message receive() {
    std::optional<Message> found;
    self->receive([&](Message& m) { found = std::move(m); }, caf::after(testing::longest_wait) >> [] {});
    REQUIRE(found.has_value());
    return std::move(found).value_or(Message{});
  }

  void ask(snapshot_request what) {
    caf::anon_send(persister, snapshot_job{caf::actor_cast<snapshot_listener>(self), {}, std::move(what)});
  }
  void write(std::shared_ptr<state_view> view, bool keeps_margin = false) {
    ask(write_snapshot{
        {}, {}, encode(snapshot_head{configuration::of({peer_id{1}}), {}}), std::move(view), keeps_margin});
  }
  void store_state(const std::string& state) {
    write(view_of(state));
    REQUIRE(receive<snapshot_written>().trouble.empty());
  }
  void build(std::function<void(chunk_source&)> work) {
    const build_state what{{}, {}, std::make_shared<builder>(std::move(work))};
    caf::anon_send(persister, build_job{caf::actor_cast<state_listener>(self), what, applier});
  }
  void read_old_entries() {
    caf::anon_send(persister, read_log_request{caf::actor_cast<log_reader_actor>(self), {7, {}}});
    CHECK(receive<log_read>().ticket == 7);
  }

  placement where;
  caf::actor_system_config config;
  caf::actor_system system{config};
  caf::scoped_actor self{system};
  std::shared_ptr<small_store> store = std::make_shared<small_store>();
  std::shared_ptr<const void> applier = std::make_shared<char>();
  fatal_handler on_fatal = [](const std::string& why) { FAIL_CHECK(why); };
  disk_worker_actor worker = spawn_disk_worker(system, where, on_fatal);
  persister_actor persister = spawn_persister(system, where, store, worker, on_fatal);
};

} // namespace

TEST_CASE("A view that gives no chunk holds up no old entries, is logged, and has a thread only while it lasts") {
  const auto lines = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(100);
  log_to(std::make_shared<spdlog::logger>("lines", lines));
  std::promise<void> go_on;
  real_disk disk;
  disk.read_old_entries();
  const auto threads = count_threads();
  disk.write(std::make_shared<view_by>([gate = go_on.get_future().share()] {
    gate.wait_for(2 * testing::longest_wait);
    return std::string{};
  }));
  CHECK(comes_true([&] { return count_threads() == threads + 1; }));
  disk.read_old_entries();
  CHECK(lines->last_formatted().empty());
  CHECK(comes_true([&] { return !lines->last_formatted().empty(); }));
  go_on.set_value();
  CHECK(disk.receive<snapshot_written>().trouble.empty());
  CHECK(lines->last_formatted().at(0).find("event=snapshot_view_slow") != std::string::npos);
  CHECK(comes_true([&] { return count_threads() == threads; }));
}

TEST_CASE("A state of many tiny chunks is built again whole, and a scheduled disk worker starts no thread for that") {
  for (const auto where : {placement::detached, placement::scheduled}) {
    real_disk disk{where};
    disk.read_old_entries();
    const auto before = list_threads(); // One of them may be about to end.
    std::string wanted;
    disk.write(std::make_shared<view_by>([&wanted, next = 0]() mutable {
      auto chunk = next < 200'000 ? std::to_string(next++) : std::string{};
      wanted += chunk;
      return chunk;
    }));
    CHECK(disk.receive<snapshot_written>().trouble.empty());
    disk.build([&](chunk_source& chunks) {
      const auto all = read_all(chunks);
      CHECK((all == wanted));
      CHECK(all.capacity() < wanted.size() + 100); // The buffer has not grown in steps.
      const auto is_new = [&](const auto& each) { return !before.contains(each); };
      CHECK(std::ranges::count_if(list_threads(), is_new) == (where == placement::detached ? 1 : 0));
    });
    CHECK(disk.receive<state_built>().state);
  }
}

TEST_CASE("A slow build holds up no old entries, and its chunks end by an exception once nobody needs the state") {
  std::promise<void> has_begun;
  std::promise<bool> has_thrown;
  real_disk disk;
  disk.store_state(std::string(64 * mebibyte, 's')); // The build would take over four minutes.
  disk.build([&](chunk_source& chunks) {
    has_begun.set_value();
    try {
      while (!chunks.next_chunk().empty())
        std::this_thread::sleep_for(1s);
      has_thrown.set_value(false);
    } catch (const std::runtime_error&) {
      has_thrown.set_value(true);
      throw;
    }
  });
  has_begun.get_future().wait();
  disk.read_old_entries();
  SUBCASE("its applier ends") {
    disk.applier.reset();
    CHECK_FALSE(disk.receive<state_built>().state);
    disk.read_old_entries();
  }
  SUBCASE("the disk is closed") {
    disk.close();
  }
  CHECK(has_thrown.get_future().get());
}

TEST_CASE("A view has ended before its snapshot is reported") {
  std::atomic<bool> has_ended = false;
  real_disk disk;
  disk.write({view_of("state").release(), [&](const state_view* view) {
                const std::unique_ptr<const state_view> owned{view};
                std::this_thread::sleep_for(200ms);
                has_ended = true;
              }});
  CHECK(disk.receive<snapshot_written>().trouble.empty());
  CHECK(has_ended);
}

TEST_CASE("Builds that wait for their turn hold no snapshot open") {
  std::promise<void> go_on;
  real_disk disk;
  disk.store_state("state");
  for (int group = 0; group < 3; ++group)
    disk.build([gate = group == 0 ? go_on.get_future().share() : std::shared_future<void>{}](chunk_source& chunks) {
      if (gate.valid())
        gate.wait_for(testing::longest_wait);
      CHECK(read_all(chunks) == "state");
    });
  disk.read_old_entries();
  CHECK(disk.store->opened == 1);
  go_on.set_value();
  for (int group = 0; group < 3; ++group)
    CHECK(disk.receive<state_built>().state);
}

TEST_CASE("A build that lacks space is tried again") {
  real_disk disk;
  disk.store_state("state");
  disk.build([tries = 0](chunk_source& /*chunks*/) mutable {
    if (++tries == 1)
      throw out_of_space{"no room for the state"};
  });
  CHECK(disk.receive<state_built>().state);
}

TEST_CASE("A view that throws is reported to its own peer, and the disk serves on") {
  real_disk disk;
  disk.write(std::make_shared<view_by>([]() -> std::string { throw std::logic_error{"no such page"}; }));
  const auto report = disk.receive<snapshot_written>();
  CHECK(report.has_view_failed);
  CHECK(report.trouble.ends_with("no such page"));
  disk.store_state("state");
}

TEST_CASE("Only a copy of a state on disk leaves a margin, and only if the free space is known") {
  struct example {
    std::uint64_t state_bytes;
    std::uint64_t capacity;
    bool keeps_margin;
    bool fits;
  };
  for (const auto& each : {example{20 * mebibyte, 30 * mebibyte, true, false},
                           {20 * mebibyte, 37 * mebibyte, true, true},
                           {20 * mebibyte, 21 * mebibyte, false, true},
                           {20 * mebibyte, 0, true, true},
                           {100'000, mebibyte, true, true}}) {
    CAPTURE(each.capacity);
    real_disk disk;
    disk.store->capacity = each.capacity;
    disk.write(view_of(std::string(each.state_bytes, 's')), each.keeps_margin);
    CHECK(disk.receive<snapshot_written>().fault == (each.fits ? disk_fault::none : disk_fault::no_space));
    CHECK((each.fits || disk.store->content.size() <= each.capacity / 2));

    const snapshot_mark what{{}, 0, each.state_bytes + 1};
    disk.ask(
        snapshot_piece{{}, what, 0, shared_bytes{std::string(each.state_bytes, 's')}, false, false, each.keeps_margin});
    if (each.fits)
      CHECK(disk.receive<piece_stored>().received_bytes == each.state_bytes);
    else
      CHECK(disk.receive<reception_failed>().fault == disk_fault::no_space);
  }
}

} // namespace troupe::state_thread_test
