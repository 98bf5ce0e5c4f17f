#include "app/connection/upload_submission.hpp"

#include "app/connection/large_write.hpp"
#include "app/protocol/reply.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

/// A longer first argument is not named as the value's key.
constexpr std::size_t most_upload_key_bytes = 1024;

/// Waits for the answer to a piece, or for the time of the next one.
class upload_step final : public pending_command {
public:
  explicit upload_step(std::optional<instant> next_piece_at) : next_piece_at_{next_piece_at} {}

  output step(const event& what, connection_state& connection) override {
    const auto* answer = std::get_if<answered>(&what);
    if (answer == nullptr)
      return {.is_done = next_piece_at_ && std::holds_alternative<woken>(what)};
    auto& value = *connection.prepared.large_value;
    value.is_declined = answer->refused ? *answer->refused == refusal::too_large : answer->reply != reply::ok;
    value.refused = answer->refused;
    if (!answer->refused && answer->reply.starts_with("-OOM"))
      value.memory_error = answer->reply.substr(1, answer->reply.size() - 3);
    connection.client.last_active = connection.node.now;
    return {.is_done = true};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return next_piece_at_; }

private:
  std::optional<instant> next_piece_at_;
};

std::size_t position_of_longest(command_words arguments) {
  return static_cast<std::size_t>(std::ranges::max_element(arguments, {}, &std::string_view::size) - arguments.begin());
}

dispatch_result submit_uploaded_call(const connection_call& c, std::size_t position) {
  auto& connection = c.connection;
  const auto bytes = entry_encoder::encoded_bytes(c.arguments) - c[position].size() + commands::most_header_bytes
      + commands::upload_overhead_bytes;
  const auto encode = [&](std::string& out) {
    const auto header = connection.encoder.header_for(c.row, connection.client.database);
    commands::append_uploaded_call(out, connection.encoder.last_upload(), header, c.arguments, position);
  };
  if (may_await_budget(c)) {
    std::string entry;
    encode(entry);
    return submit_large_write(c, std::move(entry));
  }
  return c.submit({.bytes = bytes}, [&](std::string& out) {
    encode(out);
    // The replicas keep a value that lacks room. So the connection abandons such an upload behind its command.
    if (!c.row.takes_memory() || !has_feature(connection.node.level, feature::eviction))
      connection.prepared.large_value.reset();
  });
}

dispatch_result submit_piece(const connection_call& c, upload& value, std::size_t position) {
  auto& connection = c.connection;
  const auto now = connection.node.now;
  const bool is_paced =
      !connection.has_input_ended && connection.node.requests.has_others_than(connection.client.who.id, now);
  if (const auto piece = value.step(is_paced, now)) {
    const auto key = position > 1 && c[1].size() <= most_upload_key_bytes ? c[1] : std::string_view{};
    const auto bytes = piece->count + key.size() + commands::upload_overhead_bytes;
    if (!connection.requests.admit(bytes))
      return dispatch_result::done();
    connection.requests.submit_preparation(operation::command, bytes, [&](std::string& out) {
      commands::append_piece(out, connection.encoder.last_upload(), key, c[position], piece->offset, piece->count);
    });
  }
  return dispatch_result::preparing(std::make_unique<upload_step>(value.wakes_at()));
}

} // namespace

bool needs_upload(const connection_call& c) {
  const auto& begun = c.connection.prepared.large_value;
  if (begun && !begun->memory_error.empty())
    return c.row.takes_memory();
  return c.row.is_write() && !c.row.has(blocking | evaluated) && c.connection.node.allows_uploads()
      && c[position_of_longest(c.arguments)].size() > c.connection.limits.piece_bytes
      && !(begun && (begun->is_declined || begun->is_stale(c.connection.node.now)));
}

dispatch_result submit_upload(const connection_call& c) {
  auto& connection = c.connection;
  if (!connection.requests.is_idle())
    return dispatch_result::postponed();
  const auto position = position_of_longest(c.arguments);
  auto& value = connection.prepared.large_value;
  if (!value) {
    value = std::make_unique<upload>(c[position].size(), connection.limits);
    connection.encoder.begin_upload();
  }
  if (!value->memory_error.empty())
    return c.error(std::string{value->memory_error});
  if (value->refused == refusal::uncertain)
    return c.error("CLUSTERDOWN the leader was lost while the large value was sent; nothing was done, try again");
  if (value->refused)
    return c.error(refusal_text(*value->refused, true, connection.node, connection.requests.store()));
  return value->is_sent() ? submit_uploaded_call(c, position) : submit_piece(c, *value, position);
}

// If this entry is lost, the replicas drop the pieces in time.
void abandon_upload(connection_state& connection) {
  const bool may_be_kept = std::exchange(connection.prepared.may_keep_upload, false);
  if ((std::exchange(connection.prepared.large_value, nullptr) || may_be_kept) && connection.node.has_peer)
    connection.requests.submit_unanswered(commands::end_of_upload(connection.encoder.last_upload()));
}

} // namespace troupe::resp
