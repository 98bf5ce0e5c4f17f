#include "app/connection/entry_encoder.hpp"

#include "app/kv/hash.hpp"
#include "messages/features.hpp"

namespace troupe::resp {

operation_plan entry_encoder::plan_short(const commands::short_entry& entry, command_words arguments) {
  using kv::opcode;
  const bool returns_value =
      entry.code == opcode::get || entry.code == opcode::get_set || (entry.set_flags & kv::set_and_get) != 0;
  return {.is_read = kv::is_read(entry.code),
          .bytes = encoded_bytes(arguments),
          .values = returns_value          ? 1
              : entry.code == opcode::mget ? arguments.size() - 1
                                           : 0,
          .answers_resp2 = true};
}

void entry_encoder::append_short(std::string& out, const commands::short_entry& entry, command_words arguments) const {
  commands::append_short_entry(out, entry, arguments);
  if (entry.code == kv::opcode::get && has_feature(node_.level, feature::timed_reads))
    kv::append_time(out, node_.store_time);
}

void entry_encoder::append_request(std::string& out) const {
  commands::script_wishes wishes;
  if (has_feature(node_.level, feature::script_reports))
    wishes = {.reads = client_.caching && !client_.caching->mode().is_broadcast,
              .commands = !node_.monitors.empty(),
              .accepts_repeats = client_.who.origin.is_cluster_client};
  commands::append_request(out.append(attachment_), client_.as.user, wishes);
}

operation_plan entry_encoder::plan_call(const commands::command& row, command_words arguments) const {
  // Such as GETEX and LPOP. A few small requests could bring gigabytes, as with reads.
  const bool is_paced_write =
      row.accesses_values() && !row.has_short_form() && !row.has(commands::evaluated | commands::blocking);
  return {.is_read = !row.is_write(),
          .bytes = encoded_bytes(arguments) + commands::most_header_bytes
              + (row.has(commands::evaluated) ? request_bytes() : 0),
          .values = row.is_write()                 ? (is_paced_write ? 1U : 0U)
              : row.short_form == kv::opcode::mget ? arguments.size() - 1
                                                   : 1,
          .is_slow_read = row.is_slow_read()};
}

void entry_encoder::append_call(std::string& out, const commands::command& row, command_words arguments) {
  auto header = header_for(row, client_.database);
  if (!row.is_write())
    header.asked_at = node_.store_time;
  if (row.has(commands::evaluated))
    append_request(out);
  kv::append_opcode(out, row.is_write() ? kv::opcode::call : kv::opcode::ask);
  commands::append_call(out, header, arguments);
}

std::string entry_encoder::embedded_call(const commands::command& row, command_words arguments, std::uint8_t database) {
  std::string call;
  commands::append_call(call, header_for(row, database), arguments);
  return call;
}

commands::call_header entry_encoder::header_for(const commands::command& row, std::uint8_t database) {
  commands::call_header header;
  header.database = database;
  header.resp3 = client_.resp3;
  header.is_no_touch = is_no_touch();
  if (const auto& limits = node_.settings.now().encodings; row.is_write() && limits != kv::encoding_limits{})
    header.limits = limits; // All replicas go by the limits of this node.
  if (row.has(commands::seeded))
    header.seed = draw();
  return header;
}

void entry_encoder::attach(slot_number slot, std::string_view codes) {
  const auto* user = node_.access.table().row_of(client_.as.user);
  attachment_.clear();
  commands::append_attachment(attachment_, slot, user != nullptr ? user->rules : std::string_view{}, codes);
}

std::uint64_t entry_encoder::draw() {
  return kv::entry_hash(client_.who.id, ++draws_, static_cast<std::uint64_t>(node_.unix_time()));
}

commands::waiter_id entry_encoder::next_waiter() const {
  auto next = last_waiter_.value_or(commands::waiter_id{node_.home, client_.who.id, 0});
  ++next.number;
  return next;
}

} // namespace troupe::resp
