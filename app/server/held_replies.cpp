#include "app/server/held_replies.hpp"

#include "app/connection/refusals.hpp"
#include "app/kv/sequence.hpp"
#include "app/store/effects.hpp"
#include "app/store/key_changes.hpp"
#include "app/store/transaction.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

namespace troupe::resp {

namespace {

constexpr std::string_view unconfirmed =
    "UNCERTAIN the command has run, but its messages may be lost, because group 0 did not confirm them; "
    "do not repeat its writes";
constexpr std::string_view unconfirmed_in_session =
    "UNCERTAIN the command has run, but group 0 did not confirm its messages; "
    "send the same TROUPE.ONCE again, unchanged, to any node";
/// Below level 3 a session stores no messages. A client would retry `UNCERTAIN`, and get the reply without them.
constexpr std::string_view unconfirmed_for_good =
    "ERR the command has run, but its messages may be lost, because group 0 did not confirm them; "
    "do not repeat its writes. From feature level 3 on a retry publishes them: see troupe upgrade finish";

/// Returns the number and the session of a request under TROUPE.ONCE (app/store/sessions.hpp).
std::optional<std::string_view> session_of(std::string_view request) {
  if (request.starts_with(commands::code_of_attached))
    static_cast<void>(commands::take_attachment(request, false));
  static_cast<void>(commands::take_author(request));
  if (kv::command_reader parts{request}; parts.code() == kv::opcode::request && parts.next()) {
    request = parts.rest();
    static_cast<void>(commands::take_wishes(request));
  }
  kv::command_reader parts{request};
  return parts.code() == kv::opcode::once ? parts.next() : std::nullopt;
}

/// Returns an entry that publishes the messages once, however many retries bring them.
/// A session's numbers rise only within a shard. So group 0 has a session for each shard that it uses.
std::string publish_once(std::string session, store_id shard, std::span<const std::string_view> messages) {
  std::vector<commands::queued_command> calls;
  calls.reserve(messages.size());
  for (const auto each : messages)
    calls.push_back({false, std::string{each.substr(1)}});
  kv::append_ordered(session, std::uint64_t{shard});
  std::string entry;
  kv::append_opcode(entry, kv::opcode::once);
  kv::append_argument(entry, session);
  kv::append_opcode(entry, kv::opcode::exec);
  commands::append_transaction(entry, false, {}, calls);
  return entry;
}

/// Returns the answer with another reply. What precedes that, for MONITOR and ACL LOG, stays.
std::string with_reply(std::string_view answer, std::string_view reply) {
  auto rest = answer;
  if (rest.starts_with(commands::shown_mark))
    static_cast<void>(commands::take_shown_commands(rest));
  static_cast<void>(commands::take_denial(rest));
  return std::string{answer.substr(0, answer.size() - rest.size())}.append(reply);
}

} // namespace

void held_replies::hold(const operation_outcome& ended, feature_level level) {
  auto answer = ended.answer;
  auto entries = kv::take_messages(answer);
  auto error = entries.empty() ? std::string_view{} : unconfirmed;
  std::string in_session;
  if (const auto session = entries.empty() ? std::nullopt : session_of(ended.content)) {
    in_session = publish_once(std::string{*session}, ended.store, entries);
    entries.assign(1, in_session);
    error = has_feature(level, feature::stored_messages) ? unconfirmed_in_session : unconfirmed_for_good;
  }
  const auto completions = commands::take_completions(answer, ended.content);
  if (!completions.empty())
    entries.emplace_back(completions);
  held_[++last_] = {{ended.tag, ended.store, std::string{answer}}, entries.size(), error};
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
  if (!one.error.empty() && one.has_failed && !TROUPE_MUTANT(ignores_refused_publish))
    kept.answer = with_reply(kept.answer, error_reply(one.error));
  held_.erase(ended.tag.sequence);
  return kept;
}

} // namespace troupe::resp
