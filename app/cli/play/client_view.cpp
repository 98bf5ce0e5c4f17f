#include "app/cli/play/client_view.hpp"

#include "messages/phrases.hpp"
#include "messages/text.hpp"
#include "stage/checkers/operation_ledger.hpp"

#include <sstream>

namespace troupe::playing {

std::string client_view::note(const trace_event& event) {
  using kind = trace_event::kind;
  const auto node = "Node " + text(event.node);
  const auto colon = event.words.find(": ");
  const auto words = colon == std::string::npos ? "" : event.words.substr(colon + 2);
  if (event.what == kind::asks) {
    auto& one = requests_[event.operation];
    one.node = event.node;
    one.words = words;
    std::string verb;
    std::istringstream{words} >> verb >> one.key >> one.value;
    return node + " receives a client's request: " + words + '.';
  }
  if (event.what == kind::tells) {
    auto& one = requests_[event.operation];
    if (!event.words.starts_with(phrases::answers))
      one.result = words == "uncertain" ? "outcome unknown" : "error, " + words;
    else if (!one.value.empty())
      one.result = words.starts_with("\"ok") ? "ok" : "no match";
    else // A value stands in quotes, and is padded with dots.
      one.result = words == "\"\"" ? "no value" : words.substr(1, words.find_first_of(".\"", 1) - 1);
    return node + " answers " + one.words + ": " + one.result + '.';
  }
  if (event.what == kind::applies)
    note_applied(event, words);
  if (event.what == kind::crashes) {
    values_.erase(event.node);
    for (auto& [operation, one] : requests_)
      if (one.node == event.node && one.result.empty())
        one.result = "no answer";
  }
  return {};
}

void client_view::note_applied(const trace_event& event, std::string_view result) {
  auto& values = values_[event.node];
  if (event.operation == 0) { // The node loads a snapshot.
    for (const auto& [index, one] : writes_)
      if (index <= event.applied)
        values[one->key] = one->value;
  } else if (result.starts_with("\"ok")) {
    const auto* one = writes_[event.applied] = &requests_[event.operation];
    values[one->key] = one->value;
  }
}

nlohmann::json client_view::newest_requests() const {
  auto all = nlohmann::json::array();
  for (auto at = requests_.rbegin(); at != requests_.rend() && all.size() < 2; ++at)
    all.push_back({at->second.node.value(), at->second.words, at->second.result});
  return all;
}

std::string client_view::values_at(peer_id node) {
  std::string all;
  for (const auto& [key, value] : values_[node])
    all += (all.empty() ? "" : " ") + key + '=' + value;
  return all;
}

std::string client_view::value_in(const entry_view& entry) const {
  const auto parts = entry.kind == entry_kind::command ? operation_ledger::parts_of(entry.content) : std::nullopt;
  const auto found = parts ? requests_.find(parts->first) : requests_.end();
  return found != requests_.end() ? found->second.value : "";
}

} // namespace troupe::playing
