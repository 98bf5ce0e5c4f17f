// The cursors of the four scans, as clients hand them back.
#include "app/kv/cursor.hpp"
#include "app/kv/hash.hpp"
#include "tests/server/app/waiting_room.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <vector>

namespace troupe::resp::cursor_tests {

namespace {

constexpr std::uint64_t most_short_cursor = 0x7fff'ffff;
constexpr int names = 300;

std::string numbered_name(int number) {
  return 'n' + std::to_string(number);
}

/// What a client sends around a scan.
struct wrapping {
  std::string before;
  std::string behind;
};

wrapping once(int number) {
  return {"TROUPE.ONCE 0123456789abcdef 600000 " + std::to_string(number) + ' ', ""};
}

struct scanner : waiting_room {
  scanner() { core.node().level = 2; }

  /// Makes `name` a key, a field and a member.
  void add(const std::string& name) {
    does(client,
         "SET " + name + " 1\r\nHSET h " + name + ' ' + std::string(65, 'v') + "\r\nSADD s " + name + "\r\nZADD z 1 "
             + name + "\r\n");
  }
  void add_numbered() {
    for (int i = 0; i < names; ++i)
      add(numbered_name(i));
  }

  /// Adds a page's names to `seen`, and returns its cursor.
  std::uint64_t page(const std::string& command, std::uint64_t cursor, const wrapping& within = {}) {
    const auto line = command + ' ' + std::to_string(cursor) + " COUNT " + std::to_string(count) + "\r\n";
    std::istringstream reply{does(client, within.before + line + within.behind)};
    std::vector<std::string> texts;
    for (std::string word; reply >> word;)
      if (word.find_first_of("*$+") != 0)
        texts.push_back(word);
    for (const auto& each : texts)
      if (each.find('n') != std::string::npos)
        CHECK_MESSAGE(seen.insert(each).second, each);
    return std::stoull(texts.at(0));
  }

  /// Scans to the end, and returns how many names have come since the last end.
  std::size_t finish(const std::string& command, std::uint64_t cursor = 0, const wrapping& within = {}) {
    int pages = 0;
    do {
      cursor = page(command, cursor, within);
      REQUIRE(cursor <= most_short_cursor);
      REQUIRE(++pages < names);
    } while (cursor != 0);
    CHECK(pages > 1);
    const auto found = seen.size();
    seen.clear();
    return found;
  }

  std::uint64_t client = client_comes();
  int count = 20;
  std::set<std::string> seen;
};

} // namespace

TEST_IN_BOTH_MODES("cursors: they fit 31 bits at each level, also in transactions and behind writes") {
  scanner node;
  node.add_numbered();
  const wrapping queued{"MULTI\r\n", "EXEC\r\n"};
  for (const unsigned level : {2U, 3U}) {
    node.core.node().level = level;
    for (const auto* each : {"SCAN", "HSCAN h", "SSCAN s", "ZSCAN z"}) {
      CHECK(node.finish(each) == names);
      CHECK(node.finish(each, 0, {"SET n0 1\r\n", ""}) == names);
    }
    for (const auto* each : {"HSCAN h", "SSCAN s", "ZSCAN z"})
      CHECK(node.finish(each, 0, queued) == names);
    if (!sharded_mode::is_on)
      CHECK(node.finish("SCAN", 0, queued) == names);
  }
}

TEST_IN_BOTH_MODES("cursors: a scan from release 0.3 keeps long ones until level 3, and misses nothing") {
  scanner node;
  node.add_numbered();
  constexpr auto before_all_names = most_short_cursor + 1;
  for (const auto* each : {"SCAN", "HSCAN h", "SSCAN s", "ZSCAN z"}) {
    node.core.node().level = 2;
    node.add("n0"); // A store gets its level with an entry.
    const auto cursor = node.page(each, node.page(each, before_all_names));
    REQUIRE(cursor > most_short_cursor);
    node.core.node().level = 3;
    node.add("n0");
    CHECK(node.finish(each, cursor) == names);
  }
}

TEST_IN_BOTH_MODES("cursors: below level 3, a stored reply has those of release 0.3") {
  scanner node;
  node.add_numbered();
  std::vector<std::uint64_t> hashes;
  hashes.reserve(names);
  for (int i = 0; i < names; ++i)
    hashes.push_back(kv::key_hash(numbered_name(i)));
  std::ranges::sort(hashes);
  const auto first_page = [&](std::uint64_t cursor, const wrapping& within) {
    node.seen.clear();
    return node.page("SSCAN s", cursor, within);
  };
  const auto halfway = hashes[20] - (hashes[20] - hashes[19]) / 2;
  const auto prefix = hashes[20] >> (64 - kv::cursor_prefix_bits);
  CHECK(first_page(0, once(1)) == halfway);
  CHECK(first_page(prefix, once(2)) == halfway);
  CHECK(first_page(0, {"MULTI\r\n", once(3).before + "EXEC\r\n"}) == halfway);
  CHECK(first_page(0, {}) == prefix);
  node.core.node().level = 3;
  CHECK(first_page(0, once(4)) == prefix);
}

TEST_IN_BOTH_MODES("cursors: names whose hashes share a prefix come in one page") {
  scanner node;
  node.core.node().level = 3;
  node.count = 1;
  node.does(node.client, "SADD s " + std::string(65, 'x') + "\r\n"); // The set is large.
  std::map<std::uint64_t, std::string> by_prefix;
  std::set<std::string> sharing;
  for (int i = 0; sharing.size() < 10; ++i) {
    const auto name = "{t}" + numbered_name(i);
    if (const auto [at, is_new] = by_prefix.emplace(kv::key_hash(name) >> (64 - kv::cursor_prefix_bits), name); !is_new)
      sharing.insert({name, at->second});
  }
  for (const auto& each : sharing)
    node.add(each);
  for (const auto* each : {"SCAN", "HSCAN h", "SSCAN s"})
    CHECK(node.finish(each) == sharing.size());
}

} // namespace troupe::resp::cursor_tests
