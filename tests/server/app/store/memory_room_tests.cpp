// Live bytes, and the room that writes take them from: in a store, and in a data group.
#include "actors/shards/group/hosted_shard.hpp"
#include "app/commands/growth.hpp"
#include "app/store/memory_entry.hpp"
#include "app/store/shard_store.hpp"
#include "app/store/transaction.hpp"
#include "app/store/watching.hpp"
#include "messages/allocation_meter.hpp"
#include "messages/fork_abandoned.hpp"
#include "tests/server/app/kv_world.hpp"
#include "tests/simulated/shard_moves/plain_group.hpp"
#include "troupe/dice.hpp"

#include <malloc.h>

namespace troupe::memory_room_tests {

namespace {

using words = std::vector<std::string>;

constexpr std::int64_t kib = 1024;

std::size_t allocated_bytes() {
  const auto figures = ::mallinfo2();
  return figures.uordblks + figures.hblkhd;
}

std::string embedded(const words& arguments) {
  std::string call;
  commands::append_call(call, {}, std::vector<std::string_view>{arguments.begin(), arguments.end()});
  return call;
}

std::string call(const words& arguments) {
  return static_cast<char>(kv::opcode::call) + embedded(arguments);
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

words string_of(const std::string& key, std::int64_t bytes) {
  return {"SETRANGE", key, std::to_string(bytes - 1), "x"};
}

memory_limits limits_of(std::int64_t room) {
  return {.most_growth = room, .margin = 64 * kib, .limit = 1024 * kib};
}

std::string apply_to(state_machine& machine, std::uint64_t index, const std::string& content, feature_level level = 3) {
  answer_list answers;
  const command one{log_index{index}, term_number{1}, 1'000'000, content, level};
  REQUIRE(machine.apply({&one, 1}, answers) == 1);
  return answers.bytes;
}

struct replica {
  std::string apply(const std::string& content) { return apply_to(store, ++index, content); }
  std::string ask(const words& arguments) { return apply(call(arguments)); }
  void grant(const memory_limits& limits) { REQUIRE(apply(commands::memory_entry(0, limits)) == "+OK\r\n"); }
  /// Watches `key` and another one.
  void watch(std::string_view key) {
    std::string entry;
    commands::append_watch(entry, 0, std::vector<std::string_view>{key, "unchanged"}, 100);
    REQUIRE(apply(entry).starts_with(':'));
  }
  std::uint64_t live() { return store.state().all.live_bytes(); }

  kv::store store{};
  std::uint64_t index = 0;
};

words random_write(dice& chance) {
  const auto key = [&](char type) { return type + std::to_string(chance.below(2)); };
  const auto number = [&](std::uint64_t below) { return std::to_string(chance.below(below)); };
  const auto text = [&] { return std::string(chance.below(chance.chance(95) ? 40 : 3000), 'e') + number(400); };
  switch (chance.below(20)) {
  case 0: return {"APPEND", key('t'), text()};
  case 1: return {"SET", key('t'), text(), "EX", "100"};
  case 2: return {"LSET", key('l'), number(20), text()};
  case 3: return {"LREM", key('l'), "0", text()};
  case 4: return {"LTRIM", key('l'), chance.chance(5) ? number(100) : "1", "-1"};
  case 5: return {"HSET", key('h'), number(300), text()};
  case 6: return {"HDEL", key('h'), number(300)};
  case 7: return {"SADD", key('s'), number(700), number(700), chance.chance(2) ? text() : "1"};
  case 8: return {"ZADD", key('z'), number(100), text(), number(100), text()};
  case 9: return {"ZREMRANGEBYRANK", key('z'), "0", chance.chance(5) ? "100" : "0"};
  case 10: return {"XADD", key('x'), "MAXLEN", "60", "*", "f", text()};
  case 11: return {"COPY", key("lhszx"[chance.below(5)]), key('c'), "REPLACE"};
  case 12: return {"RENAME", key('c'), key('d')};
  case 13: return {"EXPIRE", key("lhszx"[chance.below(5)]), "100"};
  case 14: return {"PERSIST", key('t')};
  default: return {chance.chance(50) ? "LPUSH" : "RPUSH", key('l'), text(), text()};
  }
}

} // namespace

TEST_CASE("Live bytes follow from the content, whatever its history") {
  replica one;
  dice chance{1};
  for (int step = 1; step <= 6000; ++step) {
    one.ask(random_write(chance));
    if (step % 200 != 0)
      continue;
    replica loaded;
    loaded.store.load(*one.store.save());
    REQUIRE_MESSAGE(loaded.live() == one.live(), "step ", step);
  }
  CHECK(one.live() > 100'000);
  for (const auto type : std::string_view{"tlhszxcd"})
    one.ask({"DEL", type + std::string{"0"}, type + std::string{"1"}});
  CHECK(one.live() == 0);
}

TEST_CASE("After churn, each type takes at most one and a half times its live bytes") {
  // K stands for a key or element, and V for a value. The second command of each pair follows for most of them.
  const std::vector<std::pair<words, words>> churns{{{"SET", "K", "VV"}, {"SET", "K", "V"}},
                                                    {{"SET", "K", "V", "EX", "900"}, {"DEL", "K"}},
                                                    {{"APPEND", "K", "V"}, {"APPEND", "K", "x"}},
                                                    {{"HSET", "h", "K", "V"}, {"HDEL", "h", "K"}},
                                                    {{"HSET", "K", "f", "VV"}, {"HSET", "K", "f", "V"}},
                                                    {{"SADD", "s", "KV"}, {"SREM", "s", "KV"}},
                                                    {{"ZADD", "z", "K", "KV"}, {"ZREM", "z", "KV"}},
                                                    {{"RPUSH", "l", "VV"}, {"LSET", "l", "K", "V"}},
                                                    {{"XADD", "x", "K-1", "f", "V"}, {"XDEL", "x", "K-1"}}};
  for (const auto& churn : churns)
    for (const std::size_t value_bytes : {10, 400}) {
      replica one;
      const auto run = [&](words command, std::uint64_t number) {
        for (auto& word : std::span{command}.subspan(1))
          for (auto at = word.find_first_of("KV"); at != std::string::npos; at = word.find_first_of("KV"))
            word.replace(at, 1, word[at] == 'K' ? std::to_string(number) : std::string(value_bytes, 'v'));
        REQUIRE_FALSE(one.ask(command).starts_with('-'));
      };
      constexpr std::uint64_t count = 10'000;
      dice chance{1};
      const auto before = allocated_bytes();
      for (std::uint64_t number = 0; number < count; ++number)
        run(churn.first, number);
      for (std::uint64_t step = 0; step < 2 * count; ++step)
        run(churn.second, chance.below(count));
      const auto ratio = static_cast<double>(allocated_bytes() - before) / static_cast<double>(one.live() + 65'536);
      CHECK_MESSAGE(ratio <= 1.5, churn.first[0], " ", churn.first[1], " of ", value_bytes, " bytes");
    }
}

TEST_CASE("Writes stop when the room is used, and a deletion gives it back") {
  replica one;
  one.grant(limits_of(100 * kib));
  int written = 0;
  for (int key = 0; key < 100; ++key)
    written += one.ask(string_of(std::to_string(key), 16 * kib)).starts_with("-OOM") ? 0 : 1;
  CHECK(written == 7);
  CHECK(one.ask({"SET", "k", "v"}).starts_with("-OOM"));
  one.store.load(*one.store.save());
  CHECK(one.ask({"SET", "k", "v"}).starts_with("-OOM"));
  CHECK(one.ask({"STRLEN", "0"}) == ":16384\r\n");
  CHECK(one.ask({"DEL", "0"}) == ":1\r\n");
  CHECK(one.ask({"SET", "k", "v"}) == "+OK\r\n");
}

TEST_CASE("A command that would pass room and margin changes nothing") {
  replica one;
  one.ask(string_of("text", 200 * kib));
  for (int member = 0; member < 200; ++member)
    one.ask({"SADD", "set", std::to_string(member) + std::string(1000, 'm')});
  for (int entry = 0; entry < 1000; ++entry)
    one.ask({"XADD", "stream", "*", "f", "v"});
  one.ask({"XGROUP", "CREATE", "stream", "group", "0"});
  auto payload = one.ask({"DUMP", "text"});
  payload = payload.substr(payload.find('\n') + 1, payload.size() - payload.find('\n') - 3);
  one.grant(limits_of(kib));
  const auto before = one.store.state_hash();
  for (const auto& each : std::vector<words>{string_of("k", 200 * kib),
                                             {"SETBIT", "k", "2000000", "1"},
                                             {"BITFIELD", "k", "SET", "u8", "2000000", "1"},
                                             {"BITOP", "NOT", "k", "text"},
                                             {"COPY", "set", "k"},
                                             {"XREADGROUP", "GROUP", "group", "me", "STREAMS", "stream", ">"},
                                             {"SUNIONSTORE", "k", "set"},
                                             {"ZUNIONSTORE", "k", "1", "set"},
                                             {"SORT", "set", "ALPHA", "STORE", "k"},
                                             {"RESTORE", "k", "0", payload},
                                             {"SET", "k", std::string(200 * kib, 'v')}}) {
    CAPTURE(each.front());
    CHECK(one.ask(each).starts_with("-OOM"));
    CHECK(one.store.state_hash() == before);
  }
  CHECK(one.ask({"SUNIONSTORE", "set", "set"}) == ":200\r\n"); // It only takes the place of another value.
}

TEST_CASE("A value that is larger than the limit is refused, though the margin would hold it") {
  replica one;
  one.grant({.most_growth = 20 * kib, .margin = 1024 * kib, .capacity = 20 * kib, .limit = 30 * kib});
  CHECK(one.ask({"SET", "k", std::string(40 * kib, 'v')}).find("This write needs 40964 bytes") != std::string::npos);
  CHECK(one.live() == 0);
}

TEST_CASE("A transaction runs whole within the margin, and not at all beyond it") {
  replica one;
  one.grant(limits_of(kib));
  const words copy{"COPY", "a", "b", "REPLACE"};
  const auto too_large = transaction({{"SET", "first", "1"}, string_of("a", 40 * kib), copy});
  const auto fitting = transaction({string_of("a", 20 * kib), copy, copy, copy, copy});
  const auto fork = one.store.fork();
  for (auto* machine : {fork.get(), static_cast<state_machine*>(&one.store)}) {
    const auto before = machine->state_hash();
    CHECK(apply_to(*machine, 2, too_large).starts_with("-EXECABORT Transaction discarded because of: OOM"));
    CHECK(machine->state_hash() == before);
    CHECK(apply_to(*machine, 3, fitting) == "*5\r\n:20480\r\n:1\r\n:1\r\n:1\r\n:1\r\n");
  }
  CHECK(fork->state_hash() == one.store.state_hash());
}

TEST_CASE("A transaction's offsets count once for each string, also if it is renamed") {
  replica one;
  one.grant(limits_of(1024 * kib));
  const words field{"BITFIELD", "a", "GET", "u8", "0", "INCRBY", "i64", "#90000", "1"};
  CHECK(one.apply(transaction({field, {"RENAME", "a", "b"}, field})).starts_with("-EXECABORT"));
  CHECK(one.apply(transaction({field, field, field})).starts_with("*3"));
}

TEST_CASE("A step of an import that does not fit can be repeated") {
  replica one;
  REQUIRE(one.ask({"TROUPE", "IMPORT", "BEGIN", "1"}) == "+OK\r\n");
  one.grant(limits_of(kib));
  const words step{"TROUPE", "IMPORT", "APPLY", "1", "1",      "there", "0",       "3", "SET",
                   "a",      "1",      "0",     "4", "SETBIT", "b",     "2000000", "1"};
  CHECK(one.ask(step).starts_with("-OOM"));
  CHECK(one.live() == 0);
  one.grant(limits_of(1024 * kib));
  CHECK(one.ask(step) == "+OK\r\n");
}

TEST_CASE("Limits need level 3, and neither a proposal nor a mark replaces them") {
  replica one;
  CHECK(apply_to(one.store, ++one.index, commands::memory_entry(0, limits_of(0)), 2).starts_with("-ERR"));
  CHECK(one.ask({"SET", "k", "v"}) == "+OK\r\n");
  one.apply(commands::memory_entry(0, limits_of(0), true));
  one.apply(commands::memory_entry(0, limits_of(kib), true));
  one.apply(testing::encoded(kv::opcode::memory, {std::string(1, '\0')}));
  CHECK(one.ask({"SET", "k", "v"}).starts_with("-OOM"));
}

TEST_CASE("Shards share their group's room, and a move replays each command with its verdict") {
  using namespace sharding;
  const shard_surroundings around{kv::make_shard_factory({})};
  const auto step_of = [](std::uint64_t move) {
    move_step step;
    step.move = move;
    step.epoch = 1;
    return step;
  };
  memory_account account{5};
  hosted_shard source{around, 0};
  hosted_shard neighbour{around, 1};
  for (auto* each : {&source, &neighbour}) {
    each->step(operation_kind::activate, step_of(1), false);
    each->raise_level(3);
  }
  const auto run = [&](hosted_shard& at, const std::string& content) {
    answer_list answers;
    at.execute(1'000'000, content, account, answers);
    return answers.bytes;
  };
  run(neighbour, commands::memory_entry(6, limits_of(0)));
  CHECK_FALSE(account.is_set);
  run(neighbour, commands::memory_entry(5, limits_of(10 * kib)));
  source.step(operation_kind::begin_export, step_of(2), true);
  CHECK(run(source, call({"INCR", "n"})) == ":1\r\n");
  CHECK(run(neighbour, call(string_of("k", 20 * kib))) == ":20480\r\n");
  CHECK(run(source, call({"INCR", "n"})).starts_with("-OOM"));

  hosted_shard target{around, 0};
  for (auto part = step_of(2); part.part < 10; ++part.part) {
    const auto read = source.read(operation_kind::read_part, part);
    auto added = part;
    added.kind = read.kind;
    added.bytes = read.bytes;
    target.step(operation_kind::add_part, added, false);
  }
  CHECK(target.report().count == 2);
  CHECK(target.report().hash == source.report().hash);
}

TEST_CASE("A host that abandons its views has no further part of a move, and serves on") {
  using namespace sharding;
  plain::group source;
  source.step(operation_kind::activate, {.move = 1, .epoch = 1});
  source.write("a");
  source.step(operation_kind::begin_export, {.move = 2, .attempt = 2});
  const auto kind_of_part = [&](std::uint64_t part) {
    const auto answer = source.read_part({.move = 2, .attempt = 2, .part = part});
    return read_report(answer).value().kind;
  };
  REQUIRE((kind_of_part(0) == part_kind::view));
  const auto hash = source.machine->state_hash();
  source.machine->drop_views();
  CHECK((source.machine->state_hash() == hash));
  CHECK((kind_of_part(1) == part_kind::missing));
  source.write("b");
  CHECK(source.text() == "ab");
}

TEST_CASE("A group's first shard brings limits, so that the commands that wait for it are bounded") {
  using namespace sharding;
  plain::group source;
  plain::group target;
  for (auto* each : {&source, &target}) {
    each->machine = std::make_shared<host>(host::parts{1, {kv::make_shard_factory({})}, peer_id{1}, 1});
    each->log_time = 1'000'000;
  }
  source.step(operation_kind::activate, {.move = 1, .epoch = 1});
  source.write(commands::memory_entry(0, {.most_growth = 1024 * kib, .margin = 64 * kib, .limit = 2048 * kib}));
  REQUIRE(plain::move_shard(source, target, 2));
  CHECK(target.write(call(string_of("a", 40 * kib))) == ":40960\r\n");
  CHECK(target.write(call(string_of("b", 40 * kib))).starts_with("-OOM"));
  target.write(commands::memory_entry(0, {}));
  CHECK(target.write(call(string_of("b", 40 * kib))) == ":40960\r\n");
}

TEST_CASE("A store returns to the applier once it has copied much for a fork") {
  kv::store machine;
  apply_to(machine, 1, call(string_of("large", static_cast<std::int64_t>(allocation_meter::portion_bytes))));
  const auto content = call({"SETBIT", "large", "0", "1"});
  const std::vector<command> two(2, command{log_index{2}, term_number{1}, 1'000'000, content, 3});
  const auto forked = machine.fork();
  answer_list answers;
  CHECK(machine.apply(two, answers) == 1);
  CHECK(machine.apply(two, answers) == 2);
}

TEST_CASE("A trial leaves its store in the same generation, and unchanged") {
  replica one;
  one.ask({"SET", "a", "old"});
  one.grant(limits_of(kib));
  const auto generation = one.store.state().all.at(0).now();
  const auto before = one.store.state_hash();
  CHECK(one.apply(transaction({{"SET", "a", "new"}, string_of("b", 200 * kib)})).starts_with("-EXECABORT"));
  CHECK(one.store.state_hash() == before);
  CHECK(one.ask({"GET", "a"}) == "$3\r\nold\r\n");
  CHECK(one.store.state().all.at(0).now() == generation);
}

TEST_CASE("A transaction cannot have more strings copied than its room holds") {
  constexpr std::int64_t large = 6 * kib * kib; // More than room, margin and `spare_copied_bytes` together.
  replica one;
  one.ask(string_of("a", large));
  one.ask(string_of("b", large));
  one.grant(limits_of(1024 * kib));
  const words change_a{"SETBIT", "a", "0", "1"};
  const words change_b{"SETBIT", "b", "0", "1"};
  const auto before = one.store.state_hash();
  CHECK(one.apply(transaction({change_a, change_b})).starts_with("-EXECABORT"));
  CHECK(one.apply(transaction({{"DEL", "a", "b"}, string_of("c", 2 * large)})).starts_with("-EXECABORT"));
  CHECK(one.store.state_hash() == before);
  CHECK(one.apply(transaction({change_a, change_a})) == "*2\r\n:0\r\n:1\r\n");
  CHECK(one.apply(transaction({{"DEL", "a"}, {"DEL", "b"}})) == "*2\r\n:1\r\n:1\r\n");
}

TEST_CASE("A tried transaction copies no more of a collection than its room holds, alike at all replicas") {
  replica one;
  words push{"RPUSH", "list"};
  for (int item = 0; item < 12'000; ++item)
    push.push_back(item % 2 == 0 ? "gone" : std::string(1000, 'e'));
  one.ask(push);
  one.grant(limits_of(100 * kib));
  one.watch("list");                  // That watch ends in a destructor, which must not throw.
  replica loaded{.index = one.index}; // Its leaves are split in other places.
  loaded.store.load(*one.store.save());
  const auto runs = [&](std::vector<words> all) {
    all.insert(all.end(), 8, words{"SET", "k", "v"}); // The estimate for these leaves doubt.
    const allocation_meter allocated;
    const auto reply = one.apply(transaction(all));
    if (reply.starts_with("-EXECABORT"))
      CHECK(allocated.bytes() < commands::spare_copied_bytes + 1024 * kib);
    CHECK(loaded.apply(transaction(all)) == reply);
    CHECK(loaded.store.state_hash() == one.store.state_hash());
    return reply.starts_with('*');
  };
  CHECK_FALSE(runs({{"LREM", "list", "0", "gone"}}));
  CHECK_FALSE(runs({{"RENAME", "list", "other"}, {"LREM", "other", "0", "gone"}}));
  CHECK(runs({{"LSET", "list", "5000", "x"}, {"EXPIRE", "list", "100"}, {"RENAME", "list", "other"}}));
  CHECK(runs(std::vector<words>(5000, {"RPUSH", "other", "job"})));
  CHECK(runs({{"LTRIM", "other", "0", "9999"}}));
  CHECK(runs({{"DEL", "other"}}));
}

TEST_CASE("A tried transaction gets back the room of its own collections, but not that of stored ones") {
  replica one;
  words push{"RPUSH", "a"};
  push.insert(push.end(), 2000, std::string(1000, 'e'));
  one.ask(push);
  for (const auto* key : {"b", "c", "d"})
    one.ask({"COPY", "a", key});
  one.grant(limits_of(3 * kib * kib));
  const auto copy_to = [](const char* key) { return words{"COPY", "a", key, "REPLACE"}; };
  const words drop{"DEL", "new"};
  CHECK(one.apply(transaction({copy_to("b"), copy_to("c"), copy_to("d"), copy_to("new")})).starts_with("-EXECABORT"));
  CHECK(one.apply(transaction({copy_to("new"), drop, copy_to("new"), drop, copy_to("new"), drop, copy_to("new")}))
            .starts_with("*7"));
}

TEST_CASE("A tried transaction counts a shortened string as release 0.4 did") {
  std::vector<words> writes;
  for (int key = 0; key < 150; ++key) {
    writes.push_back(string_of(std::to_string(key), 100'000));
    writes.push_back({"SET", std::to_string(key), std::string(51'000, 'y')});
  }
  replica one;
  one.grant(limits_of(8192 * kib));
  CHECK(one.apply(transaction(writes)).starts_with("-EXECABORT"));
}

TEST_CASE("A store copies for a fork only if that outlives its next entry") {
  replica one;
  one.ask({"SET", "a", "1"});
  const auto generation = one.store.state().all.at(0).now();
  CHECK(apply_to(*one.store.fork(), one.index + 1, call({"INCRBY", "a", "5"})) == ":6\r\n");
  CHECK(one.ask({"INCR", "a"}) == ":2\r\n");
  CHECK(one.store.state().all.at(0).now() == generation);

  const auto speculative = one.store.fork();
  CHECK(one.ask({"INCR", "a"}) == ":3\r\n");
  CHECK(apply_to(*speculative, one.index, call({"INCRBY", "a", "5"})) == ":7\r\n");
  CHECK(one.ask({"INCR", "a"}) == ":4\r\n");
}

TEST_CASE("A tip copies one large string within an entry, if memory is spare") {
  std::uint64_t spare_bytes = std::uint64_t{1} << 30;
  kv::store store{{.notify = {}, .memory_before = [&](shortage) { return spare_bytes; }}};
  apply_to(store, 1, call(string_of("a", 17 * kib * kib)));
  apply_to(store, 2, call(string_of("b", 17 * kib * kib)));
  apply_to(store, 3, commands::memory_entry(0, limits_of(kib * kib * kib)));
  const auto change = [&](const std::string& second) {
    const auto content = transaction({{"SETBIT", "a", "0", "1"}, {"SETBIT", second, "0", "1"}, {"SET", "k", "v"}});
    const command one{log_index{4}, term_number{1}, 1'000'000, content, 3};
    answer_list answers;
    static_cast<void>(store.fork()->apply({&one, 1}, answers));
    return answers.bytes;
  };
  CHECK(change("a") == "*3\r\n:0\r\n:1\r\n+OK\r\n");
  CHECK_THROWS_AS(change("b"), fork_abandoned);
  spare_bytes = 0;
  CHECK_THROWS_AS(change("a"), fork_abandoned);
}

TEST_CASE("A tip gives up a command that would copy much of a collection") {
  replica one;
  words push{"RPUSH", "list"};
  for (int item = 0; item < 50'000; ++item)
    push.push_back(item % 2 == 0 ? "gone" : std::string(1000, 'e'));
  one.ask(push);
  one.grant(limits_of(kib));
  const auto removal = call({"LREM", "list", "0", "gone"});
  const auto speculative = one.store.fork();
  CHECK(apply_to(*speculative, one.index + 1, call({"LSET", "list", "1", "x"})) == "+OK\r\n");
  const command large{log_index{one.index + 2}, term_number{1}, 1'000'000, removal, 3};
  answer_list answers;
  CHECK_THROWS_AS(static_cast<void>(speculative->apply({&large, 1}, answers)), fork_abandoned);
  one.watch("list");
  CHECK_THROWS_AS(static_cast<void>(one.store.fork()->apply({&large, 1}, answers)), fork_abandoned);
  CHECK(one.apply(removal) == ":25000\r\n");
}

TEST_CASE("Each part of a move names the most that the shard measures with it") {
  using namespace sharding;
  plain::group source;
  source.machine = std::make_shared<host>(host::parts{1, {kv::make_shard_factory({})}, peer_id{1}, 1});
  source.log_time = 1'000'000;
  source.step(operation_kind::activate, {.move = 1, .epoch = 1});
  source.write(commands::memory_entry(0, limits_of(1024 * kib)));
  source.write(call(string_of("a", 100 * kib)));
  source.step(operation_kind::begin_export, {.move = 2, .attempt = 2});
  source.write(call(string_of("b", 200 * kib)));
  source.write(call({"DEL", "b"}));
  std::map<part_kind, std::uint64_t> kibs;
  for (std::uint64_t part = 0; !kibs.contains(part_kind::commands); ++part) {
    const auto answer = source.read_part({.move = 2, .attempt = 2, .part = part});
    const auto report = read_report(answer).value();
    REQUIRE((report.kind != part_kind::missing));
    kibs[report.kind] = report.shard_bytes / 1024;
  }
  CHECK(kibs[part_kind::view] == 100);
  CHECK(kibs[part_kind::commands] == 300);
}

} // namespace troupe::memory_room_tests
