// What a program gets that names no feature level and no clock, and how a cluster of one grows.
#include "messages/log_offsets.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "troupe/agenda.hpp"

#include <filesystem>

namespace troupe::library::defaults_test {

using doctest::Contains;

/// A command is a number of milliseconds, for which it takes a lease. Its answer is its time.
struct lease final : state_machine {
  explicit lease(program_version known = 1) : known{known} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    const auto& next = commands.front();
    if (!next.is_timer)
      plans.set_timer("lease", next.leader_time + 1000 * std::stoll(std::string{next.content}), "over");
    answers.add(std::to_string(next.leader_time));
    return 1;
  }
  void query(std::string_view, answer_list& answers) override { answers.add(plans.timers().empty() ? "free" : "held"); }
  std::unique_ptr<state_view> save() override { return view_of("-"); }
  void load(chunk_source& chunks) override { static_cast<void>(read_all(chunks)); }
  agenda* effects_and_timers() override { return &plans; }
  [[nodiscard]] program_version highest_program_version() const override { return known; }

  program_version known;
  agenda plans;
};

struct lease_nodes : nodes_of<> {
  explicit lease_nodes(std::size_t count = 1) : nodes_of{count} {
    adjust = [this](node_config& config) {
      config.max_feature_level = level;
      config.max_program_version = most_version;
      config.options.wall_clock = clock;
    };
  }

  void start_all(program_version known = 1) {
    for (std::size_t i = 0; i < nodes.size(); ++i)
      start(i, std::make_shared<lease>(known));
  }
  void stop_all() { std::ranges::fill(nodes, nullptr); }
  /// Returns the command's time.
  std::int64_t take(std::chrono::milliseconds span = 1h) {
    outcome result;
    REQUIRE(eventually([&] { return (result = (*this)[0].submit(std::to_string(span.count())).get()).is_answered(); }));
    return std::stoll(result.answer);
  }
  std::string read() {
    outcome result;
    REQUIRE(eventually([&] { return (result = (*this)[0].read("").get()).is_answered(); }));
    return result.answer;
  }
  bool reaches(feature_level wanted) {
    return eventually([&] { return take(), nodes[0]->state().level == wanted; });
  }
  /// Returns the highest promise of any node, once all have served. A node promises as soon as it meets the others.
  feature_level promised() {
    feature_level highest = 0;
    for (auto& each : nodes) {
      REQUIRE(eventually([&] { return each->submit("3600000").get().is_answered(); }));
      highest = std::max(highest, each->state().promised_level);
    }
    return highest;
  }
  /// Founds the cluster as a `node` of release 0.8 did: at level 1, and with a log time that begins near 0.
  void found_with_elapsed_time() {
    level = 1;
    clock = [began = system_time() - 1] { return system_time() - began; };
    start_all();
    REQUIRE(take() < 1h / 1us);
    stop_all();
    level = 0;
    clock = {};
  }

  feature_level level = node_config{}.max_feature_level;
  program_version most_version = node_config{}.max_program_version;
  std::function<std::int64_t()> clock;
};

/// Lets time pass that the product measures.
void wait_until(std::int64_t time) {
  REQUIRE(eventually([&] { return system_time() > time; }));
}

// -- the feature level -----------------------------------------------------------------------------------------------

TEST_CASE("A new cluster takes the highest level, unless the program names one") {
  lease_nodes three{3};
  SUBCASE("unnamed") {
    three.start_all();
    CHECK(three.reaches(highest_feature_level));
  }
  SUBCASE("named at one host") {
    three.start(0, std::make_shared<lease>());
    three.start(1, std::make_shared<lease>());
    three.level = 1;
    three.start(2, std::make_shared<lease>());
    CHECK(three.promised() == 1);
    three.level = 0;
    three.start(2, std::make_shared<lease>());
    CHECK(three.promised() == 1);
  }
}

TEST_CASE("A cluster whose hosts restart before its first election is still new") {
  lease_nodes two{2};
  const auto usual = two.adjust;
  two.adjust = [](node_config& config) {
    config.max_feature_level = 1; // So the hosts stop between their founding and their promise.
    config.options.times.election_timeout_min = 1h;
    config.options.times.election_timeout_max = 2h;
  };
  two.start_all();
  REQUIRE(eventually([&] { return two[0].state().waits_for.empty() && two[1].state().waits_for.empty(); }));
  const bool has_term = two[0].state().term > term_number{} || two[1].state().term > term_number{};
  two.stop_all();
  two.adjust = usual;
  two.start_all();
  REQUIRE_FALSE(has_term);
  CHECK(two.reaches(highest_feature_level));
}

TEST_CASE("An existing cluster keeps its level through a restart, a new member and a restore") {
  lease_nodes old{2};
  SUBCASE("level 1") {
    old.level = 1;
  }
  SUBCASE("level 4") {
    old.level = 4;
  }
  old.start_all();
  const auto own = old.level;
  REQUIRE(old.reaches(own));
  old.level = 0;
  old.start_all();
  CHECK(old.promised() == own);

  old.addresses.push_back(free_addresses(1).front());
  const auto ticket = old[0].change_members({member_change::kind::add, peer_id{3}, old.addresses[2]}).ticket;
  REQUIRE_FALSE(ticket.empty());
  old.adjust = [&](node_config& config) { config.ticket = ticket; };
  old.nodes.emplace_back();
  old.start(2, std::make_shared<lease>());
  CHECK(old.promised() == own);

  old[0].backup(old.disk / "backup");
  lease_nodes restored;
  node::restore(old.disk / "backup", {{peer_id{1}, restored.disk / "1"}});
  restored.start_all();
  CHECK(restored.promised() == own);
  restored.level = highest_feature_level;
  restored.start_all();
  CHECK(restored.reaches(highest_feature_level));
}

TEST_CASE("An existing cluster rises to the level that its program needs, and no further") {
  lease_nodes one;
  one.found_with_elapsed_time();
  SUBCASE("read leases") {
    one.adjust = [](node_config& config) { config.options.times.read_lease = 20ms; };
    one.start_all();
    CHECK(one.reaches(2));
  }
  SUBCASE("a version") {
    one.start_all(2);
    CHECK(one.reaches(3));
    CHECK(eventually([&] { return one[0].state().version == 2; }));
  }
}

TEST_CASE("One host that holds the version back holds the level back, so the former program still starts") {
  lease_nodes three{3};
  three.level = 2;
  three.start_all();
  REQUIRE(three.reaches(2));
  three.level = 6;
  for (std::size_t i = 0; i < 3; ++i) {
    three.most_version = i == 1 ? 1 : 2;
    three.start(i, std::make_shared<lease>(2));
  }
  CHECK(three.promised() == 2);
  three.level = 2;
  three.start(0, std::make_shared<lease>());
  CHECK(three.read() == "held");

  three.level = 6;
  three.start_all(2);
  CHECK(three.reaches(6));
}

TEST_CASE("A cluster that is held back from its first start takes the highest level, and gets new members") {
  lease_nodes all{2};
  all.most_version = 1;
  all.start_all(2);
  REQUIRE(all.reaches(highest_feature_level));
  all.start_all(2);
  all.addresses.push_back(free_addresses(1).front());
  std::string ticket;
  REQUIRE(eventually([&] {
    ticket = all[0].change_members({member_change::kind::add, peer_id{3}, all.addresses[2]}).ticket;
    return !ticket.empty();
  }));
  all.adjust = [&](node_config& config) { config.ticket = ticket, config.max_program_version = 1; };
  all.nodes.emplace_back();
  all.start(2, std::make_shared<lease>(2));
  CHECK(all.promised() == highest_feature_level);
  CHECK(all[2].state().version == 1);
}

// -- the clock -------------------------------------------------------------------------------------------------------

TEST_CASE("A new cluster's lease ends by the wall clock, also while no node runs") {
  lease_nodes one;
  SUBCASE("at the highest level") {}
  SUBCASE("at level 1") {
    one.level = 1;
  }
  one.start_all();
  const auto before = system_time();
  const auto taken = one.take(3s);
  CHECK(taken > before - 1s / 1us);
  one.stop_all();
  wait_until(taken + 3s / 1us);
  one.start_all();
  CHECK(one.read() == "free");
}

TEST_CASE("An existing cluster's time does not jump, and follows the wall clock from level 7 on") {
  lease_nodes two{2};
  two.found_with_elapsed_time();
  two.start_all();
  CHECK(two.read() == "held");
  CHECK(two.take() < 1h / 1us);
  CHECK_FALSE(two[two.leader()].state().machine_time);

  two.level = 7;
  two.start_all();
  REQUIRE(eventually([&] { return two[0].state().machine_time && two[1].state().machine_time; }));
  CHECK(two.read() == "held");
  const auto earliest = system_time();
  const auto taken = two.take();
  const auto latest = system_time();
  CHECK(taken < 1h / 1us);

  SUBCASE("from the log") {}
  SUBCASE("from a snapshot") {
    two[0].snapshot();
    two[1].snapshot();
  }
  SUBCASE("with a clock that the program names") {
    two.clock = system_time;
  }
  two.stop_all();
  wait_until(latest + 3s / 1us);
  two.start_all();
  const auto again_earliest = system_time();
  const auto passed = two.take() - taken;
  CHECK(passed > again_earliest - latest - 1s / 1us);
  CHECK(passed < system_time() - earliest + 1s / 1us);
}

// -- growing ---------------------------------------------------------------------------------------------------------

TEST_CASE("A cluster of one grows only once its peers name another node") {
  lease_nodes all;
  all.start_all();
  all.take();
  all.addresses.push_back(free_addresses(1).front());
  const member_change add{member_change::kind::add, peer_id{2}, all.addresses[1]};
  const auto refused = all[0].change_members(add);
  CHECK(refused.what == change_result::kind::not_done);
  CHECK(refused.why.c_str()
        == Contains(("config.peers 1=" + all.addresses[0] + ",2=" + all.addresses[1] + ' ').c_str()));
  CHECK(all[0].state().members.size() == 1);

  all.start_all();
  const auto ticket = all[0].change_members(add).ticket;
  REQUIRE_FALSE(ticket.empty());
  all.adjust = [&](node_config& config) { config.ticket = ticket; };
  all.nodes.emplace_back();
  all.start(1, std::make_shared<lease>());
  REQUIRE(eventually([&] { return all[0].state().members.back().role == member_role::voter; }));

  // A cluster that has grown with the short list is not refused.
  all.adjust = [](node_config& config) { config.peers.erase(peer_id{2}); };
  all.start(0, std::make_shared<lease>());
  const member_change third{member_change::kind::add, peer_id{3}, free_addresses(1).front()};
  CHECK(eventually([&] { return !all[0].change_members(third).ticket.empty(); }));
}

} // namespace troupe::library::defaults_test
