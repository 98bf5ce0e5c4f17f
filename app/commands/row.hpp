/// \file
/// A command spec: all that the server knows of it. See docs/internals/adding-a-command.md.
#pragma once

#include "app/commands/key_specs.hpp"
#include "app/kv/command.hpp"
#include "messages/features.hpp"
#include "troupe/types.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <variant>

namespace troupe::resp {
struct node_call;
struct connection_call;
struct dispatch_result;
} // namespace troupe::resp

namespace troupe::commands {

class call;

/// Runs in the state machine. A write runs on every replica, a read on one.
using store_handler = void (*)(call&);
/// Runs at the node that received the command, and replies at once.
using node_handler = void (*)(resp::node_call&);
/// Runs in the connection, and may start a pending command.
using connection_handler = resp::dispatch_result (*)(resp::connection_call&);

using command_flags = std::uint32_t;

/// The flags that COMMAND shows. Bit `i` is `command_flag_names[i]`.
inline constexpr std::array<std::string_view, 17> command_flag_names{
    "write",    "readonly",     "denyoom",      "admin", "noscript", "blocking",          "loading",
    "stale",    "skip_monitor", "skip_slowlog", "fast",  "no_auth",  "no_mandatory_keys", "no_async_loading",
    "no_multi", "movablekeys",  "allow_busy"};

/// ACL categories, in Redis's order. Bit `i` is `category_names[i]`.
using category_set = std::uint32_t;
inline constexpr std::array<std::string_view, 21> category_names{
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};

/// The tips that COMMAND shows. Bit `i` is `tip_names[i]`.
using tip_set = std::uint32_t;
// clang-format off
inline constexpr std::array<std::string_view, 12> tip_names{
    "nondeterministic_output", "request_policy:all_nodes", "request_policy:all_shards", "request_policy:multi_shard",
    "request_policy:special", "response_policy:all_succeeded", "response_policy:one_succeeded",
    "response_policy:agg_logical_and", "response_policy:agg_min", "response_policy:agg_sum", "response_policy:special",
    "nondeterministic_output_order"};
// clang-format on

inline namespace row_words {

enum : tip_set {
  varying = 1U << 0,
  to_all_nodes = 1U << 1,
  to_all_shards = 1U << 2,
  multi_shard = 1U << 3,
  special_request = 1U << 4,
  all_succeeded = 1U << 5,
  one_succeeded = 1U << 6,
  agg_and = 1U << 7,
  agg_min = 1U << 8,
  agg_sum = 1U << 9,
  special_response = 1U << 10,
  unordered = 1U << 11,
};

enum : command_flags {
  // Redis's flags.
  write = 1U << 0, ///< The command goes through the log.
  readonly = 1U << 1,
  denyoom = 1U << 2, ///< Refused while memory is full.
  admin = 1U << 3,
  noscript = 1U << 4,
  blocking = 1U << 5, ///< May wait for elements.
  loading = 1U << 6,
  stale = 1U << 7,
  skip_monitor = 1U << 8,
  skip_slowlog = 1U << 9,
  fast = 1U << 10,
  no_auth = 1U << 11, ///< Needs no login.
  no_mandatory_keys = 1U << 12,
  no_async_loading = 1U << 13,
  no_multi = 1U << 14,
  movablekeys = 1U << 15, ///< The table sets it where the key specs imply it.
  allow_busy = 1U << 16,

  // Troupe's own flags, which COMMAND does not show.
  logged = 1U << 17,       ///< Goes through the log, though Redis does not call it a write.
  seeded = 1U << 18,       ///< The handler calls `call::draw`, so its entry or query carries a seed.
  audited = 1U << 19,      ///< Each use is logged, and the user `default` may run it from loopback only.
  harmless = 1U << 20,     ///< Shows no key and changes nothing: it runs before the node knows the cluster's users.
  shows_users = 1U << 21,  ///< The node first asks the leader for the newest users.
  needs_status = 1U << 22, ///< The handler reads `node_call::status`.
  not_queued = 1U << 23,   ///< Runs at once behind MULTI.
  alone = 1U << 24,        ///< Refused behind MULTI.
  debugging = 1U << 25,    ///< Needs `enable-debug-command`.
  unlisted = 1U << 26,     ///< A subcommand that ACL, COMMAND and statistics know only as its container.
  evaluated = 1U << 27,    ///< Needs Lua. The leader runs it, and the log carries its effects.
  leaves_trace = 1U << 28, ///< A read that changes the state if it runs as an entry: see `databases::may_keep`.
  local_reply = 1U << 29,  ///< Replicas may reply differently, so no session can store the reply.
  wraps = 1U << 30,        ///< Another command follows its first `wrapper_words`. Keys and permissions are that one's.

  pubsub = 1U << 31, ///< Redis's flag, which COMMAND shows. Channel rules apply to the arguments.
};

/// Returns the bit of an ACL category. A name that is none does not compile in a row.
constexpr category_set category(std::string_view name) {
  std::size_t bit = 0;
  while (category_names.at(bit) != name)
    ++bit;
  return 1U << bit;
}

} // namespace row_words

inline constexpr std::size_t wrapper_words = 4;

/// Which keys of a command count in `keyspace_hits` and `keyspace_misses`.
enum class key_reading : std::uint8_t {
  none,
  inspects, ///< All, and they do not count as used: EXISTS, TTL, OBJECT.
  uses,     ///< All.
  sources,  ///< Those that a write takes a value from.
};

/// What bounds a command's reply and work, for `surely_within_limits`.
enum class cost_class : std::uint8_t {
  unknown,  ///< Only a trial tells: KEYS, SORT.
  flat,     ///< The reply is short whatever its keys hold, and it spends no work: HSET, ZSCORE.
  decimal,  ///< Likewise, but its number may have thousands of digits: INCRBYFLOAT.
  extends,  ///< It makes a string longer: APPEND.
  scans,    ///< The reply is short, but it may walk or move all values of its keys: LREM, SUNIONSTORE.
  returns,  ///< It may also return each of them once: LRANGE.
  repeats,  ///< It may return them for each argument: HMGET.
  publishes ///< It matches a channel against all patterns.
};

struct command {
  std::string_view name = {}; ///< Lower case. A subcommand is `container|name`.
  int arity = 0;              ///< The number of arguments, names included. Negative: at least so many.
  command_flags flags = 0;
  std::array<key_spec, 3> keys = {};
  /// A container of subcommands needs no handler, unless it runs without one of them.
  std::variant<std::monostate, store_handler, node_handler, connection_handler> run = {};
  node_handler run_queued = nullptr; ///< Runs at EXEC in place of a connection handler.
  kv::opcode short_form = {};        ///< The code of its short entry, if it has one: see store/short_entries.hpp.
  std::string_view read_form = {};   ///< The read that runs in its place if it has no STORE option.
  /// The feature level that it needs. The table raises it to 1 for a store handler without a short form.
  feature_level since = 0;
  /// Returns whether the arguments have an option that needs `feature::newer_commands`. Null: there is no such option.
  bool (*has_newer_option)(command_words) = nullptr;
  category_set acl_add = 0; ///< Categories beyond those that its flags and group imply.
  category_set acl_remove = 0;
  std::string_view summary = {};
  tip_set tips = 0; ///< Where clients of Redis Cluster send the command, and how they join its replies.

  // The table fills in the rest.
  std::string_view group = {};
  category_set categories = 0;
  std::uint16_t number = 0; ///< Its position in the table. An unlisted subcommand has its container's.
  key_reading reading = key_reading::none;
  cost_class cost = cost_class::unknown;
  const command* container = nullptr;
  std::span<const command> subcommands = {}; ///< The listed ones.
  std::span<const command> unlisted_subcommands = {};

  /// Returns whether the command has any of `wanted`.
  [[nodiscard]] bool has(command_flags wanted) const { return (flags & wanted) != 0; }
  [[nodiscard]] bool takes(std::size_t arguments) const {
    return arity >= 0 ? arguments == static_cast<std::size_t>(arity) : arguments >= static_cast<std::size_t>(-arity);
  }
  /// Returns the feature level that the command needs with these arguments, which it must take.
  [[nodiscard]] feature_level level_for(command_words arguments) const {
    const bool has_option = has_newer_option != nullptr && has_newer_option(arguments);
    return has_option && !has_feature(since, feature::newer_commands) ? feature::newer_commands : since;
  }
  /// Returns the name by which ACL and statistics know the command.
  [[nodiscard]] std::string_view listed_name() const { return has(unlisted) ? container->name : name; }
  [[nodiscard]] bool runs_in_store() const { return std::holds_alternative<store_handler>(run); }
  /// Returns whether the store runs the command as an entry of the log.
  [[nodiscard]] bool is_write() const { return runs_in_store() && has(write | logged); }
  /// Returns whether clients know it as a write. A script that only reads goes through the log, too.
  [[nodiscard]] bool is_write_for_clients() const { return is_write() && !has(readonly); }
  /// Returns whether the command changes nothing, even as an entry.
  [[nodiscard]] bool is_pure_read() const { return !has(write | logged | leaves_trace); }
  /// Returns whether the command is a pure read that may take more than constant or logarithmic time.
  [[nodiscard]] bool is_slow_read() const { return is_pure_read() && !has(fast | blocking); }
  /// Returns whether the reply may hold what a key holds.
  [[nodiscard]] bool accesses_values() const { return (keys[0].flags & key_flag::access) != 0; }
  /// Returns whether the store refuses the command while memory is full. Released logs rely on the container's flag.
  [[nodiscard]] bool takes_memory() const { return (container != nullptr ? container : this)->has(denyoom); }
  [[nodiscard]] bool has_short_form() const { return short_form != kv::opcode{}; }
  [[nodiscard]] std::span<const key_spec> key_specs() const {
    return std::span{keys}.first(keys[0].flags == 0 ? 0 : keys[1].flags == 0 ? 1 : keys[2].flags == 0 ? 2 : 3);
  }
};

/// The rows of one file.
struct command_group {
  std::string_view name; ///< As COMMAND DOCS shows it.
  std::span<const command> rows;
};

} // namespace troupe::commands
