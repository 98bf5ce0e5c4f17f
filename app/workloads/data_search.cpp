#include "app/workloads/data_search.hpp"

#include "troupe/linearizability.hpp"

#include <algorithm>
#include <set>

namespace troupe {

namespace {

/// A search takes so many steps at most; one that needs more decides nothing.
constexpr std::uint64_t most_search_steps = 10'000;

using kind = data_request::kind;

std::vector<std::string> touched_by(const data_request& request) {
  std::set<std::string> keys{request.watched.begin(), request.watched.end()};
  for (const auto& command : request.commands)
    for (auto& key : keys_of(command))
      keys.insert(std::move(key));
  return {keys.begin(), keys.end()};
}

/// Removes a field, or with an empty name the key.
void lose(data_possibility& at, const std::string& key, const std::string& field) {
  field.empty() ? at.keys.erase(key) : drop_field(at.keys, key, field);
  std::erase_if(at.watches, [&](const auto& each) { return each.second == key; });
}

/// Ends the watches of keys that are not what they were.
void end_watches(data_possibility& at, const data_state& before) {
  std::erase_if(at.watches, [&](const auto& each) {
    const auto* old = before.find(each.second);
    const auto* now = at.keys.find(each.second);
    return old != now && (old == nullptr || now == nullptr || *old != *now);
  });
}

/// What comes of an operation; nothing if its answer is not the one that is given there.
std::optional<data_possibility> behind(data_possibility at, const data_operation& what) {
  const auto& request = *what.request;
  if (request.what == kind::watch) {
    for (const auto& key : request.watched)
      at.watches.emplace_back(what.id, key);
    return at;
  }
  if (what.answer && !request.watched.empty()) {
    const auto watches = std::erase_if(at.watches, [&](const auto& each) { return each.first == request.watch; });
    if (watches < request.watched.size())
      return std::nullopt;
  }
  const auto before = at.keys;
  std::string reply;
  if (request.what == kind::transaction)
    reply = '*' + std::to_string(request.commands.size()) + "\r\n";
  for (const auto& each : request.commands)
    reply += carry_out(at.keys, each, {}).bytes;
  if (what.answer && reply != *what.answer)
    return std::nullopt;
  if (!at.watches.empty())
    end_watches(at, before);
  return at;
}

/// Whether `one` comes about by itself from `other`, once some keys are gone.
bool follows_from(const data_possibility& one, const data_possibility& other) {
  auto left = one.keys.all().begin();
  const auto end = one.keys.all().end();
  const auto is_gone = [&](const std::string& key) { return one.keys.find(key) == nullptr; };
  for (const auto& [key, value] : other.keys.all())
    if (left == end || left->first != key) {
      if (value->deadline == 0)
        return false;
    } else if (left->second != value && *left->second != *value) {
      return false;
    } else {
      ++left;
    }
  if (left != end)
    return false;
  auto watches = other.watches;
  std::erase_if(watches,
                [&](const auto& each) { return other.keys.find(each.second) != nullptr && is_gone(each.second); });
  return watches == one.watches;
}

void add(data_possibilities& all, data_possibility next) {
  if (std::any_of(all.begin(), all.end(), [&](const auto& each) { return follows_from(next, each); }))
    return;
  std::erase_if(all, [&](const auto& each) { return follows_from(each, next); });
  all.push_back(std::move(next));
}

} // namespace

std::optional<data_possibilities> data_search_model::step(const state& before, const operation& what) const {
  data_possibilities after;
  for (const auto& each : before) {
    std::vector<std::pair<std::string, std::string>> mortal;
    for (const auto& key : what.keys)
      if (const auto* found = each.keys.find(key)) {
        for (const auto& [field, deadline] : found->field_deadlines)
          mortal.emplace_back(key, field);
        if (found->deadline != 0)
          mortal.emplace_back(key, "");
      }
    for (unsigned gone = 0; gone < 1u << mortal.size(); ++gone) {
      auto at = each;
      for (std::size_t i = 0; i < mortal.size(); ++i)
        if (gone & 1u << i)
          lose(at, mortal[i].first, mortal[i].second);
      if (auto next = behind(std::move(at), what))
        add(after, *std::move(next));
    }
  }
  if (after.empty())
    return std::nullopt;
  return after;
}

bool data_search_model::only_looks(const operation& what) const {
  return is_quick && what.request->what == kind::command && is_query(what.request->commands[0]);
}

std::string data_search_model::words(const state& value) const {
  std::string words;
  for (const auto& each : value)
    words += (words.empty() ? "" : "; or ") + words_of(each.keys);
  return words;
}

std::string data_search_model::words(const operation& what) const {
  std::string answer;
  for (const char c : what.answer.value_or("unknown").substr(0, 300))
    answer += c == '\r' ? "" : c == '\n' ? " " : std::string(1, c);
  return std::to_string(what.id.value()) + ": " + words_of(*what.request) + " -> " + answer;
}

// -- histories -------------------------------------------------------------------------------------------------------

void data_history::asked(operation_id id, const data_request& request, event_ordinal at) {
  calls_.emplace(id, call{request, at, never, std::nullopt});
}

void data_history::answered(operation_id id, std::string_view answer, event_ordinal at) {
  const auto found = calls_.find(id);
  if (found == calls_.end())
    return;
  auto& call = found->second;
  if (call.request.what == kind::transaction && answer == not_executed)
    return forget(id);
  call.returned = at;
  call.answer = answer;
  // The remaining time to live is unknown here. Only whether the key has a deadline counts.
  if (call.request.what == kind::command && call.request.commands[0][0].ends_with("TTL") && !answer.starts_with(":-"))
    call.answer = ":0\r\n";
}

std::optional<std::string> data_history::trouble() const {
  // To be watched matters only to those who were carried out for it.
  std::set<operation_id> watches;
  for (const auto& [id, call] : calls_)
    if (call.answer && call.request.what == kind::transaction && !call.request.watched.empty())
      watches.insert(call.request.watch);
  std::map<unsigned, std::vector<client_call<data_operation>>> groups;
  for (const auto& [id, call] : calls_) {
    const auto is_needed =
        call.request.what == kind::watch ? watches.contains(id) : call.answer || !call.request.is_query();
    if (is_needed)
      groups[call.request.group].push_back(
          {call.invoked, call.returned, {id, &call.request, call.answer, touched_by(call.request)}});
  }
  for (const auto& [group, history] : groups) {
    auto found = linearize<data_search_model>(history, {}, most_search_steps);
    if (found.verdict == linearizable::no)
      found = linearize<data_search_model>(history, {false}, 4 * most_search_steps);
    if (found.verdict == linearizable::no)
      return "what clients saw of the keys of group " + std::to_string(group)
          + " is not linearizable: " + found.explanation;
  }
  return std::nullopt;
}

} // namespace troupe

std::size_t std::hash<troupe::data_possibilities>::operator()(const troupe::data_possibilities& all) const noexcept {
  std::size_t sum = all.size();
  const auto add = [&](std::size_t value) { sum = (sum ^ value) * 0x9e3779b97f4a7c15ull; };
  for (const auto& each : all) {
    add(std::hash<troupe::data_state>{}(each.keys));
    for (const auto& [id, key] : each.watches)
      add(id.value() ^ std::hash<std::string>{}(key));
  }
  return sum;
}
