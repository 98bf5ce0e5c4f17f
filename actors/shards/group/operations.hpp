/// \file
/// The entries and queries of a data group, and their answers. All numbers are varints (messages/numbers.hpp).
///
///     entry    kind | shard | epoch | node | start | number | number - oldest | is resent | content
///     query    kind | shard | epoch | content
///     answer   u8 verdict | content
///
/// An entry above level 2 adds `32 * (level - 2)` to its kind.
/// The steps of a move have epoch 0. Their content is a `move_step`, and their answer's is a `move_report`.
#pragma once

#include "messages/features.hpp"
#include "messages/numbers.hpp"
#include "messages/program_version.hpp"
#include "messages/reply_table.hpp"
#include "troupe/shard_map.hpp"

#include <optional>

namespace troupe::sharding {

/// Rises each time a shard is frozen, and moves with it. It is 1 at first, and 0 stands for none.
using epoch_number = std::uint64_t;

/// Returns the epoch in which that move from a given-up group activates its shard. It outranks all earlier ones.
/// With 0, it returns the epoch of a shard's first move.
[[nodiscard]] constexpr epoch_number first_epoch_of(std::uint64_t move) {
  return move << 32 | 1;
}

/// Never renumbered, and below `kinds_per_level`. docs/decisions/0032-shards.md describes the steps.
enum class operation_kind : std::uint8_t {
  client = 1,  ///< For the shard's own state machine.
  receipt = 2, ///< Lets the group forget its replies, and may raise a shard's level. As a query it is a probe.
  // At the source:
  begin_export = 3,
  read_part = 4, ///< A query.
  freeze = 5,
  release = 6,
  cancel = 7,
  // At the target:
  add_part = 8,
  read_progress = 9, ///< A query.
  seal = 10,
  activate = 11,
  discard = 12,
  // At the survivor of a given-up group:
  read_remains = 31, ///< A query that passes no leader. It reads as `read_part` does, from whatever copy is there.
};

inline constexpr std::uint32_t kinds_per_level = 32;

enum class verdict : char {
  executed = 0,
  wrong_epoch = 1,     ///< The group does not serve the shard in that epoch. The command has used up its number.
  out_of_sequence = 2, ///< An earlier command is missing, or the sender has given this one up. This copy did nothing.
  // From level 3 on, for a copy of a command that has run:
  reply_dropped = 3, ///< Its reply has not fitted the group's share.
  repeat = 4,        ///< It is a read whose reply no replica keeps. The sender submits it anew.
};
static_assert(static_cast<char>(verdict::reply_dropped) == reply_table::dropped);

struct operation_header {
  operation_kind kind = operation_kind::client;
  shard_id shard = 0;
  epoch_number epoch = 0;
  feature_level level = feature::shards; ///< Of a client's command or a receipt: the level at its sender.
};

inline constexpr std::size_t most_header_bytes = 64;

inline void put_query_header(std::string& out, const operation_header& header) {
  put_numbers(out, header.kind, header.shard, header.epoch);
}

inline void put_entry_header(std::string& out, const operation_header& header, const command_number& by) {
  const auto kind = static_cast<std::uint32_t>(header.kind) + kinds_per_level * (header.level - feature::shards);
  put_numbers(out, kind, header.shard, header.epoch, by.node, by.start, by.number, by.number - by.oldest, by.is_resent);
}

[[nodiscard]] inline operation_header take_header(number_reader& in) {
  const auto kind = in.next<std::uint32_t>();
  operation_header header{static_cast<operation_kind>(kind % kinds_per_level)};
  header.level += kind / kinds_per_level;
  in.take(header.shard, header.epoch);
  return header;
}

[[nodiscard]] inline command_number take_number(number_reader& in) {
  command_number by;
  in.take(by.node, by.start, by.number, by.oldest, by.is_resent);
  by.oldest = by.number - by.oldest;
  return by;
}

/// Where a group stands in its highest move of a shard. A phase never goes back. Never renumbered.
enum class move_phase : std::uint8_t {
  none = 0,
  // At the source:
  exported = 1,
  frozen = 2,
  released = 3,
  cancelled = 4,
  // At the target:
  copying = 5,   ///< Parts of the view arrive.
  building = 6,  ///< The view is whole.
  replaying = 7, ///< The copy is built, and executes the commands after the view.
  sealed = 8,
  activated = 9,
  discarded = 10,
};

/// A shard travels as numbered parts: its view, the view's end, and the commands since.
enum class part_kind : std::uint8_t { missing = 0, view = 1, view_end = 2, commands = 3 };

/// Each kind of step uses the fields that it needs.
struct move_step {
  std::uint64_t move = 0;
  std::uint64_t attempt = 0; ///< `begin_export`: identifies the mover.
  std::uint64_t part = 0;    ///< `read_part`, `add_part`: counts from 0.
  part_kind kind = part_kind::missing;
  epoch_number epoch = 0;  ///< `activate`.
  std::uint64_t count = 0; ///< `seal`, and a repair's `activate`.
  std::uint64_t hash = 0;  ///< `seal`.
  std::string_view bytes = {};
};

/// The group's record of the shard after a step. A refused step leaves it as it was.
struct move_report {
  std::uint64_t move = 0;
  move_phase phase = move_phase::none;
  std::uint64_t attempt = 0; ///< The attempt that exported the shard.
  std::uint64_t parts = 0;   ///< How many parts the target has.
  epoch_number epoch = 0;
  std::uint64_t count = 0; ///< The shard's commands so far.
  std::uint64_t hash = 0;  ///< Of its state and level.
  // Of queries:
  bool is_built = false;
  part_kind kind = part_kind::missing;
  std::uint64_t backlog_bytes = 0; ///< Recorded commands that no part has yet.
  std::string_view bytes = {};
  /// The most that the copy measures with this part. Only an exporter sends it, to its own node's mover.
  std::uint64_t shard_bytes = 0;
};

inline void put_step(std::string& out, const move_step& m) {
  put_numbers(out, m.move, m.attempt, m.part, m.kind, m.epoch, m.count, m.hash);
  put_bytes(out, m.bytes);
}

[[nodiscard]] inline std::optional<move_step> read_step(std::string_view content) {
  number_reader in{content};
  move_step m;
  in.take(m.move, m.attempt, m.part, m.kind, m.epoch, m.count, m.hash);
  m.bytes = in.bytes();
  return in.complete() && m.move != 0 ? std::optional{m} : std::nullopt;
}

inline void put_report(std::string& out, const move_report& m) {
  put_numbers(out, m.move, m.phase, m.attempt, m.parts, m.epoch, m.count, m.hash, m.is_built, m.kind, m.backlog_bytes);
  put_bytes(out, m.bytes);
  if (m.shard_bytes != 0)
    put_numbers(out, m.shard_bytes);
}

[[nodiscard]] inline std::optional<move_report> read_report(std::string_view content) {
  number_reader in{content};
  move_report m;
  in.take(m.move, m.phase, m.attempt, m.parts, m.epoch, m.count, m.hash, m.is_built, m.kind, m.backlog_bytes);
  m.bytes = in.bytes();
  if (!in.rest().empty())
    in.take(m.shard_bytes);
  return in.complete() ? std::optional{m} : std::nullopt;
}

/// Returns whether an operation follows its shard from group to group. A receipt does if it brings a program version.
[[nodiscard]] inline bool is_routed(const operation_header& header) {
  return header.kind == operation_kind::client
      || (header.kind == operation_kind::receipt && version_in(header.level) > 1);
}

} // namespace troupe::sharding
