// What subscriptions cost the store, counted in rows and in compiled patterns.
#include "app/kv/channel_table.hpp"
#include "app/kv/command.hpp"
#include "app/kv/databases.hpp"
#include "app/store/execute.hpp"
#include "tests/server/app/kv_world.hpp"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::subscription_work_tests {

namespace {

using kv::channel_kind;
using kv::channel_table;
using changes = std::vector<std::string>;

std::string entry_of(const kv::subscriptions_id& id, const changes& all) {
  std::string entry;
  kv::append_subscriptions_head(entry, id, id.number == 1);
  for (const auto& each : all)
    kv::append_argument(entry, each);
  return entry;
}

void apply_to(channel_table& table, const kv::subscriptions_id& id, const changes& all, std::int64_t now = 0,
              unsigned level = 3) {
  REQUIRE(table.apply(entry_of(id, all).substr(1), now, nullptr, level));
}

/// Subscribes to the channels `0`, `1`, ... and to the patterns `0*`, `1*`, ...
changes numbered(int channels, int patterns) {
  changes all;
  all.reserve(static_cast<std::size_t>(channels) + static_cast<std::size_t>(patterns));
  for (int i = 0; i < channels; ++i)
    all.push_back("+c" + std::to_string(i));
  for (int i = 0; i < patterns; ++i)
    all.push_back("+p" + std::to_string(i) + '*');
  return all;
}

std::size_t rows_of(channel_table& table) {
  return table.view_of_channels().count + table.view_of_patterns().count;
}

channel_table reloaded(channel_table& table) {
  channel_table made;
  for (const auto& view : {table.view_of_channels(), table.view_of_patterns()})
    for (kv::trie_walk rows{*view.root}; const auto* each = rows.next();)
      REQUIRE(made.read_row(each->key(), each->value()));
  return made;
}

std::string publish_at(kv::databases& all, std::string_view channel) {
  std::string reply;
  const std::vector<std::string_view> words{"PUBLISH", channel, "m"};
  commands::execute(all, commands::call_header{}, words, true, reply, kv::max_answer_bytes);
  return reply;
}

int uncompiled_in(kv::databases& all) {
  int count = 0;
  static_cast<void>(all.shared().channels.subscribers_by_pattern([&](const auto& each) {
    count += each.compiled ? 0 : 1;
    return false;
  }));
  return count;
}

} // namespace

TEST_CASE("subscriptions: a change of patterns leaves the others compiled, also in a fork") {
  kv::databases all;
  auto& table = all.shared().channels;
  apply_to(table, {1, 1, 1}, numbered(0, 1000));
  CHECK(publish_at(all, "123") == ":3\r\n");
  auto fork = all.fork();
  CHECK(uncompiled_in(fork) == 0);
  apply_to(table, {1, 1, 2}, {"+p?23", "+p?2?", "-p12*", "+p1*"});
  CHECK(uncompiled_in(all) == 2);
  CHECK(publish_at(all, "123") == ":5\r\n");
  CHECK(uncompiled_in(all) == 0);
  CHECK(publish_at(fork, "123") == ":3\r\n");
}

TEST_CASE("subscriptions: those of a dropped node stop counting at once, and are removed in steps") {
  constexpr std::size_t most_at_once = 2048;
  channel_table table;
  SUBCASE("made at level 3") {
    apply_to(table, {1, 1, 1}, numbered(7000, 5000));
  }
  SUBCASE("made at level 2, and renewed") {
    apply_to(table, {1, 1, 1}, numbered(7000, 5000), 0, 2);
    apply_to(table, {1, 1, 2}, {});
  }
  apply_to(table, {2, 1, 1}, numbered(1, 1), 5000);
  const auto before = rows_of(table);
  table.expire(channel_table::lease + 1, nullptr);
  CHECK(before - rows_of(table) <= most_at_once);
  CHECK(table.patterns() == 1);
  apply_to(table, {1, 2, 1}, {"+c1"}, 7000);
  const auto check_counts = [](const channel_table& of) {
    int listed = 0;
    of.walk(channel_kind::plain, [&](std::string_view, std::uint64_t) { ++listed; });
    CHECK(listed == 2);
    CHECK(of.subscribers(channel_kind::plain, "0") == 1);
    CHECK(of.subscribers(channel_kind::plain, "1") == 1);
    CHECK(of.subscribers(channel_kind::plain, "2") == 0);
    CHECK(of.patterns() == 1);
    CHECK(of.subscribers_by_pattern([](const auto&) { return true; }) == 1);
  };
  auto copy = reloaded(table);
  for (int steps = 0; table.next_due() == 1; ++steps) {
    REQUIRE(steps < 10);
    check_counts(copy);
    const auto rows = rows_of(table);
    table.sweep();
    copy.sweep();
    CHECK(rows - rows_of(table) <= most_at_once + 1);
    CHECK(copy.state_hash() == table.state_hash());
  }
  check_counts(table);
  CHECK(rows_of(table) == 6); // Two channels, a pattern, two nodes and their sums.
}

TEST_CASE("subscriptions: below level 3, one entry removes all of a dropped node") {
  channel_table table;
  channel_table other;
  apply_to(table, {1, 1, 1}, numbered(3000, 3000), 0, 2);
  for (auto* each : {&table, &other})
    apply_to(*each, {1, 2, 1}, {"+c1"}, 0, 2);
  CHECK(table.state_hash() == other.state_hash());
}

TEST_CASE("subscriptions: a store asks for ticks until those of a restarted node are removed") {
  std::int64_t due = 0;
  kv::store store{kv::store_listeners{[&](const commands::replica_events& events) {
    for (const auto& each : events)
      if (const auto* next = std::get_if<commands::entry_due>(&each))
        due = next->unix_time;
  }}};
  const auto apply_entry = [&](const std::string& content) {
    const command entry{log_index{store.last_index() + 1}, term_number{1}, 1'000'000, content, 3};
    answer_list answers;
    REQUIRE(store.apply({&entry, 1}, answers) == 1);
    REQUIRE(answers.bytes == "+OK\r\n");
  };
  apply_entry(entry_of({1, 1, 1}, numbered(10'000, 0)));
  apply_entry(entry_of({1, 2, 1}, {}));
  int ticks = 0;
  for (; due == 1 && ticks < 10; ++ticks)
    apply_entry(testing::encoded(kv::opcode::tick, {}));
  CHECK(ticks >= 3);
  CHECK(due == 1000 + channel_table::lease);
}

} // namespace troupe::subscription_work_tests
