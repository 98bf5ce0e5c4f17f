#include "actors/peer/policies/level_agreement.hpp"

#include "actors/members/change.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"
#include "messages/phrases.hpp"

#include <algorithm>

namespace troupe {

namespace {

// A node that is away may come back as an older program.
versioned_level supported_now_in(const level_report& report) {
  return report.is_connected ? report.levels.supported : 0;
}

// A promise is durable, so it also counts while its node is away.
versioned_level promised_in(const level_report& report) {
  return TROUPE_MUTANT(level_before_promise) ? report.levels.supported : report.levels.promised;
}

level_outcome prevented_by(peer_id id, const std::string& cause) {
  return {false, id, node_name(id) + ' ' + cause};
}

} // namespace

level_agreement::level_agreement(peer_id self, const level_options& options)
    : self_{self}, state_{options.initial, options.own}, wanted_{options.wanted},
      founding_{options.is_founder ? options.own.supported : 1}, unasked_{options.unasked},
      promised_at_start_{options.own.promised}, promising_{options.own.promised}, hold_{options.awaits_hold
                                                                                            ? version_hold{nobody, 1}
                                                                                            : version_hold{}} {}

// Reports come over two links, so an older one may arrive last.
void level_agreement::handle(const level_report& report, const context&) {
  auto& known = reports_.try_emplace(report.peer, report).first->second;
  const auto promised = higher_of(report.levels.promised, known.disk == report.disk ? known.levels.promised : 0);
  known = report;
  known.levels.promised = promised;
  if (covers(state_.own.supported, promised))
    to_copy_ = higher_of(to_copy_, promised);
  if (!covers(report.levels.supported, founding_))
    founding_ = lower_of(founding_, unasked_);
}

void level_agreement::handle(level_promised durable, const context&) {
  state_.own.promised = higher_of(state_.own.promised, durable.level);
}

// The applier starts at level 1, which proves nothing about the other members.
// A log that was copied to a new disk may hold a level that this disk has not promised yet.
void level_agreement::handle(level_event::applied event, const context&) {
  if (!has_feature(event.level, feature::level_entries))
    return;
  state_.in_force = std::max(state_.in_force, level_in(event.level));
  state_.version = std::max(state_.version, version_in(event.level));
  to_copy_ = higher_of(to_copy_, event.level);
}

level_agreement::output level_agreement::decide(const level_state& before, const context& peer, instant now) {
  output out;
  std::erase_if(requests_, [&](const auto& each) {
    auto outcome = outcome_of(each, peer, now);
    if (outcome && !outcome->is_in_force && covers(promising_, each.level)) {
      outcome->why_not +=
          std::string{"; "} + phrases::way_back_closed + ", and the level rises by itself once that is mended";
      // A restart forgets the promises of members that are down.
      const bool may_have_promised =
          covers(promised_at_start_, each.level) && !reports_.contains(outcome->prevented_by);
      outcome->may_lag = peer.leader == nobody || outcome->prevented_by == nobody || may_have_promised;
    }
    if (outcome)
      out.replies.push_back({each.asker, *outcome});
    return outcome.has_value();
  });
  if (const auto next = next_promise(peer.members); !covers(promising_, next) && peer.raft == context::phase::running)
    out.promise = promising_ = higher_of(promising_, next);
  const auto agreed = lowest(peer.members, promised_in);
  const bool is_pending = !covers(higher_of(state_.both(), 1), agreed);
  if (is_pending && covers(promising_, agreed) && peer.leading_term != term_number{}
      && appended_ < std::pair{peer.leading_term, agreed})
    out.append = agreed;
  if (state_ != before)
    out.changed = state_;
  return out;
}

// A report counts only for the disk that made it. A founder's disk may be unknown to the configuration.
std::optional<level_report> level_agreement::report_of(peer_id id, const member_record& member) const {
  if (id == self_)
    return level_report{id, member.disk, state_.own, true};
  const auto found = reports_.find(id);
  if (found == reports_.end() || (member.disk != uuid{} && member.disk != found->second.disk))
    return std::nullopt;
  return found->second;
}

// Learners count, because they apply the log. An invited member has no disk yet, and `admits` decides on that.
versioned_level level_agreement::lowest(const membership& members, versioned_level (*of)(const level_report&)) const {
  auto level = state_.own.supported;
  for (const auto& [id, member] : members.members)
    if (!member.is_invited()) {
      const auto report = report_of(id, member);
      const auto theirs = report ? of(*report) : 0;
      level = lower_of(
          level,
          TROUPE_MUTANT(switches_version_early) && has_feature(theirs, feature::program_versions) ? level : theirs);
    }
  return level;
}

// A request that has ended is forgotten. Otherwise it could prevent a downgrade later.
versioned_level level_agreement::next_promise(const membership& members) const {
  auto wanted = higher_of(wanted_, founding_);
  for (const auto& each : requests_)
    if (!each.only_waits)
      wanted = higher_of(wanted, each.level);
  wanted = lower_of(wanted, with_version(level_in(wanted), hold_.most));
  return higher_of(to_copy_, lower_of(wanted, lowest(members, supported_now_in)));
}

bool level_agreement::is_held(versioned_level level) const {
  return version_in(level) > std::max(hold_.most, version_in(higher_of(promising_, to_copy_)));
}

std::optional<level_outcome> level_agreement::outcome_of(const level_event::request& request, const context& peer,
                                                         instant now) const {
  if (covers(state_.both(), request.level))
    return level_outcome{true};
  if (peer.raft == context::phase::stopped)
    return level_outcome{false, nobody, "the node has stopped"};
  const auto too_low = [&](peer_id id, versioned_level supported) {
    if (level_in(supported) >= level_in(request.level))
      return prevented_by(id,
                          "supports only program version " + std::to_string(version_in(supported))
                              + "; upgrade it, or raise its max_program_version");
    return prevented_by(id,
                        "supports only feature level " + std::to_string(level_in(supported)) + ", and level "
                            + std::to_string(level_in(request.level))
                            + " is needed; upgrade it, or raise its maximum level");
  };
  if (!covers(state_.own.supported, request.level))
    return too_low(self_, state_.own.supported);
  for (const auto& [id, member] : peer.members.members)
    if (const auto report = member.is_invited() ? std::nullopt : report_of(id, member);
        report && report->is_connected && !covers(report->levels.supported, request.level))
      return too_low(id, report->levels.supported);
  if (hold_.by != nobody && is_held(request.level))
    return prevented_by(hold_.by,
                        "holds all groups at program version " + std::to_string(hold_.most)
                            + "; raise its max_program_version, or remove it");
  const auto pursued = higher_of(higher_of(wanted_, founding_), higher_of(promising_, to_copy_));
  if (request.only_waits && peer.is_up_to_date && !covers(pursued, request.level))
    return prevented_by(self_,
                        "is at feature level " + std::to_string(state_.in_force) + "; set max_feature_level to "
                            + std::to_string(level_in(request.level)) + " on one host");
  return now < request.deadline ? std::nullopt : std::optional{why_late(request.level, peer)};
}

// An absent member comes first, because it keeps all others from promising.
level_outcome level_agreement::why_late(versioned_level level, const context& peer) const {
  if (peer.raft == context::phase::waiting)
    return {false, nobody, "the cluster is not founded yet"};
  if (is_held(level))
    return {false, nobody, "the catalog has not learned each host's max_program_version yet; it needs a majority"};
  auto slow = nobody;
  for (const auto& [id, member] : peer.members.members) {
    const auto report = report_of(id, member);
    const bool has_promised = report && covers(report->levels.promised, level);
    if (member.is_invited() || (has_promised && covers(promising_, level)))
      continue;
    if (!report || !report->is_connected)
      return prevented_by(id, "is not connected; start it, or remove it");
    if (!has_promised && (slow == nobody || id == self_))
      slow = id;
  }
  if (slow != nobody)
    return prevented_by(slow, "has not promised " + name_of_level(level, state_.both()) + " yet; check its disk");
  return {false, nobody,
          std::string{"all members have promised the level, but "}
              + (peer.leader == nobody ? "no leader is known" : "this node has not applied it yet")};
}

bool level_agreement::admits(versioned_level promised) const {
  return covers(promised, higher_of(promising_, to_copy_)) || TROUPE_MUTANT(joins_before_promise);
}

bool level_agreement::is_settled() const {
  return requests_.empty() && covers(state_.both(), higher_of(wanted_, higher_of(founding_, promising_)))
      && covers(promising_, to_copy_);
}

instant level_agreement::deadline() const {
  auto due = instant::max();
  for (const auto& each : requests_)
    due = std::min(due, each.deadline);
  return due;
}

} // namespace troupe
