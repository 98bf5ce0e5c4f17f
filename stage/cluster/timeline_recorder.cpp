#include "stage/cluster/timeline_recorder.hpp"

#include "stage/checkers/safety_checker.hpp"
#include "stage/cluster/trace_fields.hpp"
#include "stage/engine/trace_log.hpp"
#include "stage/network/packet_network.hpp"
#include "stage/scenario/fault.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

term_number term_in_spans(const std::vector<term_span>& spans, log_index index) {
  const auto span = std::find_if(spans.rbegin(), spans.rend(), [&](const auto& each) { return each.first <= index; });
  return span == spans.rend() ? term_number{} : span->term;
}

/// Brings `frame.terms` and `frame.last` up to date. Entries before one whose term is unchanged are unchanged too.
void read_terms(node_frame& frame, const durable_model& disk) {
  const std::vector<term_span> none;
  const auto& before = frame.terms ? *frame.terms : none;
  const auto last = disk.last_written();
  auto kept = std::min(frame.last, last);
  while (kept > log_index{} && disk.written_at(kept)->term != term_in_spans(before, kept))
    kept = kept.before();
  frame.last = last;
  const bool only_grew = !before.empty() && before.back().first <= kept;
  if (only_grew ? disk.written_at(last)->term == before.back().term : before.empty() && last == log_index{})
    return;
  auto spans = before;
  std::erase_if(spans, [&](const auto& span) { return span.first > kept; });
  for (auto i = kept.next(); i <= last; i = i.next())
    if (const auto term = disk.written_at(i)->term; spans.empty() || spans.back().term != term)
      spans.push_back({i, term});
  frame.terms = std::make_shared<const std::vector<term_span>>(std::move(spans));
}

} // namespace

timeline_recorder::timeline_recorder(const timeline_source& run)
    : run_{run}, nodes_(run.nodes), earlier_sampler_{run.runtime.before_time_passes} {
  run_.trace.before_event = [this] { sample(); };
  run_.runtime.before_time_passes = [this] {
    if (earlier_sampler_)
      earlier_sampler_();
    sample();
  };
}

timeline_recorder::~timeline_recorder() {
  run_.trace.before_event = nullptr;
  run_.runtime.before_time_passes = earlier_sampler_;
}

const timeline& timeline_recorder::changes() {
  sample();
  return changes_;
}

void timeline_recorder::sample() {
  const auto& events = run_.trace.events();
  for (; events_read_ < events.size(); ++events_read_)
    if (const auto& event = events[events_read_]; event.node != nobody && event.node.value() <= nodes_.size())
      follow_event(nodes_[event.node.value() - 1], event);
  const timeline::moment when{run_.runtime.now() - run_.runtime.started_at(), events.size()};
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const peer_id id{i + 1};
    auto& node = nodes_[i];
    read_disk(node, *run_.checker.disk_of(id));
    node.now.cut_from.clear();
    for (std::uint64_t other = 1; other <= nodes_.size(); ++other)
      if (run_.network.is_cut(peer_id{other}, id))
        node.now.cut_from.emplace_back(other);
    if (node.now != node.recorded)
      changes_.nodes.push_back({when, id, node.recorded = node.now});
  }
  if (run_.faults != nullptr)
    sample_faults(when);
}

void timeline_recorder::sample_faults(timeline::moment when) {
  const auto& present = *run_.faults;
  if (std::equal(present.begin(), present.end(), faults_.begin(), faults_.end(),
                 [](const auto& each, std::uint64_t number) { return each.first == number; }))
    return;
  faults_.clear();
  auto& change = changes_.faults.emplace_back(timeline::fault_change{when, {}});
  for (const auto& [number, each] : present) {
    faults_.push_back(number);
    change.faults.push_back(describe(each));
  }
}

void timeline_recorder::follow_event(watched_node& node, const trace_event& event) {
  using kind = trace_event::kind;
  auto& frame = node.now;
  const auto& message = event.content;
  if (event.what == kind::starts || event.what == kind::crashes) {
    frame.role = event.what == kind::starts ? shown_role::follower : shown_role::down;
    frame.term = node.offering_term = {};
    frame.commit = frame.applied = node.offered_commit = {};
    node.has_restarted = true;
  } else if (frame.role == shown_role::down) {
    return;
  } else if (event.what == kind::logs) {
    follow_log_line(frame, event);
  } else if (event.what == kind::applies) {
    frame.applied = std::max(frame.applied, event.applied);
  } else if (event.what == kind::sends && message.kind == message_kind::append) {
    frame.commit = std::max(frame.commit, log_index{message.commit});
  } else if (event.what == kind::hears && message.kind == message_kind::append && event.term >= node.offering_term) {
    if (std::exchange(node.offering_term, event.term) != event.term)
      node.offered_commit = {};
    node.offered_commit = std::max(node.offered_commit, log_index{message.commit});
  } else if (event.what == kind::sends && message.kind == message_kind::append_accepted
             && event.term == node.offering_term) {
    // A follower commits only entries that match the leader's.
    frame.commit = std::max(frame.commit, std::min(node.offered_commit, log_index{message.index}));
    if (frame.role == shown_role::pre_candidate)
      frame.role = shown_role::follower;
  }
}

void timeline_recorder::follow_log_line(node_frame& frame, const trace_event& event) {
  const std::string_view line = event.words;
  if (line.starts_with("event=pre_vote "))
    frame.role = shown_role::pre_candidate;
  else if (line.starts_with("event=election "))
    frame.role = shown_role::candidate;
  else if (line.starts_with("event=leader "))
    frame.role = number_after(line, " leader=") == event.node.value() ? shown_role::leader : shown_role::follower;
  else if (line.starts_with("event=step_down "))
    frame.role = shown_role::follower;
  else
    return;
  frame.term = std::max(frame.term, term_number{number_after(line, " term=").value_or(0)});
}

void timeline_recorder::read_disk(watched_node& node, const durable_model& disk) {
  auto& frame = node.now;
  const bool is_up = frame.role != shown_role::down;
  if (std::exchange(node.has_restarted, false))
    frame.last = {}; // It may have another disk now.
  read_terms(frame, disk);
  if (const auto term = (is_up ? disk.written_vote() : disk.vote()).current_term; term > frame.term) {
    frame.term = term;
    frame.role = is_up ? shown_role::follower : shown_role::down;
  }
  frame.start = disk.start();
  frame.durable = std::min(disk.last(), frame.last);
  while (frame.durable > log_index{} && disk.durable_at(frame.durable)->term != disk.written_at(frame.durable)->term)
    frame.durable = frame.durable.before();
  if (!is_up)
    return;
  frame.commit = std::min(frame.last, std::max({frame.commit, frame.applied, frame.start}));
  frame.applied = std::min(frame.applied, frame.commit); // A snapshot's state may be loaded before its log is written.
  // An entry that is no command counts as applied once it is committed and next.
  while (frame.applied < frame.commit && disk.written_at(frame.applied.next())->is_internal)
    frame.applied = frame.applied.next();
}

} // namespace troupe
