/// \file
/// What goes wrong in a run, as data: a fault is a line of text, a plan a list of them, each with its own beginning and
/// end, so that any part of a plan is a plan too and can be played again.
#pragma once

#include "stage/network/packet_network.hpp"
#include "troupe/dice.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace troupe {

enum class fault_kind : std::uint8_t {
  crash,      ///< `node` loses power, `amount` messages of any actor later; it starts again at the end.
  kill,       ///< The same, but its machine lives: it closes connections with `node`, and refuses new ones.
  pause,      ///< All of `node` stands still: a stopped process, a virtual machine on the move.
  cut,        ///< The way from `node` to `other`, in one direction.
  isolate,    ///< All ways to and from `node`.
  split,      ///< All ways between `side` and the rest.
  network,    ///< All ways are as bad as `quality`.
  way,        ///< The way from `node` to `other` is as bad as `quality`.
  reset,      ///< Something on the way closes all connections with `node`; they are dialed again.
  stall,      ///< No sync of `node`'s disk ends.
  fail_sync,  ///< The next sync of `node`'s disk fails: the node ends itself, and starts again at the end.
  slow_disk,  ///< Each takes up to `amount` microseconds.
  lie,        ///< `node`'s disk reports syncs and does none; at the end its power goes, and it starts a moment later.
  fill,       ///< `node`'s disk has room for `amount` bytes more.
  rot,        ///< `node` crashes, one bit of its files flips, and it starts again at the end.
  wipe,       ///< `node` crashes, its disk is replaced by an empty one, and it starts again at the end.
  back_up,    ///< A copy of `node`'s disk is put aside.
  put_back,   ///< `node` crashes, the copy takes the place of its disk, and it starts again at the end.
  slow_apply, ///< `node`'s state machine stands still.
  remove,     ///< The operator removes `node`; at the end it joins again, with a new disk.
  replace,    ///< The operator replaces `node`'s disk.
  transfer,   ///< Whoever leads is asked to hand over to `node`.
  restore,    ///< All crash. The best disk founds a new cluster alone, and the others join with new disks.
  raise,      ///< The operator requests the highest feature level at `node`.
  downgrade,  ///< `node` restarts, and supports only feature level 1 unless it has promised more. Again at the end.
  clock       ///< `node`'s wall clock is `ahead` of what it was; at the end it is set right again.
};

inline constexpr std::size_t fault_kinds = static_cast<std::size_t>(fault_kind::clock) + 1;

/// How long a fault lasts that somebody has to end.
inline constexpr auto for_good = duration::max();

struct fault {
  fault_kind what = fault_kind::crash;
  duration at{}; ///< Since the run began.
  duration lasts{};
  peer_id node;
  peer_id other;
  std::uint64_t amount = 0;
  duration ahead{}; ///< Less than nothing: behind.
  std::vector<peer_id> side;
  way_quality quality;
};

/// In order of their beginnings.
using fault_plan = std::vector<fault>;

/// The nodes that a fault names: none, `node`, `node` and `other`, or `side`.
enum class fault_target : std::uint8_t { cluster, node, way, side };
[[nodiscard]] fault_target target_of(fault_kind what);

class line_of_words;

/// Reads the rest of a line after the fault's nodes, in plans and scenarios. Throws `bad_line`.
void read_fault_arguments(line_of_words& line, fault& f);

/// A fault without its start time, such as `crash 2 for 800ms`.
[[nodiscard]] std::string describe(const fault& f);
/// One line without its end, such as `at 1.25s crash 2 after 17 for 800ms`.
[[nodiscard]] std::string to_string(const fault& f);
/// A line each.
[[nodiscard]] std::string to_string(const fault_plan& plan);

/// The fault that a line describes, or what is wrong with the line.
[[nodiscard]] std::expected<fault, std::string> parse_fault(std::string_view line);

/// A plan, a fault per line; empty lines and those that begin with # say nothing. Or what is wrong, with `name` and the
/// line.
[[nodiscard]] std::expected<fault_plan, std::string> parse_faults(std::string_view text, const std::string& name);
/// The same for what is in a file.
[[nodiscard]] std::expected<fault_plan, std::string> read_faults(const std::string& path);

/// `2`, `1.5s`, `20ms`, `300us` or `5m`; nothing for anything else. Without a unit: seconds.
[[nodiscard]] std::optional<duration> parse_span(std::string_view text);
/// The shortest exact one, such as `1.25s` or `300us`.
[[nodiscard]] std::string to_text(duration span);

[[nodiscard]] std::string_view name_of(fault_kind what);
[[nodiscard]] std::optional<fault_kind> fault_named(std::string_view name);

/// Kinds by their names, or by the names of families: `all`, `none`, `network`, `processes`, `disks`, `members`,
/// `levels`; separated by commas. Or what is wrong.
[[nodiscard]] std::variant<std::set<fault_kind>, std::string> parse_fault_kinds(std::string_view names);

/// Draws a plan for nodes 1 to `nodes`: about `per_second` faults a second until `end`. Faults that a node does not
/// come back from (its disk is wiped, rotten or old, or lies) befall a minority, always the same in one plan.
[[nodiscard]] fault_plan draw_plan(dice& chance, std::uint64_t nodes, duration end, double per_second,
                                   const std::set<fault_kind>& kinds);

[[nodiscard]] inline bool is_of_members(fault_kind what) {
  return what >= fault_kind::remove && what <= fault_kind::restore;
}

/// Adds changes of members of those kinds to a plan. It may take faults out, so that a majority always stays able.
void add_member_faults(fault_plan& plan, dice& chance, std::uint64_t nodes, duration end,
                       const std::set<fault_kind>& kinds);

[[nodiscard]] inline bool is_of_levels(fault_kind what) {
  return what == fault_kind::raise || what == fault_kind::downgrade;
}

/// Adds requests for a higher feature level to a plan, and nodes that prevent it, as far as `kinds` has them.
void add_level_faults(fault_plan& plan, dice& chance, std::uint64_t nodes, duration end,
                      const std::set<fault_kind>& kinds);

/// Adds to a plan that wall clocks are wrong from the beginning, and jump.
void add_clock_faults(fault_plan& plan, dice& chance, std::uint64_t nodes, duration end);

} // namespace troupe
