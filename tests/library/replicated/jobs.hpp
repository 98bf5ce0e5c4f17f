/// \file
/// A job queue in two versions, of which the second monitors its workers, and a workload for both.
#pragma once

#include "stage/simulation.hpp"
#include "troupe/replicated.hpp"
#include "troupe/workload.hpp"

#include <map>

namespace troupe::library {

/// The reply is the version in force.
struct put_job {
  std::string name;
};
/// The sender works on that job. With 0 milliseconds it has finished.
struct take_job {
  std::string name;
  std::int32_t silence_ms = 0;
};
struct list_downs {};

auto inspect(auto& f, put_job& x) {
  return f(x.name);
}
auto inspect(auto& f, take_job& x) {
  return f(x.name, x.silence_ms);
}

struct jobs_1 {
  using messages = tags<tag<"put", put_job>>;

  int handle(const put_job& m, handler_context<jobs_1>& context) {
    ++puts[m.name];
    return context.version();
  }

  std::map<std::string, std::int32_t> puts;
};
auto inspect(auto& f, jobs_1& x) {
  return f(x.puts);
}

struct jobs_2 {
  struct job {
    std::int32_t puts = 0;
    bool is_taken = false;
  };
  using version = state_version<2, jobs_1>;
  using messages = tags<tag<"put", put_job>, tag<"take", take_job>, tag<"downs", list_downs>>;
  using timers = tags<tag<"down", monitor_down>>;

  static jobs_2 convert(const jobs_1& old) {
    jobs_2 made;
    for (const auto& [name, puts] : old.puts)
      made.all[name].puts = name != "poison" ? puts : throw std::range_error{"a poisoned job"};
    return made;
  }

  int handle(const put_job& m, handler_context<jobs_2>& context) {
    ++all[m.name].puts;
    return context.version();
  }

  /// Returns how often the job was put. Throws unless exactly the taken jobs have monitors.
  caf::expected<int> handle(const take_job& m, handler_context<jobs_2>& context) {
    auto& one = all[m.name];
    if (m.silence_ms == 0 && context.demonitor(m.name) != one.is_taken)
      throw std::logic_error{"a monitor has ended without its down, or outlived it"};
    if (auto refused = m.silence_ms > 0 ? context.monitor(m.name, std::chrono::milliseconds{m.silence_ms}) : caf::none)
      return refused;
    one.is_taken = m.silence_ms > 0;
    return one.puts;
  }

  void handle(const monitor_down& m) {
    if (!std::exchange(all.at(m.name).is_taken, false))
      throw std::logic_error{"a down comes without a monitor"};
    downs += m.name
        + (m.reason == down_reason::exited            ? " exited,"
               : m.reason == down_reason::node_silent ? " silent,"
                                                      : " restarted,");
  }

  [[nodiscard]] std::string handle(list_downs) const { return downs; }

  std::map<std::string, job> all;
  std::string downs;
};
auto inspect(auto& f, jobs_2::job& x) {
  return f(x.puts, x.is_taken);
}
auto inspect(auto& f, jobs_2& x) {
  return f(x.all, x.downs);
}

using job_machine = replicated_machine<jobs_2>;

class job_workload final : public workload {
public:
  /// `seen` gets the versions and the reasons of downs that answers show.
  explicit job_workload(std::set<std::string>* seen) : seen_{seen != nullptr ? seen : &own_} {}

  std::shared_ptr<state_machine> machine() override { return std::make_shared<job_machine>(); }
  std::shared_ptr<state_machine> older_machine() override { return std::make_shared<replicated_machine<jobs_1>>(); }

  request next(unsigned, dice& chance) override {
    const auto name = std::to_string(chance.below(chance.chance(50) ? 8 : 400));
    if (chance.chance(50))
      return {operation::command, job_machine::encode(put_job{name}), "put " + name};
    if (chance.chance(5))
      return {operation::query, job_machine::encode(list_downs{}), "list the downs"};
    const auto silence = std::array{0, 1, 1500, 3'600'000}.at(chance.below(4));
    return {operation::command, job_machine::encode(take_job{name, silence}), "take " + name};
  }

  void applied(operation_id, std::string_view content, std::string_view answer) override {
    const auto message = typed_parts::split_tag(content);
    if (message.tag == "put") {
      ++puts_[typed_parts::load_value<put_job>(message.fields).name];
      seen_->insert("version " + std::to_string(*job_machine::decode_reply<put_job>(answer)));
    } else if (job_machine::decode_reply<take_job>(answer)
               != puts_[typed_parts::load_value<take_job>(message.fields).name]) {
      trouble_ = "a job is refused, or has lost its count";
    }
  }

  void answered(operation_id, std::string_view answer) override {
    for (const auto* reason : {"exited", "silent", "restarted"})
      if (answer.find(reason) != std::string_view::npos)
        seen_->insert(reason);
  }

  std::optional<std::string> trouble() override { return trouble_; }

private:
  std::set<std::string> own_;
  std::set<std::string>* seen_;
  std::map<std::string, int> puts_;
  std::optional<std::string> trouble_;
};

/// Plays one seed under all faults.
inline run_result play_jobs(std::uint64_t seed, std::set<std::string>* seen = nullptr) {
  simulation_options options;
  options.faults = std::get<std::set<fault_kind>>(parse_fault_kinds("all"));
  options.wall_clock_percent = 50;
  options.lasts = std::chrono::seconds{30};
  return play(seed, plan_run(seed, options),
              [seen](const stage_knobs&) { return std::make_unique<job_workload>(seen); });
}

} // namespace troupe::library

TROUPE_NUMBERED_MESSAGE(troupe::library::put_job, 305)
TROUPE_NUMBERED_MESSAGE(troupe::library::take_job, 306)
TROUPE_NUMBERED_MESSAGE(troupe::library::list_downs, 307)
