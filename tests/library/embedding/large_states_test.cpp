// What snapshots must not do to a peer or its neighbours: ignore its settings, end other groups, or delay its stop.
#include "tests/library/embedding/trio.hpp"

#include <atomic>
#include <filesystem>
#include <future>
#include <thread>

namespace troupe::embedding::large_states_test {

using namespace std::chrono_literals;

namespace {

/// Its state has 64 MiB. Loading that takes over four minutes, and its view may throw.
struct troubled_machine final : state_machine {
  struct throwing_view final : state_view {
    std::string next_chunk() override { throw std::runtime_error{"no such page"}; }
  };
  explicit troubled_machine(bool throws = false) : view_throws{throws} {}

  std::size_t apply(std::span<const command> /*commands*/, answer_list& answers) override {
    answers.add("done");
    return 1;
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add("done"); }
  std::unique_ptr<state_view> save() override {
    return view_throws ? std::make_unique<throwing_view>() : view_of(std::string(std::size_t{64} << 20, 's'));
  }
  void load(chunk_source& /*chunks*/) override { is_loaded = true; }
  std::unique_ptr<built_state> build(chunk_source& chunks) override {
    for (is_building = true; !chunks.next_chunk().empty();)
      std::this_thread::sleep_for(1s);
    return state_machine::build(chunks);
  }

  bool view_throws;
  std::atomic<bool> is_building = false;
  std::atomic<bool> is_loaded = false;
};

std::ptrdiff_t count_snapshots(const std::string& directory) {
  return std::ranges::count(std::filesystem::directory_iterator{directory + "/log/snapshots"}, ".snap",
                            [](const auto& each) { return each.path().extension(); });
}

} // namespace

TEST_CASE("A node that stops while it builds its state waits for one chunk, and reports no failure") {
  be_quiet();
  const scratch_directory disk;
  auto config = config_of(0, free_addresses(1), disk);
  config.on_end = [](const node_end& end) { FAIL_CHECK(end.words); };
  {
    node first{config, std::make_shared<troubled_machine>()};
    REQUIRE(eventually([&] { return first.submit("x").get().is_answered(); }));
    first.snapshot();
  }
  for (int start = 0; start < 2; ++start) { // The snapshot is still good for the second.
    const auto machine = std::make_shared<troubled_machine>();
    node next{config, machine};
    REQUIRE(eventually([&] { return machine->is_building.load(); }));
    CHECK(std::async(std::launch::async, [&] { next.stop(); }).wait_for(patience) == std::future_status::ready);
    CHECK_FALSE(machine->is_loaded);
  }
}

TEST_CASE_FIXTURE(trio, "On a shared disk, a view that throws ends only its own group") {
  const peer_id self{1};
  const auto shared = open_disk(system, open_durable_log(disk / "shared", {"trio", self, {self}}, 64 << 10));
  std::promise<std::string> failure;
  for (const std::uint32_t group : {1, 2}) {
    peer_parts one;
    one.self = self;
    one.group = group_id{group};
    one.members = configuration::of({self});
    one.disk = shared;
    one.options.snapshots = {.log_entries = 3, .ratio_percent = 0};
    one.machine = std::make_shared<counter>();
    if (group == 1) {
      one.machine = std::make_shared<troubled_machine>(true);
      one.on_fatal = [&](const std::string& words) { failure.set_value(words); };
    }
    caf::anon_send(peers[peer_id{group}] = make(system, std::move(one)), begin{});
  }
  const auto write_twice = [&](std::uint64_t group) {
    for (int i = 0; i < 2; ++i)
      REQUIRE(eventually([&] { return start(peers.at(peer_id{group}), "1").is_leader; }));
  };
  write_twice(1);
  await_end(peers.at(peer_id{1}));
  CHECK(failure.get_future().get().ends_with("its view has thrown: no such page"));
  write_twice(2);
  CHECK(eventually([&] { return state(peers.at(peer_id{2})).snapshot > log_index{}; }));
  close_disk(shared);
}

TEST_CASE_FIXTURE(trio, "A service's peer keeps two snapshots, or trailing entries, if that is set, and else neither") {
  ids = {peer_id{1}};
  auto one = parts(ids.front());
  std::ptrdiff_t snapshots = 1;
  std::uint64_t log_start = 30;
  SUBCASE("nothing is set") {}
  SUBCASE("kept") {
    one.options.snapshots.kept = snapshots = 2;
    log_start = 1;
  }
  SUBCASE("trailing entries") {
    one.options.snapshots.trailing_entries = 10'000;
    snapshots = 2;
    log_start = 1;
  }
  const auto peer = peers[ids.front()] = make(system, std::move(one));
  begin_all();
  static_cast<void>(await_leader());
  for (std::uint64_t index = 1; index <= 30; ++index) {
    REQUIRE(start(peer, "x").index == log_index{index});
    static_cast<void>(hear(1));
    if (index % 10 != 0)
      continue;
    caf::anon_send(peer, take_snapshot{log_index{index}, shared_bytes{"state"}});
    REQUIRE(eventually([&] { return state(peer).snapshot == log_index{index}; }));
  }
  CHECK(eventually([&] { return count_snapshots(disk / "1") == snapshots; }));
  CHECK(state(peer).log_start == log_index{log_start});
}

} // namespace troupe::embedding::large_states_test
