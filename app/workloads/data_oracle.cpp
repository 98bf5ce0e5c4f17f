#include "app/workloads/data_oracle.hpp"

#include "app/store/execute.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

std::string on_one_line(std::string_view reply) {
  std::string line;
  for (const char c : reply)
    line += c == '\r' ? "" : c == '\n' ? " " : std::string(1, c);
  return line.substr(0, 300);
}

} // namespace

void data_oracle::fail(operation_id id, const data_request& request, std::string_view answer, const std::string& why) {
  if (!broken_)
    broken_ = "operation " + std::to_string(id.value()) + " (" + words_of(request) + ") is answered "
        + on_one_line(answer) + ": " + why;
}

void data_oracle::asked(operation_id id, const data_request& request) {
  operations_.emplace(id, asked_operation{request, floor_, 0});
}

// -- what is committed -----------------------------------------------------------------------------------------------

void data_oracle::note_changes(const data_state& before, const data_state& after) {
  const auto note = [&](const data_state& one, const data_state& other) {
    for (const auto& [key, value] : one.all())
      if (const auto* its = other.find(key); its == nullptr || (its != value.get() && *its != *value))
        changed_at_[key] = places_.back().index;
  };
  note(before, after);
  note(after, before);
}

/// Keys and fields go at the first entry that is behind their deadline, whether or not anybody looks.
void data_oracle::let_expire(std::vector<version>& versions) {
  for (const auto& [key, value] : versions.back().keys.all()) {
    const auto is_due = [this](std::int64_t deadline) { return deadline != 0 && places_.back().time > deadline; };
    auto last = is_due(value->deadline) ? value->deadline : 0;
    std::int64_t of_fields = 0;
    for (const auto& [field, deadline] : value->field_deadlines)
      of_fields = std::max(of_fields, is_due(deadline) ? deadline : 0);
    if (of_fields != 0) // The key may have gone with them.
      last = last == 0 ? of_fields : std::min(last, of_fields);
    if (last != 0)
      changed_at_[key] =
          std::upper_bound(places_.begin() + static_cast<std::ptrdiff_t>(rises_from_), places_.end(), last,
                           [](std::int64_t deadline, const place& at) { return deadline < at.time; })
              ->index;
  }
}

std::string data_oracle::right_answer(const data_request& request, data_state& keys, std::uint64_t index) {
  if (request.what == data_request::kind::watch)
    return ':' + std::to_string(index) + "\r\n";
  const data_time time{places_.back().time, 0};
  std::string reply;
  if (request.what == data_request::kind::transaction)
    reply = '*' + std::to_string(request.commands.size()) + "\r\n";
  for (const auto& each : request.commands)
    reply += carry_out(keys, each, time).bytes;
  return reply;
}

void data_oracle::applied(operation_id id, log_index index, std::int64_t time, std::string_view answer) {
  const auto now = time / 1000;
  const auto before = places_.back();
  places_.push_back({index.value(), std::max(now, before.time)});
  auto& operation = operations_.at(id);
  operation.at = places_.size() - 1;
  if (now < before.time)
    return fail(id, operation.request, answer,
                "the log's time there is " + std::to_string(now) + ", and was " + std::to_string(before.time)
                    + " before");
  judge(id, operation.request, answer);
}

void data_oracle::set_back(log_index index, std::int64_t from, std::int64_t to) {
  if (index.value() <= places_.back().index)
    return;
  places_.push_back({index.value(), std::max(from / 1000, places_.back().time)});
  for (auto& [group, versions] : groups_) {
    let_expire(versions);
    auto keys = versions.back().keys;
    drop_expired(keys, places_.back().time);
    versions.push_back({places_.size() - 1, std::move(keys)});
  }
  rises_from_ = places_.size() - 1;
  places_.back().time = to / 1000;
}

void data_oracle::judge(operation_id id, const data_request& request, std::string_view answer) {
  auto& versions = groups_[request.group];
  if (versions.empty())
    versions.emplace_back();
  let_expire(versions);
  auto keys = versions.back().keys;
  drop_expired(keys, places_.back().time);
  const auto before = keys;
  if (request.what == data_request::kind::transaction) {
    const auto changed = std::find_if(request.watched.begin(), request.watched.end(), [&](const std::string& key) {
      const auto at = changed_at_.find(key);
      return at != changed_at_.end() && at->second > request.since;
    });
    if (answer == not_executed && !request.watched.empty())
      return; // It may fail for no reason: several keys share one note of when they were changed.
    if (changed != request.watched.end())
      return fail(id, request, answer,
                  "it is carried out, and " + *changed + ", which it watches, has changed at index "
                      + std::to_string(changed_at_.at(*changed)));
  }
  const auto right = right_answer(request, keys, places_.back().index);
  if (right != answer)
    return fail(id, request, answer,
                "at index " + std::to_string(places_.back().index) + " and time " + std::to_string(places_.back().time)
                    + " the answer is " + on_one_line(right) + ", for there was " + words_of(before));
  note_changes(before, keys);
  versions.push_back({places_.size() - 1, std::move(keys)});
}

// -- what clients hear -----------------------------------------------------------------------------------------------

const data_oracle::version& data_oracle::version_at(unsigned group, std::size_t at) const {
  static const version none;
  const auto found = groups_.find(group);
  if (found == groups_.end())
    return none;
  const auto& versions = found->second;
  const auto behind = std::upper_bound(versions.begin(), versions.end(), at,
                                       [](std::size_t place, const version& each) { return place < each.from; });
  return behind == versions.begin() ? none : *(behind - 1);
}

bool data_oracle::may_answer(const data_request& request, std::size_t at, std::string_view answer) const {
  if (request.what == data_request::kind::watch)
    return answer == ':' + std::to_string(places_[at].index) + "\r\n" || answer.starts_with(commands::ask_through_log);
  auto keys = version_at(request.group, at).keys;
  const data_time time{places_[at].time, request.asked_at};
  // What is past its deadline by the log, too, may still be there, and is asked for through the log then.
  if (answer.starts_with(commands::ask_through_log))
    return carry_out(keys, request.commands[0], time).is_in_doubt;
  drop_expired(keys, places_[at].time);
  const auto right = carry_out(keys, request.commands[0], time);
  return !right.is_in_doubt && right.bytes == answer;
}

void data_oracle::answered(operation_id id, std::string_view answer) {
  const auto& operation = operations_.at(id);
  const auto& request = operation.request;
  if (operation.at != 0) { // Answered as it was applied: the ledger sees to that.
    floor_ = std::max(floor_, operation.at);
    return;
  }
  for (auto at = operation.floor; at < places_.size(); ++at)
    if (may_answer(request, at, answer)) {
      floor_ = std::max(floor_, at);
      return;
    }
  auto keys = version_at(request.group, places_.size() - 1).keys;
  fail(id, request, answer,
       "asked at " + std::to_string(request.asked_at) + ", behind none of the entries from index "
           + std::to_string(places_[operation.floor].index) + " on is that the answer; at last there is "
           + words_of(keys) + ", and the log's time is " + std::to_string(places_.back().time));
}

} // namespace troupe
