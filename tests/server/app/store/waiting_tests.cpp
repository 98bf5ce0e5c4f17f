// Clients that wait for elements, as the state machine has them.
#include "app/kv/hash.hpp"
#include "app/store/store.hpp"
#include "app/store/transaction.hpp"
#include "app/store/waiting_calls.hpp"
#include "tests/server/app/kv_world.hpp"

#include <doctest/doctest.h>

#include <malloc.h>

#include <cstdint>
#include <ctime>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::testing {

namespace {

using commands::end_of_wait;
using commands::waiter_id;

constexpr auto hold = commands::waiting_clients::held_ms;

std::vector<std::string> words_in(const std::string& line) {
  auto in = std::istringstream{line};
  auto words = std::vector<std::string>{};
  for (std::string word; in >> word;)
    words.push_back(word);
  return words;
}

/// A state machine that is given one entry after the other.
struct replica {
  std::vector<waiter_id> changed;
  kv::store store{kv::store_listeners{[this](const commands::replica_events& events) { note(events); }}};
  void note(const commands::replica_events& events) {
    if (const auto* found = commands::find_event<commands::waiters_changed>(events))
      changed.insert(changed.end(), found->waiters.begin(), found->waiters.end());
    if (const auto* found = commands::find_event<commands::entry_due>(events))
      due = found->unix_time;
  }
  std::int64_t now = 1'000'000; ///< Milliseconds since 1970.
  std::int64_t due = 0;
  std::uint64_t index = 0;

  std::string apply(const std::string& content) {
    auto answers = answer_list{};
    const auto one = command{log_index{++index}, term_number{1}, now * 1000, content};
    (void)store.apply({&one, 1}, answers);
    REQUIRE_EQ(answers.count(), 1);
    return answers.bytes;
  }

  static std::string call(const std::string& line) {
    const auto words = words_in(line);
    auto content = std::string{};
    commands::append_call(content, {}, std::vector<std::string_view>{words.begin(), words.end()});
    return content;
  }

  std::string runs(const std::string& line) { return apply(static_cast<char>(kv::opcode::call) + call(line)); }

  std::string waits(const waiter_id& who, const std::string& line) {
    const auto words = words_in(line);
    auto content = std::string{static_cast<char>(kv::opcode::wait)};
    commands::append_wait(content, who, {}, std::vector<std::string_view>{words.begin(), words.end()});
    return apply(content);
  }

  std::string ends(const waiter_id& who, end_of_wait why) {
    auto content = std::string{static_cast<char>(kv::opcode::end_wait)};
    commands::append_end_of_wait(content, who, why);
    return apply(content);
  }

  std::string range(const std::string& key) { return runs("LRANGE " + key + " 0 -1"); }
};

waiter_id client(std::uint64_t id, std::uint64_t number = 1, std::uint64_t node = 1, std::uint64_t start = 7) {
  return {{node, start}, id, number};
}

std::string array_of(const std::vector<std::string>& elements) {
  auto text = "*" + std::to_string(elements.size()) + "\r\n";
  for (const auto& each : elements)
    text += "$" + std::to_string(each.size()) + "\r\n" + each + "\r\n";
  return text;
}

} // namespace

TEST_CASE("Elements go to clients in the order in which these came, before the push is answered") {
  replica one;
  CHECK_EQ(one.waits(client(1), "BLPOP q 0"), "?wait 0\r\n");
  CHECK_EQ(one.waits(client(2), "BRPOP other q 1.5"), "?wait 1500\r\n");
  CHECK_EQ(one.waits(client(3), "BLPOP q 0"), "?wait 0\r\n");
  CHECK_EQ(one.runs("RPUSH q a b"), ":2\r\n");
  CHECK_EQ(one.range("q"), "*0\r\n");
  CHECK_EQ(one.changed, std::vector{client(1), client(2)});
  CHECK_EQ(one.ends(client(1), end_of_wait::served), array_of({"q", "a"}));
  CHECK_EQ(one.ends(client(2), end_of_wait::served), array_of({"q", "b"}));
  CHECK_EQ(one.ends(client(3), end_of_wait::served), "?wait 0\r\n");
}

TEST_CASE("Whoever asks again is answered the same, and takes nothing more") {
  replica one;
  one.runs("RPUSH q a b c");
  CHECK_EQ(one.waits(client(1), "BLPOP q 0"), array_of({"q", "a"}));
  CHECK_EQ(one.waits(client(1), "BLPOP q 0"), array_of({"q", "a"}));
  CHECK_EQ(one.ends(client(1), end_of_wait::timeout), array_of({"q", "a"}));
  CHECK_EQ(one.waits(client(1, 2), "BLPOP q 0"), array_of({"q", "b"}));
  CHECK_EQ(one.waits(client(1, 1), "BLPOP q 0"), "?gone\r\n");
  CHECK_EQ(one.range("q"), array_of({"c"}));
}

TEST_CASE("What a dead node does not take goes back, and to the next client") {
  replica one;
  one.waits(client(1), "BLPOP q 0");
  one.waits(client(2), "BLPOP q 0");
  one.waits(client(1, 1, 2), "BLPOP q 0"); // Of another node.
  one.runs("RPUSH q a b c");
  CHECK_EQ(one.range("q"), "*0\r\n");
  CHECK_EQ(one.due, one.now + hold);
  CHECK_EQ(one.ends(client(1, 1, 2), end_of_wait::served), array_of({"q", "c"}));
  one.waits(client(2, 1, 2), "BLPOP q 0");
  one.changed.clear();
  one.now += hold + 1;
  CHECK_EQ(one.runs("GET nothing"), "$-1\r\n");
  CHECK_EQ(one.changed, std::vector{client(1), client(2), client(2, 1, 2)});
  CHECK_EQ(one.ends(client(1), end_of_wait::served), "?gone\r\n");
  CHECK_EQ(one.ends(client(2, 1, 2), end_of_wait::served), array_of({"q", "a"}));
  CHECK_EQ(one.range("q"), array_of({"b"}));
}

TEST_CASE("A client that has gone leaves its elements where they were") {
  replica one;
  one.waits(client(1), "BLMPOP 0 1 q LEFT COUNT 2");
  one.runs("RPUSH q a b c");
  CHECK_EQ(one.range("q"), array_of({"c"}));
  one.ends(client(1), end_of_wait::closed);
  CHECK_EQ(one.range("q"), array_of({"a", "b", "c"}));
  one.waits(client(2), "BLMPOP 0 1 r RIGHT COUNT 2");
  one.runs("RPUSH r a b c");
  one.ends(client(2), end_of_wait::closed);
  CHECK_EQ(one.range("r"), array_of({"a", "b", "c"}));
  one.waits(client(3), "BZPOPMAX z 0");
  one.runs("ZADD z 0.1 a 0.30000000000000004 b");
  one.ends(client(3), end_of_wait::closed);
  CHECK_EQ(one.runs("ZRANGE z 0 -1 WITHSCORES"), array_of({"a", "0.10000000000000001", "b", "0.30000000000000004"}));
}

TEST_CASE("A moved element serves who waits where it goes") {
  replica one;
  one.waits(client(1), "BLMOVE a b LEFT RIGHT 0");
  one.waits(client(2), "BLMOVE b c LEFT RIGHT 0");
  one.waits(client(3), "BLPOP c 0");
  one.runs("LPUSH a x");
  CHECK_EQ(one.changed.size(), 3);
  CHECK_EQ(one.ends(client(1), end_of_wait::served), "$1\r\nx\r\n");
  CHECK_EQ(one.ends(client(2), end_of_wait::served), "$1\r\nx\r\n");
  CHECK_EQ(one.ends(client(3), end_of_wait::served), array_of({"c", "x"}));
  CHECK_EQ(one.runs("DBSIZE"), ":0\r\n");
}

TEST_CASE("A key that comes about in another way serves, too") {
  replica one;
  one.runs("RPUSH from a");
  one.waits(client(1), "BLPOP to 0");
  SUBCASE("renamed") {
    one.runs("RENAME from to");
  }
  SUBCASE("copied") {
    one.runs("COPY from to");
  }
  SUBCASE("sorted") {
    one.runs("SORT from ALPHA STORE to");
  }
  CHECK_EQ(one.ends(client(1), end_of_wait::served), array_of({"to", "a"}));
}

TEST_CASE("A swapped database serves who waits there") {
  replica one;
  auto words = std::vector<std::string_view>{"RPUSH", "q", "a"};
  auto push = std::string{static_cast<char>(kv::opcode::call)};
  auto header = commands::call_header{};
  header.database = 3;
  commands::append_call(push, header, words);
  one.waits(client(1), "BLPOP q 0");
  one.apply(push);
  CHECK(one.changed.empty());
  one.runs("SWAPDB 0 3");
  CHECK_EQ(one.ends(client(1), end_of_wait::served), array_of({"q", "a"}));
}

TEST_CASE("Entries of streams reach all who wait for them") {
  replica one;
  one.runs("XADD s 1-1 f old");
  one.waits(client(1), "XREAD BLOCK 0 STREAMS s $");
  one.waits(client(2), "XREAD BLOCK 0 STREAMS other s 0 1-5");
  one.runs("XADD s 1-2 f v");
  const auto entry = std::string{"*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n1-2\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n"};
  CHECK_EQ(one.ends(client(1), end_of_wait::served), entry);
  CHECK_EQ(one.ends(client(2), end_of_wait::served), "?wait 0\r\n");
  one.runs("XGROUP CREATE s g $");
  one.waits(client(3), "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
  one.waits(client(4), "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
  one.runs("XADD s 1-3 f v");
  CHECK(one.ends(client(3), end_of_wait::served).starts_with("*1\r\n"));
  CHECK_EQ(one.ends(client(4), end_of_wait::served), "?wait 0\r\n");
  one.runs("XGROUP DESTROY s g");
  CHECK(one.ends(client(4), end_of_wait::served).starts_with("-NOGROUP "));
}

TEST_CASE("A wait ends with a null when its time is over, and with an error when it is unblocked") {
  replica one;
  one.waits(client(1), "BLPOP q 1");
  one.waits(client(2), "BLPOP q 1");
  CHECK_EQ(one.ends(client(1), end_of_wait::timeout), "*-1\r\n");
  CHECK_EQ(one.ends(client(2), end_of_wait::unblocked), "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
  one.runs("RPUSH q a");
  CHECK_EQ(one.range("q"), array_of({"a"}));
  CHECK_EQ(one.ends(client(1), end_of_wait::served), "*-1\r\n");
}

TEST_CASE("A node that was started anew has none of its old clients") {
  replica one;
  one.waits(client(1, 1, 1, 7), "BLPOP q 0");
  one.waits(client(1, 1, 2, 7), "BLPOP q 0");
  one.runs("RPUSH r a");
  one.waits(client(2, 1, 1, 7), "BLPOP r 0");
  one.waits(client(1, 1, 1, 3), "BLPOP other 0"); // Its numbers begin anew.
  one.runs("RPUSH q a");
  CHECK_EQ(one.ends(client(1, 1, 1, 7), end_of_wait::served), "?gone\r\n");
  CHECK_EQ(one.ends(client(1, 1, 2, 7), end_of_wait::served), array_of({"q", "a"}));
}

TEST_CASE("In a transaction nobody waits, and its pushes serve in their order") {
  replica one;
  one.waits(client(1), "BLPOP a b 0");
  auto content = std::string{static_cast<char>(kv::opcode::exec)};
  auto queued = std::vector<commands::queued_command>{};
  for (const auto* line : {"BLPOP nothing 0", "RPUSH b 1", "RPUSH a 2"})
    queued.push_back({false, replica::call(line)});
  commands::append_transaction(content, false, {}, queued);
  CHECK_EQ(one.apply(content), "*3\r\n*-1\r\n:1\r\n:1\r\n");
  CHECK_EQ(one.ends(client(1), end_of_wait::served), array_of({"b", "1"}));
}

TEST_CASE("Clients that wait are part of snapshots and of the state's hash") {
  replica one;
  const auto nobody = one.store.state_hash();
  one.waits(client(1), "BLPOP q 0");
  one.waits(client(2), "BLPOP r 0");
  one.waits(client(3), "BLPOP r 5");
  one.runs("RPUSH r a");
  CHECK_NE(one.store.state_hash(), nobody);
  const auto bytes = dump(one.store);

  replica other;
  auto chunks = chunk_list{{bytes}};
  auto built = other.store.build(chunks);
  built->take_place();
  CHECK_EQ(other.store.state_hash(), one.store.state_hash());
  CHECK_EQ(dump(other.store), bytes);
  other.index = one.index;
  for (auto* each : {&one, &other}) {
    CHECK_EQ(each->runs("RPUSH q b"), ":1\r\n");
    CHECK_EQ(each->ends(client(1), end_of_wait::served), array_of({"q", "b"}));
    each->now += hold + 1;
    each->runs("DBSIZE"); // Any entry moves the time.
    CHECK_EQ(each->range("r"), array_of({"a"}));
  }
  CHECK_EQ(other.store.state_hash(), one.store.state_hash());
}

TEST_CASE("A reply that its node has received is given up, and its elements are not taken again") {
  replica one;
  const auto element = std::string(1 << 20, 'x');
  one.runs("RPUSH q " + element + " b c");
  const auto reply = one.waits(client(1), "BLPOP q 0");
  CHECK_EQ(one.ends(client(1), end_of_wait::served), reply);
  CHECK_GT(dump(one.store).size(), element.size());
  CHECK_EQ(one.ends(client(1), end_of_wait::received), "+OK\r\n");
  CHECK_LT(dump(one.store).size(), 1000);
  CHECK(one.waits(client(1), "BLPOP q 0").starts_with("-ERR the reply was received before"));
  CHECK_EQ(one.range("q"), array_of({"b", "c"}));

  CHECK_EQ(one.waits(client(1, 2), "BLPOP q 0"), array_of({"q", "b"}));
  CHECK_EQ(one.ends(client(1), end_of_wait::received), "?gone\r\n"); // It comes late.
  CHECK_EQ(one.ends(client(1, 2), end_of_wait::served), array_of({"q", "b"}));
  CHECK_EQ(one.ends(client(2), end_of_wait::received), "?gone\r\n");
}

TEST_CASE("A client that waited costs no memory for what puts its elements back, once it has them") {
  replica one;
  const auto in_use = [] { return mallinfo2().uordblks + mallinfo2().hblkhd; };
  const auto element = std::string(1 << 20, 'x');
  const auto before = in_use();
  for (std::uint64_t id = 1; id <= 20; ++id) {
    one.waits(client(id), "BLPOP q 0");
    one.runs("RPUSH q " + element);
    one.ends(client(id), end_of_wait::served);
    one.ends(client(id), end_of_wait::received);
  }
  CHECK_LT(in_use(), before + 5 * element.size());
}

TEST_CASE("What has not been given cannot have been received") {
  replica one;
  one.waits(client(1), "BLPOP q 0");
  one.ends(client(1), end_of_wait::received);
  one.runs("RPUSH q a");
  one.ends(client(1), end_of_wait::received);
  CHECK_EQ(one.ends(client(1), end_of_wait::served), array_of({"q", "a"}));
}

TEST_CASE("The state's hash does not go over what clients were given") {
  replica one;
  const auto element = std::string(8 << 20, 'x');
  one.runs("RPUSH q " + element);
  CHECK_EQ(one.waits(client(1), "BLPOP q 0"), array_of({"q", element}));
  const auto time_of = [](int times, const auto& does) { // Of this process, not of others.
    const auto begin = std::clock();
    std::uint64_t sum = 0;
    for (int i = 0; i < times; ++i)
      sum += does();
    CHECK_NE(sum, 0);
    return std::clock() - begin;
  };
  const auto over_it_once = time_of(1, [&] { return kv::words_sum(element); });
  CHECK_LT(time_of(50, [&] { return *one.store.state_hash(); }), 5 * over_it_once + CLOCKS_PER_SEC / 1000);
}

TEST_CASE("A clock entry removes keys that are due when nobody writes") {
  replica one;
  for (int i = 0; i < 100; ++i)
    one.runs("SET k" + std::to_string(i) + " v PX " + std::to_string(100 + i));
  CHECK_EQ(one.due, one.now + 100);
  one.now += 1000;
  CHECK_EQ(one.apply(std::string(1, static_cast<char>(kv::opcode::tick))), "+OK\r\n");
  CHECK_EQ(one.store.size(), 0);
  CHECK_EQ(one.due, 0);
}

TEST_CASE("When memory is full, only what takes none is carried out, and held elements still go back") {
  replica one;
  const auto says = [&](char is_full) {
    auto content = std::string(1, static_cast<char>(kv::opcode::memory));
    kv::append_argument(content, {&is_full, 1});
    return one.apply(content);
  };
  const std::string refused = "-OOM command not allowed when used memory > 'maxmemory'.\r\n";
  one.waits(client(1), "BLPOP q 0");
  one.runs("RPUSH q a");
  CHECK_EQ(says(1), "+OK\r\n");
  CHECK_EQ(one.runs("RPUSH q b"), refused);
  CHECK_EQ(one.apply(encoded(kv::opcode::set, {"k", "v"})), refused);
  CHECK_EQ(one.apply(encoded(kv::opcode::del, {"k"})), ":0\r\n");
  one.ends(client(1), end_of_wait::closed);
  CHECK_EQ(one.range("q"), array_of({"a"}));
  auto content = std::string{static_cast<char>(kv::opcode::exec)};
  const auto queued =
      std::vector<commands::queued_command>{{false, replica::call("LPOP q")}, {false, replica::call("RPUSH q c")}};
  commands::append_transaction(content, false, {}, queued);
  CHECK(one.apply(content).starts_with("-EXECABORT Transaction discarded because of: OOM "));
  replica other;
  auto chunks = chunk_list{{dump(one.store)}};
  other.store.load(chunks);
  CHECK_EQ(other.runs("RPUSH q b"), refused);
  says(0);
  CHECK_EQ(one.runs("RPUSH q b"), ":2\r\n");
}

} // namespace troupe::testing
