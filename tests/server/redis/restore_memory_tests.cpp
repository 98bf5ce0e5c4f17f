// `restore` expects the live bytes that its keys have in a store.
#include "tests/server/redis/rdb_files.hpp"

#include <random>

namespace troupe::testing::restore_memory {

/// Adds a few MB. The keys are alike, so that no key's error hides another's.
void fill_uniformly(state_machine& store, std::uint64_t seed) {
  std::mt19937_64 random{seed};
  const auto one_of = [&](const std::vector<std::size_t>& all) { return all[random() % all.size()]; };
  const auto type = seed % 6;
  const auto usual_bytes = one_of({0, 8, 50, 70, 240, 300, 520, 1100, 140'000});
  const auto rare_bytes = one_of({usual_bytes, usual_bytes, 260, 1020});
  const auto name_bytes = one_of({0, 20, 300});
  const auto elements = type == 0 ? 1 : one_of({1, 3, 100, 130, 600, 20'000});
  const bool has_deadlines = random() % 2 == 0;
  std::size_t bytes = 0;
  constexpr std::size_t enough = 1'500'000;
  for (std::size_t number = 0; bytes < enough; ++number) {
    const auto key = std::to_string(number) + std::string(name_bytes, 'k');
    for (std::size_t i = 0; i < elements && bytes < enough; ++i) {
      const auto text = std::to_string(i) + std::string(random() % 50 == 0 ? rare_bytes : usual_bytes, 'v');
      const std::vector<backup::words> adding{{"SET", key, text},
                                              {"RPUSH", key, text},
                                              {"SADD", key, text},
                                              {"HSET", key, std::to_string(i), text},
                                              {"ZADD", key, std::to_string(random() % 1000) + ".1", text},
                                              {"XADD", key, std::to_string(i + 1) + "-0", "field", text}};
      REQUIRE_FALSE(store.ask(adding[type]).starts_with('-'));
      bytes += text.size() + 20;
    }
    if (type == 3 && has_deadlines)
      REQUIRE_EQ(store.ask({"HPEXPIREAT", key, "4102444800000", "FIELDS", "1", "0"}), "*1\r\n:1\r\n");
    if (type == 5 && has_deadlines) {
      REQUIRE_EQ(store.ask({"XGROUP", "CREATE", key, "group", "0"}), "+OK\r\n");
      REQUIRE(store.ask({"XREADGROUP", "GROUP", "group", "reader", "STREAMS", key, ">"}).starts_with("*1"));
    }
    if (has_deadlines)
      REQUIRE_EQ(store.ask({"PEXPIREAT", key, std::to_string(4102444800000 + random() % 1000)}), ":1\r\n");
    bytes += key.size() + 60;
  }
}

TEST_CASE("a restore expects no more live bytes than its keys had, and hardly fewer than they get") {
  constexpr backup::key_commands::target node{.has_merge = true, .has_newer_commands = true};
  for (std::uint64_t seed = 1; seed <= 120; ++seed) {
    CAPTURE(seed);
    state_machine source{false};
    source.all().context().level = 3;
    fill_uniformly(source, seed);
    const auto file = backup_of(source.all());
    backup::rdb_reader from{file};
    backup::key_commands commands{node, 1};
    std::uint64_t expected = 0;
    bool has_parts = false;
    while (const auto key = from.next())
      expected += commands.make(from, *key, [&](const backup::words&) { has_parts = true; }).bytes;
    state_machine target{false};
    target.all().context().level = 3;
    restore_file(file, target, node);
    const auto taken = target.all().live_bytes();
    CHECK_LE(taken, source.all().live_bytes());
    CHECK_LE(expected, taken);
    CHECK_GE(expected, has_parts ? taken - taken / 100 : taken);
  }
}

} // namespace troupe::testing::restore_memory
