// Lists, hashes, sets and sorted sets against the standard library's, with random histories; their checksums follow
// from what they hold alone.
#include "app/kv/values.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>

using namespace troupe::kv;

namespace {

constexpr generation now = 1;

template <class T>
T again(const T& value) {
  return T::from_rows(value.about(), value.rows(), now);
}

std::string any_text(std::mt19937_64& random, unsigned kinds) {
  const auto number = random() % kinds;
  return number % 7 == 0 ? std::string(number % 100, 'x') + std::to_string(number) : std::to_string(number);
}

} // namespace

TEST_CASE("a list holds what a vector would, and its sum is that of a list made anew") {
  std::mt19937_64 random{3};
  list_value list;
  std::vector<std::string> wanted;
  for (int step = 0; step < 4000; ++step) {
    const auto item = any_text(random, 1000);
    const auto place = wanted.empty() ? 0 : random() % wanted.size();
    const auto at = wanted.begin() + static_cast<std::ptrdiff_t>(place);
    switch (random() % 8) {
    case 0: list.push_front(now, item), wanted.insert(wanted.begin(), item); break;
    case 1:
    case 2: list.push_back(now, item), wanted.push_back(item); break;
    case 3: list.insert(now, place, item), wanted.insert(at, item); break;
    case 4:
      if (!wanted.empty())
        list.replace(now, place, item), *at = item;
      break;
    case 5:
      if (place > 1) {
        list.erase_all(now, {0, place - 1, place});
        wanted.erase(at - 1, at + 1);
        wanted.erase(wanted.begin());
      }
      break;
    default: {
      const auto count = std::min<std::uint64_t>(random() % 4, wanted.size() - place);
      list.erase(now, place, count), wanted.erase(at, at + static_cast<std::ptrdiff_t>(count));
    }
    }
    if (step % 10 == 0) {
      list_value anew;
      for (const auto& each : wanted)
        anew.push_back(now, each);
      REQUIRE(list.size() == wanted.size());
      REQUIRE(list.sum() == anew.sum());
      REQUIRE(again(list).sum() == anew.sum());
    }
  }
}

TEST_CASE("a hash holds what a map would, small and large, and a scan misses nothing that stays") {
  for (const unsigned kinds : {60U, 2000U}) {
    CAPTURE(kinds);
    std::mt19937_64 random{kinds};
    hash_value hash;
    std::map<std::string, std::string> wanted;
    for (int step = 0; step < 6000; ++step) {
      const auto field = any_text(random, kinds);
      const auto value = any_text(random, 50);
      if (random() % 3 > 0)
        REQUIRE(hash.fields.put(now, field, value) == wanted.insert_or_assign(field, value).second);
      else
        REQUIRE(hash.fields.erase(now, field) == (wanted.erase(field) == 1));
      const auto found = wanted.find(value);
      REQUIRE(hash.fields.find(value)
              == (found == wanted.end() ? std::nullopt : std::optional<std::string_view>{found->second}));
    }
    REQUIRE(hash.size() == wanted.size());
    CHECK(hash.fields.is_small() == (kinds == 60));
    CHECK(again(hash).sum() == hash.sum());
    std::set<std::string> seen;
    std::uint64_t cursor = 0;
    auto staying = wanted;
    do {
      cursor = hash.fields.scan(cursor, 10, [&](const field_map::entry& each) { seen.emplace(each.field); });
      const auto gone = any_text(random, kinds); // Others come and go meanwhile.
      staying.erase(gone);
      hash.fields.erase(now, gone);
      hash.fields.put(now, "new" + gone, "x");
    } while (cursor != 0);
    for (const auto& [field, value] : staying)
      CHECK(seen.contains(field));
  }
}

TEST_CASE("a set holds what a set would: integers in order first, then anything") {
  std::mt19937_64 random{5};
  for (const bool is_integers : {true, false}) {
    set_value set;
    std::set<std::string> wanted;
    for (int step = 0; step < 3000; ++step) {
      const auto member = is_integers ? std::to_string(static_cast<int>(random() % 300) - 150) : any_text(random, 900);
      if (random() % 3 > 0)
        REQUIRE(set.add(now, member) == wanted.insert(member).second);
      else
        REQUIRE(set.erase(now, member) == (wanted.erase(member) == 1));
      REQUIRE(set.contains(member) == wanted.contains(member));
    }
    CHECK(set.is_integers() == is_integers);
    std::vector<std::string> found;
    set.walk([&](std::string_view member) { return found.emplace_back(member), true; });
    if (is_integers)
      CHECK(std::is_sorted(found.begin(), found.end(),
                           [](const auto& a, const auto& b) { return std::stoi(a) < std::stoi(b); }));
    CHECK((std::set<std::string>{found.begin(), found.end()} == wanted));
    CHECK(found.size() == wanted.size());
    CHECK(again(set).sum() == set.sum());
  }
}

TEST_CASE("a sorted set keeps members in the order of scores, then of themselves") {
  for (const unsigned kinds : {50U, 1500U}) {
    CAPTURE(kinds);
    std::mt19937_64 random{kinds};
    sorted_set_value sorted;
    std::map<std::string, double> wanted;
    const auto in_order = [&] {
      std::set<std::pair<double, std::string>> all;
      for (const auto& [member, score] : wanted)
        all.emplace(score, member);
      return std::vector(all.begin(), all.end());
    };
    for (int step = 0; step < 5000; ++step) {
      const auto member = any_text(random, kinds);
      const auto score = static_cast<double>(static_cast<int>(random() % 41) - 20) / 4;
      if (random() % 3 > 0)
        REQUIRE(sorted.put(now, member, score) == wanted.insert_or_assign(member, score).second);
      else
        REQUIRE(sorted.erase(now, member) == (wanted.erase(member) == 1));
      if (step % 500 != 0)
        continue;
      const auto all = in_order();
      std::size_t place = 0;
      sorted.walk([&](const sorted_set_value::entry& each) {
        REQUIRE(each.score == all[place].first);
        REQUIRE(each.member == all[place].second);
        REQUIRE(sorted.rank(each.member) == place);
        ++place;
        return true;
      });
      REQUIRE(place == all.size());
      const auto from = [&](double least) {
        return static_cast<std::uint64_t>(std::lower_bound(all.begin(), all.end(), std::pair{least, std::string{}})
                                          - all.begin());
      };
      CHECK(sorted.first_from(1.25, false) == from(1.25));
      CHECK(sorted.first_from(1.25, true) == from(1.26));
      CHECK(again(sorted).sum() == sorted.sum());
      sorted.erase_range(now, place / 2, place / 10);
      for (auto i = place / 2; i < place / 2 + place / 10; ++i)
        wanted.erase(all[i].second);
      REQUIRE(sorted.size() == wanted.size());
    }
    CHECK(sorted.is_small() == (kinds == 50));
  }
}
