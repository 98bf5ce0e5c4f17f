// WAIT, WAITAOF and DEBUG SLEEP: commands that end when their time is over.
#include "app/connection/connection_call.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>

namespace troupe::resp {

namespace {

/// Every copy that counts is synced, so WAITAOF adds only its local one.
std::string wait_reply(std::size_t number, bool is_aof) {
  return (is_aof ? "*2\r\n:1\r\n:" : ":") + std::to_string(number) + "\r\n";
}

/// Polls the node's status until enough followers have the client's writes.
class pending_wait final : public pending_command {
public:
  pending_wait(std::size_t wanted, std::size_t found, std::optional<instant> ends_at, bool is_aof)
      : wanted_{wanted}, found_{found}, is_aof_{is_aof}, ends_at_{ends_at}, wakes_at_{ends_at} {}

  output step(const event& what, connection_state& connection) override {
    const auto now = connection.node.now;
    const auto* received = std::get_if<status_received>(&what);
    const bool has_failed =
        std::holds_alternative<dismissed>(what) || (received != nullptr && received->status == nullptr);
    if (received != nullptr && !has_failed) {
      if (!connection.node.shards) // Those of group 0 hold no keys.
        count_followers(received->status->peer);
      wakes_at_ = std::min(now + std::min(first_pause * ++polls_, between_polls), ends_at_.value_or(instant::max()));
    }
    if (has_failed || found_ >= wanted_ || (ends_at_ && *ends_at_ <= now))
      return {.is_done = true, .reply = wait_reply(found_, is_aof_), .was_waiting = true};
    if (std::holds_alternative<woken>(what)) {
      wakes_at_ = ends_at_;
      connection.actions.emplace_back(client_action::fetch_status{});
    }
    return {};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return wakes_at_; }
  [[nodiscard]] blocking blocks() const override { return blocking::replicas; }
  [[nodiscard]] bool ends_with_input(bool) const override { return true; }

private:
  static constexpr auto first_pause = std::chrono::milliseconds{1};
  static constexpr auto between_polls = std::chrono::milliseconds{10};

  /// Only a leader knows its followers. Its commit index at the first poll includes the client's writes.
  void count_followers(const peer_state& peer) {
    const auto needed = needed_.value_or(peer.commit);
    needed_ = needed;
    const auto count = std::ranges::count_if(peer.followers, [&](const auto& each) { return each.match >= needed; });
    found_ = std::max(found_, static_cast<std::size_t>(count));
  }

  std::size_t wanted_;
  std::size_t found_;
  bool is_aof_;
  std::int64_t polls_ = 0;
  std::optional<log_index> needed_;
  std::optional<instant> ends_at_;
  std::optional<instant> wakes_at_;
};

class pending_sleep final : public pending_command {
public:
  explicit pending_sleep(instant ends_at) : ends_at_{ends_at} {}

  output step(const event& what, connection_state&) override {
    if (std::holds_alternative<woken>(what) || std::holds_alternative<dismissed>(what))
      return {.is_done = true, .reply = std::string{reply::ok}};
    return {};
  }

  [[nodiscard]] std::optional<instant> wakes_at() const override { return ends_at_; }
  [[nodiscard]] blocking blocks() const override { return blocking::sleep; }

private:
  instant ends_at_;
};

struct wait_words {
  std::string_view error = {}; ///< Empty if the arguments are valid.
  std::size_t followers = 0;
  std::chrono::milliseconds timeout = {}; ///< 0: none.
};

wait_words read_wait(command_words arguments, const node_state& node) {
  const auto followers = strict_integer(arguments[arguments.size() - 2]);
  const auto timeout = strict_integer(arguments.back());
  if (arguments.size() == 4) {
    const auto local = strict_integer(arguments[1]);
    if (local != 0 && local != 1)
      return {local ? "ERR value is out of range, value must between 0 and 1" : not_an_integer};
    if (followers.value_or(-1) < 0)
      return {"ERR value is out of range, must be positive"};
  }
  if (!followers)
    return {not_an_integer};
  if (!timeout || *timeout < 0)
    return {timeout ? "ERR timeout is negative" : "ERR timeout is not an integer or out of range"};
  if (has_feature(node.coming_level(), feature::redis_7_2)
      && *timeout > INT64_MAX - std::max<std::int64_t>(node.unix_time(), 1))
    return {commands::timeout_out_of_range};
  return {{},
          static_cast<std::size_t>(std::max<std::int64_t>(*followers, 0)),
          std::min<std::chrono::milliseconds>(std::chrono::milliseconds{*timeout}, std::chrono::hours{24 * 365})};
}

dispatch_result wait_for_followers(connection_call& c) {
  auto& connection = c.connection;
  if (!connection.requests.is_idle())
    return dispatch_result::postponed(); // The writes that it waits for are not answered yet.
  const auto wanted = read_wait(c.arguments, connection.node);
  if (!wanted.error.empty())
    return c.reject(wanted.error);
  const bool is_aof = c.size() == 4;
  const auto found = connection.node.certain_followers();
  if (found >= wanted.followers) {
    connection.requests.reply_to(c, wait_reply(found, is_aof));
    return dispatch_result::done();
  }
  connection.requests.reserve(c);
  connection.actions.emplace_back(client_action::fetch_status{});
  const auto ends_at = wanted.timeout.count() == 0 ? std::nullopt : std::optional{connection.node.now + wanted.timeout};
  return dispatch_result::awaiting(std::make_unique<pending_wait>(wanted.followers, found, ends_at, is_aof));
}

/// Nothing waits in a transaction.
void queued_wait(node_call& c) {
  const auto error = read_wait(c.arguments, c.node).error;
  error.empty() ? c.reply.raw(wait_reply(c.node.certain_followers(), c.size() == 4)) : c.reply.error(error);
}

/// Pauses all clients of the node, as a sleeping Redis does.
dispatch_result debug_sleep(connection_call& c) {
  auto& node = c.connection.node;
  const std::chrono::duration<double> seconds{std::clamp(std::strtod(std::string{c[2]}.c_str(), nullptr), 0.0, 1e6)};
  const auto ends_at = node.now + std::chrono::duration_cast<duration>(seconds);
  node.paused.all_until = std::max(node.paused.all_until, ends_at);
  c.connection.actions.emplace_back(client_action::apply_pause{});
  c.connection.requests.reserve(c);
  return dispatch_result::awaiting(std::make_unique<pending_sleep>(ends_at));
}

// clang-format off
constexpr commands::command wait_rows[] = {
    {.name = "debug|sleep", .arity = 3, .flags = unlisted | alone, .run = debug_sleep},
    {.name = "wait", .arity = 3, .flags = noscript, .run = wait_for_followers, .run_queued = queued_wait,
     .acl_add = category("connection"), .acl_remove = category("keyspace"),
     .summary = "Wait until other members have the client's writes", .tips = to_all_shards | agg_min},
    {.name = "waitaof", .arity = 4, .flags = noscript, .run = wait_for_followers, .run_queued = queued_wait,
     .acl_add = category("connection"), .acl_remove = category("keyspace"),
     .summary = "Wait until other members have synced the client's writes", .tips = to_all_shards | agg_min},
};
// clang-format on

} // namespace

const command_group wait_commands{"generic", wait_rows};

} // namespace troupe::resp
