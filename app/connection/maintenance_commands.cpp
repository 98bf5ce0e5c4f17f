// TROUPE BACKUP and DEBUG RELOAD: queries that concern a replica's whole state.
#include "app/connection/connection_call.hpp"
#include "app/protocol/integer.hpp"
#include "app/store/open_backups.hpp"
#include "messages/features.hpp"

namespace troupe::resp {

namespace {

/// A backup must not raise the feature level, so it is not recorded below level 2.
dispatch_result record_backup(connection_call& c) {
  if (!has_feature(c.connection.node.level, feature::backup_times))
    return c.error("ERR the time of a backup is recorded from feature level 2 on; see troupe upgrade finish");
  return c.submit({.bytes = 1}, [](std::string& out) { kv::append_opcode(out, kv::opcode::backup_done); });
}

/// In a sharded cluster, these bits of a backup's name say where it is: in a shard, or from `shard_count` on in group
/// 0.
constexpr std::uint64_t backup_place_bits = 0x1ff;

/// Returns the name for BEGIN; 0 if the words are wrong.
std::uint64_t new_backup_name(const connection_call& c) {
  const auto name = c.connection.encoder.draw();
  if (!c.connection.node.shards)
    return c.size() == 3 ? name | 1 : 0;
  const auto shard = c.is(3, "root") ? shard_count : strict_integer(c[3]).value_or(-1);
  if (c.size() != 4 || shard < 0 || shard > shard_count)
    return 0;
  return (name & ~backup_place_bits) | (backup_place_bits + 1) | static_cast<std::uint64_t>(shard);
}

/// The leader writes the backup, and each READ fetches one piece.
dispatch_result troupe_backup(connection_call& c) {
  using commands::backup_step;
  // Behind an entry this query would go through the log, too. The queries of many shards may be under way together.
  const auto& requests = c.connection.requests;
  if (requests.has_entries() || (!requests.is_idle() && requests.may_overlap(root_store)))
    return dispatch_result::postponed();
  if (c.size() == 3 && c.is(2, "done"))
    return record_backup(c);
  if (c.size() == 3 && c.is(2, "cluster"))
    return c.reply('+' + std::to_string(c.connection.node.members.cluster_id) + "\r\n");
  const bool is_begin = c.is(2, "begin");
  if (is_begin && c.size() == 3 && c.connection.node.shards)
    return c.error("SHARDED this cluster is backed up shard by shard; use troupe backup of the nodes' release");
  const bool is_read = c.size() == 5 && c.is(2, "read");
  const bool is_end = c.size() == 4 && c.is(2, "end");
  const auto name = is_begin ? new_backup_name(c) : is_read || is_end ? commands::backup_named(c[3]) : 0;
  const auto number = is_read ? strict_integer(c[4]) : std::int64_t{0};
  if (name == 0 || !number || *number < 0)
    return c.error("ERR TROUPE BACKUP takes BEGIN, READ with the name that BEGIN gave and 1, 2, 3 and so on, END with "
                   "the name, CLUSTER, or DONE");
  if (const auto shard = name & backup_place_bits; c.connection.node.shards && shard < shard_count)
    c.connection.requests.aim_at(static_cast<std::uint16_t>(shard));
  const auto step = is_begin ? backup_step::begin : is_read ? backup_step::read : backup_step::end;
  const auto query =
      commands::backup_query(step, name, static_cast<std::uint64_t>(*number), c.connection.node.unix_time());
  return c.submit({.is_read = true, .bytes = query.size(), .values = is_read ? 1U : 0U, .needs_leader = true},
                  [&](std::string& out) { out += query; });
}

dispatch_result debug_reload(connection_call& c) {
  return c.submit({.is_read = true, .bytes = 1}, [](std::string& out) { kv::append_opcode(out, kv::opcode::reload); });
}

// clang-format off
constexpr commands::command maintenance_rows[] = {
    {.name = "debug|loadaof", .arity = -2, .flags = unlisted | alone, .run = debug_reload, .since = feature::backups},
    {.name = "debug|reload", .arity = -2, .flags = unlisted | alone, .run = debug_reload, .since = feature::backups},
    {.name = "troupe|backup", .arity = -3, .flags = admin | audited | alone, .run = troupe_backup, .since = feature::backups},
};
// clang-format on

} // namespace

const command_group maintenance_commands{"server", maintenance_rows};

} // namespace troupe::resp
