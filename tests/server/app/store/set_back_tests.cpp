// The store's time is set back, and what waits for a node that has paused.
#include "app/connection/waiting_command.hpp"
#include "app/store/store.hpp"

#include <doctest/doctest.h>

namespace troupe::set_back_tests {

namespace {

constexpr std::int64_t day_ms = 86'400'000;

std::string call_of(const std::vector<std::string_view>& words) {
  std::string call;
  commands::append_call(call, {}, words);
  return call;
}

struct replica {
  command next(std::string_view content = {}) {
    return {index = index.next(), term_number{1}, log_ms * 1000, content, level};
  }
  std::string apply(const std::string& content) {
    answer_list answers;
    const auto one = next(content);
    REQUIRE(store.apply({&one, 1}, answers) == 1);
    return answers.bytes;
  }
  std::string run(const std::vector<std::string_view>& words) {
    return apply(static_cast<char>(kv::opcode::call) + call_of(words));
  }
  /// Begins a blocking command that finds nothing.
  resp::waiting_command block(std::uint64_t client, const std::vector<std::string_view>& words) {
    resp::waiting_command waits{{{2, 1}, client, 1}, call_of(words), {}, level};
    const auto answer = apply(waits.entry());
    REQUIRE_FALSE(waits.step(resp::waiting_command::answered{answer}, {}).reply);
    return waits;
  }
  /// Lets the client's node ask until the command has ended or waits again.
  std::string resume(resp::waiting_command& waits) {
    auto out = waits.step(resp::waiting_command::changed{}, {});
    while (!out.entry.empty()) {
      const auto answer = apply(out.entry);
      out = waits.step(resp::waiting_command::answered{answer}, {});
    }
    return out.refused == refusal::uncertain ? "uncertain" : out.reply.value_or("waits");
  }

  kv::store store{};
  log_index index{};
  std::int64_t log_ms = 20'000 * day_ms;
  feature_level level = 2;
};

} // namespace

TEST_CASE("T2: the time goes back only when no key is due, and no expired key returns") {
  replica one;
  for (int i = 0; i < 3000; ++i)
    one.run({"SET", "k" + std::to_string(i), "v", "PX", "1000"});
  one.log_ms += day_ms;
  one.store.set_time_back(one.next(), day_ms * 1000);
  CHECK(one.store.time_offset() == 0);
  one.store.set_time_back(one.next(), day_ms * 1000);
  CHECK(one.store.time_offset() == day_ms * 1000);
  CHECK(one.store.size() == 0);
  CHECK(one.run({"SET", "k", "v", "PXAT", std::to_string(one.log_ms - day_ms + 600'000)}) == "+OK\r\n");
  CHECK(one.run({"PTTL", "k"}) == ":600000\r\n");
}

TEST_CASE("Keys keep their deadlines when the time is set back, also through a snapshot") {
  replica one;
  one.run({"SET", "k", "v", "PX", "1000"});
  one.store.set_time_back(one.next(), day_ms * 1000);
  replica other{.index = one.index};
  other.store.load(*one.store.save());
  CHECK(other.store.time_offset() == day_ms * 1000);
  CHECK(other.store.state_hash() == one.store.state_hash());
  CHECK(other.run({"PTTL", "k"}) == ":" + std::to_string(day_ms + 1000) + "\r\n");
}

TEST_CASE("A held element keeps its remaining time when the time is set back") {
  replica one;
  static_cast<void>(one.block(1, {"BLPOP", "q", "0"}));
  one.run({"RPUSH", "q", "e"});
  one.log_ms += 1500;
  one.store.set_time_back(one.next(), day_ms * 1000);
  one.log_ms += 500;
  CHECK(one.run({"LLEN", "q"}) == ":0\r\n");
  one.log_ms += 1;
  CHECK(one.run({"LLEN", "q"}) == ":1\r\n");
}

TEST_CASE("One entry does not multiply a value beyond the limit of kept replies") {
  replica one;
  std::vector<resp::waiting_command> readers;
  for (std::uint64_t client = 1; client <= 18; ++client)
    readers.push_back(one.block(client, {"XREAD", "BLOCK", "0", "STREAMS", "s", "$"}));
  one.run({"XADD", "s", "1-1", "field", std::string(std::size_t{16} << 20, 'x')});
  for (std::size_t i = 0; i < readers.size(); ++i)
    CHECK(one.resume(readers[i]).substr(0, 5) == (i < 16 ? "*1\r\n*" : "-BUSY"));
  const resp::waiting_command late{{{2, 1}, 19, 1}, call_of({"XREAD", "BLOCK", "0", "STREAMS", "s", "0"}), {}, 2};
  CHECK(one.apply(late.entry()).substr(0, 5) == "-BUSY");
  one.apply(resp::receipt_of(readers.front().who()));
  one.block(20, {"XREAD", "BLOCK", "0", "STREAMS", "s", "$"});
}

TEST_CASE("A blocking command runs once, though its node pauses for seconds") {
  for (const feature_level level : {1, 2}) {
    CAPTURE(level);
    replica one{.level = level};
    one.run({"XGROUP", "CREATE", "s", "g", "$", "MKSTREAM"});
    auto mover = one.block(1, {"BLMOVE", "jobs", "doing", "RIGHT", "LEFT", "0"});
    auto member = one.block(2, {"XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"});
    auto popper = one.block(3, {"BLPOP", "q", "0"});
    auto reader = one.block(4, {"XREAD", "BLOCK", "0", "STREAMS", "later", "$"});
    auto idle = one.block(5, {"BLMOVE", "none", "doing", "RIGHT", "LEFT", "0"});
    one.run({"RPUSH", "jobs", "second", "first"});
    one.run({"XADD", "s", "1-1", "job", "x"});
    one.run({"RPUSH", "q", "e"});
    one.log_ms += 4000;
    one.run({"XADD", "later", "7-7", "job", "y"});
    const auto has = [&](resp::waiting_command& waits, std::string_view part) {
      return one.resume(waits).find(level == 2 ? part : "uncertain") != std::string::npos;
    };
    CHECK(has(mover, "first"));
    CHECK(has(member, "1-1"));
    CHECK(has(reader, "7-7"));
    CHECK(has(idle, "waits"));
    CHECK(one.resume(popper) == "*2\r\n$1\r\nq\r\n$1\r\ne\r\n");
    CHECK(one.run({"LRANGE", "doing", "0", "-1"}) == "*1\r\n$5\r\nfirst\r\n");
  }
}

} // namespace troupe::set_back_tests
