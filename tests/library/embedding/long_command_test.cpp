// A state machine that computes for longer than an election timeout.
#include "tests/support/world.hpp"
#include "troupe/node.hpp"

#include <algorithm>
#include <future>
#include <memory>
#include <thread>
#include <vector>

using namespace troupe;
using namespace troupe::embedding;
using namespace std::chrono_literals;

namespace {

/// Answers each command, but "long" only after two election timeouts.
class slow_machine final : public state_machine {
public:
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    thread = std::this_thread::get_id();
    for (const auto& each : commands) {
      if (each.content == "long")
        std::this_thread::sleep_for(2 * testing::long_election_timeout_max); // As long as it would compute.
      answers.add(each.content);
    }
    return commands.size();
  }
  void query(std::string_view content, answer_list& answers) override { answers.add(content); }
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source& chunks) override { static_cast<void>(read_all(chunks)); }

  std::thread::id thread; ///< That applied last.
};

} // namespace

TEST_CASE("A command that takes two election timeouts deposes no leader, and what comes behind it waits") {
  auto applier = applier_mode::loop;
  SUBCASE("on the loop") {}
  SUBCASE("on a thread of its own") {
    applier = applier_mode::thread;
  }
  be_quiet();
  scratch_directory disk;
  const auto addresses = free_addresses(3);
  std::vector<std::unique_ptr<node>> nodes;
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    auto config = config_of(i, addresses, disk);
    config.applier = applier;
    nodes.push_back(std::make_unique<node>(config, std::make_shared<slow_machine>()));
  }
  for (const auto& each : nodes) // A quorum answers before the third node knows the leader.
    REQUIRE(eventually([&] { return each->submit("first").get().is_answered(); }));
  const auto before = nodes[0]->state();
  auto computed = nodes[0]->submit("long");
  auto behind = nodes[1]->submit("short");
  // Who is asked goes on, also while the state machine does not.
  std::size_t asked = 0;
  for (; computed.wait_for(10ms) != std::future_status::ready; ++asked)
    for (const auto& each : nodes)
      CHECK(each->state().term == before.term);
  CHECK(asked > 20);
  CHECK(computed.get().answer == "long");
  CHECK(behind.get().answer == "short");
  for (const auto& each : nodes) {
    const auto now = each->state();
    CHECK(now.leader == before.leader);
    CHECK(now.term == before.term);
    CHECK(now.longest_leader_silence < testing::long_election_timeout_max);
  }
}

TEST_CASE("While the state machine hangs, commands and reads end by their deadline, and later ones are answered") {
  struct hanging_machine final : state_machine {
    std::size_t apply(std::span<const command> commands, answer_list& answers) override {
      if (commands.front().content == "hang") {
        has_begun.set_value();
        may_end.get_future().wait();
      }
      answers.add(commands.front().content);
      return 1;
    }
    void query(std::string_view, answer_list& answers) override { answers.add(std::to_string(++queries)); }
    std::unique_ptr<state_view> save() override { return view_of({}); }
    void load(chunk_source&) override {}

    int queries = 0;
    std::promise<void> has_begun;
    std::promise<void> may_end;
  };
  be_quiet();
  scratch_directory disk;
  auto config = config_of(0, free_addresses(1), disk);
  config.options = {};
  config.options.client_deadline = 2s;
  SUBCASE("without a session") {}
  SUBCASE("with a session") {
    config.max_feature_level = highest_feature_level;
  }
  const auto machine = std::make_shared<hanging_machine>();
  node one{config, machine};
  REQUIRE(eventually([&] { return one.submit("first").get().is_answered(); }));
  auto hanging = one.submit("hang");
  machine->has_begun.get_future().wait();
  auto behind = one.submit("behind");
  auto read = one.read("");
  const auto refusal_of = [](std::future<outcome>& each) {
    return each.wait_for(patience) == std::future_status::ready ? each.get().refused : std::nullopt;
  };
  CHECK(refusal_of(hanging) == refusal::uncertain);
  CHECK(refusal_of(behind) == refusal::uncertain);
  CHECK(refusal_of(read) == refusal::not_ready);
  auto last = one.submit("last"); // Until this has ended, the read is overdue for the applier too.
  CHECK(refusal_of(last) == refusal::uncertain);
  machine->may_end.set_value();
  CHECK(eventually([&] { return one.submit("later").get().answer == "later"; }));
  CHECK(one.read("").get().answer == "1"); // The overdue read has not run.
}

TEST_CASE("An import gets all its answers, though its commands suddenly cost far more than those before") {
  struct costly_machine final : state_machine {
    std::size_t apply(std::span<const command> commands, answer_list& answers) override {
      for (const auto& each : commands) {
        if (each.content == "costly")
          std::this_thread::sleep_for(25ms); // As long as it would compute.
        answers.add(each.content);
      }
      return commands.size();
    }
    void query(std::string_view, answer_list& answers) override { answers.add({}); }
    std::unique_ptr<state_view> save() override { return view_of({}); }
    void load(chunk_source&) override {}
  };
  be_quiet();
  scratch_directory disk;
  auto config = config_of(0, free_addresses(1), disk);
  config.options = {};
  config.options.client_deadline = 3s; // One call of 256 commands takes twice as long.
  SUBCASE("without a session") {}
  SUBCASE("with a session") {
    config.max_feature_level = highest_feature_level;
  }
  node one{config, std::make_shared<costly_machine>()};
  REQUIRE(eventually([&] { return one.submit("first").get().is_answered(); }));
  std::vector<std::string> commands(2000, "quick");
  commands.resize(2400, "costly");
  CHECK(std::ranges::count_if(one.submit_all(commands).get(), &outcome::is_answered) == 2400);
}

TEST_CASE("With a thread of its own the state machine is not called where callbacks are") {
  be_quiet();
  scratch_directory disk;
  auto config = config_of(0, free_addresses(1), disk);
  config.applier = applier_mode::thread;
  const auto machine = std::make_shared<slow_machine>();
  std::promise<std::thread::id> called_back;
  node one{config, machine};
  REQUIRE(eventually([&] { return one.submit("first").get().is_answered(); }));
  one.read("", [&](const outcome&) { called_back.set_value(std::this_thread::get_id()); });
  CHECK((called_back.get_future().get() != machine->thread));
}
