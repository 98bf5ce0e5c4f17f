#include "app/cli/backup/large_key_writer.hpp"

#include "app/cli/backup/scratch_keys.hpp"
#include "app/cli/real_time.hpp"
#include "app/commands/call.hpp"
#include "app/kv/values.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <thread>

namespace troupe::backup {

namespace {

/// Thrown when nobody knows what became of a part.
struct outcome_unknown {
  resp_reply reply;
};

const char* length_command(kv::kind of) {
  switch (of) {
  case kv::kind::list: return "LLEN";
  case kv::kind::set: return "SCARD";
  case kv::kind::sorted_set: return "ZCARD";
  case kv::kind::hash: return "HLEN";
  case kv::kind::stream: return "XLEN";
  case kv::kind::string: break;
  }
  return "STRLEN";
}

/// Returns how many fields of the present hash have a deadline before `time`.
std::uint64_t fields_due_before(rdb_reader& from, std::int64_t time) {
  std::uint64_t due = 0;
  const auto count = [&](const kv::record& part) { due += part.as<kv::hash_value>().count_due(time); };
  count(from.read_value({part_bytes, part_bytes, count}));
  return due;
}

std::string in_milliseconds(duration span) {
  return std::to_string(span / std::chrono::milliseconds{1});
}

} // namespace

bool waits_for_memory(progress_line& progress, instant until) {
  progress.show(now(), "waiting for room below maxmemory");
  std::this_thread::sleep_for(std::chrono::milliseconds{100});
  return now() < until;
}

duration large_key_writer::lease() const {
  return std::max<duration>(2 * settings_.timeout, std::chrono::seconds{10});
}

// A user who may not scan, or not change those keys, can still restore.
bool large_key_writer::lease_leftovers() {
  bool has_any = false;
  std::string cursor = "0";
  do {
    progress_.show(now(), "looking for the parts of earlier runs");
    const auto page = client_.ask({"SCAN", cursor, "MATCH", '*' + std::string{scratch_mark} + '*', "COUNT", "5000"});
    if (page.elements.size() != 2)
      break;
    cursor = page.elements[0].text;
    for (const auto& each : page.elements[1].elements)
      if (is_scratch_name(each.text)) {
        static_cast<void>(client_.ask({"PEXPIRE", each.text, in_milliseconds(lease()), "NX"}));
        has_any = true;
      }
  } while (cursor != "0");
  return has_any;
}

std::vector<words> large_key_writer::own_commands(const std::string& scratch, kv::kind kind) {
  return {{"PEXPIRE", scratch, "1"}, {"PERSIST", scratch}, {length_command(kind), scratch}, {"DEL", scratch}};
}

large_key_writer::result large_key_writer::write(key_commands& commands, rdb_reader& from, const rdb_key& key,
                                                 const target& node, key_commands::outcome& made) {
  job its{commands, from, key, node, made};
  try {
    const auto done = write_until_whole(its);
    signals_.reset();
    return done;
  } catch (...) {
    if (signals_) {
      signals_.reset();
      aftermath_ = ". The parts of " + key.in_words()
          + (delete_scratch(its) ? " were deleted" : " expire, or the next restore removes them")
          + (its.has_deleted_old ? "; its old value was deleted to free memory" : "");
    }
    throw;
  }
}

// No part may be added twice. So a key begins anew if a reply is lost, in a scratch key that no late part reaches.
large_key_writer::result large_key_writer::write_until_whole(job& its) {
  constexpr int most_beginnings = 10;
  for (int beginning = 1;; ++beginning) {
    its.renewed_at.reset();
    try {
      its.made = its.commands.make(its.from, its.key, [&](const words& command) { send_part(its, command); });
    } catch (const outcome_unknown& unknown) {
      if (beginning == most_beginnings)
        require_done(settings_.at, unknown.reply, "key " + shown(its.key.name));
      delete_scratch(its); // This waits until there is a leader again.
      continue;
    }
    if (its.made.renaming.empty())
      return result::small;
    if (const auto done = is_whole(its) ? rename(its) : std::nullopt)
      return *done;
    delete_scratch(its);
    if (its.node.policy != kv::eviction_policy::noeviction && !kv::is_volatile(its.node.policy)
        && its.node.has_evicted())
      return result::evicted;
    if (beginning == most_beginnings)
      throw given_up{exit_code::failed,
                     to_string(settings_.at) + ": key " + shown(its.key.name)
                         + ": its parts have not the length that the file gives it; let no client change the keys "
                         + std::string{scratch_mark} + '*'};
  }
}

void large_key_writer::send_part(job& its, const words& command) {
  its.node.before_part();
  if (!signals_)
    signals_.emplace();
  if (its.node.old == old_value::deleted_first)
    delete_old(its);
  for (const auto until = now() + settings_.timeout;;) {
    if (signals_->wait_for({}))
      throw given_up{exit_code::failed, "stopped by a signal"};
    const auto reply = client_.ask_once(command);
    if (reply.is_lost() || is_no_leader(reply))
      throw outcome_unknown{reply};
    renew_lease(its);
    if (!reply.is_error("OOM") || !waits_for_memory(progress_, until))
      return require_done(settings_.at, reply, "key " + shown(its.key.name));
    delete_old(its);
  }
}

void large_key_writer::renew_lease(job& its) {
  if (its.renewed_at && now() - *its.renewed_at < std::chrono::seconds{1})
    return;
  const auto& scratch = its.commands.parts_key();
  const auto asked_at = now();
  const bool is_volatile = kv::is_volatile(its.node.policy);
  const auto reply =
      ask(its, is_volatile ? words{"PERSIST", scratch} : words{"PEXPIRE", scratch, in_milliseconds(lease())});
  if (is_volatile || reply.number == 1) // Otherwise only pieces of the first element are there.
    its.renewed_at = asked_at;
}

void large_key_writer::delete_old(job& its) {
  if (its.node.old != old_value::none && !std::exchange(its.has_deleted_old, true))
    ask(its, {"DEL", its.key.name});
}

// If the scratch key is evicted or expires between two parts, the later parts make a new, incomplete one.
bool large_key_writer::is_whole(job& its) {
  const auto length =
      static_cast<std::uint64_t>(ask(its, {length_command(its.made.kind), its.commands.parts_key()}).number);
  if (length >= its.made.length || !its.made.has_field_deadlines)
    return length == its.made.length;
  constexpr std::int64_t most_seconds_ahead = 10; // The leader's clock may differ from this node's.
  const auto time = client_.ask({"TIME"});
  const auto here = std::chrono::system_clock::now().time_since_epoch() / std::chrono::seconds{1};
  const auto seconds = time.elements.empty() ? here : strict_integer(time.elements.front().text).value_or(here);
  return length + fields_due_before(its.from, (seconds + most_seconds_ahead) * 1000) >= its.made.length;
}

// A repeated transaction finds no scratch key, and changes nothing. A worker may have emptied the key by then.
// So the key never begins anew once some try may have run.
std::optional<large_key_writer::result> large_key_writer::rename(job& its) {
  renew_lease(its);
  auto transaction = its.made.renaming;
  transaction.insert(transaction.begin(), {"MULTI"});
  transaction.push_back({"EXEC"});
  const auto sent = client_.ask_all_repeatedly(transaction);
  for (const auto& each : sent.replies)
    require_done(settings_.at, each, "key " + shown(its.key.name));
  const auto& replies = sent.replies.back().elements;
  if (replies.size() != 2)
    throw given_up{exit_code::failed, to_string(settings_.at) + ": its reply to EXEC is not that of Troupe"};
  require_done(settings_.at, replies[0], "key " + shown(its.key.name));
  if (replies[1].text != commands::no_such_key) {
    require_done(settings_.at, replies[1], "key " + shown(its.key.name));
    return result::written;
  }
  if (replies[0].number == 1) // PEXPIREAT has deleted the scratch key.
    return result::expired;
  if (sent.may_have_run)
    return result::written;
  return its.made.has_field_deadlines && is_whole(its) ? std::optional{result::expired} : std::nullopt;
}

bool large_key_writer::delete_scratch(const job& its) {
  words command{"DEL", its.commands.parts_key()};
  if (!its.commands.pieces_key().empty())
    command.push_back(its.commands.pieces_key());
  return client_.ask(command).what == resp_reply::kind::integer;
}

resp_reply large_key_writer::ask(const job& its, const words& command) {
  auto reply = client_.ask(command);
  require_done(settings_.at, reply, "key " + shown(its.key.name));
  return reply;
}

} // namespace troupe::backup
