#include "app/health/health_report.hpp"

#include "actors/link/hello.hpp"
#include "app/health/version.hpp"
#include "messages/wire.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

/// An idle disk's last syncs count for this long.
constexpr auto syncs_count_for = std::chrono::seconds{60};
/// The first syncs after a start are often slow.
constexpr std::uint64_t fewest_slow_syncs = 3;
constexpr std::size_t longest_report_text = 300;
/// A report's times must be within this bound, so that their sums cannot overflow.
constexpr std::int64_t largest_report_time = std::int64_t{1} << 60;

/// Passes the first members of a memory report. The wire has the two fillers `used_again` and `unused`.
void visit_memory(const auto& all, auto& of) {
  std::int64_t used_again = of.used;
  bool unused = false;
  all(of.limit, of.is_backstop, of.used, used_again, of.live_bytes, of.needed, unused, of.margin, of.most_budget,
      of.groups, of.replicas, of.wanted, of.wanting_group);
}

/// Passes the members of a report, or of one of its parts, in their order on the wire.
template <class Visitor, class Part>
void visit_members(Visitor& visit, Part& of) {
  using plain = std::remove_const_t<Part>;
  const auto all = [&](auto&... members) { (visit(members), ...); };
  if constexpr (std::is_same_v<plain, health_report>)
    all(of.release, of.role, of.term, of.leader, of.log_start, of.last, of.durable, of.commit, of.applied, of.can_vote,
        of.disk_free_bytes, of.full_disks, of.lacks_room, of.recent_sync, of.is_disk_slow, of.sync_pending_for,
        of.commit_count, of.commit_sum, of.stamp, of.wall_time, of.time_ahead, of.clock_errors, of.links, of.followers,
        of.is_at_client_limit, of.supported_level, of.supported_version, of.wants_reports, of.replicas, of.memory,
        of.terms, of.events);
  else if constexpr (std::is_same_v<plain, link_report>)
    all(of.peer, of.is_outbound_up, of.is_inbound_up, of.unchanged_for, of.messages, of.bytes, of.trouble, of.echo);
  else if constexpr (std::is_same_v<plain, replica_progress>)
    all(of.group, of.last, of.applied);
  else if constexpr (std::is_same_v<plain, memory_report>)
    visit_memory(all, of);
  else if constexpr (std::is_same_v<plain, replica_size>)
    all(of.group, of.growth);
  else if constexpr (std::is_same_v<plain, follower_report>)
    all(of.id, of.match, of.is_connected, of.behind_for);
  else if constexpr (std::is_same_v<plain, lasting_hold>)
    all(of.cause, of.subject, of.lasted);
  else if constexpr (std::is_same_v<plain, login_report>)
    all(of.state, of.needs_certificate, of.has_changed_users);
  else
    all(of.first, of.second);
}

/// Passes a whole report. Some members of its parts stand apart from those parts.
void visit_report(auto& visit, auto& of) {
  const auto all = [&](auto&... members) { (visit(members), ...); };
  visit(of);
  if (auto& memory = of.memory) {
    for (auto& each : memory->replicas)
      all(each.applied, each.bytes);
    all(memory->resident, memory->allowed, memory->cache_limit, memory->keys, memory->expiring_keys,
        memory->evicted_keys, memory->max_memory, memory->max_memory_flag, memory->policy_flag, memory->policy,
        memory->is_policy_set);
  }
  all(of.full_disk_cause, of.missing_file, of.snapshot_lacks_memory, of.certificate_ends_at, of.holds);
  for (auto& each : of.links)
    all(each.recent_breaks, each.last_break);
  all(of.skipped_scripts, of.rolled_back, of.login, of.http_address);
}

struct report_writer {
  void operator()(disk_fault value) { out.put(static_cast<std::uint8_t>(value)); }
  void operator()(hold_cause value) { out.put(static_cast<std::uint8_t>(value)); }
  void operator()(login_state value) { out.put(static_cast<std::uint8_t>(value)); }
  void operator()(bool value) { out.flag(value); }
  void operator()(std::uint64_t value) { out.put(value); }
  void operator()(std::int64_t value) { out.put(static_cast<std::uint64_t>(value)); }
  void operator()(duration value) { out.put(static_cast<std::uint64_t>(value.count())); }
  void operator()(const std::string& value) { out.text(std::string_view{value}.substr(0, longest_report_text)); }
  template <class Tag, class Value>
  void operator()(const number<Tag, Value>& value) {
    out.put(value.value());
  }
  template <class T>
  void operator()(const std::optional<T>& value) {
    out.flag(value.has_value());
    (*this)(value.value_or(T{}));
  }
  template <class T>
  void operator()(const std::vector<T>& values) {
    out.put(static_cast<std::uint16_t>(values.size()));
    for (const auto& each : values)
      (*this)(each);
  }
  void operator()(const auto& part) { visit_members(*this, part); }

  wire_writer out;
};

struct report_reader {
  void operator()(disk_fault& value) { value = disk_fault{in.take<std::uint8_t>()}; }
  void operator()(hold_cause& value) { value = hold_cause{in.take<std::uint8_t>()}; }
  void operator()(login_state& value) { value = login_state{in.take<std::uint8_t>()}; }
  void operator()(bool& value) { value = in.flag(); }
  void operator()(std::uint64_t& value) { value = in.take<std::uint64_t>(); }
  void operator()(std::int64_t& value) {
    value = std::clamp(static_cast<std::int64_t>(in.take<std::uint64_t>()), -largest_report_time, largest_report_time);
  }
  void operator()(duration& value) { value = duration{static_cast<duration::rep>(in.take<std::uint64_t>())}; }
  void operator()(std::string& value) { value = without_controls(in.text().substr(0, longest_report_text)); }
  template <class Tag, class Value>
  void operator()(number<Tag, Value>& value) {
    value = number<Tag, Value>{in.take<Value>()};
  }
  template <class T>
  void operator()(std::optional<T>& value) {
    const bool is_set = in.flag();
    (*this)(value.emplace());
    if (!is_set)
      value.reset();
  }
  template <class T>
  void operator()(std::vector<T>& values) {
    for (auto left = in.take<std::uint16_t>(); left > 0 && in.sound(); --left)
      (*this)(values.emplace_back());
  }
  void operator()(auto& part) { visit_members(*this, part); }

  wire_reader in;
};

} // namespace

void health_report::update(const peer_state& peer) {
  release = release_version;
  role = peer.role;
  term = peer.term;
  leader = peer.leader;
  log_start = peer.log_start;
  last = peer.last;
  durable = peer.durable;
  commit = peer.commit;
  applied = peer.applied;
  can_vote = peer.has_say;
  full_disks = peer.full_disks;
  full_disk_cause = peer.full_disk_cause;
  missing_file = peer.missing_file;
  snapshot_lacks_memory = peer.snapshot_lacks_memory;
  lacks_room = peer.lacks_room;
  rolled_back = peer.rolled_back;
  recent_sync = peer.sync_times.count() > 0 ? std::optional{peer.recent_sync} : std::nullopt;
  is_disk_slow = peer.sync_times.count() >= fewest_slow_syncs && peer.recent_sync >= slow_sync
      && peer.since_last_sync < syncs_count_for;
  sync_pending_for = peer.sync_pending_for;
  commit_count = peer.commit_times.count();
  commit_sum = peer.commit_times.sum;
  time_ahead = peer.time_ahead;
  clock_errors = peer.clock_errors;
  supported_level = peer.supported_level;
  supported_version = peer.supported_version;
  replicas = peer.replicas;
  terms = peer.terms;
  events.clear();
  for (const auto& [at, line] : peer.events)
    events.emplace_back(at.time_since_epoch() / std::chrono::microseconds{1}, line.view());
  std::vector<follower_report> present;
  for (const auto& each : peer.followers) {
    const auto* before = follower(each.id);
    const bool is_still_behind = before != nullptr && each.match < peer.commit;
    present.push_back({each.id, each.match, each.connected, is_still_behind ? before->behind_for : duration{}});
  }
  followers = std::move(present);
}

bool health_report::has_full_disk(peer_id id) const {
  return std::ranges::find(full_disks, id) != full_disks.end();
}

// A disk whose syncs all take 1.2 s is slow, and its node still votes and commits. It hangs from 3.6 s on.
bool health_report::is_disk_hanging() const {
  return sync_pending_for >= hanging_sync && sync_pending_for / 3 >= recent_sync.value_or(duration{});
}

const link_report* health_report::link_to(peer_id id) const {
  const auto found = std::ranges::find(links, id, &link_report::peer);
  return found == links.end() ? nullptr : &*found;
}

const follower_report* health_report::follower(peer_id id) const {
  const auto found = std::ranges::find(followers, id, &follower_report::id);
  return found == followers.end() ? nullptr : &*found;
}

std::string encode(const health_report& report) {
  std::string bytes;
  report_writer write{wire_writer{bytes}};
  visit_report(write, report);
  return bytes;
}

std::optional<health_report> decode_health_report(std::string_view bytes) {
  health_report report;
  report_reader read{wire_reader{bytes}};
  visit_report(read, report);
  return read.in.sound() ? std::optional{std::move(report)} : std::nullopt;
}

} // namespace troupe::resp
