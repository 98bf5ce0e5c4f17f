#include "actors/port/version_gate.hpp"

#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

#include <utility>

namespace troupe {

namespace {

constexpr std::size_t held_operation_bytes = 256;

outcome version_not_in_force(program_version needed, const std::string& why) {
  return {refusal::not_ready, "it needs program version " + std::to_string(needed) + ", and has not run: " + why};
}

} // namespace

void version_gate::note(const level_state& levels) {
  in_force_ = higher_of(in_force_, levels.both());
  if (std::exchange(promised_, levels.own.promised) != levels.own.promised)
    prevented_.reset(); // A switch has begun.
}

bool version_gate::is_prevented(program_version needed) const {
  return prevented_ && covers(with_version(feature::program_versions, needed), *prevented_);
}

bool version_gate::admits(program_version needed, const void* sender) const {
  return (needed <= version_in(in_force_) || TROUPE_MUTANT(message_before_version))
      && (!awaits_level_ || has_level() || is_prevented(1)) && !senders_.contains(sender);
}

void version_gate::judge(held_operation next, output& out) {
  const auto needed = next.needed;
  if (admits(needed, next.sender)) {
    out.released.emplace_back(std::move(next), std::nullopt);
  } else if (needed > 1 && is_prevented(needed)) {
    out.released.emplace_back(std::move(next), version_not_in_force(needed, "not all members support that yet"));
  } else if (held_bytes_ >= most_bytes_) {
    out.released.emplace_back(std::move(next), outcome{refusal::busy, {}});
  } else {
    held_bytes_ += next.bytes + held_operation_bytes;
    senders_.insert(next.sender);
    held_.push_back(std::move(next));
    if (!asked_)
      out.ask = {asked_.emplace(with_version(feature::program_versions, needed))};
  }
}

std::vector<version_gate::held_operation> version_gate::take_held() {
  senders_.clear();
  held_bytes_ = 0;
  return std::exchange(held_, {});
}

version_gate::output version_gate::step(held_operation next) {
  output out;
  judge(std::move(next), out);
  return out;
}

version_gate::output version_gate::step(const level_outcome& reply) {
  const auto asked = std::exchange(asked_, std::nullopt).value_or(1);
  if (reply.is_in_force)
    in_force_ = higher_of(in_force_, asked);
  else if (reply.prevented_by != nobody)
    prevented_ = lower_of(asked, prevented_.value_or(asked));
  output out;
  for (auto& each : take_held()) {
    const auto needed = each.needed;
    if (reply.is_in_force || needed < version_in(asked) || admits(needed, each.sender))
      judge(std::move(each), out);
    else
      out.released.emplace_back(
          std::move(each), needed > 1 ? version_not_in_force(needed, reply.why_not) : outcome{refusal::no_leader, {}});
  }
  return out;
}

version_gate::output version_gate::step(stop_peer) {
  output out;
  for (auto& each : take_held())
    out.released.emplace_back(std::move(each), outcome{refusal::stopped, {}});
  return out;
}

} // namespace troupe
