// Which clients hear what, and when: the table of a node, and one client of it.
#include "app/node/caching_client.hpp"
#include "app/node/tracking.hpp"
#include "app/store/store.hpp"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

using words = std::vector<std::string>;

constexpr auto home = commands::node_start{1, 77};

/// What the table says, as `client:keys`; `*` for all.
struct listener {
  tracking_table table;
  words told;
  tracking_table::notifier tell = [this](std::uint64_t client, const invalidation& what) {
    auto text = std::to_string(client) + ":";
    for (const auto& key : what.keys)
      text += key + (&key == &what.keys.back() ? "" : ",");
    told.push_back(text + (what.keys.empty() ? "*" : "") + (what.own ? " own " + std::to_string(*what.own) : ""));
  };

  words hears(std::uint64_t entry, words keys, std::optional<commands::author> by = {}, bool is_whole = false) {
    auto changes = commands::key_changes{};
    changes.steps.push_back({entry, by, keys.size(), is_whole});
    changes.keys = std::move(keys);
    table.invalidate(changes, home, tell);
    return std::exchange(told, {});
  }
};

/// The error of CLIENT TRACKING with these words.
std::string wrong_with(std::vector<std::string_view> given, const tracking_mode* present = nullptr) {
  return read_tracking(given, present, [](std::uint64_t id) { return id == 5; }).wrong;
}

} // namespace

TEST_CASE("The first change that a read does not see is told, and then the key is forgotten") {
  listener node;
  node.table.begin(1, false);
  node.table.remember("k", 1, {0, 10});
  CHECK_EQ(node.hears(10, {"k"}), words{});
  CHECK_EQ(node.hears(11, {"other"}), words{});
  CHECK_EQ(node.hears(12, {"k"}), words{"1:k"});
  CHECK_EQ(node.hears(13, {"k"}), words{});
  CHECK_EQ(node.table.keys(), 0);
}

TEST_CASE("A later read of the same key stands for itself") {
  listener node;
  node.table.begin(1, false);
  node.table.remember("k", 1, {0, 10});
  node.table.remember("k", 1, {1, 15});
  CHECK_EQ(node.table.items(), 1);
  CHECK_EQ(node.hears(12, {"k"}), words{"1:k"}); // The first one may have brought the old value.
  CHECK_EQ(node.hears(15, {"k"}), words{});
  CHECK_EQ(node.hears(16, {"k"}), words{"1:k"});
  CHECK_EQ(node.table.items(), 0);
}

TEST_CASE("A client's reads see its own writes before them") {
  listener node;
  const auto self = [](std::uint64_t command) { return commands::author{home, 1, command}; };
  SUBCASE("and it hears of its writes to what it has read") {
    node.table.begin(1, false);
    node.table.remember("k", 1, {3, 10});
    CHECK_EQ(node.hears(11, {"k"}, self(2)), words{});
    CHECK_EQ(node.hears(12, {"k"}, self(4)), words{"1:k own 4"});
    CHECK_EQ(node.hears(13, {"k"}), words{});
  }
  SUBCASE("but not with NOLOOP") {
    node.table.begin(1, true);
    node.table.remember("k", 1, {3, 10});
    CHECK_EQ(node.hears(11, {"k"}, self(2)), words{});
    CHECK_EQ(node.hears(12, {"k"}, self(4)), words{});
    node.table.remember("k", 1, {5, 12});
    CHECK_EQ(node.hears(13, {"k"}, commands::author{{2, 77}, 1, 9}), words{"1:k"}); // Another node's client 1.
  }
  SUBCASE("and a transaction may have read the key behind its own change") {
    node.table.begin(1, true);
    node.table.remember("k", 1, {4, 10});
    CHECK_EQ(node.hears(11, {"k"}, self(4)), words{});
    CHECK_EQ(node.hears(12, {"k"}), words{"1:k"});
  }
}

TEST_CASE("Emptied databases, a new state and too many keys end what was read before") {
  listener node;
  node.table.begin(1, false);
  node.table.begin(2, false);
  node.table.remember("a", 1, {0, 10});
  node.table.remember("b", 2, {0, 20});
  CHECK_EQ(node.hears(15, {}, {}, true), words{"1:*", "2:*"});
  CHECK_EQ(node.table.keys(), 1);
  CHECK_EQ(node.hears(21, {"a", "b"}), words{"2:b"});
  node.table.remember("a", 1, {0, 30});
  node.table.invalidate_all(node.tell);
  CHECK_EQ(std::exchange(node.told, {}), words{"1:*", "2:*"});
  CHECK_EQ(node.table.keys(), 0);
  for (int i = 0; i < 100; ++i)
    node.table.remember(std::to_string(i), 1, {0, 40});
  node.table.limit_keys(7);
  node.table.shrink(node.tell);
  CHECK_EQ(node.table.keys(), 7);
  CHECK_EQ(node.told.size(), 93);
}

TEST_CASE("Clients of a prefix hear all of its keys at once, read or not") {
  listener node;
  node.table.begin(1, false);
  node.table.add_prefix(1, "u:");
  node.table.begin(2, true);
  node.table.add_prefix(2, "");
  CHECK_EQ(node.hears(1, {"u:2", "x", "u:1", "u:2"}), words{"2:u:1,u:2,x", "1:u:1,u:2"});
  CHECK_EQ(node.hears(2, {"u:2"}, commands::author{home, 2, 8}), words{"1:u:2"});
  auto both = commands::key_changes{{"k", "k", "l"}, {}};
  both.steps = {{3, {}, 1, false}, {4, commands::author{home, 2, 9}, 2, false}};
  node.table.invalidate(both, home, node.tell);
  CHECK_EQ(std::exchange(node.told, {}), words{"2:k"}); // Another one has changed it, too.
  node.table.end(2);
  CHECK_EQ(node.table.prefixes(), 1);
  CHECK_EQ(node.hears(5, {"u:2"}), words{"1:u:2"});
}

TEST_CASE("Changes are wanted from the replica as long as a client caches") {
  const auto table = std::make_shared<tracking_table>();
  {
    const caching_client one{table, 1, {}};
    {
      const caching_client other{table, 2, {}};
      CHECK_EQ(table->clients(), 2);
    }
    CHECK(table->wants_changes());
  }
  table->remember("k", 1, {0, 10});
  const caching_client again{table, 1, {}};
  CHECK_EQ(table->keys(), 1); // Nothing was missed meanwhile.
  table->end(1);
  table->invalidate({}, home, {});
  CHECK_FALSE(table->wants_changes());
  CHECK_EQ(table->keys(), 0);
}

TEST_CASE("A client is told at once, or behind the reply that may still bring the old value") {
  const auto table = std::make_shared<tracking_table>();
  auto one = caching_client{table, 1, {}};
  const auto keys = words{"k"};
  const auto message = words{">2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n"};
  one.read(4, {"k"});
  one.read(5, {"other"});
  one.read(6, {"k"});
  SUBCASE("if its reads are answered") {
    one.invalidate({keys, 1, {}, 4}, 7);
    CHECK_EQ(one.due(7), message);
  }
  SUBCASE("if none is answered") {
    one.invalidate({keys, 1, {}, 4}, 4);
    CHECK_EQ(one.due(4), words{});
    CHECK_EQ(one.due(5), message);
    CHECK_EQ(one.due(6), words{});
    CHECK_EQ(one.due(7), message);
  }
  SUBCASE("if one is answered, and one is not") {
    one.invalidate({keys, 1, {}, 4}, 5);
    CHECK_EQ(one.due(5), message);
    CHECK_EQ(one.due(6), words{});
    CHECK_EQ(one.due(7), message);
  }
  SUBCASE("if it has changed the key itself") {
    one.invalidate({keys, 1, 7, 4}, 4);
    CHECK_EQ(one.due(7), words{});
    CHECK_EQ(one.due(8), message);
  }
  CHECK_EQ(one.due(100), words{});
}

TEST_CASE("An entry that says who wrote it is carried out as without that, and a damaged one is not") {
  auto news = std::vector<commands::replica_events>{};
  kv::store store{{[&](const auto& each) { news.push_back(each); }}};
  const auto applied = [&store](std::uint64_t index, std::string_view content) {
    auto answers = answer_list{};
    const auto one = command{log_index{index}, term_number{1}, 0, 0, content};
    static_cast<void>(store.apply({&one, 1}, answers));
    return answers.bytes;
  };
  auto entry = std::string{};
  const auto who = commands::author{home, 5, 6};
  commands::append_author(entry, who);
  CHECK_EQ(applied(1, entry.substr(0, 20)), "-ERR command could not be decoded; nothing was done\r\n");
  CHECK_EQ(applied(2, entry), "-ERR command could not be decoded; nothing was done\r\n");
  kv::append_opcode(entry, kv::opcode::set);
  kv::append_argument(entry, "k");
  kv::append_argument(entry, "v");
  CHECK_EQ(applied(3, entry), "+OK\r\n");
  for (const auto& each : std::exchange(news, {})) // Nobody wants to know.
    CHECK(commands::find_event<commands::keys_changed>(each) == nullptr);
  store.set_options({.encodings = {}, .reports_changes = true});
  CHECK_EQ(applied(4, entry), "+OK\r\n");
  REQUIRE_EQ(news.size(), 1);
  const auto* changed = commands::find_event<commands::keys_changed>(news[0]);
  REQUIRE(changed != nullptr);
  CHECK_EQ(changed->changes->keys, words{"k"});
  CHECK_EQ(changed->changes->steps.at(0).entry, 4);
  CHECK(changed->changes->steps.at(0).by == who);
  tracking_table table;
  table.begin(1, false);
  table.invalidate(*changed->changes, home, {});
  CHECK_EQ(table.applied(), 4);
}

TEST_CASE("CLIENT CACHING makes the next command an exception") {
  const auto table = std::make_shared<tracking_table>();
  auto mode = tracking_mode{};
  mode.is_opt_in = true;
  auto one = caching_client{table, 1, mode};
  one.read(0, {"a"});
  CHECK_EQ(table->keys(), 0);
  CHECK_EQ(one.mark_next("no"), "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  CHECK_EQ(one.mark_next("maybe"), "ERR syntax error");
  CHECK_EQ(one.mark_next("yes"), "");
  one.read(1, {"a"});
  CHECK_EQ(table->keys(), 1);
  one.unmark();
  one.begin_transaction();
  one.queue({"b"});
  one.queue_mark("YES");
  one.queue({"c"});
  one.execute(2);
  CHECK_EQ(table->keys(), 2);
  mode.is_opt_in = false;
  mode.is_opt_out = true;
  auto other = caching_client{table, 2, mode};
  other.read(0, {"d"});
  CHECK_EQ(other.mark_next("no"), "");
  other.read(1, {"e"});
  CHECK_EQ(table->keys(), 3);
}

TEST_CASE("What does not fit together is refused with Redis's words") {
  CHECK_EQ(wrong_with({"on"}), "");
  CHECK_EQ(wrong_with({"off", "optin", "bcast"}), "");
  CHECK_EQ(wrong_with({"maybe"}), "ERR syntax error");
  CHECK_EQ(wrong_with({"on", "prefix"}), "ERR syntax error");
  CHECK_EQ(wrong_with({"on", "redirect", "5"}), "");
  CHECK_EQ(wrong_with({"on", "redirect", "x"}), "ERR value is not an integer or out of range");
  CHECK_EQ(wrong_with({"off", "redirect", "6"}), "ERR The client ID you want redirect to does not exist");
  CHECK_EQ(wrong_with({"on", "redirect", "5", "redirect", "5"}),
           "ERR A client can only redirect to a single other client");
  CHECK_EQ(wrong_with({"on", "prefix", "a"}), "ERR PREFIX option requires BCAST mode to be enabled");
  CHECK_EQ(wrong_with({"on", "bcast", "optin"}), "ERR OPTIN and OPTOUT are not compatible with BCAST");
  CHECK_EQ(wrong_with({"on", "optout", "optin"}), "ERR You can't specify both OPTIN mode and OPTOUT mode");
  CHECK_EQ(wrong_with({"on", "bcast", "prefix", "a", "prefix", "ab"}),
           "ERR Prefix 'a' overlaps with another provided prefix 'ab'. Prefixes for a single client must not overlap.");
  auto present = tracking_mode{};
  present.is_opt_in = true;
  CHECK_EQ(wrong_with({"on", "bcast"}, &present),
           "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it "
           "with a different mode.");
  CHECK_EQ(wrong_with({"on", "optout"}, &present),
           "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it "
           "with a different mode.");
  present = {.is_broadcast = true, .prefixes = {"foo"}};
  CHECK_EQ(wrong_with({"on", "bcast", "prefix", "fo"}, &present),
           "ERR Prefix 'fo' overlaps with an existing prefix 'foo'. Prefixes for a single client must not overlap.");
}

} // namespace troupe::resp
