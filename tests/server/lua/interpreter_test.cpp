#include "app/scripts/lua/block_pool.hpp"
#include "app/scripts/lua/interpreter.hpp"

#include <doctest/doctest.h>

#include <pthread.h>

#include <string>
#include <utility>
#include <vector>

namespace troupe::interpreter_test {

namespace {

/// Stops a script at the tenth check after its first command.
class impatient_host final : public scripts::script_host {
  void call(command_words /*arguments*/, bool /*resp3*/, std::string& reply) override {
    reply += "+OK\r\n";
    has_command_ = true;
  }
  std::optional<bool> may_run(command_words /*arguments*/) override { return true; }
  void log(int /*level*/, std::string_view /*text*/) override {}
  std::string why_to_stop() override { return has_command_ && ++checks_ >= 10 ? "ERR stopped" : ""; }

  bool has_command_ = false;
  int checks_ = 0;
};

/// Returns the script's reply, or the error that has kept it from having one.
std::string outcome_of(const std::string& source) {
  scripts::interpreter lua;
  impatient_host host;
  try {
    const auto error = lua.compile({"digest", source}, host);
    return error.empty() ? lua.run({"digest", source}, {.keys = {}, .arguments = {}, .most_reply_bytes = 1000}, host)
                         : error;
  } catch (const scripts::script_stopped& why) {
    return why.error;
  }
}

/// Returns code that keeps so many strings of 1 MiB in `kept`.
std::string keeping(int mebibytes) {
  return "local page,kept=('x'):rep(2^20),{} for i=1," + std::to_string(mebibytes) + " do kept[i]=page..i end ";
}

} // namespace

TEST_CASE("Lua's pool reuses small blocks, and keeps few") {
  scripts::block_pool pool;
  std::vector<void*> blocks(10'000);
  for (auto& each : blocks)
    each = pool.resize(nullptr, 0, 56);
  for (auto* each : blocks)
    CHECK(pool.resize(each, 56, 0) == nullptr);
  const auto kept = pool.bytes();
  CHECK(kept <= scripts::block_pool::most_bytes);
  std::size_t size = 41;
  auto* block = pool.resize(nullptr, 0, size);
  CHECK(pool.bytes() == kept - 56);
  for (const std::size_t next : {56, 57, 248, 249, 5000, 233, 1, 24}) {
    const auto letter = static_cast<char>(next);
    const auto common = std::min(size, next);
    std::memset(block, letter, size);
    block = pool.resize(block, std::exchange(size, next), next);
    CHECK(std::string(static_cast<char*>(block), common) == std::string(common, letter));
  }
  CHECK(pool.resize(block, size, 0) == nullptr);
}

TEST_CASE("A compiled script is found without an allocation in Lua") {
  scripts::interpreter lua;
  impatient_host host;
  REQUIRE(lua.compile({"one", "return 1"}, host).empty());
  REQUIRE(lua.compile({"two", "return 2"}, host).empty());
  const auto before = lua.bytes();
  for (int i = 0; i < 1000; ++i)
    CHECK(lua.compile({"one", "return 1"}, host).empty());
  CHECK(lua.bytes() == before);
  CHECK(lua.run({"one", "return 1"}, {.keys = {}, .arguments = {}, .most_reply_bytes = 1000}, host) == ":1\r\n");
}

TEST_CASE("ARGV with a nil is as long as a table that has grown element by element") {
  const scripts::lua_code script{"digest",
                                 "local t={} for i=1,#ARGV do t[i]=1 end for i=1,#t do "
                                 "t[i],ARGV[i]=nil,nil if #t~=#ARGV then return i end t[i],ARGV[i]=1,1 end return 0"};
  scripts::interpreter lua;
  impatient_host host;
  REQUIRE(lua.compile(script, host).empty());
  for (std::vector<std::string_view> all; all.size() < 70; all.emplace_back("x"))
    CHECK(lua.run(script, {.keys = {}, .arguments = all, .most_reply_bytes = 1000}, host) == ":0\r\n");
}

TEST_CASE("Garbage does not count against Lua's memory") {
  CHECK(outcome_of("local items,page,n={},('x'):rep(2^20),0 for i=1,20000 do items[i]='item'..i end "
                   "for i=1,200 do local whole=items[i]..page n=n+1 end return n")
        == ":200\r\n");
  // One call of the library, and one of a codec, each with more garbage than there is room.
  CHECK(outcome_of(keeping(100) + "return #table.concat(kept,'',1,10)") == ":10485771\r\n");
  CHECK(outcome_of(keeping(110)
                   + "local text='{'..('\"a\":['..('{},'):rep(1000)..'1],'):rep(1000)..'\"b\":1}' "
                     "return #cjson.decode(text).a")
        == ":1001\r\n");
  CHECK(outcome_of(keeping(150)).starts_with("ERR the script needs more than 128 MiB"));
}

TEST_CASE("A script near the memory limit does not collect garbage for each string") {
  const auto reply = outcome_of(keeping(123)
                                + "local weak,cycles=setmetatable({},{__mode='v'}),0 for i=1,100 do "
                                  "if not weak[1] then weak[1],cycles={},cycles+1 end local dropped=i..page end "
                                  "return cycles");
  REQUIRE_MESSAGE(reply.starts_with(':'), reply);
  CHECK(std::stoi(reply.substr(1)) > 1);
  CHECK(std::stoi(reply.substr(1)) < 15);
}

TEST_CASE("A collection between two calls leaves a function all its registers") {
  std::string arguments;
  for (int i = 0; i < 230; ++i)
    arguments += ",1";
  CHECK(outcome_of(keeping(110) + "for i=1,40 do type(page:rep(2):sub(i)) end return select('#'" + arguments + ")")
        == ":230\r\n");
}

TEST_CASE("A map that the collector empties meanwhile is a whole reply") {
  // Writing the deep value grows Lua's stack. With some of the paddings, that begins a collection.
  int emptied = 0;
  for (int padding = 0; padding < 100'000; padding += 2000) {
    const auto reply =
        outcome_of("local deep={} for i=1,200 do deep={deep} end local dropped={} collectgarbage() "
                   "local padding=('x'):rep("
                   + std::to_string(padding) + ") return {map=setmetatable({deep,dropped},{__mode='v'}),kept=deep}");
    CAPTURE(padding);
    const bool is_emptied = reply.ends_with("*0\r\n$-1\r\n$-1\r\n");
    CHECK((is_emptied || reply.ends_with("*0\r\n:2\r\n*0\r\n") || reply.starts_with("*2\r\n")));
    emptied += is_emptied ? 1 : 0;
  }
  CHECK(emptied > 0);
}

TEST_CASE("Nested calls of gsub fit into the smallest usual stack of a thread") {
  const auto run = [](void* reply) -> void* {
    *static_cast<std::string*>(reply) = outcome_of("local function f() return (('a'):gsub('a',function() "
                                                   "('a'):rep(3999):find(('a?'):rep(3999)) return f() end)) end f()");
    return nullptr;
  };
  pthread_attr_t attributes;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_setstacksize(&attributes, std::size_t{2} << 20);
  pthread_t thread{};
  std::string reply;
  REQUIRE(::pthread_create(&thread, &attributes, run, &reply) == 0);
  ::pthread_join(thread, nullptr);
  ::pthread_attr_destroy(&attributes);
  CHECK_MESSAGE(reply.find("C stack overflow") != reply.npos, reply);
}

TEST_CASE("Long calls of Lua's library that make progress can be stopped") {
  CHECK(outcome_of("redis.call('ping') table.sort({2,1}) return 1") == ":1\r\n");
  CHECK(outcome_of("local t={} for i=1,20000 do t[i]=-i end redis.call('ping') table.sort(t) return 1")
        == "ERR stopped");
  CHECK(outcome_of("local s=('x'):rep(1e6) redis.call('ping') s:gsub('x','yy') return 1") == "ERR stopped");
}

TEST_CASE("Searches in a row do not look like one stuck call") {
  for (const std::string call : {"find('b')", "find('b',1,true)", "match('b')", "gsub('b','')", "gmatch('b')"}) {
    CAPTURE(call);
    CHECK(outcome_of("local s='a' redis.call('ping') for i=1,12 do s:" + call + " end return 1") == "ERR stopped");
  }
}

TEST_CASE("Scripts that only LuaJIT ran in release 0.3 keep their results") {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"local s=0 for i=1,10 do if i%2==0 then goto continue end local x=i s=s+x ::continue:: end "
       "for i=1,2 do goto continue; s=0 ::continue:: end return s",
       ":25"},
      {"for i=1,3 do for _ in ipairs{1,2} do if i==2 then goto out end end end do return 0 end ::out:: return 1", ":1"},
      {"local n=0 repeat n=n+1 if n<3 then goto c elseif n==3 then goto c else n=n+10 end ::c:: until n>5 return n",
       ":14"},
      {"local f,i={},1 ::top:: local x=i f[i]=function() return x end i=i+1 if i<4 then goto top end "
       "return f[1]()..f[2]()..f[3]()",
       "$3\r\n123"},
      {"local f={} for i=1,3 do do local x=i f[i]=function() return x end goto next end local y ::next:: ; end "
       "return f[1]()..f[2]()..f[3]()",
       "$3\r\n123"},
      {"local function f(goto) goto a; goto=0 ::a:: return goto..'goto a' end return f(1)", "$7\r\n1goto a"},
      {"goto a\n::a::\nerror('x')", "-ERR user_script:3: x script: digest, on @user_script:3."},
      {"\xef\xbb\xbfreturn 0b101+0x1.8p1+0x1p-1*4", ":10"},
      {"# a remark\nreturn 1", ":1"},
      {"local größe={é=1} function größe:für(ß) goto ü ::ü:: return self.é+ß end collectgarbage() "
       "return größe['für'](größe,größe['é'])..größe:für(2)..'é'",
       "$4\r\n23é"},
      {"local é return (function() return é.x end)()",
       "-ERR user_script:1: attempt to index upvalue 'é' (a nil value) script: digest, on @user_script:1."},
      {"return [[a[[b]] --[[ c [[ ]]", "$4\r\na[[b"},
      {"return string.format('%s %%%5s %d %q',nil,true,3,false)", "$20\r\nnil % true 3 \"false\""},
      {"math.randomseed(5) return math.random(2^31)>0", ":1"},
      {"local t={} for i=1,2^22+1 do t[i]=i end return #t", ":4194305"},
  };
  for (const auto& each : cases) {
    CAPTURE(each.first);
    CHECK(outcome_of(each.first) == each.second + "\r\n");
  }
}

TEST_CASE("A goto without a visible label, or into the scope of a variable, does not compile") {
  for (const std::string each : {"goto a", "do ::a:: end goto a",
                                 "local function f() goto a end ::a::", "::a:: ::a::", "goto a local x ::a:: return x",
                                 "repeat goto a local x ::a:: until x", "if x then ::a:: else goto a end",
                                 "goto a for i=1,2 do local x=0x1..function() end ::a:: end"}) {
    CAPTURE(each);
    CHECK(outcome_of(each).starts_with("ERR Error compiling script"));
  }
}

} // namespace troupe::interpreter_test
