// Payloads that RESTORE is given, without their ends: version and checksum are put behind them. What is restored is
// dumped and restored again, and a stream is worked on until nothing is left.
#include "app/commands/rdb/dump_bytes.hpp"
#include "app/kv/stream.hpp"
#include "app/store/execute.hpp"
#include "messages/features.hpp"
#include "tests/deep/fuzz/input.hpp"
#include "tests/deep/fuzz/replies.hpp"

#include <string>
#include <vector>

using namespace troupe;

namespace {

class machine {
public:
  std::string ask(const std::vector<std::string_view>& arguments) {
    all_.begin_entry(++index_, 1'700'000'000'000);
    all_.context().level = feature::newer_commands;
    std::string reply;
    commands::execute(all_, {}, arguments, true, reply);
    std::string_view rest{reply};
    TROUPE_ASSERT(fuzz::take_reply(rest) && rest.empty(), "a command gets one whole reply");
    return reply;
  }
  std::string dumped(std::string_view key) {
    const auto reply = ask({"dump", key});
    const auto begin = reply.find('\n') + 1;
    return reply.substr(begin, reply.size() - begin - 2);
  }
  [[nodiscard]] std::uint64_t state_hash() const { return all_.state_hash(); }
  [[nodiscard]] std::vector<std::string> groups_of(std::string_view key) {
    std::vector<std::string> names;
    if (const auto* found = all_.at(0).find(key); found->what() == kv::kind::stream)
      found->as<kv::stream_value>().walk_groups(
          [&](const kv::stream_value::group& each) { names.emplace_back(each.name); });
    return names;
  }

private:
  kv::databases all_;
  std::uint64_t index_ = 0;
};

void work_on(machine& ours, const std::vector<std::string>& groups) {
  static_cast<void>(ours.ask({"xinfo", "stream", "r", "full"}));
  static_cast<void>(ours.ask({"xtrim", "r", "maxlen", "~", "3"}));
  for (const auto& each : groups) {
    static_cast<void>(ours.ask({"xpending", "r", each}));
    static_cast<void>(ours.ask({"xpending", "r", each, "-", "+", "9"}));
    static_cast<void>(ours.ask({"xautoclaim", "r", each, "one", "0", "0"}));
    static_cast<void>(ours.ask({"xreadgroup", "group", each, "two", "streams", "r", ">"}));
    static_cast<void>(ours.ask({"xgroup", "delconsumer", "r", each, "one"}));
    TROUPE_ASSERT(ours.ask({"xgroup", "destroy", "r", each}) == ":1\r\n", "a group that is there can go");
  }
  static_cast<void>(ours.ask({"xadd", "r", "*", "a", "b"}));
  static_cast<void>(ours.ask({"xtrim", "r", "maxlen", "0"}));
  TROUPE_ASSERT(ours.ask({"xrange", "r", "-", "+"}) == "*0\r\n", "and so can all entries");
}

void restore_as(std::uint64_t version, std::string payload) {
  const auto size = payload.size();
  commands::dump::append_number(payload, version, 2);
  commands::dump::append_number(payload, commands::dump::checksum(payload), 8);
  machine ours;
  const auto empty = ours.state_hash();
  if (ours.ask({"restore", "r", "0", payload}) != "+OK\r\n" || ours.ask({"exists", "r"}) == ":0\r\n") {
    TROUPE_ASSERT(ours.state_hash() == empty, "what is refused, or has only expired fields, changes nothing");
    return;
  }
  const auto dumped = ours.dumped("r");
  TROUPE_ASSERT(dumped.size() <= (std::size_t{2} << 20) + 200 * size, "a value is as large as its payload warrants");
  TROUPE_ASSERT(ours.ask({"restore", "s", "0", dumped}) == "+OK\r\n", "what is dumped is restored");
  TROUPE_ASSERT(ours.dumped("s") == dumped, "and is the same");
  if (const auto groups = ours.groups_of("r"); ours.ask({"type", "r"}) == "+stream\r\n")
    work_on(ours, groups);
  static_cast<void>(ours.ask({"del", "r", "s"}));
  TROUPE_ASSERT(ours.state_hash() == empty, "and leaves nothing behind");
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* bytes, std::size_t size) {
  const std::string payload{reinterpret_cast<const char*>(bytes), size};
  restore_as(12, payload);         // Redis 7.4 and later.
  if (payload.starts_with('\x16')) // Valkey gives this type another form.
    restore_as(80, payload);
  return 0;
}
