// Clients that press against a memory limit, with commands whose effects are far larger than they are.
#include "app/cli/sim/served/redis_clients.hpp"
#include "app/cli/sim/served/simulated_memory.hpp"

#include <string>

namespace troupe::served {

namespace {

class memory_clients final : public redis_clients {
public:
  memory_clients(redis_cluster& cluster, dice& chance, simulated_memory& memory)
      : redis_clients{cluster, chance}, memory_{memory} {}

  void ask(line_id line, peer_id node) override {
    const auto slot = chance_.below(6);
    switch (memory_.has_limits() ? chance_.below(10) : 0) {
    case 0: return cluster_.send(line, {{{"STRLEN", any_key(slot)}}});
    case 1:
    case 2: return cluster_.send(line, {{{"DEL", any_key(slot), any_key(slot)}}, expect_no_oom()});
    case 3:
    case 4: return send_transaction(line, node, slot);
    case 5: return send_script(line, node, slot);
    default: return cluster_.send(line, {{growing_command(slot)}, [](const call_end&) {}, false});
    }
  }

  // A full store must open again without any deletion, once its nodes have room.
  void finish(const std::vector<peer_id>& healed) override {
    if (!memory_.has_limits() || healed.empty())
      return;
    const words write{"APPEND", key_in(0, "last"), std::string(300, 'x')};
    const auto is_refused = [&] { return cluster_.demand(healed.front(), write).is_error("OOM"); };
    for (int writes = 0; writes < 100 && !is_refused(); ++writes) {
    }
    memory_.relieve();
    for (int seconds = 0; is_refused(); ++seconds) {
      if (seconds == 60)
        return cluster_.fail("I38: all nodes have room, and writes still get OOM");
      cluster_.run_until(std::chrono::seconds{1}, [] { return false; });
    }
  }

private:
  [[nodiscard]] std::string any_key(std::uint64_t slot) { return key_in(slot, 'm' + std::to_string(chance_.below(4))); }
  [[nodiscard]] std::string any_size() {
    return std::to_string(chance_.below(chance_.chance(80) ? simulated_memory::room / 8 : simulated_memory::room));
  }

  [[nodiscard]] words growing_command(std::uint64_t slot) {
    switch (chance_.below(5)) {
    case 0: return {"SET", any_key(slot), std::string(1 + chance_.below(150), 'v'), "PX", "2000"};
    case 1: return {"COPY", any_key(slot), any_key(slot), "REPLACE"};
    case 2: return {"BITOP", "OR", any_key(slot), any_key(slot), any_key(slot)};
    case 3: return {"SETBIT", any_key(slot), any_size() + '0', "1"};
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
  [[nodiscard]] std::string new_witness(std::uint64_t slot) { return key_in(slot, 'w' + std::to_string(++witnesses_)); }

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

  simulated_memory& memory_;
  std::uint64_t witnesses_ = 0;
};

} // namespace

std::unique_ptr<redis_clients> make_memory_clients(redis_cluster& cluster, dice& chance, simulated_memory& memory) {
  return std::make_unique<memory_clients>(cluster, chance, memory);
}

} // namespace troupe::served
