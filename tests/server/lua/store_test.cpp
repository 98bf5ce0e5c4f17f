#include "app/connection/dispatch.hpp"
#include "app/scripts/lua/interpreter.hpp"
#include "app/scripts/lua_engine.hpp"
#include "app/store/memory_entry.hpp"
#include "app/store/store.hpp"
#include "app/store/transaction.hpp"
#include "app/store/watching.hpp"
#include "troupe/evaluation_watch.hpp"

#include <doctest/doctest.h>

namespace troupe::store_test {

namespace {

using words = std::vector<std::string>;

std::string call_of(const words& arguments) {
  std::string call;
  commands::append_call(call, {}, std::vector<std::string_view>{arguments.begin(), arguments.end()});
  return call;
}

std::string entry_of(const words& arguments) {
  return static_cast<char>(kv::opcode::call) + call_of(arguments);
}

std::string request_of(const std::string& entry, const std::string& user = "default") {
  std::string request;
  commands::append_request(request, user);
  return request + entry;
}

/// A leader's store, and a replica's that has no Lua. Time passes by `step` at each look of the engine.
struct replicas {
  explicit replicas(feature_level at = 2, std::uint64_t room = kv::script_catalog::most_bytes, memory_gauge gauge = {})
      : level{at}, cache_bytes{room}, gauge{std::move(gauge)} {}

  [[nodiscard]] command next(std::string_view content) const {
    return {log_index{leader.last_index() + 1}, term_number{1}, log_time, content, level};
  }

  std::string apply(const std::string& content) {
    const auto entry = next(content);
    answer_list first;
    answer_list second;
    REQUIRE(leader.apply({&entry, 1}, first) == 1);
    REQUIRE(follower.apply({&entry, 1}, second) == 1);
    CHECK((first.bytes == second.bytes));
    CHECK(leader.state_hash() == follower.state_hash());
    return first.bytes;
  }

  std::string evaluate(const std::string& request) {
    REQUIRE(leader.needs_evaluation(request));
    const auto fork = leader.fork();
    const auto result = fork->evaluate(next(request), limits);
    REQUIRE_FALSE(leader.needs_evaluation(result.content));
    auto reply = apply(result.content);
    if (!result.has_spoiled_fork)
      CHECK(fork->state_hash() == leader.state_hash());
    return reply;
  }

  std::string ask(const words& arguments, const std::string& user = "default") {
    const auto* row =
        commands::store_commands().find(std::vector<std::string_view>{arguments.begin(), arguments.end()});
    return row->has(commands::evaluated) ? evaluate(request_of(entry_of(arguments), user)) : apply(entry_of(arguments));
  }
  std::string eval(const std::string& source) { return ask({"EVAL", source, "0"}); }

  [[nodiscard]] scripts::engine_options options() {
    return {.log = [this](int, std::string_view text) { logged.emplace_back(text); },
            .clock = [this] { return now += step; },
            .processor_time =
                [this] {
                  ++processor_readings;
                  return now.time_since_epoch() / busy_threads;
                },
            .on_limit = [this](auto user, auto script, auto) { limited.push_back(std::string{user}.append(script)); },
            .cache_bytes = cache_bytes};
  }

  feature_level level;
  std::uint64_t cache_bytes;
  memory_gauge gauge;
  std::int64_t log_time = 1'700'000'000'000'000;
  instant now;
  duration step = std::chrono::microseconds{1};
  int busy_threads = 1; ///< They share one processor.
  evaluation_limits limits{std::chrono::milliseconds{500}, std::size_t{8} << 20};
  int processor_readings = 0;
  int events = 0;
  words logged;
  words limited;
  kv::store leader{{[this](const auto&) { ++events; }, false, scripts::make_lua_engine(resp::all_commands(), options()),
                    kv::store_listeners::whole, gauge}};
  kv::store follower;
};

const std::string library = "#!lua name=l\nredis.register_function('f',function(k) return redis.call('incr',k[1]) end)";

} // namespace

TEST_CASE("A function gets its label only once it may take long") {
  const auto labels_of = [](const std::string& body, duration step) {
    replicas both{highest_feature_level};
    both.ask({"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f',function() " + body + " return 1 end)"});
    int labels = 0;
    evaluation_watch watch;
    watch.set_label_sender([&](const std::string& label) { labels += label.empty() ? 0 : 1; });
    both.limits.watch = &watch;
    both.step = step;
    CHECK(both.ask({"FCALL", "f", "0"}) == ":1\r\n");
    CHECK(watch.label().empty());
    return labels;
  };
  CHECK(labels_of("redis.call('set','k',1) redis.call('incr','k')", {}) == 0);
  CHECK(labels_of("redis.call('keys','*')", {}) == 1);
  CHECK(labels_of("for i=1,5e4 do end", std::chrono::microseconds{50}) == 1);
}

TEST_CASE("A replica without Lua repeats what a script has done by chance") {
  replicas both;
  CHECK(both.eval("for i=1,50 do redis.call('sadd','s','m'..math.random(1e9)) end redis.call('spop','s',20) "
                  "redis.call('xadd','x','*','t',redis.call('time')[1]) redis.call('pfadd','p',1,2) "
                  "redis.log(redis.LOG_NOTICE,'one',2) return redis.call('pfcount','p')")
        == ":2\r\n");
  CHECK(both.ask({"SCARD", "s"}) == ":30\r\n");
  CHECK((read_all(*both.leader.save()) == read_all(*both.follower.save())));
  CHECK(both.logged == words{"one 2"});
}

TEST_CASE("Scripts and functions written for Valkey find `server`") {
  replicas both;
  CHECK(both.eval("return server.call('incr','n')") == ":1\r\n");
  CHECK(both.eval("server.call = nil").starts_with("-ERR"));
  both.ask({"FUNCTION", "LOAD",
            "#!lua name=v\nserver.register_function('next', function() return server.call('incr','n') end)"});
  CHECK(both.ask({"FCALL", "next", "0"}) == ":2\r\n");
}

TEST_CASE("A fork changes nothing in its store and notifies nobody, and the store changes nothing in it") {
  replicas both;
  for (const auto& each : {words{"SET", "a", "1"}, {"RPUSH", "l", "x"}, {"SET", "t", "1", "PX", "900"}})
    both.ask(each);
  both.ask({"FUNCTION", "LOAD", library});
  const commands::upload_id id{{1, 1}, 1, 1};
  const std::string value(30'000, 'v');
  const auto piece = [&](std::size_t number) {
    std::string entry;
    commands::append_piece(entry, id, "u", value, number * 10'000, 10'000);
    return entry;
  };
  both.apply(piece(0));
  const auto events = both.events;
  const auto fork = both.leader.fork();
  answer_list answers;
  for (const auto& content : {piece(1), entry_of({"FUNCTION", "FLUSH"}), entry_of({"APPEND", "a", "2"}),
                              entry_of({"RPUSH", "l", "y"}), entry_of({"PEXPIRE", "t", "5"})}) {
    const auto entry = both.next(content);
    REQUIRE(fork->apply({&entry, 1}, answers) == 1);
  }
  CHECK(both.events == events);
  CHECK((read_all(*both.leader.save()) == read_all(*both.follower.save())));
  CHECK(both.apply(piece(1)) == "+OK\r\n");
  both.ask({"LSET", "l", "0", "z"});
  answer_list seen;
  fork->query(static_cast<char>(kv::opcode::ask) + call_of({"LRANGE", "l", "0", "-1"}), seen);
  CHECK(seen.bytes == "*2\r\n$1\r\nx\r\n$1\r\ny\r\n");
}

TEST_CASE("Effects that meet another state, and requests that reach the log, change nothing") {
  replicas both;
  const auto request = request_of(entry_of({"EVAL", "return redis.call('incr','n')", "0"}));
  const auto effects = both.leader.fork()->evaluate(both.next(request), both.limits).content;
  both.ask({"SET", "n", "5"});
  CHECK(commands::is_failed_precondition(both.apply(effects)));
  commands::store_statistics found;
  both.follower.add_statistics(found);
  CHECK(found.skipped_scripts == 1);
  CHECK(both.apply(request).starts_with("-ERR the leader gave up"));
  CHECK(both.apply(entry_of({"EVAL", "return redis.call('incr','n')", "0"})).starts_with("-ERR"));
  CHECK(both.ask({"GET", "n"}) == "$1\r\n5\r\n");
  const auto fitting = both.leader.fork()->evaluate(both.next(request), both.limits).content;
  const auto before = both.leader.state_hash();
  for (std::size_t size = 1; size < fitting.size(); ++size)
    CHECK(both.apply(fitting.substr(0, size)).starts_with("-ERR command could not be decoded"));
  CHECK(both.leader.state_hash() == before);
  CHECK(both.apply(fitting) == ":6\r\n");
}

TEST_CASE("Snapshots keep scripts and functions, and refuse any changed byte") {
  replicas both;
  both.ask({"SET", "n", "1"});
  CHECK(read_all(*both.leader.save()).starts_with("TKV3"));
  both.ask({"SCRIPT", "LOAD", "return 7"});
  both.ask({"FUNCTION", "LOAD", library});
  const auto saved = read_all(*both.leader.save());
  CHECK(saved.starts_with("TKV6"));
  replicas later;
  later.leader.load(*view_of(saved));
  later.follower.load(*view_of(saved));
  CHECK((read_all(*later.leader.save()) == saved));
  CHECK(later.ask({"EVALSHA", scripts::digest_of("return 7"), "0"}) == ":7\r\n");
  CHECK(later.ask({"FCALL", "F", "1", "n"}) == ":2\r\n");
  for (std::size_t at = 0; at < saved.size(); ++at) {
    auto damaged = saved;
    damaged[at] ^= 0x11;
    CAPTURE(at);
    CHECK_THROWS_AS(kv::store{}.load(*view_of(damaged)), std::runtime_error);
  }
  later.ask({"SCRIPT", "FLUSH"});
  later.ask({"FUNCTION", "FLUSH"});
  CHECK(read_all(*later.leader.save()).starts_with("TKV3"));
}

TEST_CASE("A resent call runs only if some call of its script has completed, which snapshots keep") {
  replicas both;
  const std::string source = "return redis.call('incr','n')";
  const auto other = library + " redis.register_function('g',function() error('x') end)";
  both.ask({"FUNCTION", "LOAD", other});
  const std::vector<words> calls{
      {"EVALSHA", scripts::digest_of(source), "0"}, {"FCALL", "F", "1", "n"}, {"FCALL", "g", "0"}};
  both.limits.is_resent = true;
  CHECK(both.eval(source).starts_with("-TRYAGAIN"));
  CHECK(both.ask({"FUNCTION", "LOAD", "REPLACE", library}).starts_with("-TRYAGAIN"));
  CHECK(both.ask({"FUNCTION", "LOAD", "REPLACE", other}) == "$1\r\nl\r\n");
  CHECK(both.ask({"SCRIPT", "LOAD", source}).starts_with("$40"));
  for (const auto& each : calls) {
    both.limits.is_resent = true;
    CHECK(both.ask(each).starts_with("-TRYAGAIN"));
    both.limits.is_resent = false;
    CHECK_FALSE(both.ask(each).starts_with("-TRYAGAIN"));
  }
  replicas later;
  later.leader.load(*both.follower.save());
  later.follower.load(*both.follower.save());
  later.limits.is_resent = true;
  CHECK(later.eval(source) == ":3\r\n");
  for (const auto& each : calls)
    CHECK_FALSE(later.ask(each).starts_with("-TRYAGAIN"));
}

TEST_CASE("While memory is full, scripts follow the rules of Redis") {
  replicas both;
  both.apply(std::string{static_cast<char>(kv::opcode::memory)} + "\1\1");
  CHECK(both.eval("return redis.call('set','a',1)").starts_with("-OOM"));
  CHECK(both.eval("#!lua\nreturn 1").starts_with("-OOM"));
  CHECK(both.ask({"FUNCTION", "LOAD", library}).starts_with("-OOM"));
  CHECK(both.eval("#!lua flags=no-writes\nreturn redis.call('exists','a')") == ":0\r\n");
  CHECK(both.eval("redis.call('del','a') return redis.call('incr','a')") == ":1\r\n");
  CHECK(both.eval("#!lua flags=allow-oom\nreturn redis.call('incr','a')") == ":2\r\n");
}

TEST_CASE("A script whose writes pass room and margin has no effect, whatever it catches or allows") {
  replicas both{3};
  both.apply(commands::memory_entry(0, {.most_growth = 1000, .margin = 100'000, .limit = 1'000'000}));
  const auto before = both.leader.state_hash();
  for (const std::string source : {"redis.call('set','a',1) redis.pcall('setrange','b',200000,'x') return 1",
                                   "#!lua flags=allow-oom\nfor i=1,2000 do redis.call('set',i,i) end"}) {
    CHECK(both.eval(source).starts_with("-OOM"));
    CHECK(both.leader.state_hash() == before);
  }
  CHECK(both.eval("redis.call('setrange','a',19999,'x') return redis.call('setrange','b',19999,'x')") == ":20000\r\n");
  CHECK(both.eval("return redis.call('set','c',1)").starts_with("-OOM"));
}

TEST_CASE("A script cannot copy more strings than room and margin hold, but it can delete them") {
  replicas both{3};
  both.ask({"SETRANGE", "a", "3000000", "x"});
  both.ask({"SETRANGE", "b", "3000000", "x"});
  both.apply(commands::memory_entry(0, {.most_growth = 1000, .margin = 100'000, .limit = 10'000'000}));
  const auto before = both.leader.state_hash();
  CHECK(both.eval("redis.call('setbit','a',0,1) return redis.call('setbit','b',0,1)").starts_with("-OOM"));
  CHECK(both.leader.state_hash() == before);
  CHECK(both.eval("return redis.call('setbit','a',0,1)") == ":0\r\n");
  CHECK(both.eval("return redis.call('del','a','b')") == ":2\r\n");
}

TEST_CASE("A script cannot copy more of a collection than room and margin hold, but it can change or delete it") {
  replicas both{3};
  words push{"RPUSH", "l"};
  for (int item = 0; item < 12'000; ++item)
    push.push_back(item % 2 == 0 ? "gone" : std::string(1000, 'e'));
  both.ask(push);
  std::string watch; // It ends in a destructor, which must not throw.
  commands::append_watch(watch, 0, std::vector<std::string_view>{"l", "unchanged"}, 100);
  REQUIRE(both.apply(watch).starts_with(':'));
  both.apply(commands::memory_entry(0, {.most_growth = 1000, .margin = 100'000, .limit = 10'000'000}));
  const auto before = both.leader.state_hash();
  for (const std::string source :
       {"redis.pcall('lrem','l',0,'gone') return 1", "for i=1,11999,2 do redis.call('lset','l',i,'short') end",
        "redis.call('del','l') for i=1,50 do redis.call('setrange',i,100000,'x') end"}) {
    CAPTURE(source);
    CHECK(both.eval(source).starts_with("-OOM"));
    CHECK(both.leader.state_hash() == before);
  }
  CHECK(both.eval("redis.call('lset','l',5000,'x') redis.call('rename','l','m') return 1") == ":1\r\n");
  CHECK(both.eval("for i=1,5000 do redis.call('rpop','m') end return redis.call('del','m')") == ":1\r\n");
}

TEST_CASE("Under a guard, the headroom bounds a script's memory and copies, and the margin does not") {
  std::uint64_t left = 0;
  replicas both{4, kv::script_catalog::most_bytes, [&](shortage) { return left; }};
  both.ask({"SETRANGE", "a", "9000000", "x"});
  both.apply(commands::memory_entry(0, {.most_growth = 1000, .margin = 100'000, .limit = 10'000'000}));
  for (const std::string source : {"return redis.pcall('setbit','a',0,1)", "pcall(string.rep,'x',9e6) return 0"}) {
    const auto before = both.leader.state_hash();
    left = 0;
    CHECK(both.eval(source).starts_with("-OOM"));
    CHECK(both.leader.state_hash() == before);
    left = 1 << 30;
    CHECK(both.eval(source) == ":0\r\n");
  }
}

TEST_CASE("Without memory, large replies and large sources are refused, and small ones are not") {
  replicas both{4, kv::script_catalog::most_bytes, [](shortage) { return std::uint64_t{}; }};
  both.ask({"SETRANGE", "k", "9999", "x"});
  const auto read = [&](std::size_t times) {
    words all(times + 1, "k");
    all[0] = "MGET";
    answer_list answers;
    both.leader.query(static_cast<char>(kv::opcode::ask) + call_of(all), answers);
    return answers.bytes.substr(0, 4);
  };
  CHECK(read(100) == "*100");
  CHECK(read(900) == "-OOM");
  for (const std::string end : {"return t", "return #cjson.encode(t)", "redis.pcall('mget',unpack(k)) return 1"})
    CHECK(
        both.eval("local t,k={},{} for i=1,900 do t[i],k[i]=redis.call('get','k'),'k' end " + end).starts_with("-OOM"));
  for (int each = 1; each <= 11; ++each)
    CHECK(both.ask({"SCRIPT", "LOAD", "--" + std::to_string(each) + std::string(400'000, 'x')})
              .starts_with(each <= 10 ? "$40" : "-OOM"));
}

TEST_CASE("A session stores no transaction that has changed nothing, because its script was refused") {
  replicas both{4};
  std::string once;
  commands::append_once(once, {"default", "0123456789abcdef", both.log_time / 1000 + 60'000, 1});
  commands::append_transaction(
      once += static_cast<char>(kv::opcode::exec), false, {},
      std::array{commands::queued_command{false, call_of({"EVAL", "return redis.call('incr','n')", "0"})}});
  both.apply(commands::memory_entry(0, {.most_growth = -1000}));
  CHECK(both.evaluate(request_of(once)).starts_with("-EXECABORT Transaction discarded because of: OOM"));
  both.apply(commands::memory_entry(0, {}));
  CHECK(both.evaluate(request_of(once)) == "*1\r\n:1\r\n");
}

TEST_CASE("I49: a script that meets the memory limit aborts its transaction") {
  replicas both{highest_feature_level};
  both.ask({"SET", "job", "1"});
  std::string entry{static_cast<char>(kv::opcode::exec)};
  commands::append_transaction(
      entry, false, {},
      std::array{commands::queued_command{false, call_of({"DEL", "job"})},
                 commands::queued_command{false, call_of({"EVAL", "redis.call('setrange','done',1e6,'x')", "0"})}});
  for (const std::int64_t budget : {-1000, 1000}) {
    both.apply(commands::memory_entry(0, {.most_growth = budget}));
    CHECK(both.evaluate(request_of(entry)).starts_with("-EXECABORT Transaction discarded because of: OOM"));
    CHECK(both.ask({"EXISTS", "job"}) == ":1\r\n");
  }
}

TEST_CASE("The sources of EVAL have a share of the limit, and those of SCRIPT LOAD come on top") {
  replicas both{4};
  both.leader.set_options({.encodings = {}, .script_cache_bytes = 10'000});
  CHECK(both.ask({"SCRIPT", "LOAD", "--" + std::string(50'000, 'x')}).starts_with("$40"));
  for (int each = 0; each < 50; ++each)
    both.eval("--" + std::to_string(each) + std::string(1000, 'x'));
  CHECK(both.follower.state().all.scripts().source_bytes() > 55'000);
  CHECK(both.follower.state().all.scripts().source_bytes() < 62'000);
}

TEST_CASE("A session stores no refusal of a script that has changed nothing, whatever the reply says") {
  const std::vector<std::pair<std::string, bool>> runs_again{
      {"redis.call('get','n') return redis.call('incr','n')", true},
      {"#!lua\nreturn redis.call('incr','n')", true},
      {"local n = redis.pcall('incr','n') return n == 1 and n or redis.error_reply('no room')", true},
      {"local n = redis.pcall('incr','n') redis.call('del','other') return n", false},
      {"return redis.call('exists','free') == 1 or redis.error_reply('OOM command not allowed')", false}};
  for (const auto& each : runs_again) {
    replicas both{4};
    std::string once;
    commands::append_once(once, {"default", "0123456789abcdef", both.log_time / 1000 + 60'000, 1});
    const auto request = request_of(once + entry_of({"EVAL", each.first, "0"}));
    both.ask({"SET", "other", "1"});
    both.apply(commands::memory_entry(0, {.most_growth = -1000}));
    const auto refusal = both.evaluate(request);
    REQUIRE(refusal.starts_with('-'));
    both.apply(commands::memory_entry(0, {}));
    both.ask({"SET", "free", "1"});
    for (int retry = 0; retry < 2; ++retry)
      CHECK_MESSAGE(both.evaluate(request) == (each.second ? ":1\r\n" : refusal), each.first);
  }
}

TEST_CASE("FUNCTION LOAD of an endless loop ends after half a second of processor time") {
  replicas both;
  both.limits.time = std::chrono::seconds{30};
  both.step = std::chrono::milliseconds{1};
  both.busy_threads = 2;
  CHECK(both.ask({"FUNCTION", "LOAD", "#!lua name=l\nwhile true do end"}).starts_with("-ERR FUNCTION LOAD timeout"));
  CHECK(both.now.time_since_epoch() / std::chrono::milliseconds{100} == 10);
}

TEST_CASE("A script that exceeds a limit gets its error and has no effect") {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"while true do end", "--script-timeout"},
      {"local function f() return f() end f()", "--script-timeout"},
      {"while true do pcall(function() while true do end end) end", "--script-timeout"},
      {"xpcall(function() while true do end end,function() while true do end end)", "--script-timeout"},
      {"table.sort({1,2,3},function() while true do end end)", "--script-timeout"},
      {"loadstring('while true do end')()", "--script-timeout"},
      {"table.insert({},-2^31,1)", "--script-timeout"},
      {"while true do redis.call('get','a') end", "--script-timeout"},
      {"local t={} for i=1,1e9 do t[i]=string.rep('x',1e5)..i end", "128 MiB"},
      {"local s='x' while true do s=s..s end", "128 MiB"},
      {"pcall(string.rep,'x',1e9) return 1", "128 MiB"},
      {"local t={string.rep('x',1e6)} for i=1,40 do t={t,t} end return cjson.encode(t)", "128 MiB"},
      {"local t={string.rep('x',1e6)} for i=1,14 do t={t,t} end return cmsgpack.pack(t)", "128 MiB"},
      {"local function f() return pcall(f) end while true do f() end", "nothing was done"},
      {"local t={table.sort} t[2]=t pcall(table.sort,t,table.sort) while true do end", "nothing was done"},
      {"local t={string.rep('x',1000)} for i=1,40 do t={t,t} end return t", "reply exceeds"},
      {"local s=string.rep('x',1e6) for i=1,99 do redis.call('set',i,s) end", "--max-proposal"},
      {"local s,t=string.rep('x',1e6),{} for i=1,5000 do t[i]=s end redis.call('mset',unpack(t))", "--max-proposal"},
      {"local s=string.rep('x',5e6) redis.call('set','b',s) return s", "--max-proposal"},
  };
  replicas both;
  both.limits.time = std::chrono::milliseconds{20};
  for (const auto& each : cases) {
    CAPTURE(each.first);
    const auto reply = both.eval("redis.call('set','a',1) " + each.first);
    CHECK_MESSAGE((reply.starts_with("-ERR") && reply.find(each.second) != reply.npos), reply.substr(0, 300));
    CHECK(both.eval("return redis.call('dbsize')") == ":0\r\n");
  }
  CHECK(both.ask({"FUNCTION", "LOAD", "#!lua name=l\nwhile true do end"}).starts_with("-ERR FUNCTION LOAD timeout"));
  auto transaction = std::string{static_cast<char>(kv::opcode::exec)};
  const std::vector<commands::queued_command> queued{{false, call_of({"SET", "a", "1"})},
                                                     {false, call_of({"EVAL", "while true do end", "0"})}};
  commands::append_transaction(transaction, false, {}, queued);
  CHECK(both.evaluate(request_of(transaction)).starts_with("-ERR the script ran for more than 20 ms"));
  CHECK(both.ask({"DBSIZE"}) == ":0\r\n");
}

TEST_CASE("A script that recurses or reaches for what is forbidden gets an error") {
  std::vector<std::pair<std::string, std::string>> cases{
      {"local function f() return 1+f() end return f()", "stack overflow"},
      {"local function f() return (string.gsub('a','a',f)) end f()", "C stack overflow"},
      {"local t={} t[1]=t t[2]=t return t", "reached lua stack limit"},
      {"local t={} t.map={a=t} return t", "reached lua stack limit"},
      {"return cmsgpack.unpack(string.rep('\\145',1e5))", "stack overflow"},
      {"return cmsgpack.unpack(string.rep('\\1',1e5))", "stack overflow"},
      {"return struct.unpack(string.rep('b',1e5),string.rep('x',1e5))", "too many results"},
      {"cjson.decode_max_depth(2^31) return cjson.decode(string.rep('[',1e6))", "too many nested"},
      {"return string.find(string.rep('a',3e5),string.rep('a?',3e5))", "too complex"},
      {"return string.gsub(string.rep('b',3e5),string.rep('[%b]?',3e5),'')", "too complex"},
      {"return unpack({},0,2^31-1)", "too many results"},
      {"return unpack({1},-2^31,2^31-1)", "too many results"},
      {"return 1LL", "malformed number"},
      {"return 2i", "malformed number"},
      {"\x1bLJ\x02", "Error compiling"},
      {"#\n\x1bLJ\x02", "Error compiling"},
      {"assert(loadstring(string.dump(function() end)))", "unexpected symbol"},
      {"assert(loadstring('return 1LL',''))", "malformed number"},
      {"assert(loadstring('return '..string.rep('(',1e5)))", "too many syntax levels"},
      {"getmetatable('').__index.upper=1", "readonly"},
      {"error({})", "unknown error"},
      {"error('a\\r\\n+OK')", "a  +OK"},
  };
  for (const std::string each : {"os", "io", "package", "require", "module", "debug", "load", "loadfile", "dofile",
                                 "getfenv", "setfenv", "newproxy", "coroutine", "jit", "ffi"})
    cases.emplace_back("return " + each, "nonexistent global variable '" + each + "'");
  replicas both;
  for (const auto& each : cases) {
    CAPTURE(each.first);
    const auto reply = both.eval(each.first);
    CHECK_MESSAGE((reply.starts_with("-ERR") && reply.find(each.second) != reply.npos), reply.substr(0, 300));
    CHECK(reply.find('\n') == reply.size() - 1);
    CHECK(both.eval("return ('a'):upper()") == "$1\r\nA\r\n");
  }
}

TEST_CASE("Users share no Lua state, and a deleted one runs no command") {
  replicas both;
  both.apply(users::set_user_entry("other", words{"on", "+@all", "~*"}));
  both.eval("cjson.encode_number_precision(2)");
  CHECK(both.ask({"EVAL", "return cjson.encode(1.25)", "0"}, "other") == "$4\r\n1.25\r\n");
  CHECK(both.ask({"EVAL", "return redis.call('incr','n')", "0"}, "other") == ":1\r\n");
  both.apply(users::delete_users_entry(std::vector<std::string_view>{"other"}));
  const auto answer = both.ask({"EVAL", "return redis.call('incr','n')", "0"}, "other");
  std::string_view reply{answer};
  CHECK(commands::take_denial(reply).value().object == "incr");
  CHECK(reply.starts_with("-ERR The user executing the script can't run"));
}

TEST_CASE("With a full cache EVAL still runs, and SCRIPT LOAD names the remedy") {
  replicas both;
  const auto source = [](int number) { return "return " + std::to_string(number) + "--" + std::string(7 << 20, 'x'); };
  for (int i = 0; i < 9; ++i)
    REQUIRE(both.ask({"SCRIPT", "LOAD", source(i)}).starts_with("$40"));
  CHECK(both.ask({"SCRIPT", "LOAD", source(9)}).find("SCRIPT FLUSH") != std::string::npos);
  CHECK(both.eval(source(9)) == ":9\r\n");
  CHECK(both.ask({"SCRIPT", "EXISTS", scripts::digest_of(source(9))}) == "*1\r\n:0\r\n");
  both.ask({"SCRIPT", "FLUSH"});
  CHECK(both.ask({"SCRIPT", "LOAD", source(9)}).starts_with("$40"));
}

TEST_CASE("A full cache evicts the oldest sources that only EVAL has cached, also after a snapshot") {
  constexpr std::uint64_t room_for_three = 4000;
  const auto source = [](int number) { return "return " + std::to_string(number) + "--" + std::string(1000, 'x'); };
  const auto cached = [&](replicas& at) {
    std::string numbers;
    for (int i = 0; i < 10; ++i)
      if (at.ask({"SCRIPT", "EXISTS", scripts::digest_of(source(i))}) == "*1\r\n:1\r\n")
        numbers += std::to_string(i);
    return numbers;
  };
  replicas both{2, room_for_three};
  both.eval(source(9)); // Nothing says what has cached this one. So it stays, and takes no room.
  both.level = 3;
  for (const int each : {2, 0, 1})
    both.eval(source(each));
  CHECK(cached(both) == "0129");
  CHECK(both.ask({"SCRIPT", "LOAD", source(2)}).starts_with("$40"));
  CHECK(both.eval(source(3)) == ":3\r\n");
  CHECK(cached(both) == "1239");

  replicas later{3, room_for_three};
  later.leader.load(*both.follower.save());
  later.follower.load(*both.follower.save());
  for (auto* each : {&both, &later}) {
    CHECK(each->ask({"SCRIPT", "LOAD", source(4)}).starts_with("$40"));
    CHECK(cached(*each) == "2349");
    CHECK(each->ask({"SCRIPT", "LOAD", source(5)}).starts_with("$40"));
    CHECK(each->ask({"SCRIPT", "LOAD", source(6)}).find("SCRIPT FLUSH") != std::string::npos);
    CHECK(each->eval(source(7)) == ":7\r\n");
    CHECK(cached(*each) == "2459");
  }
}

TEST_CASE("A request wants a mark until its script has completed, and only an earlier leader's mark refuses it") {
  replicas both{3};
  const auto wants_mark = [&](const std::string& entry) {
    auto unmarked = both.limits;
    unmarked.mark = request_mark::missing;
    const auto request = request_of(entry);
    const auto fork = both.leader.fork();
    const bool wants = fork->evaluate(both.next(request), unmarked).wants_mark;
    CHECK((!wants || fork->state_hash() == both.leader.state_hash()));
    return wants;
  };
  const std::string source = "return redis.call('incr','n')";
  both.limits.is_resent = true; // It counts for nothing any more.
  both.limits.mark = request_mark::own;
  CHECK_FALSE(wants_mark(entry_of({"EVALSHA", scripts::digest_of(source), "0"})));
  CHECK_FALSE(wants_mark(entry_of({"SCRIPT", "LOAD", source})));
  CHECK(wants_mark(entry_of({"FUNCTION", "LOAD", library})));
  both.ask({"SCRIPT", "LOAD", source});
  both.ask({"FUNCTION", "LOAD", library});
  for (const auto& call :
       {words{"EVALSHA", scripts::digest_of(source), "0"}, {"FCALL", "F", "1", "n"}, {"EVAL", source + " ", "0"}}) {
    CAPTURE(call.front());
    auto transaction = std::string{static_cast<char>(kv::opcode::exec)};
    const std::vector<commands::queued_command> queued{{false, call_of({"SET", "a", "1"})}, {false, call_of(call)}};
    commands::append_transaction(transaction, false, {}, queued);
    CHECK(wants_mark(entry_of(call)));
    CHECK(wants_mark(transaction));
    both.limits.mark = request_mark::earlier;
    CHECK(both.ask(call).starts_with("-TRYAGAIN"));
    both.limits.mark = request_mark::own;
    CHECK(both.ask(call).starts_with(':'));
    CHECK_FALSE(wants_mark(entry_of(call)));
    CHECK_FALSE(wants_mark(transaction));
    both.limits.mark = request_mark::earlier;
    CHECK(both.ask(call).starts_with(':'));
  }
  CHECK(both.ask({"GET", "n"}) == "$1\r\n6\r\n");
  CHECK(both.limited.empty());
  both.level = 2;
  CHECK_FALSE(wants_mark(entry_of({"EVAL", "return 'new'", "0"})));
}

TEST_CASE("From level 3 on, writes and reply may exceed one entry") {
  replicas both;
  both.limits.bytes = 100'000;
  both.limits.split_bytes = 1'000'000;
  const auto writes = [](int keys, const std::string& bytes) {
    return "local s=string.rep('x'," + bytes + ") for i=1," + std::to_string(keys) + " do redis.call('set',i,s) end ";
  };
  const auto small = request_of(entry_of({"EVAL", "return 1", "0"}));
  CHECK_FALSE(both.leader.fork()->evaluate(both.next(small), both.limits).may_split);
  CHECK(both.eval(writes(8, "9e4")).find("exceed 100000 bytes (--max-proposal)") != std::string::npos);
  both.level = 3;
  CHECK(both.leader.fork()->evaluate(both.next(small), both.limits).may_split);
  CHECK(both.eval(writes(12, "9e4")).find("exceed 1000000 bytes;") != std::string::npos);
  CHECK(both.eval(writes(8, "9e4") + "return s:rep(4)").find("exceed 1000000 bytes;") != std::string::npos);
  CHECK(both.eval("local s=string.rep('x',6e4) redis.call('xadd','s','*',s,s)").find("stream entry or message")
        != std::string::npos);
  CHECK(both.ask({"DBSIZE"}) == ":0\r\n");
  CHECK(both.limited.size() == 4);
  CHECK((both.eval(writes(8, "9e4") + "return s:rep(2)") == "$180000\r\n" + std::string(180'000, 'x') + "\r\n"));
  CHECK(both.ask({"DBSIZE"}) == ":8\r\n");
  CHECK(both.eval(writes(1, "2e5") + "return redis.call('strlen',1)") == ":200000\r\n");
}

TEST_CASE("From level 3 on, a command of a script may have a reply over 48 MiB, but no such value") {
  replicas both{3};
  both.limits.split_bytes = std::size_t{256} << 20;
  const std::string item(1'000'000, 'x');
  for (int i = 0; i < 52; ++i)
    both.ask({"RPUSH", "l", item});
  CHECK(both.eval("return #redis.call('lpop','l',51)") == ":51\r\n");
  CHECK(both.ask({"LLEN", "l"}) == ":1\r\n");
  CHECK(both.eval("redis.call('set','s',string.rep('x',51e6))").starts_with("-ERR a key or value of the script"));
}

TEST_CASE("A script shows progress while its long reply is written") {
  replicas both{3};
  const auto looks = [&](const std::string& result, std::size_t reply_bytes) {
    const auto before = both.now;
    CHECK(both.eval("local s=string.rep('x',2e6) return " + result).size() == reply_bytes);
    return (both.now - before) / both.step;
  };
  const auto usual = looks("1", 4);
  CHECK(looks("{s,s,s}", 4 + 3 * 2'000'012) > usual + 60);
}

TEST_CASE("The time limit counts only what the script's thread has got of the processor") {
  replicas both{3};
  both.step = std::chrono::milliseconds{1};
  const std::string two_seconds = "for i=1,2e5 do end return 1";
  CHECK(both.eval(two_seconds).starts_with("-ERR the script ran for more than 500 ms"));
  both.busy_threads = 20;
  CHECK(both.eval(two_seconds) == ":1\r\n");
  CHECK(both.limited == words{"default" + scripts::digest_of(two_seconds)});
}

TEST_CASE("Scripts of one millisecond share a reading of the processor time") {
  replicas both{3};
  for (int i = 0; i < 20; ++i)
    both.eval("return 1");
  CHECK(both.processor_readings == 1);
  both.now += std::chrono::milliseconds{1};
  both.eval("return 1");
  CHECK(both.processor_readings == 2);
}

TEST_CASE("A script that has waited too long gets BUSY, and does not run") {
  replicas both{3};
  both.limits.is_overdue = true;
  both.limits.mark = request_mark::missing;
  CHECK(both.eval("return redis.call('incr','n')").starts_with("-BUSY"));
  CHECK(both.ask({"DBSIZE"}) == ":0\r\n");
}

TEST_CASE("A lease does not run while a script holds up the log") {
  const std::string value(30'000, 'v');
  const auto piece = [&](std::size_t number) {
    std::string entry;
    commands::append_piece(entry, {{1, 1}, 1, 1}, "u", value, number * 10'000, 10'000);
    return entry;
  };
  const std::vector<std::pair<std::string, bool>> cases{
      {"return 1", false}, {"for i=1,2e5 do end", true}, {"while true do end", true}};
  for (const auto& [source, survives] : cases) {
    replicas both{3};
    both.step = std::chrono::milliseconds{15};
    both.limits.time = std::chrono::seconds{40};
    both.apply(piece(0));
    both.eval(source);
    both.log_time += 1000 * (commands::uploads::timeout + 10'000);
    CHECK((both.apply(piece(1)) == "+OK\r\n") == survives);
  }
}

} // namespace troupe::store_test
