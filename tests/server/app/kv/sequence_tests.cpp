// Lists, sets and the like rest on this: whatever is done to a sequence, it holds what a plain vector would.
#include "app/kv/sequence.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <thread>
#include <vector>

using namespace troupe::kv;

namespace {

using plain = std::vector<std::string>;

plain items_of(const sequence& from, std::uint64_t place = 0) {
  plain all;
  from.walk(place, [&](std::string_view item) {
    all.emplace_back(item);
    return true;
  });
  return all;
}

plain items_back_from(const sequence& from, std::uint64_t place) {
  plain all;
  from.walk_back(place, [&](std::string_view item) {
    all.emplace_back(item);
    return true;
  });
  std::reverse(all.begin(), all.end());
  return all;
}

std::string any_item(std::mt19937_64& random) {
  const std::size_t sizes[] = {0, 8, 8, 20, 127, 128, 300, 1500};
  return std::string(sizes[random() % (random() % 4 == 0 ? 8 : 4)], static_cast<char>('a' + random() % 26));
}

} // namespace

TEST_CASE("a sequence holds what a vector would, and pictures of it stay") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random{seed};
    sequence all;
    plain wanted;
    generation now = 1;
    std::vector<std::pair<sequence, plain>> views;
    for (int step = 0; step < 3000; ++step) {
      const auto place = wanted.empty() ? 0 : random() % (wanted.size() + 1);
      const auto grows = step % 1000 < 600;
      if (random() % 10 < (grows ? 7 : 3)) {
        const auto item = any_item(random);
        const auto at = random() % 3 == 0 ? wanted.size() : random() % 3 == 0 ? 0 : place;
        all.insert(now, at, item);
        wanted.insert(wanted.begin() + static_cast<std::ptrdiff_t>(at), item);
      } else if (!wanted.empty() && place < wanted.size()) {
        if (random() % 2 == 0) {
          const auto item = any_item(random);
          all.replace(now, place, item);
          wanted[place] = item;
        } else {
          const auto count = std::min<std::size_t>(random() % 20 == 0 ? random() % 500 : 1, wanted.size() - place);
          all.erase(now, place, count);
          const auto from = wanted.begin() + static_cast<std::ptrdiff_t>(place);
          wanted.erase(from, from + static_cast<std::ptrdiff_t>(count));
        }
      }
      REQUIRE(all.size() == wanted.size());
      if (random() % 100 == 0) {
        views.emplace_back(all, wanted);
        ++now;
      }
      if (random() % 50 == 0 && !wanted.empty()) {
        const auto at = random() % wanted.size();
        const auto middle = wanted.begin() + static_cast<std::ptrdiff_t>(at);
        REQUIRE(all.at(at) == wanted[at]);
        REQUIRE((items_of(all, at) == plain(middle, wanted.end())));
        REQUIRE((items_back_from(all, at) == plain(wanted.begin(), middle + 1)));
      }
    }
    CHECK((items_of(all.copied(now)) == wanted));
    for (const auto& [view, then] : views)
      REQUIRE((items_of(view) == then));
  }
}

TEST_CASE("a sequence that is made at once equals one that has grown, also after changes") {
  std::mt19937_64 random{3};
  for (const std::size_t count : {0, 1, 2, 17, 100, 300, 2000, 9000}) {
    CAPTURE(count);
    sequence grown;
    for (std::size_t i = 0; i < count; ++i)
      grown.push_back(1, any_item(random));
    std::uint64_t next = 0;
    auto made = sequence::of(1, count, [&] { return grown.at(next++); });
    CHECK(made.is_empty() == (count == 0));
    CHECK(made.memory_bytes() <= grown.memory_bytes());
    for (int step = 0; step < 40; ++step) {
      REQUIRE(made.size() == grown.size());
      REQUIRE(made.live_bytes() == grown.live_bytes());
      REQUIRE((items_of(made) == items_of(grown)));
      const auto item = any_item(random);
      const auto place = random() % (grown.size() + 1);
      const auto erased = random() % (grown.size() - place + 2) / 4;
      for (auto* each : {&made, &grown}) {
        each->insert(1, place, item);
        each->erase(1, place, erased);
      }
    }
  }
}

TEST_CASE("a picture of a sequence is read and dropped on another thread while writes go on") {
  std::mt19937_64 random{5};
  sequence all;
  plain wanted;
  for (generation now = 1; now <= 20; ++now) {
    for (int i = 0; i < 300; ++i) {
      const auto place = random() % (wanted.size() + 1);
      const auto item = any_item(random);
      all.insert(now, place, item);
      wanted.insert(wanted.begin() + static_cast<std::ptrdiff_t>(place), item);
    }
    bool is_same = false;
    std::thread reader{[view = all, then = wanted, &is_same]() mutable {
      is_same = items_of(view) == then;
      view.clear();
    }};
    for (int i = 0; i < 300; ++i) { // Of the next generation.
      const auto place = random() % wanted.size();
      all.replace(now + 1, place, "new");
      wanted[place] = "new";
    }
    reader.join();
    CHECK(is_same);
  }
}

TEST_CASE("items in order are found by their rank and what follows it") {
  std::mt19937_64 random{7};
  sequence all;
  plain wanted;
  for (int i = 0; i < 5000; ++i) {
    std::string item;
    append_ordered(item, random() % 50);
    item += std::to_string(random() % 1000);
    const auto place = all.first_not_before(ordered_at(item), [&](std::string_view other) { return other < item; });
    const auto at = std::lower_bound(wanted.begin(), wanted.end(), item);
    REQUIRE(place == static_cast<std::uint64_t>(at - wanted.begin()));
    if (at != wanted.end() && *at == item)
      continue;
    wanted.insert(at, item);
    all.insert(1, place, item);
  }
  CHECK((items_of(all) == wanted));
}

TEST_CASE("a row that grows at its end takes little more than its items") {
  sequence all;
  for (int i = 0; i < 100'000; ++i)
    all.push_back(1, "12345678");
  CHECK(all.memory_bytes() < 100'000 * 11);
}

TEST_CASE("items that are added one after the other at any place take little more than themselves") {
  const std::string item(127, 'x');
  for (std::size_t place = 0; place <= 300; ++place) {
    CAPTURE(place);
    sequence all;
    for (int i = 0; i < 300; ++i)
      all.push_back(1, item);
    const auto before = all.memory_bytes();
    for (int i = 0; i < 300; ++i)
      all.insert(1, place, item);
    CHECK(all.memory_bytes() < 3 * before);
  }
}
