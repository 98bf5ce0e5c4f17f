#include "app/server/held_replies.hpp"

#include "app/connection/refusals.hpp"
#include "app/store/effects.hpp"
#include "messages/mutant.hpp"

namespace troupe::resp {

namespace {

/// Returns the answer with another reply. What precedes that, for MONITOR and ACL LOG, stays.
std::string with_reply(std::string_view answer, std::string_view reply) {
  auto rest = answer;
  if (rest.starts_with(commands::shown_mark))
    static_cast<void>(commands::take_shown_commands(rest));
  static_cast<void>(commands::take_denial(rest));
  return std::string{answer.substr(0, answer.size() - rest.size())}.append(reply);
}

} // namespace

void held_replies::hold(const operation_outcome& ended) {
  auto answer = ended.answer;
  auto entries = kv::take_messages(answer);
  const bool has_messages = !entries.empty();
  const auto completions = commands::take_completions(answer, ended.content);
  if (!completions.empty())
    entries.emplace_back(completions);
  held_[++last_] = {{ended.tag, ended.store, std::string{answer}}, entries.size(), has_messages};
  for (const auto entry : entries)
    submissions_.add(root_store, operation::command, {own_follow_up, last_}, entry);
}

// A script that group 0 has not noted is noted at its next call, so that failure needs no error.
std::optional<held_replies::reply> held_replies::receive(const operation_outcome& ended) {
  auto& one = held_.at(ended.tag.sequence);
  one.has_failed = one.has_failed || ended.refused || ended.answer.starts_with('-');
  if (--one.open_entries > 0)
    return std::nullopt;
  auto kept = std::move(one.kept);
  if (one.has_messages && one.has_failed && !TROUPE_MUTANT(H15))
    kept.answer = with_reply(kept.answer, error_reply("UNCERTAIN " + std::string{messages_unconfirmed}));
  held_.erase(ended.tag.sequence);
  return kept;
}

} // namespace troupe::resp
