// The embedding program runs out of file descriptors, limits its files' size, or changes its directory.
#include "tests/library/embedding/trio.hpp"
#include "tests/support/resource_limit.hpp"
#include "troupe/durable_peer.hpp"
#include "troupe/logging.hpp"
#include "troupe/shards.hpp"

#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <optional>

namespace troupe::embedding::shortage_test {

namespace {

/// Takes all descriptors of the process but `left`. With 0, those that other threads close later are of no use either.
class descriptor_shortage {
public:
  explicit descriptor_shortage(std::size_t left = 0) : limit_{RLIMIT_NOFILE, left == 0 ? 3U : 256U} {
    for (int one = 0; (one = ::open("/dev/null", O_RDONLY | O_CLOEXEC)) >= 0;)
      taken_.push_back(one);
    give_back(left);
  }
  descriptor_shortage(const descriptor_shortage&) = delete;
  descriptor_shortage& operator=(const descriptor_shortage&) = delete;
  ~descriptor_shortage() { give_back(taken_.size()); }

private:
  void give_back(std::size_t count) {
    for (; count > 0; --count) {
      ::close(taken_.back());
      taken_.pop_back();
    }
  }

  testing::resource_limit limit_;
  std::vector<int> taken_;
};

struct counters final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return std::make_shared<counter>(); }
};

/// Its state is larger than a segment.
struct large_state final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (std::size_t i = 0; i < commands.size(); ++i)
      answers.add("done");
    return commands.size();
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add("done"); }
  std::unique_ptr<state_view> save() override { return view_of(std::string(std::size_t{40} << 20, 'x')); }
  void load(chunk_source& /*chunks*/) override {}
};

node_config lone_config(const scratch_directory& disk) {
  be_quiet();
  return config_of(0, free_addresses(1), disk);
}

/// Adds 1 to a counter, and takes a third of a segment.
std::string long_increment() {
  return "1" + std::string(20'000, ' ');
}

bool serves(node& one) {
  return one.submit("0").get().is_answered();
}

} // namespace

TEST_CASE("A node without descriptors refuses writes, names the cause, and serves again") {
  const scratch_directory disk;
  const auto config = lone_config(disk);
  std::optional<node> one{std::in_place, config, std::make_shared<counter>()};
  REQUIRE(eventually([&] { return serves(*one); }));
  std::vector<std::future<outcome>> writes;
  {
    const descriptor_shortage shortage;
    REQUIRE(eventually([&] {
      writes.push_back(one->submit(long_increment()));
      return one->state().is_disk_full;
    }));
    CHECK(one->state().full_disk_cause == disk_fault::no_descriptors);
    CHECK_FALSE(serves(*one));
    CHECK(one->state().is_leader);
  }
  int answered = 0;
  int uncertain = 0; // A write that was accepted before the shortage may outlast its deadline, and run afterwards.
  for (auto& each : writes) {
    const auto refused = each.get().refused;
    answered += refused ? 0 : 1;
    uncertain += refused == refusal::uncertain ? 1 : 0;
  }
  REQUIRE(eventually([&] { return serves(*one) && one->state().full_disk_cause == disk_fault::none; }));
  one.emplace(config, std::make_shared<counter>());
  REQUIRE(eventually([&] { return serves(*one); }));
  const auto sum = std::stoi(one->submit("0").get().answer);
  CHECK(sum >= answered);
  CHECK(sum <= answered + uncertain);
}

TEST_CASE("Two nodes found their cluster after a lack of descriptors") {
  be_quiet();
  for (const std::size_t left : {0, 2, 4}) { // The two links take four.
    CAPTURE(left);
    const scratch_directory disk;
    const auto addresses = free_addresses(2);
    node one{config_of(0, addresses, disk), std::make_shared<counter>()};
    node two{config_of(1, addresses, disk), std::make_shared<counter>()};
    {
      const descriptor_shortage shortage{left};
      static_cast<void>(one.wait_for_leader(std::chrono::seconds{2})); // Only gives the founding time to fail.
    }
    CHECK(eventually([&] { return serves(two); }));
  }
}

TEST_CASE("A sharded node creates its replicas after a lack of descriptors, however far it had come") {
  for (const std::size_t left : {0, 2, 4, 5, 6, 7}) { // With few the log fails, and with more its actors do.
    CAPTURE(left);
    const scratch_directory disk;
    const auto config = lone_config(disk);
    const auto lines = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(1000);
    log_to(std::make_shared<spdlog::logger>("lines", lines));
    sharded_node one{config, {.shards = 2, .replicas = 1}, std::make_shared<counters>()};
    {
      const descriptor_shortage shortage{left};
      const auto has_tried = [](const std::string& line) { // A busy machine may let the replica be first.
        return line.find("Too many open files") != std::string::npos
            || line.find("event=replica_created") != std::string::npos;
      };
      REQUIRE(eventually([&] { return std::ranges::any_of(lines->last_formatted(), has_tried); }));
    }
    CHECK(eventually([&] { return one.submit(1, "1").get().is_answered(); }));
  }
}

TEST_CASE("A snapshot beyond ulimit -f fails, and its node serves on") {
  const scratch_directory disk;
  node one{lone_config(disk), std::make_shared<large_state>()};
  REQUIRE(eventually([&] { return serves(one); }));
  {
    const testing::resource_limit small_files{RLIMIT_FSIZE, std::size_t{32} << 20};
    CHECK_THROWS_WITH(one.snapshot(), doctest::Contains{"File too large"});
    CHECK(serves(one));
  }
  CHECK(one.snapshot() > log_index{});
}

TEST_CASE_FIXTURE(trio, "A node and a durable peer stay in their relative directories after chdir") {
  const auto before = std::filesystem::current_path();
  const auto relative = [this](const std::string& name) {
    auto made = lone_config(disk);
    made.data_directory = name;
    return made;
  };
  const caf::scoped_actor service{system};
  std::filesystem::current_path(disk / ".");
  node one{relative("node"), std::make_shared<counter>()};
  const auto peer = make(system, relative("peer"), caf::actor_cast<service_actor>(service));
  std::filesystem::current_path(before);
  REQUIRE(eventually([&] { return serves(one) && state(peer.handle()).is_leader; }));
  for (int i = 0; i < 10; ++i) {
    REQUIRE(one.submit(long_increment()).get().is_answered());
    const auto index = start(peer.handle(), long_increment()).index;
    REQUIRE(eventually([&] { return state(peer.handle()).commit >= index; }));
  }
  CHECK(one.state().missing_file.empty());
  CHECK(state(peer.handle()).missing_file.empty());
}

} // namespace troupe::embedding::shortage_test
