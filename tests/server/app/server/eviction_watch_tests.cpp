// A leader's rounds of eviction, and what they mean for its clients.
#include "app/node/memory_plan.hpp"
#include "app/store/memory_entry.hpp"
#include "app/store/room_request.hpp"
#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

namespace troupe::resp::eviction_watch_tests {

namespace {

constexpr std::int64_t gib = std::int64_t{1} << 30;

server_limits with_small_pieces() {
  server_limits limits;
  limits.each.piece_bytes = 400'000;
  return limits;
}

/// A leader at level 3 that has room for a megabyte of keys.
struct evicting_leader : fake_gateway {
  explicit evicting_leader(const std::string& policy, std::int64_t margin = usual_memory_margin)
      : fake_gateway{with_small_pieces()} {
    has_log_time = true;
    core.node().memory_margin = margin / cache_margin_factor;
    core.node().level = 3;
    core.node().home.node = 1;
    core.node().settings =
        server_settings{server_settings::pairs{{"maxmemory", "1000000"}, {"maxmemory-policy", policy}}};
    core.node().least_memory_limit = 10'000;
    step(event::watch_memory{});
    step(node_status{});
    leads();
    measure();
  }

  /// Also passes on the store's events.
  std::string ask(const std::string& command) {
    auto reply = asks(client, command + "\r\n");
    for (const auto& each : std::exchange(news, {}))
      step(each);
    return reply + asks(client, "");
  }
  void fill(int keys) {
    for (; keys > 0; --keys)
      REQUIRE(ask("SETRANGE k" + std::to_string(++written) + " 9999 x") == ":10000\r\n");
  }
  [[nodiscard]] std::uint64_t live() { return store.state().all.live_bytes(); }
  void measure() {
    for (int times = 0; times < 4; ++times) {
      passed += std::chrono::seconds{1};
      wakes();
      step(node_status{});
      ask("");
    }
  }

  /// Returns the replies that come within two seconds, while the node measures every 100 ms.
  std::string await(const std::string& commands) {
    auto replies = ask(commands);
    for (int times = 0; times < 20; ++times) {
      most_live = std::max(most_live, live());
      passed += std::chrono::milliseconds{100};
      wakes();
      step(node_status{});
      replies += ask("");
    }
    return replies;
  }

  std::uint64_t most_live = 0; ///< That `await` has seen.
  std::uint64_t client = client_comes();
  int written = 0;
};

} // namespace

TEST_CASE("A leader evicts from 95 to 90 percent of the limit") {
  evicting_leader one{"allkeys-lru"};
  one.fill(94);
  one.measure();
  CHECK(one.core.node().evicted_keys == 0);
  for (int i = 0; i < 30; ++i) {
    one.fill(7);
    one.measure();
    CHECK(one.live() <= 950'000);
    CHECK(one.live() > 880'000);
  }
  CHECK(one.core.node().evicted_keys + one.store.size() == static_cast<std::uint64_t>(one.written));
}

namespace {

/// A leader with 20 keys. Its follower has `used` bytes, and divides what is free among eight groups.
struct leader_with_small_share : evicting_leader {
  explicit leader_with_small_share(std::int64_t used) : evicting_leader{"allkeys-lru"} {
    fill(20);
    measure();
    core.node().members = membership::of(configuration::of({peer_id{1}, peer_id{2}}));
    report_follower(used);
    REQUIRE(store.state().account.budget() < 80'000);
  }
  void report_follower(std::int64_t used) {
    auto follower = core.node().memory.at(peer_id{1});
    follower.used = follower.live_bytes = used;
    follower.groups = 8;
    step(event::memory_reported{{{peer_id{2}, follower}}});
    ask("");
  }
};

} // namespace

TEST_CASE("A group that has used its share of the free memory gets a renewal at once, and evicts nothing") {
  leader_with_small_share one{500'000};
  const auto questions = one.questions;
  REQUIRE(one.ask("SETRANGE large 79999 x") == ":80000\r\n");
  CHECK(one.questions == questions + 1);
  one.step(one.figures());
  one.step(node_status{});
  one.ask("");
  CHECK(one.ask("SET next v") == "+OK\r\n");
  CHECK(one.store.size() == 22);
}

TEST_CASE("A group far past its share evicts nothing while its voters are below 95 percent") {
  leader_with_small_share one{800'000};
  REQUIRE(one.await("SETRANGE large 139999 x") == ":140000\r\n");
  CHECK(one.ask("SET next v") == "+OK\r\n");
  CHECK(one.store.size() == 22);
}

TEST_CASE("A group far past its share evicts only what a voter holds above 90 percent") {
  leader_with_small_share one{800'000};
  const auto before = one.live();
  REQUIRE(one.await("SETRANGE large 154999 x") == ":155000\r\n");
  CHECK(one.live() <= before + 100'000);
  CHECK(one.live() > before + 85'000);
}

TEST_CASE("A group asks for a renewal at once if eviction down to 90 percent leaves it no budget") {
  leader_with_small_share one{400'000};
  const auto questions = one.questions;
  REQUIRE(one.ask("SETRANGE large 759999 x") == ":760000\r\n"); // Its own node passes 95 %, too.
  CHECK(one.questions == questions + 1);
}

TEST_CASE("A group without budget evicts as soon as a voter reports that its other groups have filled it") {
  leader_with_small_share one{500'000};
  REQUIRE(one.ask("SETRANGE large 79999 x") == ":80000\r\n");
  one.report_follower(1'000'000);
  CHECK(one.store.size() < 21);
}

TEST_CASE("A leader without a policy chooses no keys by the one that its log still has") {
  evicting_leader one{"allkeys-lru"};
  one.fill(85);
  one.measure();
  one.core.node().settings = server_settings{server_settings::pairs{{"maxmemory", "1000000"}}};
  one.fill(12);
  CHECK(one.store.size() == 97);
}

TEST_CASE("Other memory costs no key, and no write until the system has none left") {
  evicting_leader one{"allkeys-random"};
  one.allowed = gib;
  one.fill(90);
  const auto view = one.store.save();
  for (const auto percent : {50, 89, 91, 99, 50}) {
    CAPTURE(percent);
    one.memory = gib / 100 * percent;
    one.measure();
    const auto reply = one.ask("APPEND k1 v");
    CHECK(reply.starts_with(percent < 90 ? ":" : "-OOM"));
    CHECK((reply.find("node 1 is short of memory") != std::string::npos) == (percent > 90));
    CHECK(one.store.size() == 90);
  }
}

TEST_CASE("A leader that still replays its log evicts nothing for an earlier size") {
  evicting_leader one{"allkeys-lru"};
  one.fill(93);
  auto earlier = one.store.state().account;
  earlier.growth += 60'000;
  one.step(commands::replica_events{commands::account_changed{earlier}});
  one.ask("");
  CHECK(one.store.size() == 93);
}

TEST_CASE("No key is evicted for a limit that an empty node exceeds") {
  for (const bool is_at_follower : {false, true}) {
    evicting_leader one{"allkeys-lru"};
    one.fill(80);
    one.measure();
    if (is_at_follower) {
      one.core.node().members = membership::of(configuration::of({peer_id{1}, peer_id{2}}));
      const memory_report tiny{.limit = 1024, .used = 1'800'000, .needed = 1'000'000};
      one.step(event::memory_reported{{{peer_id{2}, tiny}}});
    } else {
      REQUIRE(one.ask("CONFIG SET maxmemory 1kb") == "+OK\r\n");
    }
    one.measure();
    CHECK(one.ask("SET k v").starts_with("-OOM"));
    CHECK(one.store.size() == 80);
  }
}

TEST_CASE("A lower limit evicts, also while memory is short") {
  evicting_leader one{"allkeys-lru"};
  one.fill(40);
  one.allowed = one.memory = gib;
  one.measure();
  one.ask("CONFIG SET maxmemory 300000");
  one.measure();
  CHECK(one.live() <= 300'000);
  CHECK(one.live() > 250'000);
}

TEST_CASE("Under CLIENT NO-TOUCH, only TOUCH and changes use a key") {
  evicting_leader one{"allkeys-lru"};
  one.core.node().level = 4;
  one.ask("MSET a 1 b 1 c 1");
  one.passed += std::chrono::seconds{60};
  one.ask("CLIENT NO-TOUCH ON\r\nGET a\r\nMULTI\r\nSTRLEN a\r\nEXEC\r\nTOUCH b\r\nRESET\r\nGET c");
  CHECK(one.ask("OBJECT IDLETIME a\r\nOBJECT IDLETIME b\r\nOBJECT IDLETIME c") == ":60\r\n:0\r\n:0\r\n");
}

TEST_CASE("A pipeline waits for its own writes while it could outrun eviction") {
  evicting_leader one{"allkeys-lru"};
  one.fill(85);
  one.measure();
  std::string pipeline;
  for (int i = 0; i < 200; ++i)
    pipeline += "SET p" + std::to_string(i) + ' ' + std::string(5000, 'x') + "\r\n";
  one.says(one.client, pipeline);
  one.turn_ends();
  CHECK(one.batches.rbegin()->second.block.count < 20);
  std::string replies;
  for (int turns = 0; turns < 400 && replies.size() < 1000; ++turns)
    replies += one.ask("");
  CHECK(replies.size() == 1000);
  CHECK(replies.find("OOM") == std::string::npos);
}

TEST_CASE("A value larger than the room costs the least recently used keys") {
  evicting_leader one{"allkeys-lru"};
  one.fill(80);
  one.measure();
  for (int key = 1; key <= 10; ++key)
    one.ask("STRLEN k" + std::to_string(key));
  CHECK(one.ask("SETRANGE large 499999 x") == ":500000\r\n");
  one.measure();
  CHECK(one.live() <= 950'000);
  CHECK(one.ask("EXISTS k1 k2 k3 k4 k5 k6 k7 k8 k9 k10") == ":10\r\n");
}

TEST_CASE("A write beyond room and margin waits for eviction, and its client's next command waits for it") {
  const auto with_value = [](std::size_t bytes) {
    return "*3\r\n$6\r\nAPPEND\r\n$5\r\nlarge\r\n$" + std::to_string(bytes) + "\r\n" + std::string(bytes, 'x');
  };
  const std::map<std::size_t, std::string> writes{
      {350'000, with_value(350'000)}, {500'000, "SETRANGE large 499999 x"}, {600'000, with_value(600'000)}};
  for (const auto& each : writes) { // The last one is an upload.
    CAPTURE(each.first);
    const auto length = ':' + std::to_string(each.first) + "\r\n";
    evicting_leader one{"allkeys-lru", 100'000};
    one.fill(85);
    one.measure();
    CHECK(one.await(each.second + "\r\nSTRLEN large") == length + length);
    one.measure();
    CHECK(one.most_live <= 1'000'000);
    CHECK(one.ask("STRLEN large") == length);
    CHECK(one.store.size() > 10);
    CHECK(one.store.state().uploads.bytes() == 0);
  }
}

TEST_CASE("A cache evicts for a command's scratch memory") {
  evicting_leader one{"allkeys-lru", 100'000};
  one.core.node().level = highest_feature_level;
  REQUIRE(one.ask("CONFIG SET maxmemory 40000000") == "+OK\r\n");
  one.measure();
  one.fill(3500);
  std::string push = "RPUSH list";
  for (int left = 20'000; left > 0; --left)
    push += " 1";
  for (int left = 20; left > 0; --left)
    one.ask(push);
  one.measure();
  REQUIRE(one.store.size() == 3501);
  CHECK(one.await("SORT list LIMIT 0 1 STORE first") == ":1\r\n");
  CHECK(one.store.size() < 3000);
  CHECK(one.store.size() > 1500);
}

namespace {

std::string large_set() {
  return "*3\r\n$3\r\nSET\r\n$5\r\nlarge\r\n$600000\r\n" + std::string(600'000, 'x');
}

/// A full cache that has the value of `writer`, but has not applied its SET yet.
struct submitted_upload : evicting_leader {
  submitted_upload() : evicting_leader{"allkeys-lru", 100'000} {
    fill(85);
    measure();
    says(writer, large_set() + "\r\n");
    const auto& uploads = store.state().uploads;
    for (turn_ends(); uploads.rows().empty() || uploads.rows().front().bytes.size() < 600'000; turn_ends()) {
      REQUIRE(batches.contains(++answered));
      answers(answered);
    }
  }

  std::uint64_t writer = client_comes();
};

/// A full cache, in which the uploaded SET of `writer` waits for room.
struct waiting_upload : evicting_leader {
  waiting_upload() : evicting_leader{"allkeys-lru", 100'000} {
    fill(85);
    measure();
    REQUIRE(asks(writer, large_set() + "\r\n").empty());
    REQUIRE(store.state().uploads.bytes() == 600'000);
  }
  void grant(const memory_limits& limits) { apply(commands::memory_entry(0, limits)); }
  std::string apply(const std::string& entry) {
    const command one{log_index{store.last_index() + 1}, term_number{1}, unix_microseconds(), entry, 3};
    answer_list replies;
    REQUIRE(store.apply({&one, 1}, replies) == 1);
    return replies.bytes;
  }
  /// Lets the write ask again, while the node measures nothing.
  void repeat_request() {
    passed += std::chrono::milliseconds{50};
    wakes();
    turn_ends();
  }

  std::uint64_t writer = client_comes();
};

} // namespace

TEST_CASE("A waiting large write ends with its client, and frees its upload") {
  for (const std::string how : {"close", "reset", "kill"}) {
    CAPTURE(how);
    waiting_upload one;
    if (how == "close")
      one.ends_input(one.writer);
    else if (how == "reset")
      one.hangs_up(one.writer);
    else
      one.step(event::dismiss{one.writer, "ERR dismissed"});
    one.await("");
    CHECK(one.ask("EXISTS large") == ":0\r\n");
    CHECK(one.store.state().uploads.bytes() == 0);
  }
}

TEST_CASE("A waiting large write is held back by CLIENT PAUSE") {
  waiting_upload one;
  REQUIRE(one.ask("CLIENT PAUSE 3000 WRITE") == "+OK\r\n");
  one.await("");
  CHECK(one.ask("EXISTS large") == ":0\r\n");
  one.await("");
  one.await("");
  CHECK(one.hears(one.writer) == "+OK\r\n");
}

TEST_CASE("A waiting large write gets OOM at once when it can no longer fit") {
  for (const bool is_policy_changed : {true, false}) {
    waiting_upload one;
    if (is_policy_changed)
      one.core.node().settings = server_settings{server_settings::pairs{{"maxmemory", "1000000"}}};
    one.grant({.most_growth = 0, .capacity = is_policy_changed ? 1'000'000 : 500'000, .limit = 2'000'000});
    one.repeat_request();
    CHECK(one.asks(one.writer, "").starts_with("-OOM"));
    one.ask("");
    CHECK(one.store.state().uploads.bytes() == 0);
  }
}

TEST_CASE("A waiting large write gets OOM at once when a node is short of memory") {
  waiting_upload one;
  one.step(event::memory_reported{{{peer_id{2}, memory_report{.limit = 1'000'000, .most_budget = -1}}}});
  one.repeat_request();
  CHECK(one.asks(one.writer, "").starts_with("-OOM"));
}

TEST_CASE("A waiting large write keeps its upload while eviction pauses") {
  waiting_upload one;
  const memory_limits roomy{.most_growth = 2'000'000, .capacity = 1'000'000, .limit = 2'000'000};
  auto strained = roomy;
  strained.most_growth = 1'000'000;
  one.grant(roomy);
  one.repeat_request();
  while (one.batches.contains(one.answered + 1)) { // The request finds room, but the write does not.
    one.answers(++one.answered);
    one.grant(strained);
    one.turn_ends();
  }
  CHECK(one.store.state().uploads.bytes() == 600'000);
  one.await("");
  CHECK(one.hears(one.writer) == "+OK\r\n");
}

TEST_CASE("A waiting large write outlasts a full store") {
  waiting_upload one;
  one.grant({.most_growth = 2'000'000, .capacity = 1'000'000, .limit = 2'000'000});
  one.repeat_request();
  while (one.batches.contains(one.answered + 1)) { // The request finds room, but the write finds none at all.
    one.answers(++one.answered);
    one.grant({.most_growth = 0, .capacity = 1'000'000, .limit = 2'000'000});
    one.turn_ends();
  }
  CHECK(one.hears(one.writer).empty());
  CHECK(one.store.state().uploads.bytes() == 600'000);
  one.await("");
  CHECK(one.hears(one.writer) == "+OK\r\n");
}

TEST_CASE("A full store has no room for a waiting write that it has not measured") {
  waiting_upload one;
  one.grant({.most_growth = 0, .capacity = 1'000'000, .limit = 2'000'000});
  CHECK(one.apply(commands::want_room_entry(0, 0, {})) == commands::budget_is_awaited);
}

TEST_CASE("An upload whose write is under way ends with its client") {
  submitted_upload one;
  one.hangs_up(one.writer);
  one.ask("");
  CHECK(one.store.state().uploads.bytes() == 0);
}

TEST_CASE("An upload's time begins anew when its write begins to wait") {
  submitted_upload one;
  for (const int seconds : {12, 20}) {
    one.passed += std::chrono::seconds{seconds};
    one.ask("DEL absent");
    CHECK(one.store.state().uploads.bytes() == 600'000);
  }
}

TEST_CASE("A refused large write that does not wait frees its upload at once") {
  evicting_leader one{"noeviction", 100'000};
  REQUIRE(one.ask("SETRANGE a 199999 x") == ":200000\r\n");
  const auto value = std::string(500'000, 'x'); // It fits, but not behind that offset.
  CHECK(one.ask("*4\r\n$8\r\nSETRANGE\r\n$1\r\nb\r\n$6\r\n900000\r\n$500000\r\n" + value).starts_with("-OOM"));
  CHECK(one.store.state().uploads.bytes() == 0);
}

TEST_CASE("Without eviction, a client's next command does not wait for an uploaded write") {
  evicting_leader one{"noeviction"};
  one.says(one.client, large_set() + "\r\nINCR next\r\n");
  for (one.turn_ends(); one.store.size() == 0; one.turn_ends()) {
    REQUIRE(one.batches.contains(++one.answered));
    one.answers(one.answered);
  }
  CHECK(one.store.size() == 2);
}

TEST_CASE("A request for room ends when the log's time is set back") {
  waiting_upload one;
  REQUIRE(one.figures().room_requests.size() == 1);
  const command at{log_index{one.store.last_index() + 1}, term_number{1}, one.unix_microseconds() - 60'000'000, {}, 3};
  one.store.set_time_back(at, 60'000'000);
  CHECK(one.figures().room_requests.empty());
}

TEST_CASE("A large write waits for room also at a node without a data replica") {
  const sharded_mode mode;
  fake_gateway one;
  one.core.node().level = 3;
  one.core.node().settings = server_settings{server_settings::pairs{{"maxmemory-policy", "allkeys-lru"}}};
  const auto client = one.client_comes();
  one.says(client, "SETRANGE large 499999 x\r\n");
  one.turn_ends();
  const auto answer = [&](std::string_view reply) {
    REQUIRE(one.batches.contains(++one.answered));
    auto replies = std::make_shared<answer_list>();
    replies->add(reply);
    one.delivers(one.answered, replies);
    one.turn_ends();
  };
  answer("-OOM No room. This write needs 500000 bytes\r\n");
  answer(commands::budget_is_free);
  CHECK(one.asks(client, "") == ":500000\r\n");
}

TEST_CASE("No key is evicted for a large write that eviction might not make room for") {
  for (const std::string policy : {"allkeys-lru", "volatile-lru"}) {
    evicting_leader one{policy, 100'000};
    REQUIRE(one.ask("SETRANGE source 499999 x") == ":500000\r\n");
    one.fill(30);
    one.ask("EXPIRE k1 1000");
    one.measure();
    CHECK(one.await("SETRANGE large 1099999 x").starts_with("-OOM"));
    CHECK(one.await("COPY source target").starts_with("-OOM"));
    CHECK(one.store.size() == 31);
  }
}

TEST_CASE("All groups evict for a waiting write, and its group gets the room once that is free") {
  const auto budget_of = [](std::uint64_t group, std::int64_t used, std::int64_t later_growth = 0) {
    std::array voters{memory_report{.limit = 1000,
                                    .used = used,
                                    .live_bytes = used,
                                    .margin = 60,
                                    .groups = 3,
                                    .replicas = {{1, 0}, {2, 0}},
                                    .wanted = 400,
                                    .wanting_group = 1}};
    const std::array accounts{memory_account{1, true, later_growth}, memory_account{2, true}};
    take_own_sizes(voters[0], std::array{replica_size{1, later_growth, 9}, replica_size{2, 0, 9}});
    const auto& own = accounts.at(group - 1);
    return plan_limits(own, voters, {kv::eviction_policy::allkeys_lru}).most_growth - own.growth;
  };
  CHECK(budget_of(1, 900) == -100);
  CHECK(budget_of(2, 900) == -100);
  CHECK(budget_of(1, 570) == 410);
  CHECK(budget_of(2, 570) == 10);
  CHECK(budget_of(1, 570, 400) == 10); // The write has run since the report.
  CHECK(budget_of(2, 570, 400) == 10);
}

// The group may hold less than the overdraft beside the new value, and would then evict that value.
TEST_CASE("A data group leaves a large write's overdraft to the next renewal, for a second") {
  for (const bool is_renewed : {true, false}) {
    const sharded_mode mode;
    fake_gateway one;
    one.core.node().level = 3;
    one.core.node().settings = server_settings{server_settings::pairs{{"maxmemory-policy", "allkeys-lru"}}};
    one.leads();
    auto map = std::make_shared<shard_map>();
    map->owners.assign(shard_count, group_id{2});
    map->owners[0] = group_id{1};
    auto view = std::make_shared<sharding::shard_view>();
    view->map = map;
    view->groups = map->owners;
    view->leaders[group_id{1}].leader = peer_id{1};
    one.step(sharding::shard_news{view, {}, {}});
    const auto begins_round_with = [&](std::int64_t room) {
      memory_limits limits{.most_growth = room, .margin = 3200, .limit = 9600, .reserve = 160, .overdraft = 3200};
      limits.policy = static_cast<std::uint64_t>(kv::eviction_policy::allkeys_lru);
      commands::store_statistics stores;
      stores.accounts = {{1, true, 0, limits}, {2, true}, {3, true}};
      one.step(stores);
      one.turn_ends();
      return std::ranges::any_of(one.lists, [](const auto& each) { return each.second[0].tag.client == own_eviction; });
    };
    CHECK_FALSE(begins_round_with(-2700));
    one.passed += std::chrono::milliseconds{900};
    CHECK_FALSE(begins_round_with(-2700));
    one.passed += std::chrono::milliseconds{is_renewed ? 0 : 100};
    CHECK(begins_round_with(is_renewed ? -700 : -2700));
  }
}

TEST_CASE("Eviction is refused below feature level 3, with the remedy") {
  fake_gateway old{{}, 1};
  const auto client = old.client_comes();
  CHECK(old.asks(client, "CONFIG SET maxmemory-policy allkeys-lru\r\n").find("troupe upgrade finish")
        != std::string::npos);
  CHECK(old.asks(client, "CONFIG SET maxmemory-policy noeviction\r\n") == "+OK\r\n");
}

TEST_CASE("A cache evicts only while no voter's guard would refuse writes before that") {
  const auto evicts = [](const std::vector<memory_report>& voters) {
    return plan_limits({}, voters, {kv::eviction_policy::allkeys_lru}).policy != 0;
  };
  const memory_report full{.limit = 1000, .used = 940, .most_budget = 500};
  CHECK(evicts({full}));
  CHECK(evicts({full, {.limit = 9000, .used = 940, .most_budget = 500}}));
  CHECK_FALSE(evicts({full, {.limit = 9000, .used = 940, .most_budget = 5}}));
  CHECK_FALSE(evicts({full, {.limit = 945, .is_backstop = true, .used = 940}}));
  CHECK_FALSE(evicts({{.limit = 1000, .is_backstop = true, .used = 990}}));
}

TEST_CASE("A data group without keys takes writes while other groups can evict") {
  const auto overdraft_for = [](kv::eviction_policy policy, std::int64_t live_bytes, std::uint64_t expiring = 0) {
    const std::array voters{memory_report{
        .limit = 1000, .used = 1010, .live_bytes = live_bytes, .margin = 90, .groups = 3, .expiring_keys = expiring}};
    return plan_limits({.group = 1}, voters, {policy, true}).overdraft;
  };
  CHECK(overdraft_for(kv::eviction_policy::allkeys_lru, 800) == 45);
  CHECK(overdraft_for(kv::eviction_policy::allkeys_lru, 5) == 0);
  CHECK(overdraft_for(kv::eviction_policy::volatile_lru, 800) == 0);
  CHECK(overdraft_for(kv::eviction_policy::volatile_lru, 800, 1) == 45);
}

TEST_CASE("A full cache takes a value of its group's share of the whole margin") {
  constexpr std::int64_t mib = std::int64_t{1} << 20;
  const auto entry_room_with = [](std::int64_t groups) {
    const std::array voters{memory_report{.limit = 128 * mib,
                                          .used = 128 * mib,
                                          .live_bytes = 120 * mib,
                                          .margin = usual_memory_margin,
                                          .groups = groups}};
    memory_account account{.group = 1};
    account.limits = plan_limits(account, voters, {kv::eviction_policy::allkeys_lru});
    return account.entry_room();
  };
  CHECK(entry_room_with(1) == (std::uint64_t{64} << 20));
  CHECK(entry_room_with(3) == (std::uint64_t{32} << 20));
}

TEST_CASE("A cache takes no value that it would have to evict at once") {
  const std::array voters{memory_report{.limit = 20'000'000, .margin = usual_memory_margin}};
  CHECK(plan_limits({}, voters, {kv::eviction_policy::allkeys_lru}).capacity == 18'000'000);
}

TEST_CASE("Writers wait for a data group's first limits, but not for ever") {
  for (const bool is_reported : {true, false}) {
    const sharded_mode mode;
    fake_gateway one;
    one.core.node().level = 3;
    one.core.node().settings = server_settings{server_settings::pairs{{"maxmemory", "2000000"}}};
    auto map = std::make_shared<shard_map>();
    map->owners.assign(shard_count, group_id{1});
    map->groups[group_id{1}].members = {{peer_id{2}, {}}};
    auto view = std::make_shared<sharding::shard_view>();
    view->map = map;
    view->groups = map->owners;
    view->leaders[group_id{1}].leader = peer_id{2};
    view->connected.insert(peer_id{2});
    one.step(sharding::shard_news{view, {}, {}});
    one.leads(false);
    const auto client = one.client_comes();
    CHECK(one.asks(client, "SET k v\r\n").empty());
    CHECK(one.asks(one.client_comes(), "GET k\r\n") == "$-1\r\n");
    one.step(one.figures());
    CHECK(one.asks(client, "").empty());
    if (is_reported)
      one.step(event::memory_reported{{{peer_id{2}, memory_report{.limit = 2'000'000, .replicas = {{1, 0}}}}}});
    else
      one.passed += std::chrono::seconds{5};
    one.step(one.figures());
    CHECK(one.asks(client, "") == "+OK\r\n");
  }
}

TEST_CASE("With only the backstop, writers wait for the first limits of the groups that are not down") {
  for (const bool is_down : {false, true}) {
    const sharded_mode mode;
    fake_gateway one;
    one.allowed = gib;
    one.core.node().level = 3;
    one.core.node().home.node = 1;
    one.step(event::watch_memory{});
    auto map = std::make_shared<shard_map>();
    map->owners.assign(shard_count, group_id{1});
    map->groups[group_id{1}].members = {{peer_id{2}, {}}};
    auto view = std::make_shared<sharding::shard_view>();
    view->map = map;
    view->groups = map->owners;
    view->leaders[group_id{1}].leader = peer_id{2};
    if (!is_down)
      view->connected.insert(peer_id{2});
    one.step(sharding::shard_news{view, {}, {}});
    one.leads(false);
    const auto client = one.client_comes();
    if (is_down) {
      CHECK(one.asks(client, "SET k v\r\n") == "+OK\r\n");
      view = std::make_shared<sharding::shard_view>(*view);
      view->connected.insert(peer_id{2});
      one.step(sharding::shard_news{view, {}, {}});
      one.step(one.figures());
    }
    CHECK(one.asks(client, "SET k v\r\n").empty());
    one.step(event::memory_reported{{{peer_id{2}, memory_report{.limit = 2'000'000, .replicas = {{1, 0}}}}}});
    one.step(one.figures());
    CHECK(one.asks(client, "") == "+OK\r\n");
  }
}

TEST_CASE("A cache evicts nothing for an abandoned snapshot") {
  evicting_leader one{"allkeys-lru"};
  one.fill(80);
  one.measure();
  one.store.note_abandoned_snapshot();
  one.measure();
  one.measure();
  CHECK(one.store.size() == 80);
  CHECK(one.ask("SET k v") == "+OK\r\n");
}

} // namespace troupe::resp::eviction_watch_tests
