#include "stage/scripted/recorder.hpp"

#include "messages/text.hpp"
#include "stage/cluster/trace_fields.hpp"
#include "stage/report/diagram.hpp"

#include <functional>
#include <variant>

namespace troupe {

script_recorder::script_recorder(scripted_group<packet_network>& group, bool is_wanted) : runtime_{group.runtime()} {
  if (!is_wanted)
    return;
  changes_.emplace(timeline_source{runtime_, trace_, group.network(), group.checker(), group.ids().size()});
  auto& network = group.network();
  network.on_sent = std::bind_front(&script_recorder::note_message, this, trace_event::kind::sends);
  network.on_delivered = std::bind_front(&script_recorder::note_message, this, trace_event::kind::hears);
  network.on_lost = std::bind_front(&script_recorder::note_message, this, trace_event::kind::loses);
}

void script_recorder::add_node() {
  if (changes_)
    changes_->add_node();
}

trace_event& script_recorder::note(trace_event::kind what, peer_id node, const std::string& words, term_number term) {
  if (!changes_)
    return dropped_;
  return *trace_.note(runtime_.now() - runtime_.started_at(), what, node, nobody, term, 0, [&] { return words; });
}

void script_recorder::note_message(trace_event::kind what, std::uint64_t number, const peer_message& message) {
  const auto& sent = about(message);
  if (std::holds_alternative<append_entries>(message) && led_terms_.insert(sent.term).second)
    note(trace_event::kind::rises, sent.from, "leads term " + text(sent.term), sent.term);
  const bool at_receiver = what == trace_event::kind::hears;
  auto& event = note(what, at_receiver ? sent.to : sent.from, describe_body(message), sent.term);
  event.other = at_receiver ? sent.from : sent.to;
  event.message = number;
  event.content = summarize(message);
}

void script_recorder::note_fault(peer_id node, const std::string& kind, const std::string& words, bool lasts) {
  const fault_key key{node, kind};
  const auto at = note(trace_event::kind::strikes, node, words).at;
  faults_.erase(key);
  if (lasts)
    faults_[key] = node == nobody ? words : "node " + text(node) + ' ' + words;
  fault_changes_.push_back({{at, trace_.events().size()}, {}});
  for (const auto& [id, each] : faults_)
    fault_changes_.back().faults.push_back(each);
}

std::string script_recorder::diagram(const std::string& title) {
  return draw(trace_.events(), {title}, {changes_.value().changes().nodes, fault_changes_});
}

} // namespace troupe
