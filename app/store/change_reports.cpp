#include "app/store/change_reports.hpp"

#include "app/kv/command.hpp"
#include "app/protocol/reply.hpp"
#include "messages/numbers.hpp"

namespace troupe::commands {

std::string reports_entry(const report_wishes& wishes) {
  std::string numbers;
  put_numbers(numbers, wishes.node, wishes.wants_keys, wishes.events, wishes.events_version);
  std::string entry;
  kv::append_opcode(entry, kv::opcode::reports);
  kv::append_argument(entry, numbers);
  return entry;
}

bool apply_reports_entry(kv::cluster_notes& notes, std::string_view argument, std::string& out) {
  number_reader in{argument};
  const report_wishes wishes{in.next(), in.next() != 0, static_cast<std::uint32_t>(in.next()), in.next()};
  if (!in.complete())
    return false;
  auto next = notes.reports();
  if (wishes.wants_keys)
    next.nodes.insert(wishes.node);
  else
    next.nodes.erase(wishes.node);
  if (wishes.events_version > next.events_version) {
    next.events = wishes.events;
    next.events_version = wishes.events_version;
  }
  reply::append_integer(out, next.events != notes.reports().events || next.nodes != notes.reports().nodes ? 1 : 0);
  notes.set_reports(std::move(next));
  return true;
}

std::string encode(const report_record& record) {
  std::string bytes(1, '\0');
  kv::append_length(bytes, 1 + record.content.size());
  bytes.append(1, static_cast<char>(record.kind)).append(record.content);
  return bytes;
}

std::optional<report_record> take_record(std::string_view& notice) {
  if (!notice.starts_with('\0'))
    return std::nullopt;
  kv::command_reader parts{notice.substr(1)};
  const auto record = parts.next().value_or("");
  if (record.empty())
    return std::nullopt;
  notice = parts.rest();
  return report_record{static_cast<record_kind>(record.front()), record.substr(1)};
}

std::string encode_changes(const key_changes& changes, std::uint64_t node) {
  std::string content;
  std::string one;
  for (const auto& each : changes) {
    const auto by = each.by.node == node ? each.by : kv::key_user{};
    if (by.client == 0 && each.what != kv::key_event::changed && each.what != kv::key_event::all_changed)
      continue;
    if (content.size() + each.key.size() > kv::shard_reports::most_bytes)
      return encode_changes({{kv::key_event::all_changed}}, node);
    one.clear();
    put_numbers(one, each.what, by.client, by.number, by.start, by.is_served);
    kv::append_argument(content, one.append(each.key));
  }
  return content;
}

// FLUSHALL reaches every shard, and one message is enough for those that arrive together.
void decode_changes(std::string_view content, key_changes& to) {
  for (kv::command_reader parts{content}; !parts.ended();) {
    const auto one = parts.next();
    number_reader in{one.value_or("")};
    const auto what = in.next();
    const kv::key_user by{in.next(), in.next(), in.next(), in.next() != 0};
    if (in.sound() && what > kv::key_event::begun && what < kv::key_event::all_changed)
      to.push_back({static_cast<kv::key_event::kind>(what), by, std::string{in.rest()}});
    else if (to.empty() || to.back().what != kv::key_event::all_changed)
      to.push_back({kv::key_event::all_changed});
    if (!one)
      return;
  }
}

} // namespace troupe::commands
