// The memory that `restore` expects of a file is never less than what malloc counts for its keys.
#include "app/node/process_memory.hpp"
#include "tests/redis/rdb_files.hpp"

#include <memory>
#include <random>

namespace troupe::testing::restore_memory {

/// Returns a backup of a few MB. Its keys are alike, so that no key's margin hides another's excess.
std::string uniform_backup(std::uint64_t seed) {
  std::mt19937_64 random{seed};
  const auto one_of = [&](const std::vector<std::size_t>& all) { return all[random() % all.size()]; };
  const auto type = seed % 6;
  const auto usual_bytes = one_of({0, 8, 50, 70, 240, 300, 520, 1100, 140'000});
  const auto rare_bytes = one_of({usual_bytes, usual_bytes, 260, 1020});
  const auto name_bytes = one_of({0, 20, 300});
  const auto elements = type == 0 ? 1 : one_of({1, 3, 100, 130, 600, 20'000});
  const bool has_deadlines = random() % 2 == 0;
  state_machine store{false};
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
    if (type == 5 && has_deadlines) {
      REQUIRE_EQ(store.ask({"XGROUP", "CREATE", key, "group", "0"}), "+OK\r\n");
      REQUIRE(store.ask({"XREADGROUP", "GROUP", "group", "reader", "STREAMS", key, ">"}).starts_with("*1"));
    }
    if (has_deadlines)
      REQUIRE_EQ(store.ask({"PEXPIREAT", key, std::to_string(4102444800000 + random() % 1000)}), ":1\r\n");
    bytes += key.size() + 60;
  }
  return backup_of(store.all());
}

std::uint64_t expected_bytes(const std::string& file, backup::key_commands::target node) {
  backup::rdb_reader from{file};
  backup::key_commands commands{node, 1};
  backup::row_bound deadlines;
  std::uint64_t sum = 0;
  while (const auto key = from.next()) {
    sum += commands.make(from, *key, [](const backup::words&) {}).bytes;
    if (key->deadline != 0)
      deadlines.add(backup::deadline_item_bytes(key->name.size()));
  }
  return sum + deadlines.bytes();
}

std::uint64_t bytes_of(std::unique_ptr<state_machine> store) {
  const auto before = resp::read_process_memory().used;
  store.reset();
  return before - resp::read_process_memory().used;
}

TEST_CASE("restored keys take no more memory than the restore has expected, and not far less") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    const auto file = uniform_backup(seed);
    const backup::key_commands::target node{seed / 6 % 2 == 0 ? std::size_t{32} << 20 : 5000, true};
    const auto expected = expected_bytes(file, node);
    auto store = std::make_unique<state_machine>(false);
    restore_file(file, *store, node);
    const auto taken = bytes_of(std::move(store)) - bytes_of(std::make_unique<state_machine>(false));
    CHECK_LE(taken, expected);
    if (taken > 0) // A sanitizer has an allocator of its own.
      CHECK_LE(expected, 8 * taken);
  }
}

} // namespace troupe::testing::restore_memory
