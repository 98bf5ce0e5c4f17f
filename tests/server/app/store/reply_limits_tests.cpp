// Few bytes may ask for many. Every replica carries an entry out, and again at each start: none may call forth more
// memory than one reply takes.
#include "app/store/execute.hpp"
#include "app/store/transaction.hpp"
#include "tests/server/app/kv_world.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::testing;

namespace {

constexpr std::size_t mebibyte = std::size_t{1} << 20;

std::string call_of(const std::vector<std::string_view>& arguments) {
  std::string content;
  commands::append_call(content, {}, arguments);
  return content;
}

/// Databases that are asked with a bound of their own.
class bounded {
public:
  std::string run(const std::vector<std::string>& words, std::size_t most_bytes = kv::max_answer_bytes) {
    all_.begin_entry(++index_, 1000);
    const std::vector<std::string_view> arguments{words.begin(), words.end()};
    commands::call_header header;
    header.seed = 1;
    std::string out;
    commands::execute(all_, header, arguments, true, out, most_bytes);
    return out;
  }
  [[nodiscard]] std::uint64_t state_hash() const { return all_.state_hash(); }

private:
  kv::databases all_;
  std::uint64_t index_ = 0;
};

constexpr std::string_view too_large = "-ERR the reply would exceed";

} // namespace

TEST_CASE("what a transaction or SORT replies with is bounded, and what they change is changed all the same") {
  kv::store store;
  troupe::testing::apply_one(store, encoded(kv::opcode::set, {"big", std::string(mebibyte, 'x')}));
  const auto write = static_cast<char>(kv::opcode::call);
  troupe::testing::apply_one(store, write + call_of({"rpush", "list", "1", "2"}));

  std::vector<commands::queued_command> queued(200, {false, call_of({"get", "big"})});
  queued.push_back({false, call_of({"set", "done", "1"})});
  std::string content{static_cast<char>(kv::opcode::exec)};
  commands::append_transaction(content, false, {}, queued);
  const auto reply = troupe::testing::apply_one(store, content);
  CHECK(reply.starts_with("*201\r\n$1048576\r\n"));
  CHECK(reply.ends_with("+OK\r\n"));
  CHECK(reply.find("-ERR the reply would exceed") != std::string::npos);
  CHECK(reply.size() < kv::max_answer_bytes + mebibyte);
  CHECK(query(store, encoded(kv::opcode::get, {"done"})) == "$1\r\n1\r\n");

  for (const std::string key : {"big1", "big2"})
    troupe::testing::apply_one(store, encoded(kv::opcode::set, {key, std::string(mebibyte, 'x')}));
  std::vector<std::string_view> sort{"sort", "list", "by", "none"};
  for (int i = 0; i < 100; ++i)
    sort.insert(sort.end(), {"get", "big*"});
  CHECK(troupe::testing::apply_one(store, write + call_of(sort)).starts_with("-ERR the reply would exceed"));
  sort.insert(sort.end(), {"store", "stored"});
  CHECK(troupe::testing::apply_one(store, write + call_of(sort)).starts_with("-ERR what is to be stored would exceed"));
}

TEST_CASE("a command whose reply would be too large takes nothing") {
  const auto text = [](char of) { return std::string(300, of); };
  const std::vector<std::vector<std::string>> before{
      {"set", "string", text('s')},
      {"rpush", "list", text('a'), text('b'), text('c')},
      {"sadd", "set", text('a'), text('b'), text('c')},
      {"zadd", "sorted", "1", text('a'), "2", text('b'), "3", text('c')},
      {"xadd", "stream", "1-1", "field", text('a')},
      {"xadd", "stream", "1-2", "field", text('b')},
      {"xgroup", "create", "stream", "new", "0"},
      {"xgroup", "create", "stream", "old", "0"},
      {"xreadgroup", "group", "old", "bob", "streams", "stream", ">"},
  };
  const std::vector<std::vector<std::string>> takers{
      {"getdel", "string"},
      {"getset", "string", "x"},
      {"set", "string", "x", "get"},
      {"lpop", "list"},
      {"rpop", "list", "2"},
      {"lmpop", "1", "list", "left", "count", "2"},
      {"blpop", "list", "0"},
      {"lmove", "list", "other", "left", "right"},
      {"lmove", "list", "list", "left", "right"},
      {"spop", "set"},
      {"spop", "set", "2"},
      {"spop", "set", "3"},
      {"zpopmin", "sorted"},
      {"zpopmax", "sorted", "2"},
      {"zmpop", "1", "sorted", "min", "count", "2"},
      {"bzpopmin", "sorted", "0"},
      {"xreadgroup", "group", "new", "ann", "streams", "stream", ">"},
      {"xreadgroup", "group", "old", "bob", "streams", "stream", "0"},
      {"xclaim", "stream", "old", "ann", "0", "1-1", "1-2"},
      {"xautoclaim", "stream", "old", "ann", "0", "0"},
  };
  for (const auto& each : takers) {
    CAPTURE(each.front());
    bounded all;
    for (const auto& one : before)
      REQUIRE_FALSE(all.run(one).starts_with("-"));
    const auto hash = all.state_hash();
    CHECK(all.run(each, 200).starts_with(too_large));
    CHECK_EQ(all.state_hash(), hash);
    if (all.run(each, 500).starts_with(too_large)) // There was room for the first.
      CHECK_EQ(all.state_hash(), hash);
    else
      CHECK_NE(all.state_hash(), hash);
  }
  for (const auto& each : takers) {
    CAPTURE(each.front());
    bounded all;
    for (const auto& one : before)
      all.run(one);
    const auto hash = all.state_hash();
    CHECK_FALSE(all.run(each).starts_with("-"));
    CHECK_NE(all.state_hash(), hash);
  }
}

TEST_CASE("streams that are named twice are read as if one after the other, and noted at the end") {
  bounded all;
  for (const auto* id : {"1-1", "1-2", "1-3"})
    all.run({"xadd", "s", id, "a", "b"});
  all.run({"xgroup", "create", "s", "g", "0"});
  const auto read = [&](const std::string& count, const std::string& first, const std::string& second) {
    return all.run({"xreadgroup", "group", "g", "c", "count", count, "streams", "s", "s", first, second});
  };
  const auto row = [](const std::string& entries) { return "*2\r\n$1\r\ns\r\n" + entries; };
  const auto entry = [](const std::string& id) { return "*2\r\n$3\r\n" + id + "\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n"; };
  CHECK_EQ(read("1", ">", ">"), "*2\r\n" + row("*1\r\n" + entry("1-1")) + row("*1\r\n" + entry("1-2")));
  CHECK_EQ(read("2", ">", "1-1"),
           "*2\r\n" + row("*1\r\n" + entry("1-3")) + row("*2\r\n" + entry("1-2") + entry("1-3")));
  CHECK_EQ(read("9", ">", ">"), "*-1\r\n");
  const auto held = all.run({"xpending", "s", "g", "-", "+", "9"});
  CHECK(held.ends_with("$3\r\n1-3\r\n$1\r\nc\r\n:0\r\n:2\r\n"));
}

TEST_CASE("a command that has changed something can say so in few words, whatever the transaction replied before") {
  bounded all;
  CHECK_EQ(all.run({"xadd", "stream", "18446744073709551615-18446744073709551615", "a", "b"}, 0),
           "$41\r\n18446744073709551615-18446744073709551615\r\n");
  CHECK_EQ(all.run({"zincrby", "sorted", "0.5", "a"}, 0), "$3\r\n0.5\r\n");
}

TEST_CASE("rows without any text are bounded, too") {
  bounded all;
  std::vector<std::string> push{"rpush", "list"};
  push.resize(20'002, "1");
  all.run(push);
  CHECK(all.run({"lpos", "list", "1", "count", "0"}, 10'000).starts_with(too_large));
  std::vector<std::string> sort{"sort", "list", "by", "nosort"};
  for (int i = 0; i < 200; ++i)
    sort.insert(sort.end(), {"get", "x"});
  CHECK(all.run(sort, 10'000).starts_with(too_large));
  sort.insert(sort.end(), {"store", "stored"});
  CHECK(all.run(sort).starts_with("-ERR what is to be stored would exceed"));
  CHECK_EQ(all.run({"sort", "list", "by", "nosort", "get", "x", "get", "#", "store", "stored"}), ":40000\r\n");
}

TEST_CASE("a string that only Troupe finds too long is refused in Troupe's words") {
  bounded all;
  const std::string_view own = "-ERR Troupe changes only the first 16 MiB";
  CHECK(all.run({"SETBIT", "k", "200000000", "1"}).starts_with(own));
  CHECK(all.run({"BITFIELD", "k", "SET", "u8", "200000000", "1"}).starts_with(own));
  CHECK(all.run({"SETRANGE", "k", "20000000", "x"}).starts_with(own));
  CHECK(all.run({"SETRANGE", "k", "600000000", "x"}).starts_with("-ERR string exceeds maximum allowed size"));
  CHECK_EQ(all.run({"EXISTS", "k"}), ":0\r\n");
}
