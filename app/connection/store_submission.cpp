#include "app/connection/store_submission.hpp"

#include "app/connection/blocked_client.hpp"
#include "app/connection/large_write.hpp"
#include "app/connection/upload_submission.hpp"
#include "messages/features.hpp"

#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

/// A stale read could miss a change that came before WATCH. So the leader answers a client that watches keys.
operation_plan fresh_if_watching(const connection_call& c, operation_plan plan) {
  if (c.connection.client.reads.what == read_policy::kind::stale && !c.connection.multi.watched().empty()) [[unlikely]]
    plan.needs_leader = true;
  return plan;
}

dispatch_result submit_call(const connection_call& c, const commands::command& row, command_words arguments) {
  return c.submit(fresh_if_watching(c, c.connection.encoder.plan_call(row, arguments)),
                  [&](std::string& out) { c.connection.encoder.append_call(out, row, arguments); });
}

/// SORT and GEORADIUS write only with a STORE option.
bool has_read_form(const connection_call& c) {
  const auto options = c.arguments.subspan(c.row.read_form.empty() ? c.size() : 2);
  return !c.row.read_form.empty() && !has_word(options, "store") && !has_word(options, "storedist");
}

dispatch_result submit_read_form(const connection_call& c) {
  std::vector<std::string_view> renamed{c.arguments.begin(), c.arguments.end()};
  renamed.front() = c.row.read_form;
  return submit_call(c, *c.connection.node.table.find(c.row.read_form), renamed);
}

} // namespace

dispatch_result submit_to_store(connection_call& c) {
  auto& encoder = c.connection.encoder;
  if (c.text.size() > c.connection.limits.piece_bytes && !has_read_form(c) && needs_upload(c)) [[unlikely]]
    return submit_upload(c);
  if (c.connection.node.settings.now().policy != kv::eviction_policy::noeviction && may_await_budget(c)
      && !has_read_form(c)) [[unlikely]] {
    if (!c.connection.requests.is_idle()) // So the entry is encoded only once.
      return dispatch_result::postponed();
    std::string entry;
    encoder.append_call(entry, c.row, c.arguments);
    return submit_large_write(c, std::move(entry));
  }
  if (encoder.is_short(c.row, c.arguments)) {
    const auto entry = commands::plan_short_entry(c.row, c.arguments);
    if (!entry.error.empty())
      return c.error(entry.error);
    return c.submit(fresh_if_watching(c, entry_encoder::plan_short(entry, c.arguments)),
                    [&](std::string& out) { encoder.append_short(out, entry, c.arguments); });
  }
  if (!has_feature(c.connection.node.level, feature::call_entries))
    return c.error(level_error(c.row)); // Short entries know only database 0.
  if (c.row.has(blocking) && commands::may_wait(c.arguments))
    return submit_blocking(c);
  return has_read_form(c) ? submit_read_form(c) : submit_call(c, c.row, c.arguments);
}

} // namespace troupe::resp
