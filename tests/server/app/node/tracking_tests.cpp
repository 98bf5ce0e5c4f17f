// Which clients hear what, and when: the table of a node, and one client of it.
#include "app/connection/dispatch.hpp"
#include "app/node/caching_client.hpp"
#include "app/node/tracking.hpp"
#include "app/store/store.hpp"

#include <doctest/doctest.h>

#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

using words = std::vector<std::string>;

constexpr auto home = commands::node_start{1, 77};

using kv::key_event;

/// A table and its clients, whose ids count from 1.
struct tracked_node {
  caching_client& add(tracking_mode mode = {}) {
    return clients.emplace_back(table, clients.size() + 1, std::move(mode));
  }

  /// Submits a client's request as an entry, and returns its author.
  kv::key_user submit(std::uint64_t id, std::uint64_t sequence, std::string_view name = "get") {
    return {id, clients.at(id - 1).submit(sequence, *all_commands().find(name), {}, false, 3), home.start};
  }
  void receive(const std::vector<key_event>& events) { static_cast<void>(table->receive(events, home.start)); }
  void change(const words& keys) {
    std::vector<key_event> events;
    for (const auto& each : keys)
      events.push_back({key_event::changed, {}, each});
    receive(events);
  }

  /// Returns the keys of each message that is due for a client, as `a,b`; `*` for all.
  words due(std::uint64_t id, std::uint64_t open = 0) {
    words all;
    for (const auto& message : clients.at(id - 1).order().take_due(open)) {
      auto& keys = all.emplace_back(message == all_invalidated_message ? "*" : "");
      for (auto at = message.find('$', 5); at != std::string::npos; at = message.find('$', at)) {
        at = message.find('\n', at) + 1;
        keys += (keys.empty() ? "" : ",") + message.substr(at, message.find('\r', at) - at);
      }
    }
    return all;
  }
  /// Ends the client's first operation with an answer.
  void answer(std::uint64_t id) { CHECK(clients.at(id - 1).order().end_first(false)); }

  std::shared_ptr<tracking_table> table = std::make_shared<tracking_table>();
  std::deque<caching_client> clients;
};

/// The error of CLIENT TRACKING with these words.
std::string wrong_with(std::vector<std::string_view> given, const tracking_mode* present = nullptr) {
  return read_tracking(given, present, [](std::uint64_t id) { return id == 5; }).wrong;
}

} // namespace

TEST_CASE("The first change behind a read invalidates its key, and then the key is forgotten") {
  tracked_node node;
  node.add();
  node.change({"k"});
  node.table->remember("k", 1);
  node.table->remember("k", 1);
  CHECK_EQ(node.table->items(), 1);
  node.change({"other"});
  CHECK_EQ(node.due(1), words{});
  node.change({"k", "k"});
  CHECK_EQ(node.due(1), words{"k"});
  CHECK_EQ(node.table->keys(), 0);
  CHECK_EQ(node.table->bytes(), 0);
}

TEST_CASE("An invalidation goes behind the replies of earlier entries, and before those of later ones") {
  tracked_node node;
  auto& client = node.add();
  const auto first = node.submit(1, 0);
  const auto second = node.submit(1, 1);
  node.table->remember("old", 1);
  node.receive({{key_event::changed, {}, "old"},
                {key_event::begun, first},
                {key_event::read, first, "a"},
                {key_event::changed, {}, "a"},
                {key_event::changed, {}, "b"},
                {key_event::begun, second},
                {key_event::read, second, "b"},
                {key_event::changed, {}, "b"}});
  CHECK_EQ(node.due(1, 0), words{"old"});
  node.answer(1);
  CHECK_EQ(node.due(1, 0), words{});
  CHECK_EQ(node.due(1, 1), words{"a"});
  node.answer(1);
  CHECK_EQ(node.due(1, 1), words{});
  CHECK_EQ(node.due(1, 2), words{"b"});
  CHECK_EQ(client.bytes(), 0);
}

TEST_CASE("NOLOOP skips only the changes of an operation whose reply is still to come") {
  tracked_node node;
  auto& client = node.add({.skips_own = true, .prefixes = {}});
  auto by = node.submit(1, 0, "set");
  node.table->remember("k", 1);
  words expected{"k"};
  SUBCASE("its own") {
    expected.clear();
  }
  SUBCASE("an entry of the node's earlier start") {
    ++by.start;
  }
  SUBCASE("a write that has ended as uncertain") {
    CHECK(client.order().end_first(true));
  }
  node.receive({{key_event::begun, by}, {key_event::changed, by, "k"}});
  CHECK_EQ(node.due(1, 1), expected);
  CHECK_EQ(node.table->keys(), 0);
}

TEST_CASE("Emptied databases and too many keys end what was read before") {
  tracked_node node;
  node.add();
  node.add();
  node.table->remember("a", 1);
  node.receive({{key_event::all_changed}});
  CHECK_EQ(node.due(1), words{"*"});
  CHECK_EQ(node.due(2), words{"*"});
  CHECK_EQ(node.table->keys(), 0);
  for (int i = 0; i < 100; ++i)
    node.table->remember(std::to_string(i), 1);
  node.table->limit_keys(7);
  CHECK(node.table->shrink() == tracking_table::client_list{1});
  CHECK_EQ(node.table->keys(), 7);
  CHECK_EQ(node.due(1).size(), 93);
}

TEST_CASE("Behind too much work, all keys are invalidated before and behind each reply") {
  tracked_node node;
  node.add();
  const std::string key(std::size_t{9} << 20, 'k');
  node.add({.is_broadcast = true, .prefixes = {""}});
  const auto by = node.submit(1, 0);
  node.receive({{key_event::changed, {}, key}, {key_event::begun, by}, {key_event::read, by, "a"}});
  CHECK_EQ(node.due(1, 0), words{"*"});
  node.answer(1);
  CHECK_EQ(node.due(1, 1), words{"*"});
  CHECK_EQ(node.due(2), words{"*"});
}

TEST_CASE("Clients of a prefix hear all of its keys at once, read or not") {
  tracked_node node;
  node.add({.is_broadcast = true, .prefixes = {"u:"}});
  node.add({.is_broadcast = true, .skips_own = true, .prefixes = {""}});
  node.change({"u:2", "x", "u:1", "u:2"});
  CHECK_EQ(node.due(1), words{"u:1,u:2"});
  CHECK_EQ(node.due(2), words{"u:1,u:2,x"});
  const auto by = node.submit(2, 0, "set");
  node.receive({{key_event::changed, {}, "before"},
                {key_event::begun, by},
                {key_event::changed, by, "u:2"},
                {key_event::changed, by, "k"},
                {key_event::changed, {}, "k"}});
  CHECK_EQ(node.due(1), words{"u:2"});
  CHECK_EQ(node.due(2), words{"before"});
  node.answer(2);
  CHECK_EQ(node.due(2, 1), words{"k"}); // Another one has changed it, too.
  node.clients.pop_back();
  CHECK_EQ(node.table->prefixes(), 1);
  node.change({"u:2"});
  CHECK_EQ(node.due(1), words{"u:2"});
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
  table->remember("k", 1);
  const caching_client again{table, 1, {}};
  CHECK_EQ(table->keys(), 1); // Nothing was missed meanwhile.
  table->end(1);
  CHECK(table->receive({}, home.start).empty());
  CHECK_FALSE(table->wants_changes());
  CHECK_EQ(table->keys(), 0);
}

TEST_CASE("An entry that says who wrote it is carried out as without that, and a damaged one is not") {
  auto news = std::vector<commands::replica_events>{};
  kv::store store{{[&](const auto& each) { news.push_back(each); }}};
  const auto applied = [&store](std::uint64_t index, std::string_view content) {
    auto answers = answer_list{};
    const auto one = command{log_index{index}, term_number{1}, 0, content};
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
  store.set_options({.encodings = {}, .reports_changes = true, .node = home.node},
                    [&](const auto& each) { news.push_back(each); });
  CHECK_EQ(applied(4, entry), "+OK\r\n");
  REQUIRE_EQ(news.size(), 1);
  const auto* changed = commands::find_event<commands::keys_changed>(news[0]);
  REQUIRE(changed != nullptr);
  const auto& events = *changed->changes;
  REQUIRE_EQ(events.size(), 2);
  CHECK(events[0].what == key_event::begun);
  CHECK(events[1].what == key_event::changed);
  CHECK_EQ(events[1].key, "k");
  CHECK(events[1].by == kv::key_user{5, 6, home.start});
}

TEST_CASE("CLIENT CACHING makes the next command an exception") {
  tracked_node node;
  auto& one = node.add({.is_opt_in = true, .prefixes = {}});
  auto& other = node.add({.is_opt_out = true, .prefixes = {}});
  std::uint64_t sequence = 0;
  const auto is_tracked = [&](std::uint64_t id, std::string_view name, std::size_t position = 0) {
    const auto before = node.table->keys();
    const auto by = node.submit(id, ++sequence, name);
    node.receive({{key_event::begun, by}, {key_event::read, by, std::to_string(sequence), position}});
    return node.table->keys() > before;
  };
  CHECK_FALSE(is_tracked(1, "get"));
  CHECK_EQ(one.mark_next("no"), "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  CHECK_EQ(one.mark_next("maybe"), "ERR syntax error");
  CHECK_EQ(one.mark_next("yes"), "");
  CHECK(is_tracked(1, "get"));
  one.unmark();
  const std::vector<std::string_view> mark{"client", "caching", "YES"};
  one.begin_transaction();
  one.queue(*all_commands().find("get"), {});
  one.queue(*all_commands().find(command_words{mark}), mark);
  CHECK_FALSE(is_tracked(1, "exec", 0));
  CHECK(is_tracked(1, "exec", 2));
  CHECK(is_tracked(2, "get"));
  CHECK_EQ(other.mark_next("no"), "");
  CHECK_FALSE(is_tracked(2, "get"));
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
