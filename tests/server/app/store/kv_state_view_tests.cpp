// A state of which views are taken is changed as one of which none is, and so is one that was loaded.
#include "app/store/execute.hpp"
#include "tests/server/app/kv_world.hpp"

#include <doctest/doctest.h>

#include <malloc.h>

#include <memory>
#include <random>
#include <string>
#include <vector>

namespace troupe::testing {

namespace {

std::vector<std::string> drawn(std::mt19937& dice) {
  const auto below = [&](unsigned end) { return dice() % end; };
  const auto key = [&] { return "k" + std::to_string(below(4)); };
  const auto member = [&] { return "m" + std::to_string(below(5)); };
  const auto number = [&] { return std::to_string(below(500)); };
  switch (below(17)) {
  case 0: return {"SET", key(), "v" + number()};
  case 1: return {"SET", key(), number(), "PX", "200"};
  case 2:
  case 3: return {"PEXPIRE", key(), number()};
  case 4: return {"PERSIST", key()};
  case 5: return {"INCRBY", key(), "7"};
  case 6: return {"APPEND", key(), std::string(below(700), 'x')};
  case 7: return {"GETSET", key(), number()};
  case 8: return {"DEL", key()};
  case 9: return {"HSET", key(), member(), number()};
  case 10: return {"HINCRBY", key(), member(), "3"};
  case 11: return {"SADD", key(), member(), member()};
  case 12: return {"ZADD", key(), number(), member()};
  case 13: return {"ZINCRBY", key(), "1.5", member()};
  case 14: return {"RPUSH", key(), member()};
  case 15: return {"RENAME", key(), key()};
  default: return {"COPY", key(), key(), "REPLACE"};
  }
}

} // namespace

TEST_CASE("Pictures and snapshots change nothing of what follows") {
  for (unsigned seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    std::mt19937 dice{seed};
    kv::store viewed;
    kv::store plain;
    auto late = std::make_unique<kv::store>();
    std::unique_ptr<state_view> view;
    std::int64_t now = 1'700'000'000'000;
    for (std::uint64_t index = 1; index <= 300; ++index) {
      const auto words = drawn(dice);
      CAPTURE(index);
      auto content = std::string(1, static_cast<char>(kv::opcode::call));
      commands::append_call(content, {}, std::vector<std::string_view>{words.begin(), words.end()});
      now += dice() % 60;
      const command one{log_index{index}, term_number{1}, now * 1000, content};
      std::vector<std::string> told;
      for (auto* each : {&viewed, &plain, late.get()}) {
        answer_list answers;
        static_cast<void>(each->apply({&one, 1}, answers));
        told.push_back(answers.bytes);
      }
      REQUIRE_EQ(told[0], told[1]);
      REQUIRE_EQ(told[0], told[2]);
      REQUIRE_EQ(viewed.state_hash(), plain.state_hash());
      REQUIRE_EQ(viewed.state_hash(), late->state_hash());
      if (dice() % 8 == 0)
        view = viewed.save();
      if (dice() % 16 == 0) {
        late = std::make_unique<kv::store>();
        auto chunks = chunk_list{{dump(viewed)}};
        late->load(chunks);
      }
    }
  }
}

} // namespace troupe::testing

TEST_CASE("A snapshot of a hash and a list of a million items copies neither, nor do the writes behind it") {
  using namespace troupe;
  kv::store store;
  const auto call = [&](const std::vector<std::string_view>& words) {
    auto content = testing::encoded(kv::opcode::call, {});
    commands::append_call(content, {}, words);
    return testing::apply_one(store, content);
  };
  const auto allocated = [] { return ::mallinfo2().uordblks + ::mallinfo2().hblkhd; };
  for (int i = 0; i < 1'000'000; ++i) {
    const auto item = std::to_string(i);
    call({"HSET", "hash", item, item});
    call({"RPUSH", "list", item});
  }
  const auto hash_before = store.state_hash();
  const auto bytes_before = allocated();
  const auto snapshot = store.save();
  CHECK_EQ(call({"HSET", "hash", "500000", "new"}), ":0\r\n");
  CHECK_EQ(call({"LSET", "list", "500000", "new"}), "+OK\r\n");
  CHECK_LT(allocated(), bytes_before + (std::size_t{256} << 10));
  store.load(*snapshot);
  CHECK(store.state_hash() == hash_before);
  CHECK_EQ(call({"LINDEX", "list", "500000"}), "$6\r\n500000\r\n");
}
