// Checksums and lookups, held to plain references.
#include "app/kv/fork_budget.hpp"
#include "app/kv/hash.hpp"
#include "app/kv/values.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace troupe::kv::plain_reference_tests {

using pairs = std::vector<std::pair<std::string, std::string>>;

std::uint64_t plain_sum(const pairs& all, bool is_small) {
  std::uint64_t sum = 0;
  std::uint64_t before = 0;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto own = entry_hash(key_hash(all[i].first), words_sum(all[i].second), all[i].second.size());
    sum += own + (is_small && i > 0 ? entry_hash(before, own, 0) : 0);
    before = own;
  }
  return sum;
}

TEST_CASE("reference: a string's checksum is the sum of its words with every instruction set") {
  std::mt19937_64 random{1};
  std::string bytes(1000, '\0');
  std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
  for (std::size_t size = 0; size < 900; ++size) {
    const auto part = std::string_view{bytes}.substr(random() % 64, size);
    const auto first = random();
    std::uint64_t sum = 0;
    for (std::size_t at = 0; at < size; at += 8)
      sum += words_sum(part.substr(at, 8), first + at / 8);
    REQUIRE_EQ(words_sum(part, first), sum);
    for (const auto each : {instruction_set::baseline, instruction_set::avx2, instruction_set::avx512})
      REQUIRE_EQ(words_sum(part, first, std::min(each, best_instruction_set())), sum);
  }
}

TEST_CASE("reference: a sequence finds what an ordered set finds, also at the ends of leaves") {
  std::mt19937_64 random{2};
  for (const std::uint64_t ranks : {3, 300, 9000}) {
    const bool has_only_numbers = ranks == 9000;
    sequence items;
    std::vector<std::string> plain;
    for (int step = 0; step < 6000; ++step) {
      std::string item;
      append_ordered(item, random() % ranks);
      item += has_only_numbers ? "" : std::to_string(random() % 3000);
      const auto found = has_only_numbers ? items.find_number(ordered_at(item))
                                          : items.find(ordered_at(item), [&](auto other) { return other < item; });
      const auto expected = std::lower_bound(plain.begin(), plain.end(), item);
      REQUIRE_EQ(found.place, expected - plain.begin());
      REQUIRE((found.item == (expected == plain.end() ? "" : *expected)));
      if (found.item == item) {
        items.erase(1, found.place);
        plain.erase(expected);
      } else {
        items.insert(1, found.place, item);
        plain.insert(expected, item);
      }
    }
  }
}

TEST_CASE("reference: a field map has the values, the order and the checksum of a list of pairs") {
  std::mt19937_64 random{3};
  for (const std::uint64_t fields : {3, 120, 400}) {
    field_map map;
    pairs plain;
    for (generation step = 0; step < 2000; ++step) {
      const auto number = random() % fields;
      const auto field = number == 0 ? "" : std::string(number % 9 == 0 ? 130 : 0, 'f') + std::to_string(number);
      const std::string value(random() % 30, static_cast<char>(step));
      const auto old = std::ranges::find(plain, field, &pairs::value_type::first);
      const bool is_new = old == plain.end();
      REQUIRE((is_new ? !map.find(field) : map.find(field) == old->second));
      if (random() % 3 == 0) {
        REQUIRE_EQ(map.erase(step / 50, field), !is_new);
        plain.erase(old, is_new ? old : old + 1);
      } else {
        REQUIRE_EQ(map.put(step / 50, field, value, 200), is_new);
        (is_new ? plain.emplace_back() : *old) = {field, value};
      }
      REQUIRE_EQ(map.sum(), plain_sum(plain, map.is_small()));
    }
    CHECK_EQ(map.is_small(), fields < field_map::small_fields);
    CHECK_EQ(field_map::from_row(map.row(), map.is_small()).sum(), map.sum());
    if (!map.is_small())
      std::ranges::sort(plain, {}, [](const auto& each) { return key_hash(each.first); });
    pairs walked;
    map.walk([&](const field_map::entry& each) { return walked.emplace_back(each.field, each.value), true; });
    CHECK((walked == plain));
  }
}

TEST_CASE("reference: appending to a sorted set equals putting, also for a fork's budget") {
  std::mt19937_64 random{4};
  for (const std::size_t size : {1, 127, 128, 129, 900})
    for (const std::size_t longest : {10, 64, 65}) {
      std::set<std::pair<double, std::string>> members;
      while (members.size() < size) {
        auto member = std::to_string(members.size());
        member.resize(longest - random() % 5, 'm');
        members.emplace(static_cast<double>(random() % 90) / 7 - 5, member);
      }
      const auto built_by = [&](auto add) {
        std::vector<std::uint64_t> charges;
        fork_budget budget{0};
        budget.extend_by([&](std::uint64_t bytes) { return charges.push_back(bytes), true; });
        sorted_set_value set;
        for (const auto& each : members)
          (set.*add)(1, each.second, each.first);
        std::uint64_t place = 0;
        for (const auto& each : members)
          REQUIRE((set.rank(each.second) == place++));
        return std::tuple{charges, set.sum(), set.about(), set.live_bytes()};
      };
      CHECK((built_by(&sorted_set_value::push_back) == built_by(&sorted_set_value::put)));
    }
}

} // namespace troupe::kv::plain_reference_tests
