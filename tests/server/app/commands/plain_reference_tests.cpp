// The commands' fast loops and shortcuts, held to plain references.
#include "app/commands/geo/geo_areas.hpp"
#include "app/commands/rdb/dump_bytes.hpp"
#include "app/commands/strings/bit_loops.hpp"
#include "app/commands/strings/hyperloglog_registers.hpp"
#include "app/store/execute.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <random>
#include <string>
#include <vector>

namespace troupe::commands::plain_reference_tests {

struct random_store {
  random_store() { all.begin_entry(1, 1000); }

  std::string run(const std::vector<std::string>& words) {
    std::string out;
    execute(all, {}, std::vector<std::string_view>{words.begin(), words.end()}, true, out);
    return out;
  }
  std::string bytes(std::size_t size) {
    std::string made(size, '\0');
    std::ranges::generate(made, [&] { return static_cast<char>(random()); });
    return made;
  }
  kv::instruction_set instructions() {
    return std::min(static_cast<kv::instruction_set>(random() % 3), kv::best_instruction_set());
  }
  double within(double most) { return (static_cast<double>(random() % 2'000'001) / 1e6 - 1) * most; }

  std::mt19937_64 random{1};
  kv::databases all;
};

std::string integer_reply(std::uint64_t number) {
  return ':' + std::to_string(number) + "\r\n";
}

TEST_CASE_FIXTURE(random_store, "reference: BITCOUNT counts the bits of any range") {
  for (int round = 0; round < 1000; ++round) {
    const auto value = bytes(1 + random() % (round % 2 == 0 ? 3 : 200));
    const auto plain = [&](std::size_t first, std::size_t end) {
      std::uint64_t count = 0;
      for (auto bit = first; bit < end; ++bit)
        count += value[bit / 8] >> (7 - bit % 8) & 1;
      return count;
    };
    REQUIRE_EQ(count_bits(value, instructions()), plain(0, 8 * value.size()));
    const auto first = random() % (8 * value.size());
    const auto last = random() % (8 * value.size());
    run({"set", "k", value});
    REQUIRE_EQ(run({"bitcount", "k", std::to_string(first), std::to_string(last), "bit"}),
               integer_reply(plain(first, last + 1)));
  }
}

TEST_CASE_FIXTURE(random_store, "reference: BITOP combines sources of any sizes byte by byte") {
  for (std::size_t round = 0; round < 2000; ++round) {
    const auto how = static_cast<bit_operation>(round % 4);
    std::vector<std::string> sources(how == bit_operation::invert ? 1 : 1 + random() % 4);
    std::size_t size = 0;
    for (auto& each : sources) {
      each = bytes(random() % 9 == 0 ? 0 : random() % 150);
      size = std::max(size, each.size());
    }
    std::string plain(size, how == bit_operation::both ? '\xff' : '\0');
    for (auto each : sources) {
      each.resize(size);
      for (std::size_t i = 0; i < size; ++i)
        plain[i] = static_cast<char>(
            std::array{plain[i] & each[i], plain[i] | each[i], plain[i] ^ each[i], ~each[i]}[round % 4]);
    }
    auto result = bytes(size);
    combine_bits(how, {sources.begin(), sources.end()}, result, instructions());
    REQUIRE((result == plain));
  }
}

TEST_CASE_FIXTURE(random_store, "reference: HyperLogLogs merge as if each register were raised in turn") {
  for (std::size_t round = 0; round < 48; ++round) {
    hyperloglog::registers plain{};
    hyperloglog::registers merged{};
    std::string target;
    for (const auto choice : {round % 4, round / 4 % 4}) {
      target = hyperloglog::empty();
      for (auto left = std::array{0, 60, 1100, 30'000}[choice]; left > 0; --left) {
        const hyperloglog::sight seen{random() % plain.size(),
                                      static_cast<std::uint8_t>(1 + random() % (choice == 3 ? 63 : 3))};
        hyperloglog::raise(target, seen);
        plain[seen.place] = std::max(plain[seen.place], seen.value);
      }
      hyperloglog::merge_into(merged, target, instructions());
    }
    REQUIRE((merged == plain));
    auto expected = target;
    for (std::size_t place = 0; place < plain.size(); ++place)
      if (plain[place] != 0)
        hyperloglog::raise(expected, {place, plain[place]});
    hyperloglog::raise_all(target, merged, instructions());
    REQUIRE((target == expected));
    std::shuffle(plain.begin(), plain.end(), random);
    REQUIRE_EQ(hyperloglog::estimate(merged), hyperloglog::estimate(plain));
  }
}

TEST_CASE_FIXTURE(random_store, "reference: PFADD skips only elements that raise nothing") {
  auto plain = hyperloglog::empty();
  hyperloglog::forget_count(plain);
  for (int round = 0; round < 5000; ++round) {
    std::vector<std::string> words{"pfadd", "k"};
    bool is_changed = round == 0;
    for (auto left = random() % 4; left > 0; --left)
      is_changed |=
          hyperloglog::raise(plain, hyperloglog::sight_of(words.emplace_back(std::to_string(random() % 5000))));
    REQUIRE_EQ(run(words), integer_reply(is_changed ? 1 : 0));
  }
  CHECK(hyperloglog::is_dense(plain));
  CHECK((all.at(0).find("k")->value() == plain));
}

TEST_CASE_FIXTURE(random_store, "reference: ZUNIONSTORE adds the scores of sets and sorted sets") {
  std::map<std::string, int> plain;
  for (int round = 0; round < 600; ++round) {
    const auto member = std::to_string(random() % 300);
    const auto score = static_cast<int>(random() % 9);
    if (round % 3 == 0)
      plain[member] += run({"zadd", "0", "nx", std::to_string(score), member}) == integer_reply(1) ? score : 0;
    else
      plain[member] += run({"sadd", std::to_string(round % 3), member}) == integer_reply(1) ? 1 : 0;
  }
  for (const auto& [member, score] : plain)
    run({"zadd", "plain", std::to_string(score), member});
  CHECK_EQ(run({"zunionstore", "union", "3", "0", "1", "2"}), integer_reply(plain.size()));
  CHECK_EQ(run({"zrange", "union", "0", "-1", "withscores"}), run({"zrange", "plain", "0", "-1", "withscores"}));
}

TEST_CASE_FIXTURE(random_store, "reference: a search on earth finds a position exactly on its border") {
  for (int round = 0; round < 40'000; ++round) {
    const auto on_map = [](double longitude, double latitude) {
      return geo::position{std::remainder(longitude, 360),
                           std::clamp(latitude, -geo::last_latitude, geo::last_latitude)};
    };
    const auto step = [&] { return within(std::ldexp(180, -static_cast<int>(random() % 40))); };
    const auto center = on_map(within(180), within(90));
    const auto at = on_map(center.longitude + step(), center.latitude + step());
    const double distance = geo::distance_between(center, at);
    const double width = 2 * geo::distance_between(at, {center.longitude, at.latitude});
    const double height = 2 * geo::distance_between(at.latitude, center.latitude);
    REQUIRE((geo::circle(center, distance).distance_to(at) == distance));
    REQUIRE((geo::box(center, width, height).distance_to(at) == distance));
    REQUIRE_FALSE(geo::circle(center, std::nextafter(distance, -1)).distance_to(at));
    if (distance < 100'000 && std::fabs(center.longitude) < 160)
      REQUIRE_GT(geo::least_distance_between(center, at), 0.99 * distance - 1);
  }
}

TEST_CASE_FIXTURE(random_store, "reference: a payload's checksum is the CRC taken bit by bit") {
  std::uint64_t plain = 0;
  for (std::size_t size = 0; size < 600; ++size) {
    const auto part = bytes(size);
    const auto before = plain;
    for (const char each : part)
      for (int bit = 0; bit < 8; ++bit)
        plain = plain >> 1 ^ (((plain ^ (each >> bit)) & 1) != 0 ? 0x95ac9329ac4bc9b5 : 0);
    REQUIRE_EQ(dump::checksum(part, before), plain);
  }
}

TEST_CASE_FIXTURE(random_store, "reference: a listpack returns its items, and keeps nothing of the one before") {
  dump::listpack_writer writer;
  for (int round = 0; round < 200; ++round) {
    std::vector<std::string> items(random() % 20);
    for (auto& each : items) {
      const auto number = static_cast<std::int64_t>(random());
      const auto size = (std::size_t{1} << random() % 15) - (number & 1);
      each = random() % 2 == 0 ? std::to_string(number >> random() % 64) : bytes(size);
      writer.append(each);
    }
    const auto packed = writer.take();
    dump::listpack_reader reader{packed};
    std::vector<std::string> read;
    for (std::string item; reader.next(item);)
      read.push_back(item);
    REQUIRE((read == items));
  }
}

} // namespace troupe::commands::plain_reference_tests
