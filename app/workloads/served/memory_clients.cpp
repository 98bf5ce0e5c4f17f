// Clients that press against a memory limit, with commands whose effects are far larger than they are.
#include "app/workloads/served/memory_checker.hpp"
#include "app/workloads/served/redis_clients.hpp"

#include <string>

namespace troupe::served {

namespace {

class memory_clients final : public redis_clients {
public:
  memory_clients(redis_cluster& cluster, dice& chance, const memory_checker& seen)
      : redis_clients{cluster, chance}, seen_{seen} {}

  void ask(line_id line, peer_id node) override {
    const auto slot = chance_.below(6);
    switch (seen_.has_limits() ? chance_.below(10) : 0) {
    case 0: return cluster_.send(line, {{{"STRLEN", any_key(slot)}}});
    case 1:
    case 2: return cluster_.send(line, {{{"DEL", any_key(slot), any_key(slot)}}, expect_no_oom()});
    case 3:
    case 4: return send_transaction(line, node, slot);
    case 5: return send_script(line, node, slot);
    default: return cluster_.send(line, {{growing_command(slot)}, [](const call_end&) {}, false});
    }
  }

private:
  [[nodiscard]] std::string any_key(std::uint64_t slot) { return key_in(slot, 'm' + std::to_string(chance_.below(4))); }
  [[nodiscard]] std::string any_size() {
    return std::to_string(chance_.below(chance_.chance(80) ? simulated_memory::limit / 8 : simulated_memory::limit));
  }

  [[nodiscard]] words growing_command(std::uint64_t slot) {
    const auto element = std::to_string(chance_.below(8)) + std::string(100, 'x');
    const auto set = [&] { return any_key(slot) + "set"; };
    switch (chance_.below(16)) {
    case 0: return {"SET", any_key(slot), std::string(1 + chance_.below(150), 'v'), "PX", "2000"};
    case 1: return {"COPY", any_key(slot), any_key(slot), "REPLACE"};
    case 2: return {"BITOP", "OR", any_key(slot), any_key(slot), any_key(slot)};
    case 3: return {"SETBIT", any_key(slot), any_size() + '0', "1"};
    case 4: return {"RPUSH", any_key(slot), element};
    case 5: return {"HSETEX", any_key(slot), "PX", "3000", "FIELDS", "1", element, "v"};
    case 6: return {"XADD", any_key(slot), "*", "f", element};
    case 7: return {"SADD", set(), element};
    case 8: return {"SMOVE", set(), set(), element};
    case 9: return {"ZUNIONSTORE", any_key(slot), "2", set(), set()};
    case 10: return {"RENAME", set(), any_key(slot)};
    case 11: return {"PEXPIRE", any_key(slot), "5000"};
    default: return {"SETRANGE", any_key(slot), any_size(), "x"};
    }
  }

  void send_transaction(line_id line, peer_id node, std::uint64_t slot) {
    const auto witness = new_witness(slot);
    std::vector<words> commands{{"MULTI"}, {"SET", witness, "x", "PX", "1000"}};
    for (auto left = 1 + chance_.below(3); left > 0; --left)
      commands.push_back(growing_command(slot));
    commands.push_back({"EXEC"});
    cluster_.send(line, {std::move(commands), expect_all_or_nothing(node, witness), false});
  }

  void send_script(line_id line, peer_id node, std::uint64_t slot) {
    const auto witness = new_witness(slot);
    const std::string source = "redis.call('set',KEYS[1],'x','px',1000) "
                               "for i=2,3 do redis.call('setrange',KEYS[i],ARGV[1],'x') end";
    const words command{"EVAL", source, "3", witness, any_key(slot), any_key(slot), any_size()};
    cluster_.send(line, {{command}, expect_all_or_nothing(node, witness), false});
  }

  /// Returns a key that only one transaction or script writes.
  [[nodiscard]] std::string new_witness(std::uint64_t slot) {
    return key_in(slot, "witness" + std::to_string(++witnesses_));
  }

  [[nodiscard]] std::function<void(const call_end&)> expect_no_oom() {
    return [this](const call_end& end) {
      if (end.reply.is_error("OOM"))
        cluster_.fail("I38: a deletion gets OOM");
    };
  }

  [[nodiscard]] std::function<void(const call_end&)> expect_all_or_nothing(peer_id node, const std::string& witness) {
    const auto check_absent = [this](const call_end& end) {
      if (end.how == call_end::answered && end.reply.number != 0)
        cluster_.fail("I38: a transaction or script that did not fit has had an effect");
    };
    return [this, node, witness, check_absent](const call_end& end) {
      for (const auto& each : end.reply.elements)
        if (each.is_error("OOM"))
          cluster_.fail("I38: a transaction has met OOM halfway");
      if (end.reply.is_error("OOM") || end.reply.is_error("EXECABORT"))
        cluster_.call(node, {{{"EXISTS", witness}}, check_absent, false});
    };
  }

  const memory_checker& seen_;
  std::uint64_t witnesses_ = 0;
};

} // namespace

std::unique_ptr<redis_clients> make_memory_clients(redis_cluster& cluster, dice& chance, const memory_checker& seen) {
  return std::make_unique<memory_clients>(cluster, chance, seen);
}

} // namespace troupe::served
