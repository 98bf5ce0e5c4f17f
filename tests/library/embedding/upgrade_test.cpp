// Whole nodes raise the feature level: as an embedding program does, and as the server does with `running_node`.
#include "actors/running_node.hpp"
#include "tests/support/world.hpp"

#include <fstream>
#include <random>

namespace troupe::embedding::upgrade_test {

namespace {

/// Answers each command with its feature level.
struct level_echo final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& each : commands)
      answers.add(std::to_string(each.level));
    return commands.size();
  }
  void query(std::string_view, answer_list& answers) override { answers.add({}); }
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source&) override {}
};

struct machines {
  machines() { be_quiet(); }

  /// The format that the file `identity` of node `i + 1` names.
  [[nodiscard]] char format_of(std::size_t i) const {
    std::string line;
    std::getline(std::ifstream{disk / std::to_string(i + 1) + "/identity"}, line);
    return line.empty() ? '?' : line.back();
  }

  scratch_directory disk;
  std::vector<std::string> addresses = free_addresses(2);
};

struct embedded_pair : machines {
  void start(std::size_t i, node_config config, feature_level max) {
    config.max_feature_level = max;
    nodes.at(i).reset();
    nodes.at(i) = std::make_unique<node>(config, std::make_shared<level_echo>());
  }
  void start(std::size_t i, feature_level max) { start(i, config_of(i, addresses, disk), max); }
  [[nodiscard]] bool applies_at(std::size_t i, const std::string& level) const {
    return eventually([&] { return nodes.at(i)->submit("x").get().answer == level; });
  }

  std::array<std::unique_ptr<node>, 2> nodes;
};

struct served_pair : machines {
  void start(std::size_t i, feature_level max) {
    node_options options;
    options.cluster = "troupe";
    options.self = peer_id{i + 1};
    for (std::size_t k = 0; k < addresses.size(); ++k)
      options.peers[peer_id{k + 1}] = parse_endpoint(addresses[k]).value();
    options.data_directory = disk / std::to_string(i + 1);
    options.segment_bytes = std::size_t{64} << 10;
    testing::be_patient(options.peer);
    std::random_device dice;
    options.fresh_uuid = draw_uuid(dice);
    options.max_feature_level = max;
    nodes.at(i).reset();
    nodes.at(i).emplace(system, *files, options, std::make_shared<level_echo>(), [](const node_end&) { std::abort(); });
  }

  level_outcome request_at(std::size_t i, feature_level level) {
    level_outcome reply;
    self->request(nodes.at(i)->peer(), caf::infinite, want_level{level})
        .receive([&](const level_outcome& outcome) { reply = outcome; }, [](const caf::error&) {});
    return reply;
  }

  /// Subscribes at a node, and returns all notifications up to the one of that level.
  std::vector<level_state> notifications_until(std::size_t i, feature_level level) {
    const caf::scoped_actor listener{system};
    caf::anon_send(nodes.at(i)->peer(), watch_peer{caf::actor_cast<peer_subscriber>(listener)});
    std::vector<level_state> all;
    while (all.empty() || all.back().in_force < level)
      listener->receive([&](const peer_news& news) { all.push_back(news.levels); },
                        caf::after(patience) >> [] { FAIL("the level has not come into force"); });
    return all;
  }

  std::unique_ptr<file_system> files = real_file_system();
  node_system_config config;
  caf::actor_system system{config};
  caf::scoped_actor self{system};
  std::array<std::optional<running_node>, 2> nodes;
};

} // namespace

TEST_CASE_FIXTURE(embedded_pair, "Embedded nodes keep the old formats until all of them allow level 2") {
  CHECK_THROWS_AS(start(0, highest_feature_level + 1), std::invalid_argument);
  start(0, 2);
  start(1, 1);
  REQUIRE(applies_at(0, "1"));
  CHECK(nodes[0]->state().supported_level == 2);
  CHECK(nodes[0]->state().promised_level == 1);
  CHECK(format_of(0) == '2');
  CHECK(format_of(1) == '2');

  start(1, 2);
  REQUIRE(applies_at(1, "2"));
  CHECK(eventually([&] { return nodes[0]->state().level == 2; }));
  CHECK(nodes[0]->state().promised_level == 2);
  CHECK(format_of(0) == '4');
  CHECK(format_of(1) == '4');

  CHECK_THROWS_WITH(start(1, 1), doctest::Contains("needs feature level 2, and this node supports only level 1"));
  start(1, 2);
  CHECK(eventually([&] { return nodes[1]->state().level == 2; }));
}

TEST_CASE_FIXTURE(embedded_pair, "Embedded nodes stay at level 3 until all of them allow level 4") {
  start(0, 3);
  start(1, 3);
  REQUIRE(applies_at(0, "3"));
  start(0, 4);
  REQUIRE(applies_at(0, "3"));
  CHECK(nodes[0]->state().promised_level == 3);

  start(1, 4);
  REQUIRE(applies_at(1, "4"));
  CHECK_THROWS_WITH(start(1, 3), doctest::Contains("needs feature level 4, and this node supports only level 3"));
}

TEST_CASE_FIXTURE(embedded_pair, "A new member promises the level before it joins") {
  start(0, config_of(0, {addresses[0]}, disk), 2);
  REQUIRE(applies_at(0, "2"));
  start(0, 2); // Its peers now name the new member.
  auto joiner = config_of(1, addresses, disk);
  joiner.ticket = nodes[0]->change_members({member_change::kind::add, peer_id{2}, addresses[1]}).ticket;
  start(1, joiner, 2);
  REQUIRE(eventually([&] { return nodes[0]->state().members.back().role != member_role::invited; }));
  CHECK(format_of(1) == '4');
  CHECK(applies_at(1, "2"));
}

TEST_CASE_FIXTURE(served_pair, "A new cluster of servers rises to the highest level without a request") {
  start(0, 2);
  start(1, 2);
  CHECK(notifications_until(0, 2).back() == level_state{2, {2, 2}});
}

TEST_CASE_FIXTURE(served_pair, "An upgraded cluster of servers rises on request, and can go back until then") {
  start(0, 1);
  CHECK(notifications_until(0, 1) == std::vector{level_state{1, {1, 1}}});
  start(1, 1);
  CHECK(eventually([&] { return request_at(1, 1).is_in_force; }));

  start(0, 2);
  CHECK(eventually([&] { return request_at(0, 2).why_not.starts_with("node 2 supports only feature level 1"); }));
  start(1, 2);
  start(0, 1);
  start(0, 2);
  CHECK(format_of(0) == '2');
  CHECK(format_of(1) == '2');

  CHECK(eventually([&] { return request_at(1, 2).is_in_force; }));
  CHECK(notifications_until(0, 2).back() == level_state{2, {2, 2}});
}

} // namespace troupe::embedding::upgrade_test
