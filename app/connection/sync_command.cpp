// SYNC and REPLCONF, as far as `redis-cli --rdb` needs them. No stream of writes follows, so replicas are refused.
#include "app/commands/rdb/dump_bytes.hpp"
#include "app/commands/rdb/rdb_marks.hpp"
#include "app/connection/connection_call.hpp"
#include "app/node/missing_commands.hpp"
#include "app/store/open_backups.hpp"
#include "messages/features.hpp"

#include <array>

namespace troupe::resp {

namespace {

using commands::backup_step;

/// The users' password hashes go only to those who could fetch them anyway.
bool may_read_users(const connection_state& connection) {
  constexpr std::array<std::string_view, 3> backup{"troupe", "backup", "begin"};
  const auto& may = connection.client.as.may;
  return may && !may->check(*connection.node.table.find(backup), backup);
}

/// Reads a backup of each store in turn, and sends them as one file. A failure on the way ends the connection.
class pending_sync final : public pending_command {
public:
  explicit pending_sync(const connection_call& c)
      : sequence_{c.connection.requests.replies().next_sequence()}, name_{c.connection.encoder.draw()} {
    constexpr std::size_t mark_bytes = 40;
    while (mark_.size() < mark_bytes)
      mark_ += commands::text_of_backup(c.connection.encoder.draw());
    mark_.resize(mark_bytes);
  }

  void request(backup_step next, connection_state& connection) {
    step_ = next;
    piece_ = next == backup_step::read ? piece_ + 1 : 0;
    const auto number = next == backup_step::begin && !may_read_users(connection) ? 1 : piece_;
    connection.requests.submit_part(sequence_, store_, operation::query,
                                    commands::backup_query(next, name_, number, connection.node.unix_time()));
  }

  output step(const event& what, connection_state& connection) override {
    if (const auto* answer = std::get_if<answered>(&what))
      return receive(answer->reply, connection);
    if (std::holds_alternative<woken>(what) && wakes_at_)
      read_on(connection);
    return {};
  }

  void abandon(connection_state& connection) override { request(backup_step::end, connection); }
  [[nodiscard]] std::optional<instant> wakes_at() const override { return wakes_at_; }

private:
  output receive(std::string_view reply, connection_state& connection) {
    auto& is_closing = connection.client.is_closing;
    if (step_ == backup_step::end)
      return is_closing ? output{.is_done = true} : begin_next_store(connection);
    if (reply.starts_with('-') && !has_begun_)
      return {.is_done = true, .reply = std::string{reply}};
    if (reply.starts_with('-') || is_closing) {
      is_closing = true;
      abandon(connection);
      return {};
    }
    if (!std::exchange(has_begun_, true))
      connection.requests.push("$EOF:" + mark_ + "\r\n");
    if (reply.starts_with("$0\r")) {
      request(backup_step::end, connection);
      return {};
    }
    if (step_ == backup_step::read)
      send_piece(reply.substr(0, reply.size() - 2).substr(reply.find('\n') + 1), connection);
    read_on(connection);
    return {};
  }

  /// Holds back the last bytes, since they may be the end mark and checksum of the store's own file.
  void send_piece(std::string_view piece, connection_state& connection) {
    held_ += piece;
    const auto sure =
        std::string_view{held_}.substr(0, held_.size() - std::min(held_.size(), commands::rdb_writer::end_bytes));
    checksum_ = commands::dump::checksum(sure, checksum_);
    connection.requests.push(sure);
    held_.erase(0, sure.size());
  }

  /// Requests the next piece once the client has read most of the earlier ones.
  void read_on(connection_state& connection) {
    wakes_at_.reset();
    if (connection.requests.replies().unsent_bytes() > commands::rdb_writer::piece_bytes)
      wakes_at_ = connection.node.now + std::chrono::milliseconds{5};
    else
      request(backup_step::read, connection);
  }

  output begin_next_store(connection_state& connection) {
    held_.clear();
    store_ = store_ == root_store ? 0 : store_ + 1;
    if (connection.node.shards && store_ < shard_count) {
      request(backup_step::begin, connection);
      return {};
    }
    std::string end(1, static_cast<char>(commands::rdb_mark::end));
    commands::dump::append_number(end, commands::dump::checksum(end, checksum_), sizeof checksum_);
    return {.is_done = true, .reply = end + mark_, .was_waiting = true};
  }

  std::uint64_t sequence_;
  std::uint64_t name_;
  std::string mark_; ///< Ends the transfer, whose size is not known before.
  store_id store_ = root_store;
  backup_step step_ = backup_step::begin;
  std::uint64_t piece_ = 0;
  std::string held_;
  std::uint64_t checksum_ = 0;
  std::optional<instant> wakes_at_;
  bool has_begun_ = false;
};

dispatch_result send_rdb(connection_call& c) {
  if (!c.connection.client.wants_only_rdb)
    return c.error(unknown_command(c.arguments));
  if (!c.connection.requests.is_idle())
    return dispatch_result::postponed();
  auto transfer = std::make_unique<pending_sync>(c);
  c.connection.requests.reserve(c);
  transfer->request(backup_step::begin, c.connection);
  return dispatch_result::awaiting(std::move(transfer));
}

void configure_transfer(node_call& c) {
  if (c.size() != 3 || !(c.is(1, "capa") || c.is(1, "rdb-only") || c.is(1, "version")))
    return c.reply.error(unknown_command(c.arguments));
  if (c.is(1, "rdb-only"))
    c.client.wants_only_rdb = c[2] == "1";
  c.reply.ok();
}

// clang-format off
constexpr commands::command sync_rows[] = {
    {.name = "replconf", .arity = -1, .flags = admin | noscript | loading | stale | allow_busy,
     .run = configure_transfer, .summary = "Prepare SYNC for redis-cli --rdb"},
    {.name = "sync", .arity = 1, .flags = admin | noscript | no_async_loading | no_multi | audited | alone, .run = send_rdb,
     .since = feature::backups, .summary = "Send a backup to redis-cli --rdb"},
};
// clang-format on

} // namespace

const command_group sync_commands{"server", sync_rows};

} // namespace troupe::resp
