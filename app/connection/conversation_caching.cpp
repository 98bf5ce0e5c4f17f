// What a conversation does beside the rest if its client caches: see caching_client.hpp.
#include "app/connection/conversation.hpp"
#include "app/node/key_places.hpp"

#include <utility>

namespace troupe::resp {

namespace {

constexpr std::string_view reads_only = "readonly";

/// The keys that a command reads, if it does nothing else.
std::vector<std::string> keys_read(std::size_t number, std::span<const std::string_view> arguments) {
  const auto commands = all_commands();
  const auto flags =
      number < commands.size() ? commands[number].flags : all_subcommands()[number - commands.size()].flags;
  auto keys = std::vector<std::string>{};
  if (flags.find(reads_only) == std::string_view::npos)
    return keys;
  if (const auto found = find_keys(name_of_number(number), arguments))
    for (const auto& each : *found)
      keys.emplace_back(each.key);
  return keys;
}

} // namespace

/// A command is handed in: from now on its keys are tracked. What may change others says whose it is.
void conversation::note_for_cache(bool is_read, std::string& content) {
  const auto sequence = first_sequence_ + slots_.size();
  if (taking_.number == find_command("exec")->number)
    session_.caching->execute(sequence);
  else
    session_.caching->read(sequence, keys_read(taking_.number, taking_.arguments));
  if (!is_read)
    commands::append_author(content, {around_->home(), session_.who.id, sequence});
}

void conversation::note_queued_for_cache(std::span<const std::string_view> arguments) {
  if (arguments.size() == 3 && is_word(arguments[0], "client") && is_word(arguments[1], "caching"))
    session_.caching->queue_mark(arguments[2]);
  else
    session_.caching->queue(keys_read(taking_.number, arguments));
}

/// A command was taken: what CLIENT CACHING said was for this one, or for the transaction that it is part of.
void conversation::note_mark(std::span<const std::string_view> arguments) {
  if (!transaction_.is_open()) {
    if (!finishing_ && !is_word(arguments.front(), "client"))
      session_.caching->unmark();
  } else if (transaction_.queued().empty()) {
    session_.caching->begin_transaction();
  }
}

/// A transaction is over. If it has begun to track, what it has read itself was not: the client must not keep it.
void conversation::note_transaction_for_cache(bool was_begun, std::uint64_t sequence) {
  session_.caching->unmark();
  if (was_begun)
    session_.caching->hear({.keys = {}, .own = sequence}, first_sequence_);
}

void conversation::hear_invalidation(const invalidation& what, output& out) {
  if (!session_.caching)
    return;
  session_.caching->hear(what, first_sequence_);
  say_invalidations(out);
}

void conversation::say_invalidations(output& out) {
  auto& caching = *session_.caching;
  const auto other = caching.mode().redirect;
  for (const auto& message : caching.due(first_sequence_)) {
    if (other != 0 && other != session_.who.id) {
      caching.is_broken = !around_->pass_message(other, message);
      if (!caching.is_broken)
        continue;
    }
    if (session_.resp3)
      write(caching.is_broken ? broken_redirect_message(other) : message, out);
  }
}

} // namespace troupe::resp
