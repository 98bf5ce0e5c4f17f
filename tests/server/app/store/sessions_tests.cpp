// Client sessions in the store: numbers, ends, memory, snapshots, and the time that is set back.
#include "app/store/memory_entry.hpp"
#include "app/store/transaction.hpp"
#include "tests/deep/mutants/ended_session.hpp"
#include "tests/server/app/kv_world.hpp"

namespace troupe::sessions_tests {

namespace {

using words = std::vector<std::string_view>;

constexpr std::int64_t minute = 60'000;
constexpr std::int64_t start = 1'700'000'000'000;
constexpr std::string_view first_id = "0123456789abcdef";

std::string embedded(const words& arguments, const commands::call_header& header = {}) {
  std::string call;
  commands::append_call(call, header, arguments);
  return call;
}

std::string call(const words& arguments, const commands::call_header& header = {}) {
  return static_cast<char>(kv::opcode::call) + embedded(arguments, header);
}

std::string transaction(const std::vector<words>& all) {
  std::vector<commands::queued_command> queued;
  queued.reserve(all.size());
  for (const auto& each : all)
    queued.push_back({false, embedded(each)});
  std::string entry{static_cast<char>(kv::opcode::exec)};
  commands::append_transaction(entry, false, {}, queued);
  return entry;
}

bool is_error(const std::string& reply, std::string_view code, std::string_view outcome) {
  return reply.starts_with(code) && reply.find(outcome) != std::string::npos;
}

struct replica {
  command next(std::string_view content = {}) {
    command made{index = index.next(), term_number{1}, now * 1000, content, level};
    made.is_awaited = is_awaited;
    return made;
  }
  std::string apply(const std::string& content) {
    answer_list answers;
    const auto one = next(content);
    REQUIRE(store.apply({&one, 1}, answers) == 1);
    return answers.bytes;
  }
  std::string once(std::uint64_t number, const std::string& wrapped, std::string_view id = first_id) {
    std::string entry;
    commands::append_once(entry, {"default", id, end, number});
    return apply(entry + wrapped);
  }
  void set_full(bool is_full) { apply(testing::encoded(kv::opcode::memory, {std::string(1, is_full ? '\1' : '\0')})); }
  void tick() { apply(testing::encoded(kv::opcode::tick, {})); }
  void reload() { store.load(*store.save()); }

  kv::store store{};
  log_index index{};
  std::int64_t now = start; ///< Log time in milliseconds.
  std::int64_t end = start + 10 * minute;
  bool is_awaited = true;
  feature_level level = 2;
};

const auto incr = call({"INCR", "n"});
const auto get = call({"GET", "n"});

} // namespace

TEST_CASE("ONCE: from level 4 on, a write that did not fit runs at its retry") {
  const words large{"SETRANGE", "k", "99999", "x"};
  for (const auto& wrapped : {call(large), transaction({large})})
    for (const feature_level level : {3, 4}) {
      replica one{.level = level};
      one.apply(commands::memory_entry(0, {.most_growth = 1000}));
      REQUIRE(is_error(one.once(1, wrapped), "-", "OOM"));
      one.apply(commands::memory_entry(0, {}));
      CHECK(one.once(1, wrapped).ends_with(":100000\r\n") == (level == 4));
    }
}

TEST_CASE("ONCE: a repeated number gets the stored reply, also an error, and a higher one runs") {
  replica one;
  CHECK(one.once(1, incr) == ":1\r\n");
  CHECK(one.once(1, call({"incr", "n"})) == ":1\r\n");
  CHECK(one.once(7, incr) == ":2\r\n");
  CHECK(one.once(7, incr, "another session.") == ":3\r\n");
  CHECK(one.once(8, call({"LPUSH", "n", "a"})).starts_with("-WRONGTYPE"));
  one.apply(call({"FLUSHALL"}));
  CHECK(one.once(8, call({"LPUSH", "n", "a"})).starts_with("-WRONGTYPE"));
  CHECK(one.store.size() == 0);
}

TEST_CASE("ONCE: a retry may bring another seed") {
  replica one;
  one.apply(call({"SADD", "s", "a", "b", "c", "d"}));
  const auto popped = one.once(1, call({"SPOP", "s"}, {0, false, 1, 0, {}}));
  CHECK(one.once(1, call({"SPOP", "s"}, {0, false, 2, 0, {}})) == popped);
  CHECK(one.apply(call({"SCARD", "s"})) == ":3\r\n");
}

TEST_CASE("ONCE: a reused number and a number that goes back are refused, and the stored reply stays") {
  replica one;
  one.once(5, incr);
  const auto hash = one.store.state_hash();
  for (const auto& other : {call({"INCR", "m"}), call({"DECR", "n"}), call({"INCR", "n"}, {1, false, {}, 0, {}}),
                            call({"INCR", "n"}, {0, true, {}, 0, {}}), transaction({{"INCR", "n"}})})
    CHECK(is_error(one.once(5, other), "-ERR the session has used number 5", "this one did not"));
  CHECK(is_error(one.once(4, incr), "-ERR number 4 is below the session's last number, 5", "did not run"));
  CHECK(one.store.state_hash() == hash);
  CHECK(one.once(5, incr) == ":1\r\n");
}

TEST_CASE("ONCE: a session ends at its end, which is at most an hour ahead") {
  replica one;
  one.once(1, incr);
  one.now = one.end - 1;
  CHECK(one.once(1, incr) == ":1\r\n");
  one.now = one.end;
  for (const std::uint64_t number : {1, 2})
    CHECK(is_error(one.once(number, incr), "-SESSIONEXPIRED", "did not run, but an earlier one may have"));
  one.end = one.now + 60 * minute + 1;
  CHECK(is_error(one.once(1, incr), "-ERR the session's end is over an hour ahead", "did not run"));
  --one.end;
  CHECK(one.once(1, incr) == ":2\r\n");
}

TEST_CASE("ONCE: an idle store asks for an entry at a session's end, and keeps nothing of the session") {
  std::int64_t due = 0;
  const auto note = [&due](const commands::replica_events& events) {
    for (const auto& each : events)
      if (const auto* wanted = std::get_if<commands::entry_due>(&each))
        due = wanted->unix_time;
  };
  replica one{.store = kv::store{kv::store_listeners{note}}};
  one.once(1, call({"DEL", "n"}));
  CHECK(due == one.end);
  CHECK(testing::dump(one.store).find(first_id) != std::string::npos);
  one.now = one.end;
  one.tick();
  CHECK(testing::dump(one.store).find(first_id) == std::string::npos);
}

TEST_CASE("ONCE: a reply over 1 MiB is sent once, and a retry learns that the command ran") {
  replica one;
  const std::string value(std::size_t{1} << 20, 'v');
  one.apply(call({"RPUSH", "l", value, value}));
  CHECK(one.once(1, call({"LPOP", "l"})).size() > value.size());
  one.reload();
  CHECK(is_error(one.once(1, call({"LPOP", "l"})), "-REPLYLOST", "the command ran"));
  CHECK(one.apply(call({"LLEN", "l"})) == ":1\r\n");
}

TEST_CASE("ONCE: full memory refuses what takes more, and neither loses a reply nor uses up a number") {
  replica one;
  one.once(1, incr);
  one.set_full(true);
  CHECK(one.once(1, incr) == ":1\r\n");
  CHECK(is_error(one.once(2, incr), "-OOM", "has not run"));
  CHECK(is_error(one.once(2, transaction({{"DEL", "n"}, {"INCR", "n"}})), "-OOM", "has not run"));
  one.set_full(false);
  CHECK(one.once(2, incr) == ":2\r\n");
}

TEST_CASE("ONCE: under full memory, deletions run until sessions have used their reserve, and again when those end") {
  replica one;
  one.apply(call({"MSET", "n", std::string(100'000, 'v'), "a", "1", "b", "1"}));
  one.set_full(true);
  CHECK(one.once(1, call({"DEL", "a"})) == ":1\r\n");
  std::uint64_t begun = 0;
  while (one.once(1, get, std::to_string(1'000'000'000'000'000 + begun)).starts_with('$'))
    REQUIRE(++begun < 1000);
  CHECK(begun == commands::sessions::reserve_bytes / 100'000 + 1);
  one.reload();
  CHECK(is_error(one.once(2, call({"DEL", "b"})), "-OOM", "has not run"));
  CHECK(one.once(1, call({"DEL", "a"})) == ":1\r\n");
  one.now = std::exchange(one.end, one.end + minute);
  one.tick();
  CHECK(one.once(1, call({"DEL", "b"})) == ":1\r\n");
}

TEST_CASE("ONCE: the fork of a shard has that shard's reserve") {
  replica one{.store = kv::store{kv::store_listeners{{}, false, {}, kv::store_listeners::shard}}};
  one.apply(call({"MSET", "n", std::string(100'000, 'v'), "a", "1"}));
  one.set_full(true);
  REQUIRE(one.once(1, get).starts_with('$'));
  const auto speculative = one.store.fork();
  std::string entry;
  commands::append_once(entry, {"default", first_id, one.end, 2});
  entry += call({"DEL", "a"});
  const auto deletion = one.next(entry);
  for (auto* each : std::vector<state_machine*>{speculative.get(), &one.store}) {
    answer_list answers;
    REQUIRE(each->apply({&deletion, 1}, answers) == 1);
    CHECK(is_error(answers.bytes, "-OOM", "has not run"));
  }
}

TEST_CASE("ONCE: beyond their share, large replies are refused before they count, and short ones go on") {
  replica one{.level = 3};
  memory_limits limits;
  limits.limit = std::int64_t{16} << 20;
  limits.most_session_growth = limits.session_share();
  one.apply(commands::memory_entry(0, limits, false));
  one.apply(call({"SET", "n", std::string(900'000, 'v')}));
  const auto id = [](int number) { return std::to_string(1'000'000'000'000'000 + number); };
  const auto is_refused = [](const std::string& reply) { return is_error(reply, "-OOM the replies", "has not run"); };
  CHECK(one.once(1, get, id(1)).starts_with('$'));
  CHECK(one.once(1, get, id(2)).starts_with('$'));
  CHECK(is_refused(one.once(1, get, id(3))));
  CHECK(one.once(2, get, id(2)).starts_with('$')); // It replaces that session's reply.
  CHECK(one.once(1, call({"GETEX", "n"}), id(3)).starts_with('$'));
  one.reload();
  CHECK(is_refused(one.once(1, call({"GETDEL", "n"}), id(4))));
  CHECK(one.apply(call({"EXISTS", "n"})) == ":1\r\n");
  CHECK(one.once(1, call({"INCR", "count"}), id(4)) == ":1\r\n");
  CHECK(one.once(2, call({"SET", "other", "1"}), id(4)) == "+OK\r\n");
  CHECK(one.once(1, get, id(1)).starts_with('$'));
  int begun = 0;
  while (!is_refused(one.once(1, call({"INCR", "count"}), id(100 + begun))))
    REQUIRE(++begun < 20'000);
  CHECK(one.once(3, call({"DEL", "other"}), id(4)) == ":1\r\n");
  one.now = std::exchange(one.end, one.end + minute);
  for (int round = 0; round < 10; ++round)
    one.tick();
  CHECK(one.once(1, call({"GETDEL", "n"}), id(5)).starts_with('$'));
}

TEST_CASE("ONCE: every replica stores the replies of reads") {
  replica asked;
  replica other{.is_awaited = false};
  const auto counts = transaction({{"INCR", "n"}, {"GET", "n"}});
  CHECK(asked.once(1, counts) == "*2\r\n:1\r\n$1\r\n1\r\n");
  other.once(1, counts);
  CHECK(other.store.state_hash() == asked.store.state_hash());
  CHECK(other.once(2, get) == asked.once(2, get));
}

TEST_CASE("ONCE: sessions are in snapshots and the state hash, and other states keep their format") {
  replica one;
  one.apply(incr);
  const auto hash = one.store.state_hash();
  one.once(1, call({"DUMP", "n"}));
  CHECK(testing::dump(one.store).starts_with("TKV3"));
  one.once(1, get);
  CHECK(one.store.state_hash() != hash);
  const auto saved = testing::dump(one.store);
  CHECK(saved.starts_with("TKV5"));
  const auto view = one.store.save();
  one.once(2, incr);
  replica other{.index = one.index};
  other.store.load(*view);
  CHECK(testing::dump(other.store) == saved);
  CHECK(other.once(1, get) == "$1\r\n1\r\n");
  for (std::size_t bit = 0; bit < 8 * saved.size(); ++bit) {
    auto damaged = saved;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ 1 << bit % 8);
    testing::chunk_list chunks{{damaged}};
    REQUIRE_THROWS_AS(other.store.load(chunks), std::runtime_error);
  }
}

TEST_CASE("ONCE: a malformed entry changes nothing") {
  replica one;
  std::string head;
  commands::append_once(head, {"", first_id, one.end, 1});
  const auto whole = head + incr;
  for (const auto& entry : {head, head + head + incr, head + testing::encoded(kv::opcode::tick, {}),
                            whole.substr(0, whole.size() - 1), testing::encoded(kv::opcode::once, {"short"}) + incr})
    CHECK(one.apply(entry).starts_with("-ERR command could not be decoded"));
  CHECK(testing::query(one.store, whole).starts_with("-ERR"));
  CHECK(one.store.state_hash() == kv::store{}.state_hash());
}

TEST_CASE("C4: no command of an ended session runs again when the time is set back") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    CHECK(play_ended_sessions(seed).value_or("") == "");
  }
}

TEST_CASE("ONCE: when the time goes back by a day, live sessions answer, and new ones begin within the hour") {
  constexpr auto day = minute * 24 * 60;
  replica one{.now = start + day, .end = start + day + minute};
  one.once(1, incr);
  one.now = std::exchange(one.end, one.end + minute);
  CHECK(one.once(1, incr) == ":2\r\n");
  one.store.set_time_back(one.next(), day * 1000);
  one.reload();
  CHECK(one.once(1, incr) == ":2\r\n");
  one.end = one.now - day + 60 * minute;
  CHECK(is_error(one.once(1, incr), "-SESSIONEXPIRED", "must end after " + std::to_string(one.end)));
  ++one.now;
  ++one.end;
  CHECK(one.once(1, incr) == ":3\r\n");
}

} // namespace troupe::sessions_tests
