/// \file
/// A replicated actor with effects and timers, and a workload that holds it against a model.
#pragma once

#include "stage/simulation.hpp"
#include "troupe/replicated_machine.hpp"
#include "troupe/workload.hpp"

#include <map>
#include <set>

namespace troupe::library {

/// Takes or renews a lease. With 0 milliseconds it gives the lease back.
struct hold {
  std::string name;
  std::int32_t milliseconds = 0;
};
struct is_held {
  std::string name;
};
/// A timer's command, and the effect that it emits.
struct lease_over {
  std::string name;
};
struct lease_taken {
  std::string name;
};

auto inspect(auto& f, hold& x) {
  return f(x.name, x.milliseconds);
}
auto inspect(auto& f, is_held& x) {
  return f(x.name);
}
auto inspect(auto& f, lease_over& x) {
  return f(x.name);
}
auto inspect(auto& f, lease_taken& x) {
  return f(x.name);
}

struct leases {
  using messages = tags<tag<"hold", hold>, tag<"is_held", is_held>>;
  using timers = tags<tag<"over", lease_over>>;
  using effects = tags<tag<"taken", lease_taken>, tag<"over", lease_over>>;

  /// Returns the command's time.
  caf::timestamp handle(const hold& m, handler_context<leases>& context) {
    if (m.milliseconds == 0) {
      context.cancel_timer(m.name);
      held.erase(m.name);
    } else {
      context.set_timer(m.name, std::chrono::milliseconds{m.milliseconds}, lease_over{m.name});
      context.emit(lease_taken{m.name});
      held.insert(m.name);
    }
    return context.now();
  }
  void handle(const lease_over& m, handler_context<leases>& context) {
    held.erase(m.name);
    context.emit(m);
  }
  [[nodiscard]] bool handle(const is_held& m) const { return held.contains(m.name); }

  std::set<std::string> held;
};
auto inspect(auto& f, leases& x) {
  return f(x.held);
}

/// Knows when each lease must end, and which effects must come. It does not look at any agenda.
class lease_workload final : public workload {
public:
  using lease_machine = replicated_machine<leases>;

  struct totals {
    std::uint64_t timers = 0;
    std::uint64_t effects = 0;
    std::uint64_t repeats = 0;
  };

  explicit lease_workload(totals* counted = nullptr) : counted_{counted != nullptr ? counted : &own_totals_} {}

  std::shared_ptr<state_machine> machine() override { return std::make_shared<lease_machine>(); }

  request next(unsigned, dice& chance) override {
    const auto name = std::to_string(chance.below(12));
    if (chance.chance(50))
      return {operation::query, lease_machine::encode(is_held{name}), "is " + name + " held"};
    const auto lasts = chance.chance(15) ? 0 : 1 + chance.below(chance.chance(80) ? 200 : 4000);
    return {operation::command, lease_machine::encode(hold{name, static_cast<std::int32_t>(lasts)}),
            "hold " + name + " for " + std::to_string(lasts)};
  }

  void applied(operation_id, std::string_view content, std::string_view answer) override {
    const auto asked = typed_parts::load_value<hold>(typed_parts::split_tag(content).fields);
    const auto now = *lease_machine::decode_reply<hold>(answer);
    for (const auto& [name, end] : ends_)
      if (end <= now)
        trouble_ = "a command runs while lease " + name + " is overdue";
    ends_.erase(asked.name);
    if (asked.milliseconds == 0)
      return;
    ends_[asked.name] = now + std::chrono::milliseconds{asked.milliseconds};
    expected_.push_back("taken " + asked.name);
  }

  void timer_fired(const command& what) override {
    const auto name = typed_parts::load_value<lease_over>(typed_parts::split_tag(what.content).fields).name;
    const auto lease = ends_.extract(name);
    if (!lease)
      trouble_ = "lease " + name + " ends, and nobody holds it";
    else if (lease.mapped() > caf::timestamp{std::chrono::microseconds{what.leader_time}})
      trouble_ = "lease " + name + " ends early";
    expected_.push_back("over " + name);
    ++counted_->timers;
  }

  void effect_delivered(const effect& one) override {
    lease_machine::decode_effect(one, [&]<class Effect>(const Effect& m) {
      const auto words = (std::is_same_v<Effect, lease_over> ? "over " : "taken ") + m.name;
      if (one.id > expected_.size() || expected_[one.id - 1] != words)
        trouble_ = "effect " + std::to_string(one.id) + " is not the model's";
    });
    ++(one.id > delivered_ ? counted_->effects : counted_->repeats);
    delivered_ = std::max(delivered_, one.id);
  }

  std::optional<std::string> trouble() override { return trouble_; }

private:
  totals own_totals_;
  totals* counted_;
  std::map<std::string, caf::timestamp> ends_;
  std::vector<std::string> expected_;
  std::uint64_t delivered_ = 0;
  std::optional<std::string> trouble_;
};

/// Plays one seed under all faults. Half of the seeds have wall clocks, which jump.
inline run_result play_leases(std::uint64_t seed, lease_workload::totals* counted = nullptr) {
  simulation_options options;
  options.faults = std::get<std::set<fault_kind>>(parse_fault_kinds("all"));
  options.wall_clock_percent = 50;
  options.lasts = std::chrono::seconds{30};
  return play(seed, plan_run(seed, options),
              [counted](const stage_knobs&) { return std::make_unique<lease_workload>(counted); });
}

} // namespace troupe::library
