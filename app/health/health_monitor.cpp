#include "app/health/health_monitor.hpp"

#include "actors/peer/policies/member_clocks.hpp"
#include "messages/disk_space.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::resp {

namespace {

/// A clock is measured only within a round trip this short, in microseconds. The error is at most half of it.
constexpr std::int64_t longest_round_trip = 400'000;

std::string whole_milliseconds(duration span) {
  return std::to_string(span / std::chrono::milliseconds{1});
}

} // namespace

const health_report* health_monitor::member::recent_report(instant now) const {
  return report && inbound && inbound->is_up && now - reported_at <= report_lifetime ? &*report : nullptr;
}

void health_monitor::note(const inbound_links& links) {
  for (const auto& [id, link] : links.members) {
    auto& one = members_[id];
    one.inbound = link;
    if (!link.is_up)
      one.clock_base.reset();
  }
}

void health_monitor::note(const service_state& service) {
  own_.is_at_client_limit = service.is_at_client_limit;
  own_.certificate_ends_at = service.certificate_ends_at;
  own_.skipped_scripts = service.skipped_scripts;
  own_.login = service.login;
  holds_.note(service);
}

// The clock is measured as NTP does it: the report is taken to be half a round trip old.
bool health_monitor::note(const health_frame& frame, instant now) {
  auto report = decode_health_report(frame.bytes);
  if (!report)
    return false;
  auto& one = members_[frame.from];
  one.reported_after.reset();
  if (const auto* link = report->link_to(self_); link != nullptr && link->echo) {
    const auto round_trip = microseconds_at(now) - *link->echo;
    if (round_trip >= 0 && round_trip <= longest_round_trip)
      one.clock_base = report->wall_time + round_trip / 2 - microseconds_at(now);
    if (round_trip >= 0 && *link->echo >= 0) // Otherwise it may echo a stamp from before this machine's start.
      one.reported_after = now - std::chrono::microseconds{round_trip};
  }
  // A report is never early, so the earliest time that any has given is the best estimate.
  const auto before = std::exchange(one.events, {});
  for (const auto& event : report->events) {
    const auto at =
        now - std::chrono::microseconds{std::clamp<std::int64_t>(report->stamp - event.first, 0, 1LL << 50)};
    one.events[event] = before.contains(event) ? std::min(at, before.at(event)) : at;
  }
  one.report = std::move(report);
  one.reported_at = now;
  return one.report->wants_reports;
}

health_monitor::output health_monitor::step(const peer_state& peer, std::int64_t wall_time, instant now) {
  const auto progress = [this] { return std::tuple{own_.term, own_.leader, own_.last, own_.durable, own_.applied}; };
  const auto before = progress();
  const bool keeps_leading = peer.is_leader && own_.role == "leader" && own_.term == peer.term;
  self_ = peer.id;
  own_.update(peer);
  own_.stamp = microseconds_at(now);
  own_.wall_time = wall_time;

  std::map<peer_id, member> present;
  std::vector<link_report> links;
  for (const auto& each : peer.members)
    if (each.id != self_)
      links.push_back(report_links(each.id, present[each.id] = std::move(members_[each.id]), now));
  members_ = std::move(present);
  own_.links = std::move(links);

  for (auto& each : own_.followers) {
    auto& one = members_[each.id];
    if (!keeps_leading || one.reached_at == instant{} || each.match >= one.must_reach) {
      one.must_reach = peer.commit;
      one.reached_at = now;
    }
    each.behind_for = now - one.reached_at;
  }

  const auto lacks_room = [now](const auto& each) {
    const auto* report = each.second.recent_report(now);
    return report != nullptr && report->lacks_room;
  };
  own_.holds = holds_.step(peer, own_.lacks_room || std::ranges::any_of(members_, lacks_room), now);

  output out{encode(own_), {}, progress() != before ? busy_interval : idle_interval};
  own_.wants_reports = false;
  // After a pause of this process, a sync may only seem to hang.
  if (now - std::exchange(stepped_at_, now) < 2 * idle_interval)
    log_disks(out.lines, now);
  return out;
}

link_report health_monitor::report_links(peer_id id, member& one, instant now) const {
  link_report link{id, one.outbound.is_up, one.inbound && one.inbound->is_up};
  const auto* before = own_.link_to(id);
  if (before == nullptr || before->is_outbound_up != link.is_outbound_up || before->is_inbound_up != link.is_inbound_up)
    one.links_changed_at = now;
  link.unchanged_for = now - one.links_changed_at;
  link.messages = one.outbound.messages;
  link.bytes = one.outbound.bytes;
  link.trouble = one.outbound.trouble;
  if (before != nullptr && now - one.broke_at < breaks_recur_within)
    link.recent_breaks = before->recent_breaks;
  if (const auto known = std::exchange(one.breaks, one.outbound.breaks); one.breaks > known) {
    link.recent_breaks += one.breaks - known;
    one.broke_at = now;
  }
  if (link.recent_breaks > 0)
    link.last_break = one.outbound.last_break;
  if (const auto* report = one.recent_report(now))
    link.echo = report->stamp + microseconds_at(now) - microseconds_at(one.reported_at);
  return link;
}

// Each node logs its own disk's pace, and the leader that of all. The peer logs its own full disk.
void health_monitor::log_disks(std::vector<log_line>& lines, instant now) {
  log_pace(lines, self_, own_, logged_pace_);
  for (auto& [id, one] : members_) {
    const auto* follower = own_.follower(id);
    if (follower == nullptr) {
      one.logged_pace = disk_pace::normal;
      one.is_logged_full = false;
      continue;
    }
    const auto node = " node=" + std::to_string(id.value());
    const auto* report = one.recent_report(now);
    const bool knows_cause = report != nullptr && report->full_disk_cause != disk_fault::none;
    const auto cause = knows_cause ? " cause=" + std::string{name_of(report->full_disk_cause)} : "";
    // The follower's report comes later than its refusals, and only the report has the cause.
    const bool is_full =
        own_.has_full_disk(id) && (one.is_logged_full || report == nullptr || report->has_full_disk(id));
    if (std::exchange(one.is_logged_full, is_full) != is_full) {
      if (is_full)
        one.is_at_resource_limit = knows_cause && is_resource_limit(report->full_disk_cause);
      const auto* begun = one.is_at_resource_limit ? "event=follower_resource_limit" : "event=follower_disk_full";
      const auto* ended =
          one.is_at_resource_limit ? "event=follower_resource_limit_passed" : "event=follower_disk_has_room";
      lines.push_back({is_full, is_full ? (begun + node).append(cause) : ended + node});
    }
    if (report != nullptr)
      log_pace(lines, id, *report, one.logged_pace);
  }
}

// A disk has recovered only well below the threshold. Otherwise one near it would fill the log.
void health_monitor::log_pace(std::vector<log_line>& lines, peer_id id, const health_report& report,
                              disk_pace& logged) {
  if (report.has_full_disk(id))
    return; // Its writes wait for room.
  const auto node = " node=" + std::to_string(id.value());
  const auto sync = report.recent_sync.value_or(duration{});
  if (report.is_disk_hanging() && logged < disk_pace::hanging) {
    logged = disk_pace::hanging;
    lines.push_back({true, "event=disk_hangs" + node + " pending_ms=" + whole_milliseconds(report.sync_pending_for)});
  } else if (report.is_disk_slow && logged < disk_pace::slow) {
    logged = disk_pace::slow;
    lines.push_back({true, "event=disk_slow" + node + " sync_ms=" + whole_milliseconds(sync)});
  } else if (logged != disk_pace::normal && std::max(sync, report.sync_pending_for) < slow_sync / 2) {
    logged = disk_pace::normal;
    lines.push_back({false, "event=disk_recovered" + node + " sync_ms=" + whole_milliseconds(sync)});
  }
}

std::shared_ptr<const health_records> health_monitor::records(instant now) const {
  auto all = std::make_shared<health_records>();
  all->own = own_;
  for (const auto& [id, one] : members_) {
    all->links.emplace_back(one.outbound).peer = id;
    auto& record = all->others[id];
    if (const auto* report = one.recent_report(now))
      record.report = *report;
    record.reported_after = record.report ? one.reported_after : std::nullopt;
    if (one.report)
      record.release = one.report->release;
    for (const auto& [event, at] : one.events)
      record.events.emplace_back(at, event.second);
    record.silent_for = one.outbound.silent_for;
    if (one.inbound)
      record.silent_for = std::min(one.inbound->silent_for, record.silent_for.value_or(duration::max()));
    if (record.report && one.clock_base)
      record.clock_ahead = *one.clock_base - (own_.wall_time - own_.stamp);
  }
  return all;
}

} // namespace troupe::resp
