#include "app/connection/blocked_client.hpp"

#include "app/connection/waiting_command.hpp"
#include "app/node/client_reports.hpp"
#include "messages/features.hpp"

#include <utility>

namespace troupe::resp {

namespace {

void note_waiter(connection_state& connection, const commands::waiter_id& who) {
  connection.encoder.set_last_waiter(who);
  if (connection.client.caching)
    connection.client.caching->waiter = who;
}

class blocked_client final : public pending_command {
public:
  blocked_client(waiting_command command, std::string invalidation)
      : command_{std::move(command)}, invalidation_{std::move(invalidation)} {}

  output step(const event& what, connection_state& connection) override {
    const auto own = std::holds_alternative<rights_changed>(what) ? check_rights(connection) : translate(what);
    if (!own)
      return {};
    auto next = command_.step(*own, connection.node.now);
    note_waiter(connection, command_.who());
    if (next.refused)
      next.reply = error_reply(refusal_text(*next.refused, true, connection.node, connection.requests.store()));
    if (!next.reply)
      return {.entry = std::move(next.entry)};
    if (denied_ && next.reply->starts_with("-UNBLOCKED")) {
      log_denial(connection.node, connection.client, *denied_, connection.client.as.user);
      next.reply = error_reply(denied_->error_for(connection.client.as.user, connection.node.coming_level()));
    }
    connection.client.last_active = connection.node.now;
    if (const auto& caching = connection.client.caching) {
      caching->waiter.reset();
      caching->order().end_wait();
      if (!invalidation_.empty()) {
        caching->order().hold_after(connection.requests.replies().next_sequence() - 1);
        caching->order().add(std::move(invalidation_), change_cause::own);
      }
    }
    if (next.reply->size() >= commands::large_reply_bytes)
      connection.requests.submit_unanswered(receipt_of(command_.who()));
    return {.is_done = true, .reply = std::move(*next.reply), .was_waiting = true};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return command_.wakes_at(); }
  [[nodiscard]] blocking blocks() const override { return blocking::elements; }
  [[nodiscard]] bool ends_with_input(bool is_stopping) const override {
    return command_.is_queued() && !(is_stopping && command_.may_be_served());
  }

private:
  /// Redis 7.2 checks the rights again when elements arrive. The store knows no client's user, so the wait ends now.
  [[nodiscard]] std::optional<waiting_command::event> check_rights(const connection_state& connection) {
    const auto call = commands::call_of(command_.call());
    if (!denied_ && call && connection.client.as.may && has_feature(connection.node.coming_level(), feature::redis_7_2))
      denied_ = connection.client.as.may->check(*connection.node.table.find(call->arguments), call->arguments);
    if (denied_)
      return waiting_command::unblocked{true};
    return std::nullopt;
  }

  [[nodiscard]] std::optional<waiting_command::event> translate(const event& what) const {
    if (const auto* answer = std::get_if<answered>(&what); answer != nullptr && answer->refused)
      return waiting_command::not_answered{*answer->refused};
    if (const auto* answer = std::get_if<answered>(&what))
      return waiting_command::answered{answer->reply};
    if (const auto* change = std::get_if<waiter_changed>(&what))
      if (change->waiter == nullptr || *change->waiter == command_.who())
        return waiting_command::changed{};
    if (const auto* order = std::get_if<unblocked>(&what))
      return waiting_command::unblocked{order->with_error};
    if (std::holds_alternative<woken>(what))
      return waiting_command::time_passed{};
    if (std::holds_alternative<dismissed>(what))
      return waiting_command::dismissed{};
    return std::nullopt;
  }

  waiting_command command_;
  std::string invalidation_; ///< Follows the reply.
  std::optional<denial> denied_;
};

/// A shard's invalidations may overtake the reply to a blocking read. So its keys are invalidated again behind it.
std::string invalidation_after(const connection_call& c) {
  if (!c.connection.client.caching || !c.connection.node.shards || !c.row.has(commands::readonly))
    return {};
  std::vector<std::string_view> keys;
  if (const auto found = commands::find_keys(c.row.key_specs(), c.arguments))
    for (const auto& each : *found)
      keys.push_back(each.key);
  return invalidation_message(keys);
}

} // namespace

dispatch_result submit_blocking(const connection_call& c) {
  auto& encoder = c.connection.encoder;
  waiting_command command{encoder.next_waiter(),
                          encoder.embedded_call(c.row, c.arguments, c.connection.client.database),
                          c.connection.node.now, c.connection.node.level};
  const auto entry = command.entry();
  const auto encode = [&](std::string& out) { out += entry; };
  return c.submit({.bytes = entry.size(), .values = 1}, encode, [&] {
    note_waiter(c.connection, command.who());
    if (const auto store = c.connection.requests.store(); c.connection.waited_at.insert(store).second)
      c.connection.node.waiters[store].insert(c.connection.client.who.id);
    return std::make_unique<blocked_client>(std::move(command), invalidation_after(c));
  });
}

} // namespace troupe::resp
