// SYNC and REPLCONF, as far as `redis-cli --rdb` needs them. No stream of writes follows, so replicas are refused.
#include "app/commands/rdb/dump_bytes.hpp"
#include "app/commands/rdb/rdb_marks.hpp"
#include "app/connection/connection_call.hpp"
#include "app/node/missing_commands.hpp"
#include "app/store/open_backups.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <array>
#include <deque>

namespace troupe::resp {

namespace {

using commands::backup_step;

/// The users' password hashes go only to those who could fetch them anyway.
bool may_read_users(const connection_state& connection) {
  constexpr std::array<std::string_view, 3> backup{"troupe", "backup", "begin"};
  const auto& may = connection.client.as.may;
  return may && !may->check(*connection.node.table.find(backup), backup);
}

/// Reads a backup of each store, and sends them as one file. A failure on the way ends the connection.
/// While shards are small, the next ones are read meanwhile. Each of those holds one piece at most.
class pending_sync final : public pending_command {
public:
  explicit pending_sync(const connection_call& c)
      : sequence_{c.connection.requests.replies().next_sequence()}, name_{c.connection.encoder.draw()} {
    constexpr std::size_t mark_bytes = 40;
    while (mark_.size() < mark_bytes)
      mark_ += commands::text_of_backup(c.connection.encoder.draw());
    mark_.resize(mark_bytes);
  }

  void begin(store_id store, connection_state& connection) {
    sources_.push_back({store});
    request(sources_.back(), backup_step::begin, connection);
  }

  output step(const event& what, connection_state& connection) override {
    if (const auto* answer = std::get_if<answered>(&what))
      return receive(*answer, connection);
    return std::holds_alternative<woken>(what) && wakes_at_ ? advance(connection) : output{};
  }

  void abandon(connection_state& connection) override {
    for (auto& each : sources_)
      if (each.step != backup_step::end)
        request(each, backup_step::end, connection);
  }
  [[nodiscard]] std::optional<instant> wakes_at() const override { return wakes_at_; }

private:
  static constexpr auto piece_bytes = commands::rdb_writer::piece_bytes;
  static constexpr std::size_t most_sources = 16;

  struct source {
    store_id store = root_store;
    backup_step step = backup_step::begin; ///< Of the last request. Nothing waits for the answer to `end`.
    bool is_awaited = false;
    bool may_begin_anew = true; ///< Once, and only until its first bytes are sent.
    std::uint64_t piece = 0;
    std::size_t bytes = 0;
    std::string held = {};
  };

  void request(source& from, backup_step next, connection_state& connection) const {
    from.step = next;
    from.is_awaited = next != backup_step::end;
    from.piece = next == backup_step::read ? from.piece + 1 : 0;
    const auto number = next == backup_step::begin && !may_read_users(connection) ? 1 : from.piece;
    connection.requests.submit_part(sequence_, from.store, operation::query,
                                    commands::backup_query(next, name_, number, connection.node.unix_time()), {},
                                    next == backup_step::read ? std::min(expected_bytes_, piece_bytes) : 0);
  }

  output receive(const answered& answer, connection_state& connection) {
    const auto reply = answer.reply;
    const auto from = std::ranges::find(sources_, answer.store, &source::store);
    if (from == sources_.end() || !std::exchange(from->is_awaited, false))
      return {};
    if (reply.starts_with('-') && !has_begun_)
      return {.is_done = true, .reply = std::string{reply}};
    if (reply.starts_with("-NOBACKUP") && from->may_begin_anew) { // It may have waited too long for its turn.
      *from = {.store = from->store, .may_begin_anew = false};
      request(*from, backup_step::begin, connection);
      return {};
    }
    if (reply.starts_with('-') || connection.client.is_closing) {
      connection.client.is_closing = true;
      abandon(connection);
      return {.is_done = true};
    }
    if (!std::exchange(has_begun_, true))
      connection.requests.push("$EOF:" + mark_ + "\r\n");
    if (reply.starts_with("$0\r")) {
      request(*from, backup_step::end, connection);
    } else if (from->step == backup_step::read) {
      const auto piece = reply.substr(0, reply.size() - 2).substr(reply.find('\n') + 1);
      from->held += piece;
      from->bytes += piece.size();
      if (from == sources_.begin())
        send_held(connection);
    }
    return advance(connection);
  }

  /// Holds back the last bytes of the first source, since they may be the end mark and checksum of its own file.
  void send_held(connection_state& connection) {
    auto& held = sources_.front().held;
    const auto sure =
        std::string_view{held}.substr(0, held.size() - std::min(held.size(), commands::rdb_writer::end_bytes));
    checksum_ = commands::dump::checksum(sure, checksum_);
    connection.requests.push(sure);
    held.erase(0, sure.size());
    sources_.front().may_begin_anew = false;
  }

  /// Sends whole stores and requests more, once the client has read most of what was sent.
  output advance(connection_state& connection) {
    wakes_at_.reset();
    for (;; sources_.pop_front()) {
      if (connection.requests.replies().unsent_bytes() > piece_bytes) {
        wakes_at_ = connection.node.now + std::chrono::milliseconds{5};
        return {};
      }
      if (sources_.empty() || sources_.front().step != backup_step::end)
        break;
      send_held(connection);
      expected_bytes_ = std::max(sources_.front().bytes, expected_bytes_ / 2);
    }
    for (auto& each : sources_)
      if (!each.is_awaited && each.step != backup_step::end && (&each == &sources_.front() || each.bytes < piece_bytes))
        request(each, backup_step::read, connection);
    const auto width = std::clamp<std::size_t>(2 * piece_bytes / (expected_bytes_ + 1), 1, most_sources);
    while (connection.node.shards && next_shard_ < shard_count && sources_.size() < width)
      begin(next_shard_++, connection);
    if (!sources_.empty())
      return {};
    std::string end(1, static_cast<char>(commands::rdb_mark::end));
    commands::dump::append_number(end, commands::dump::checksum(end, checksum_), sizeof checksum_);
    return {.is_done = true, .reply = end + mark_, .was_waiting = true};
  }

  std::uint64_t sequence_;
  std::uint64_t name_;
  std::string mark_;           ///< Ends the transfer, whose size is not known before.
  std::deque<source> sources_; ///< In the order of the file.
  store_id next_shard_ = 0;
  std::size_t expected_bytes_ = piece_bytes; ///< Of a store, by the last ones. So group 0 is read alone.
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
  transfer->begin(root_store, c.connection);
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
