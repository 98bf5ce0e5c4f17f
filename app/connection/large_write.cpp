#include "app/connection/large_write.hpp"

#include "app/commands/growth.hpp"
#include "app/connection/upload_submission.hpp"
#include "app/store/room_request.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

constexpr auto between_budget_requests = std::chrono::milliseconds{50};
/// Shorter than `uploads::timeout`, so that an uploaded value is still there.
constexpr auto longest_wait_for_budget = std::chrono::seconds{25};
/// The smallest margin holds a write of this size.
constexpr std::int64_t least_large_write_bytes = std::int64_t{256} << 10;

bool evicts_any_key(const node_state& node) {
  const auto policy = node.settings.now().policy;
  return policy != kv::eviction_policy::noeviction && !kv::is_volatile(policy)
      && has_feature(node.level, feature::eviction);
}

bool are_writes_paused(const node_state& node) {
  return node.now < std::max(node.paused.all_until, node.paused.writes_until);
}

/// Returns whether some node's shortage or limit keeps the leaders from evicting.
bool is_eviction_off(const node_state& node) {
  std::vector<memory_report> reports;
  for (const auto& [id, each] : node.memory)
    reports.push_back(each);
  const auto planned = plan_limits({}, reports, {node.settings.now().policy});
  return planned.limit != 0 && planned.policy == 0;
}

class large_write final : public pending_command {
public:
  large_write(const connection_call& c, std::string entry) : entry_{std::move(entry)} {
    gives_up_at_ = c.connection.node.now + longest_wait_for_budget;
    for (const auto& each :
         commands::find_keys(c.row.key_specs(), c.arguments).value_or(std::vector<commands::found_key>{}))
      if ((each.flags & commands::key_flag::ow) == 0)
        needed_keys_.emplace_back(each.key);
  }

  output step(const event& what, connection_state& connection) override {
    if (asks_at_ && (std::holds_alternative<woken>(what) || std::holds_alternative<dismissed>(what)))
      return request_budget(connection);
    const auto* answer = std::get_if<answered>(&what);
    if (answer == nullptr)
      return {};
    if (!std::exchange(is_asking_, false))
      return receive_reply(answer->reply, connection);
    const bool is_free = answer->reply == commands::budget_is_free;
    if (has_client_left(connection)
        || (!is_free && (answer->reply != commands::budget_is_awaited || is_eviction_off(connection.node))))
      return give_up(connection);
    if (is_free && !are_writes_paused(connection.node))
      return {.entry = entry_};
    return ask_later(connection.node);
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return asks_at_; }

private:
  static bool has_client_left(const connection_state& connection) {
    return connection.has_input_ended || connection.client.is_closing;
  }

  output receive_reply(std::string_view reply, connection_state& connection) {
    if (!reply.starts_with('-')) {
      connection.prepared.may_keep_upload = false;
      return {.is_done = true, .reply = std::string{reply}};
    }
    refusal_ = reply;
    needed_bytes_ = commands::bytes_needed_by(reply);
    if (needed_bytes_ != 0)
      return request_budget(connection);
    // A cache is full only while its eviction pauses. The write may have been under way when that began.
    const auto& node = connection.node;
    const bool is_pause = reply.starts_with("-OOM") && node.now < gives_up_at_ && !is_eviction_off(node);
    return is_pause ? ask_later(node) : give_up(connection);
  }

  output request_budget(connection_state& connection) {
    asks_at_.reset();
    const auto& node = connection.node;
    if (node.now >= gives_up_at_ || node.is_stopping || has_client_left(connection) || !evicts_any_key(node))
      return give_up(connection);
    if (are_writes_paused(node) || (needed_bytes_ == 0 && node.paused.awaits_room))
      return ask_later(node);
    is_asking_ = true;
    const std::vector<std::string_view> keys{needed_keys_.begin(), needed_keys_.end()};
    return {.entry = commands::want_room_entry(needed_bytes_, connection.client.database, keys)};
  }

  output ask_later(const node_state& node) {
    asks_at_ = node.now + between_budget_requests;
    return {};
  }

  output give_up(connection_state& connection) {
    abandon_upload(connection);
    return {.is_done = true, .reply = std::move(refusal_)};
  }

  std::string entry_;
  std::vector<std::string> needed_keys_; ///< Those that the write does not replace.
  std::string refusal_;                  ///< The write's last error.
  std::uint64_t needed_bytes_ = 0;       ///< 0: the store was full, and has not measured the write.
  instant gives_up_at_;
  std::optional<instant> asks_at_; ///< Set between two requests.
  bool is_asking_ = false;         ///< The entry under way is a request, and not the write.
};

} // namespace

// Writers wait once the budget is gone. So a write of half the margin still fits.
bool may_await_budget(const connection_call& c) {
  const auto& node = c.connection.node;
  if (!c.row.takes_memory() || c.row.has(blocking | evaluated) || !evicts_any_key(node))
    return false;
  auto margin = memory_limits::unbounded;
  if (node.shards && std::ranges::none_of(node.stores.accounts, &memory_account::group))
    margin = 0; // Without a data replica, the node does not know it.
  for (const auto& each : node.stores.accounts)
    if (each.limits.reserve > 0 && !kv::is_volatile(static_cast<kv::eviction_policy>(each.limits.policy)))
      margin = std::min(margin, each.limits.margin);
  return margin != memory_limits::unbounded
      && commands::may_add_more({&c.row, c.connection.client.database, c.arguments},
                                static_cast<std::uint64_t>(std::max(margin / 2, least_large_write_bytes)));
}

dispatch_result submit_large_write(const connection_call& c, std::string entry) {
  const bool is_uploaded = entry.starts_with(static_cast<char>(kv::opcode::uploaded_call));
  const auto encode = [&](std::string& out) { out += entry; };
  return c.submit({.bytes = entry.size()}, encode, [&] {
    if (is_uploaded)
      c.connection.prepared.large_value.reset();
    c.connection.prepared.may_keep_upload = is_uploaded;
    return std::make_unique<large_write>(c, std::move(entry));
  });
}

} // namespace troupe::resp
