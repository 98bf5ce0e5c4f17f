#include "actors/peer/validate.hpp"

#include <algorithm>
#include <chrono>
#include <tuple>

namespace troupe {

namespace {

std::string in_words(duration span) {
  constexpr std::chrono::microseconds unit{1};
  return span % unit == duration::zero() ? std::to_string(span / unit) + " us" : std::to_string(span.count()) + " ns";
}

std::string must_be(const char* name, duration value, const char* relation, const char* other, duration than) {
  return std::string{name} + " (" + in_words(value) + ") must be " + relation + ' ' + other + " (" + in_words(than)
      + ')';
}

} // namespace

peer_options capped(peer_options options) {
  auto& times = options.times;
  for (auto* span : {&times.election_timeout_max, &times.commit_notice, &times.spare_interval, &times.read_lease,
                     &options.client_deadline, &options.evaluation_limit})
    *span = std::min(*span, longest_setting);
  times.election_timeout_min = std::min(times.election_timeout_min, longest_setting - duration{1});
  // An endless heartbeat would cause elections, so it counts as a long one that fits.
  for (auto* beat : {&times.heartbeat, &times.idle_heartbeat})
    *beat = *beat > longest_setting ? times.election_timeout_min / 3
                                    : std::clamp(*beat, -longest_setting, longest_setting / 3);

  auto& limits = options.limits;
  auto& snapshots = options.snapshots;
  for (auto* count :
       {&limits.uncommitted_bytes, &limits.request_bytes, &limits.request_entries, &limits.in_flight_bytes,
        &limits.in_flight_entries, &limits.in_flight_requests, &limits.log_window_bytes, &limits.apply_backlog_bytes,
        &limits.proposal_bytes, &limits.waiting_reads, &limits.waiting_read_bytes, &limits.forwarded_bytes,
        &options.effect_bytes, &options.evaluation_piece_bytes})
    *count = std::min(*count, highest_setting);
  if (options.state_hash_entries > highest_setting)
    options.state_hash_entries = highest_setting;
  limits.snapshot_piece_bytes = std::min(limits.snapshot_piece_bytes, largest_message_bytes);
  snapshots.ratio_percent = std::min<std::size_t>(snapshots.ratio_percent, UINT32_MAX); // It multiplies a size.
  return options;
}

std::expected<void, std::string> validate(const peer_options& given) {
  const auto options = capped(given);
  const auto& times = options.times;
  const auto& limits = options.limits;
  constexpr auto none = duration::zero();
  if (times.heartbeat <= none)
    return std::unexpected{must_be("times.heartbeat", times.heartbeat, "more than", "nothing", none)};
  if (times.commit_notice < none)
    return std::unexpected{must_be("times.commit_notice", times.commit_notice, "at least", "nothing", none)};
  if (times.spare_interval < none)
    return std::unexpected{must_be("times.spare_interval", times.spare_interval, "at least", "nothing", none)};
  if (times.election_timeout_min <= 2 * times.heartbeat)
    return std::unexpected{must_be("times.election_timeout_min", times.election_timeout_min, "more than", "2 x times.heartbeat",
                   2 * times.heartbeat)};
  if (times.election_timeout_min <= 2 * times.idle_heartbeat)
    return std::unexpected{must_be("times.election_timeout_min", times.election_timeout_min, "more than", "2 x times.idle_heartbeat",
                   2 * times.idle_heartbeat)};
  if (times.election_timeout_max <= times.election_timeout_min)
    return std::unexpected{must_be("times.election_timeout_max", times.election_timeout_max, "more than", "times.election_timeout_min",
                   times.election_timeout_min)};
  if (times.read_lease < none)
    return std::unexpected{must_be("times.read_lease", times.read_lease, "at least", "nothing", none)};
  if (times.read_lease > longest_read_lease)
    return std::unexpected{must_be("times.read_lease", times.read_lease, "at most", "longest_read_lease", longest_read_lease)};
  if (options.client_deadline <= none)
    return std::unexpected{must_be("client_deadline", options.client_deadline, "more than", "nothing", none)};
  if (options.evaluation_limit <= none)
    return std::unexpected{must_be("evaluation_limit", options.evaluation_limit, "more than", "nothing", none)};
  constexpr auto no_replication = "nothing could ever be replicated";
  constexpr auto no_service = "no client could ever be served";
  for (const auto& [count, name, otherwise] :
       {std::tuple{limits.request_bytes, "limits.request_bytes", no_replication},
        {limits.request_entries, "limits.request_entries", no_replication},
        {limits.in_flight_bytes, "limits.in_flight_bytes", no_replication},
        {limits.in_flight_entries, "limits.in_flight_entries", no_replication},
        {limits.in_flight_requests, "limits.in_flight_requests", no_replication},
        {limits.uncommitted_bytes, "limits.uncommitted_bytes", no_service},
        {limits.proposal_bytes, "limits.proposal_bytes", no_service},
        {limits.apply_backlog_bytes, "limits.apply_backlog_bytes", no_service},
        {limits.waiting_reads, "limits.waiting_reads", no_service},
        {limits.waiting_read_bytes, "limits.waiting_read_bytes", no_service},
        {limits.forwarded_bytes, "limits.forwarded_bytes", no_service},
        {limits.snapshot_piece_bytes, "limits.snapshot_piece_bytes", "no snapshot could ever be sent"},
        {options.effect_bytes, "effect_bytes", no_service},
        {options.evaluation_piece_bytes, "evaluation_piece_bytes", "no long result could ever be sent"},
        {options.snapshots.kept.value_or(default_snapshots_kept), "snapshots.kept",
         "nothing would stand for what the log forgets"}})
    if (count == 0)
      return std::unexpected{std::string{name} + " must be at least 1: " + otherwise};
  return {};
}

} // namespace troupe
