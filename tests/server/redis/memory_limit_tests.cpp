// Random commands of every form, against the limit of a store and the resource limit of real nodes.
#include "app/store/execute.hpp"
#include "app/store/memory_entry.hpp"
#include "app/store/store.hpp"
#include "app/store/transaction.hpp"
#include "tests/server/process/limited_cluster.hpp"
#include "tests/server/redis/any_commands.hpp"

#include <future>
#include <set>

namespace troupe::testing::memory_limit_tests {

namespace {

using line = std::vector<std::string>;

struct limited_store {
  std::string apply(const std::string& content) {
    answer_list answers;
    const command one{log_index{store.last_index() + 1}, term_number{1}, 1'000'000, content, 4};
    REQUIRE(store.apply({&one, 1}, answers) == 1);
    return answers.bytes;
  }
  /// Returns the growth of the command under these limits.
  std::int64_t grow(const line& words, std::int64_t room, std::int64_t margin, bool is_queued = false) {
    const auto before = store.state().account.growth;
    apply(commands::memory_entry(0, {.most_growth = before + room, .margin = margin}));
    std::string call;
    commands::append_call(call, {}, std::vector<std::string_view>{words.begin(), words.end()});
    std::string entry{static_cast<char>(is_queued ? kv::opcode::exec : kv::opcode::call)};
    if (is_queued)
      commands::append_transaction(entry, false, {}, std::array{commands::queued_command{false, call}});
    const auto reply = apply(is_queued ? entry : entry + call);
    CHECK_FALSE(reply.starts_with("*1\r\n-OOM")); // A transaction runs whole, or not at all.
    return store.state().account.growth - before;
  }

  kv::store store{};
};

/// Returns a pipeline of random commands, of which some need much memory.
std::vector<line> careless_pipeline(any_commands& any) {
  const auto key = [&] { return "large" + std::to_string(any.random.below(150)); };
  const auto size = [&] { return std::to_string(any.random.below(any.random.below(4) == 0 ? 6'000'000 : 900'000)); };
  const line scripts{"local t while true do t = {t, string.byte(string.rep('x', 200), 1, -1)} end",
                     "for i = 1, 30 do redis.call('setrange', '{' .. KEYS[1] .. '}' .. i, ARGV[1], 'x') end",
                     "return redis.call('get', KEYS[1])", "redis.call('append', KEYS[1], string.rep('x', ARGV[1]))"};
  std::vector<line> all;
  for (const auto& each : scripts)
    all.push_back({"EVAL", each, "1", key(), size()});
  while (all.size() < 700) {
    auto next = any.draw();
    const auto* row = store_row_of(next);
    if (const auto kind = any.random.below(30); kind < 5)
      all.push_back({"SETRANGE", key(), size(), "x"});
    else if (kind < 8)
      all.push_back(kind == 5 ? line{"DEL", key()} : kind == 6 ? line{"GET", key()} : line{"EXPIRE", key(), "900"});
    else if (row != nullptr && !row->has(commands::blocking) && !row->name.starts_with("flush") && row->name != "swapdb"
             && row->name.find("rand") == std::string_view::npos)
      all.push_back(std::move(next));
  }
  return all;
}

void survive_careless_clients(line flags, rlim_t mib) {
  constexpr std::uint64_t seed = 1;
  CAPTURE(seed);
  any_commands any{dice{seed}};
  flags.insert(flags.end(), {"--snapshot-log-entries", "200", "--snapshot-ratio", "0"});
  limited_cluster three{flags, mib};
  three.start_all();
  for (std::uint64_t round = 0; round < 3; ++round) {
    CAPTURE(round);
    const peer_id at{1 + round};
    auto backup = std::async(std::launch::async, [&] { // It may be abandoned.
      return run_to_end({"backup", "--at", to_string(three.cluster.at(at).client),
                         three.scratch / ("backup" + std::to_string(round))});
    });
    static_cast<void>(resp_client::connect(three.cluster.at(at).client, fault_patience)
                          .call_all(careless_pipeline(any), fault_patience));
    static_cast<void>(backup.get());
    REQUIRE_MESSAGE(three.cluster.unexpected_end().value_or("") == "", three.log_tails());
    three.cluster.kill_hard(at);
    three.start(at);
  }
  CHECK(comes_true([&] { return three.call(peer_id{1}, {"FLUSHALL"}).is_ok(); }));
  for (const auto& each : three.cluster.members())
    three.set(each.id, "again", "1");
  CHECK_MESSAGE(three.cluster.unexpected_end().value_or("") == "", three.log_tails());
}

} // namespace

TEST_CASE("No write of the command table takes the data past room and margin") {
  constexpr std::uint64_t seed = 1;
  CAPTURE(seed);
  constexpr std::int64_t least_margin = 256 << 10;
  any_commands any{dice{seed}};
  limited_store one;
  std::set<std::string_view> played;
  for (int step = 0; step < 40'000; ++step) {
    const auto next = any.draw();
    const auto* row = store_row_of(next);
    if (row == nullptr || !row->is_write())
      continue;
    played.insert(row->name);
    const auto rest_of_margin = static_cast<std::int64_t>(any.random.below(2) * any.random.below(600));
    // These replace a stored number, which may take some more bytes once.
    const bool sets_number =
        row->name == "xgroup|setid" || row->name.starts_with("hexpire") || row->name.starts_with("hpexpire");
    CHECK_MESSAGE(one.grow(next, 0, rest_of_margin, step % 4 == 0) <= rest_of_margin + (sets_number ? 16 : 0),
                  row->name, " at step ", step);
    CHECK_MESSAGE(one.grow(next, 1, least_margin) <= least_margin, row->name, " at step ", step);
  }
  for (const auto& row : commands::store_commands().listed())
    if (row.has(commands::write) && !row.name.starts_with("troupe") && !row.name.starts_with("function"))
      CHECK_MESSAGE(played.contains(row.name), row.name, " has no form");
}

TEST_CASE("A write of many short elements needs room for what they become") {
  for (const auto& head : {line{"MSET"},
                           {"RPUSH", "k"},
                           {"SADD", "k"},
                           {"HSET", "k"},
                           {"ZADD", "k"},
                           {"XADD", "k", "*"},
                           {"HSETEX", "k", "EX", "9", "FIELDS", "2000"}})
    for (const std::size_t padding : {0, 300}) {
      auto write = head;
      for (int each = 0; each < 4000; ++each)
        write.push_back(std::string(each % 2 == (head[0] == "ZADD" ? 1 : 0) ? padding : 0, 'x') + std::to_string(each));
      const auto growth = limited_store{}.grow(write, 1 << 30, 0);
      CHECK_MESSAGE(limited_store{}.grow(write, 1, growth - 2) == 0, head[0]);
      CHECK_MESSAGE(limited_store{}.grow(write, 1, 4 * growth) > 0, head[0]);
    }
}

TEST_CASE("Under a resource limit, random commands, scripts, backups and restarts end no node") {
  survive_careless_clients({}, 288);
}

TEST_CASE("Under a resource limit, random commands, scripts, backups and restarts end no node of a sharded cache") {
  survive_careless_clients({"--sharded", "--max-memory", "64MiB", "--max-memory-policy", "allkeys-lru"}, 384);
}

} // namespace troupe::testing::memory_limit_tests
