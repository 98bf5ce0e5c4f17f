// Clients whose transactions pass a limit halfway. They choose commands that reach it without large data.
#include "app/workloads/served/redis_clients.hpp"
#include "messages/features.hpp"

#include <string>

namespace troupe::served {

namespace {

class limit_clients final : public redis_clients {
public:
  using redis_clients::redis_clients;

  void ask(line_id line, peer_id node) override {
    const auto set = key_in(chance_.below(6), witness_name + std::to_string(++transactions_));
    const bool fits = chance_.chance(30);
    std::vector<words> commands{{"MULTI"}, {"SADD", set, "a"}, {"PEXPIRE", set, "2000"}, {"GET", set}};
    if (chance_.chance(20))
      commands.push_back({"EVAL", "return redis.call('sadd',KEYS[1],'b')", "1", set});
    commands.push_back(fits ? words{"SRANDMEMBER", set, "-2"} : excessive_command(set));
    commands.push_back({"EXEC"});
    const auto check_absent = [this](const call_end& end) {
      if (end.how == call_end::answered && end.reply.number != 0)
        cluster_.fail("I49: a transaction that got EXECABORT has had an effect");
    };
    const auto on_end = [this, node, set, fits, check_absent](const call_end& end) {
      if (!end.reply.is_error("EXECABORT"))
        return;
      const auto has = [&](std::string_view text) { return end.reply.text.find(text) != std::string::npos; };
      if (has("WRONGTYPE") || (fits && has("48 MiB")))
        cluster_.fail("I49: a transaction is aborted without cause: " + end.reply.text);
      cluster_.call(node, {{{"EXISTS", set}}, check_absent, false});
    };
    cluster_.send(line, {std::move(commands), on_end, false});
  }

  // A client cannot know the level of its entry, so this rule is checked at the stores.
  void applying(const command& entry) override {
    must_be_whole_ = has_feature(entry.level, feature::whole_transactions)
        && entry.content.find(witness_name) != std::string_view::npos;
  }

  void applied(std::string_view answer) override {
    if (const auto at = answer.find("\r\n-ERR ");
        must_be_whole_ && at != std::string_view::npos && answer.find("48 MiB", at) != std::string_view::npos)
      cluster_.fail("I49: a limit has failed one command of a transaction, and the others have run");
  }

private:
  static constexpr auto witness_name = "whole";

  [[nodiscard]] words excessive_command(const std::string& set) {
    switch (chance_.below(4)) {
    case 0: return {"SETRANGE", set + "text", "60000000", "x"};
    case 1: return {"EVAL", "return redis.pcall('setbit',KEYS[1],500000000,1)", "1", set + "text"};
    default: return {"SRANDMEMBER", set, "-9000000"};
    }
  }

  std::uint64_t transactions_ = 0;
  bool must_be_whole_ = false; ///< Of the entry that is being applied.
};

} // namespace

std::unique_ptr<redis_clients> make_limit_clients(redis_cluster& cluster, dice& chance) {
  return std::make_unique<limit_clients>(cluster, chance);
}

} // namespace troupe::served
