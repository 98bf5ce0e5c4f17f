#include "app/connection/large_write.hpp"

#include "app/commands/growth.hpp"
#include "app/store/room_request.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace troupe::resp {

namespace {

constexpr auto between_room_requests = std::chrono::milliseconds{50};
/// Shorter than `uploads::patience`, so that an uploaded value is still there.
constexpr auto longest_wait_for_room = std::chrono::seconds{25};
/// The smallest margin holds a write of this size.
constexpr std::int64_t least_large_write_bytes = std::int64_t{256} << 10;

class large_write final : public pending_command {
public:
  large_write(const connection_call& c, std::string entry, bool is_uploaded)
      : entry_{std::move(entry)}, gives_up_at_{c.connection.node.now + longest_wait_for_room}, is_uploaded_{
                                                                                                   is_uploaded} {
    for (const auto& each :
         commands::find_keys(c.row.key_specs(), c.arguments).value_or(std::vector<commands::found_key>{}))
      if ((each.flags & commands::key_flag::ow) == 0)
        needed_keys_.emplace_back(each.key);
  }

  output step(const event& what, connection_state& connection) override {
    if (asks_at_ && std::holds_alternative<woken>(what))
      return ask_for_room(connection);
    const auto* answer = std::get_if<answered>(&what);
    if (answer == nullptr)
      return {};
    if (!std::exchange(is_asking_, false)) {
      needed_bytes_ = commands::bytes_needed_by(answer->reply);
      if (needed_bytes_ == 0)
        return {.is_done = true, .reply = std::string{answer->reply}};
      refusal_ = answer->reply;
      return ask_for_room(connection);
    }
    if (answer->reply == commands::room_is_free)
      return {.entry = entry_};
    if (answer->reply != commands::room_is_awaited)
      return give_up(connection);
    asks_at_ = connection.node.now + between_room_requests;
    return {};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return asks_at_; }

private:
  output ask_for_room(connection_state& connection) {
    asks_at_.reset();
    if (connection.node.now >= gives_up_at_ || connection.node.is_stopping)
      return give_up(connection);
    is_asking_ = true;
    const std::vector<std::string_view> keys{needed_keys_.begin(), needed_keys_.end()};
    return {.entry = commands::want_room_entry(needed_bytes_, connection.client.database, keys)};
  }

  output give_up(connection_state& connection) {
    if (is_uploaded_ && connection.node.has_peer)
      connection.requests.submit_unanswered(commands::end_of_upload(connection.encoder.last_upload()));
    return {.is_done = true, .reply = std::move(refusal_)};
  }

  std::string entry_;
  std::vector<std::string> needed_keys_; ///< Those that the write does not replace.
  std::string refusal_;                  ///< The last `OOM`.
  std::uint64_t needed_bytes_ = 0;
  instant gives_up_at_;
  std::optional<instant> asks_at_; ///< Set between two requests.
  bool is_uploaded_;
  bool is_asking_ = false; ///< The entry under way is a request, and not the write.
};

} // namespace

// Writers wait once the room is gone. So a write of half the margin still fits.
bool may_await_room(const connection_call& c) {
  if (!c.row.takes_memory() || c.row.has(blocking | evaluated))
    return false;
  auto margin = memory_limits::unbounded;
  for (const auto& each : c.connection.node.stores.accounts)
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
    return std::make_unique<large_write>(c, std::move(entry), is_uploaded);
  });
}

} // namespace troupe::resp
