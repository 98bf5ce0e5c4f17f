// The trie under the store: views that stay, a checksum that follows, memory that comes back.
#include "app/kv/hash.hpp"
#include "app/kv/trie.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <new>
#include <random>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

using namespace troupe::kv;

namespace {

using contents = std::map<std::string, std::string>;

std::vector<std::pair<std::string, std::string>> walked(const trie_view& view) {
  auto found = std::vector<std::pair<std::string, std::string>>{};
  auto walk = trie_walk{*view.root};
  while (const auto* entry = walk.next())
    found.emplace_back(entry->key(), entry->value());
  return found;
}

/// What a trie of these contents has to hold, in the order it has to hold it.
std::vector<std::pair<std::string, std::string>> in_order(const contents& model) {
  auto all = std::vector<std::pair<std::string, std::string>>{model.begin(), model.end()};
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::tuple{key_hash(a.first), a.first} < std::tuple{key_hash(b.first), b.first};
  });
  return all;
}

std::uint64_t sum_of(const contents& model) {
  std::uint64_t sum = 0;
  for (const auto& [key, value] : model)
    sum += entry_hash(key_hash(key), words_sum(value), value.size());
  return sum;
}

bool shows(const trie_view& view, const contents& model) {
  return view.count == model.size() && view.state_hash == sum_of(model) && walked(view) == in_order(model);
}

trie of(const contents& model) {
  auto made = trie{};
  for (const auto& [key, value] : model)
    made.put(key, value);
  return made;
}

std::string random_value(std::mt19937& random) {
  const std::size_t sizes[] = {0, 1, 7, 8, 9, 20, 100, 1000};
  auto value = std::string(sizes[random() % 8], '\0');
  for (auto& c : value)
    c = static_cast<char>(random());
  return value;
}

/// One random change to both.
void step(std::mt19937& random, unsigned keys, trie& tested, contents& plain) {
  const auto key = "key" + std::to_string(random() % keys);
  switch (random() % 4) {
  case 0: {
    const auto was_there = plain.erase(key) == 1;
    REQUIRE_EQ(tested.erase(key), was_there);
    break;
  }
  case 1: {
    const auto suffix = random_value(random);
    plain[key] += suffix;
    tested.append(key, suffix);
    break;
  }
  default: {
    const auto value = random_value(random);
    plain[key] = value;
    tested.put(key, value);
  }
  }
}

/// Keys whose hashes agree in the highest `bits`.
std::vector<std::string> neighbours(unsigned bits, std::size_t many) {
  auto found = std::vector<std::string>{"0"};
  const auto high = [&](const std::string& key) { return key_hash(key) >> (64 - bits); };
  for (std::uint64_t i = 1; found.size() < many; ++i)
    if (const auto key = std::to_string(i); high(key) == high(found.front()))
      found.push_back(key);
  return found;
}

} // namespace

TEST_CASE("pictures of random histories stay as they were, and the trie as a plain map is") {
  for (unsigned seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    auto random = std::mt19937{seed};
    const unsigned keys = seed % 3 == 0 ? 20 : seed % 3 == 1 ? 300 : 5000;
    auto tested = trie{};
    auto plain = contents{};
    auto views = std::vector<std::pair<trie_view, contents>>{};
    for (int i = 0; i < 6000; ++i) {
      step(random, keys, tested, plain);
      if (random() % 400 == 0)
        views.emplace_back(tested.view(), plain);
      if (views.size() > 5) {
        const auto at = views.begin() + random() % 6;
        REQUIRE(shows(at->first, at->second));
        views.erase(at); // In any order, and parts of it with it.
      }
    }
    for (const auto& [view, then] : views)
      CHECK(shows(view, then));
    CHECK(shows(tested.view(), plain));
    for (const auto& [key, value] : plain)
      REQUIRE_EQ(tested.find(key).value_or("none"), value);
    CHECK_FALSE(tested.find("another key"));
  }
}

// Found by a fuzz target: the root was made in a generation that was not set yet, whatever lay there.
TEST_CASE("the first picture of a new trie stays as it was, whatever its memory held before") {
  for (std::uint32_t before = 0; before < 4; ++before) {
    CAPTURE(before);
    alignas(trie) std::uint32_t memory[sizeof(trie) / sizeof(std::uint32_t)];
    for (auto& word : memory)
      static_cast<volatile std::uint32_t&>(word) = before; // No optimizer may leave it out.
    auto* made = new (memory) trie;
    const auto empty = made->view();
    made->put("key", "value");
    CHECK(shows(empty, {}));
    std::destroy_at(made);
  }
}

TEST_CASE("a picture is read and dropped on another thread while writes go on") {
  auto random = std::mt19937{5};
  auto tested = trie{};
  auto plain = contents{};
  for (int round = 0; round < 20; ++round) {
    for (int i = 0; i < 500; ++i)
      step(random, 400, tested, plain);
    auto view = tested.view();
    auto held = false;
    auto reader = std::thread{[view = std::move(view), then = plain, &held]() mutable {
      held = shows(view, then);
      view.root.reset();
    }};
    for (int i = 0; i < 500; ++i)
      step(random, 400, tested, plain);
    reader.join();
    CHECK(held);
  }
}

TEST_CASE("a string is extended while another thread reads and drops what it had") {
  auto growing = record{0, "key", std::string_view{}};
  auto all = std::string{};
  for (generation now = 0; now < 50; ++now) {
    auto is_as_it_was = false;
    auto reader = std::thread{[holder = growing, value = growing.value(), then = all, &is_as_it_was]() mutable {
      is_as_it_was = value == then;
      holder = {};
    }};
    const auto more = std::string(1 + now % 11, static_cast<char>('a' + now % 26));
    growing.extend(now, more, now < 10 ? 0 : 1000);
    all += more;
    reader.join();
    CHECK(is_as_it_was);
    CHECK_EQ(growing.state_hash(1), record{now, "key", all}.state_hash(1));
  }
}

TEST_CASE("equal contents have equal order and checksum, whatever their histories") {
  auto random = std::mt19937{11};
  auto tested = trie{};
  auto plain = contents{};
  auto views = std::vector<trie_view>{};
  for (int round = 0; round < 50; ++round) {
    for (int i = 0; i < 200; ++i)
      step(random, 300, tested, plain);
    auto straight = of(plain);
    auto backwards = trie{};
    for (auto at = plain.rbegin(); at != plain.rend(); ++at)
      backwards.put(at->first, at->second);
    CHECK_EQ(tested.state_hash(), straight.state_hash());
    CHECK_EQ(tested.state_hash(), backwards.state_hash());
    CHECK_EQ(walked(tested.view()), walked(straight.view()));
    CHECK_EQ(count_nodes(*tested.view().root), count_nodes(*straight.view().root));
    CHECK_EQ(walked(tested.view()), walked(backwards.view()));
    if (round % 2 == 0)
      views.push_back(tested.view());
  }
  for (const auto& [key, value] : plain)
    tested.erase(key);
  CHECK_EQ(tested.state_hash(), trie{}.state_hash());
  CHECK_EQ(tested.size(), 0);
}

TEST_CASE("a difference anywhere is a difference of the checksum") {
  auto random = std::mt19937{3};
  auto plain = contents{};
  for (int i = 0; i < 40; ++i)
    plain["key" + std::to_string(i)] = random_value(random);
  plain[""] = "of the empty key";
  plain["empty"] = "";
  const auto hash = of(plain).state_hash();
  auto seen = std::vector<std::uint64_t>{hash};
  const auto differs = [&](const contents& other) { seen.push_back(of(other).state_hash()); };

  for (const auto& [key, value] : plain) {
    auto other = plain;
    other.erase(key);
    differs(other);
    other[key + "'"] = value;
    differs(other);
    for (std::size_t bit = 0; bit < value.size() * 8; bit += 1 + bit / 64) {
      other = plain;
      other[key][bit / 8] = static_cast<char>(other[key][bit / 8] ^ 1 << bit % 8);
      differs(other);
    }
    other = plain;
    other[key] += '\0'; // What words are padded with is not what they hold.
    differs(other);
  }
  auto swapped = plain;
  swapped["key0"] = "one value";
  swapped["key1"] = "and another";
  differs(swapped);
  std::swap(swapped["key0"], swapped["key1"]);
  differs(swapped);
  swapped["key0"] = "12345678abcdefgh"; // Words that change places.
  differs(swapped);
  swapped["key0"] = "abcdefgh12345678";
  differs(swapped);
  std::sort(seen.begin(), seen.end());
  CHECK(std::adjacent_find(seen.begin(), seen.end()) == seen.end());
}

TEST_CASE("keys that lie close together make long paths, which fold again when they go") {
  const auto keys = neighbours(16, 60);
  auto tested = trie{};
  auto plain = contents{};
  for (int i = 0; i < 1000; ++i) {
    plain["other" + std::to_string(i)] = "v";
    tested.put("other" + std::to_string(i), "v");
  }
  const auto before = tested.view();
  const auto held_before = plain;
  for (const auto& key : keys) {
    plain[key] = key;
    tested.put(key, key);
    REQUIRE(shows(tested.view(), plain));
  }
  const auto full = tested.view();
  const auto held_full = plain;
  for (const auto& key : keys) {
    plain.erase(key);
    REQUIRE(tested.erase(key));
    REQUIRE_FALSE(tested.erase(key));
    REQUIRE(shows(tested.view(), plain));
  }
  CHECK(shows(before, held_before));
  CHECK(shows(full, held_full));
}

TEST_CASE("the shape follows from the contents alone, on long paths, too") {
  const auto keys = neighbours(16, 60);
  auto close = contents{};
  for (std::size_t i = 0; i < 33; ++i)
    close[keys[i]] = "v";
  const auto alone = count_nodes(*of(close).view().root);
  CHECK_GT(alone, 5); // One too many for a leaf, and three bits a level: an inner node on each of the first five.
  for (const auto& key : keys)
    close[key] = "v";
  auto tested = of(close);
  const auto path = count_nodes(*tested.view().root);
  auto others = contents{};
  for (int i = 0; i < 1000; ++i)
    others["other" + std::to_string(i)] = "v";
  for (const auto& [key, value] : others)
    tested.put(key, value);
  CHECK_GT(count_nodes(*tested.view().root), path);
  for (const auto& [key, value] : others)
    tested.erase(key); // Beside the path nothing stays, not even an empty leaf.
  CHECK_EQ(count_nodes(*tested.view().root), path);
}

TEST_CASE("any number of keys may have the same hash, or hashes that differ in the last bits alone") {
  for (const std::uint64_t different : {0, 1, 7, 63}) {
    CAPTURE(different);
    auto tested = trie{};
    auto plain = std::map<std::pair<std::uint64_t, std::string>, std::string>{};
    const auto is_same = [&](const trie_view& view, const auto& wanted) {
      auto walk = trie_walk{*view.root};
      const auto holds = std::all_of(wanted.begin(), wanted.end(), [&](const auto& each) {
        const auto* entry = walk.next();
        return entry != nullptr && entry->key() == each.first.second && entry->value() == each.second;
      });
      return holds && walk.next() == nullptr;
    };
    for (std::uint64_t i = 0; i < 200; ++i) {
      const auto hash = ~std::uint64_t{0} - (i & different);
      tested.put(std::to_string(i), hash, "v");
      plain[{hash, std::to_string(i)}] = "v";
    }
    const auto full = tested.view();
    const auto held = plain;
    while (!plain.empty()) {
      const auto gone = std::next(plain.begin(), static_cast<std::ptrdiff_t>(plain.size() / 2));
      REQUIRE(tested.erase(gone->first.second, gone->first.first));
      plain.erase(gone);
      REQUIRE(tested.size() == plain.size());
      REQUIRE(is_same(tested.view(), plain));
    }
    CHECK(is_same(full, held));
    CHECK_EQ(count_nodes(*tested.view().root), 1);
  }
}

TEST_CASE("a key whose large value is gone lets go of its memory") {
  auto tested = trie{};
  tested.put("k", std::string(100000, 'v'));
  const auto large = tested.find("k")->data();
  tested.put("k", std::string(90000, 'v'));
  CHECK_EQ(tested.find("k")->data(), large);
  tested.put("k", "small");
  CHECK_NE(tested.find("k")->data(), large);
}

TEST_CASE("memory comes back: nodes when keys go, what a picture alone shows when it goes") {
  auto random = std::mt19937{17};
  auto plain = contents{};
  for (int i = 0; i < 20000; ++i)
    plain["key" + std::to_string(i)] = "v";
  auto tested = of(plain);
  const auto full = count_nodes(*tested.view().root);
  auto view = tested.view();
  const std::weak_ptr<const trie_node> old_root = view.root;
  for (auto at = plain.begin(); at != plain.end();) {
    if (random() % 100 != 0) {
      REQUIRE(tested.erase(at->first));
      at = plain.erase(at);
    } else
      ++at;
  }
  CHECK_EQ(count_nodes(*view.root), full);
  CHECK_EQ(count_nodes(*tested.view().root), count_nodes(*of(plain).view().root));
  CHECK_LT(count_nodes(*tested.view().root), full / 50);
  view.root.reset();
  CHECK(old_root.expired());
  plain.clear();
  for (int i = 0; i < 20000; ++i)
    tested.erase("key" + std::to_string(i));
  CHECK_EQ(count_nodes(*tested.view().root), 1);
  CHECK(shows(tested.view(), plain));
}

TEST_CASE("between two pictures a part is copied once, and only what is written to") {
  auto plain = contents{};
  for (int i = 0; i < 5000; ++i)
    plain["key" + std::to_string(i)] = "v";
  auto tested = of(plain);
  const auto view = tested.view();
  // Where a value lies tells whether it was copied.
  const auto place = [&](const std::string& key) { return tested.find(key)->data(); };
  const auto shown = place("key1");
  const auto untouched = place("key2");
  CHECK_FALSE(tested.erase("none"));
  CHECK_EQ(tested.view().root, view.root);
  tested.put("key1", "w");
  const auto copied = place("key1");
  CHECK_NE(copied, shown);
  tested.put("key1", "x");
  CHECK_EQ(place("key1"), copied);
  CHECK_EQ(place("key2"), untouched);
  CHECK(shows(view, plain));
}

TEST_CASE("a value grows by appending, within a picture's time and across pictures") {
  auto tested = trie{};
  auto plain = std::string{};
  auto views = std::vector<std::pair<trie_view, contents>>{};
  for (int i = 0; i < 3000; ++i) {
    const auto suffix = std::string(static_cast<std::size_t>(i * 7 % 13), static_cast<char>('a' + i % 26));
    plain += suffix;
    tested.append("k", suffix);
    if (i % 500 == 0)
      views.emplace_back(tested.view(), contents{{"k", plain}});
  }
  CHECK_EQ(tested.find("k").value_or(""), plain);
  CHECK_EQ(tested.state_hash(), sum_of({{"k", plain}}));
  for (const auto& [view, then] : views)
    CHECK(shows(view, then));
}

TEST_CASE("a value is written over in part, within it and behind its end, and pictures stay") {
  auto tested = trie{};
  auto plain = std::string{};
  auto views = std::vector<std::pair<trie_view, contents>>{};
  for (std::size_t i = 0; i < 3000; ++i) {
    const auto part = std::string(1 + i * 7 % 21, static_cast<char>('a' + i % 26));
    const auto at = i * 7919 % (plain.size() + 11);
    plain.resize(std::max(plain.size(), at + part.size()));
    plain.replace(at, part.size(), part);
    tested.write("k", key_hash("k"), at, part);
    CHECK_EQ(tested.state_hash(), sum_of({{"k", plain}}));
    if (i % 500 == 0)
      views.emplace_back(tested.view(), contents{{"k", plain}});
  }
  CHECK_EQ(tested.find("k").value_or(""), plain);
  for (const auto& [view, then] : views)
    CHECK(shows(view, then));
}

TEST_CASE("SipHash is SipHash") {
  auto bytes = std::string{};
  for (char c = 0; c < 15; ++c)
    bytes += c;
  // From the paper's appendix, and what other implementations give.
  CHECK_EQ(sip_hash<2, 4>(bytes, 0x0706050403020100, 0x0f0e0d0c0b0a0908), 0xa129ca6149be45e5);
  CHECK_EQ(sip_hash<1, 3>("", 0x0706050403020100, 0x0f0e0d0c0b0a0908), 0xabac0158050fc4dc);
}

TEST_CASE("the hashes never change: snapshots and replicas of all versions agree by them") {
  CHECK_EQ(key_hash(""), 2634034264162258381u);
  CHECK_EQ(key_hash("key:000000000001"), 8905944448809575484u);
  CHECK_EQ(words_sum("a value of some length"), 4667652169802945972u);
  CHECK_EQ(of({{"a", "1"}, {"b", "2"}, {"c", ""}}).state_hash(), 5110394465947761706u);
}
