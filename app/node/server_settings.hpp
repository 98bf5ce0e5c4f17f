/// \file
/// What CONFIG GET shows and CONFIG SET changes.
#pragma once

#include "app/kv/cluster_settings.hpp"
#include "app/kv/encoding.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

/// The kinds of values that Redis's parameters have.
enum class value_kind : std::uint8_t {
  text,
  toggle,        ///< `yes` or `no`.
  choice,        ///< One of `words`.
  number,        ///< From `least` to `most`.
  size,          ///< Like `number`, in bytes, with an optional unit.
  share,         ///< Like `size`, or a percentage of memory.
  save_points,   ///< Pairs of seconds and changes.
  buffer_limits, ///< A class of clients, two sizes and seconds.
  scores,        ///< Three integers.
  percentiles,   ///< From 0 to 100.
  events,        ///< Letters that name keyspace events.
};

/// How CONFIG SET treats a parameter.
enum class treatment : std::uint8_t {
  obeyed,  ///< The value takes effect.
  kept,    ///< Tunes something that only Redis has. The value is shown, and has no effect.
  ignored, ///< Like `kept`, but programs could notice in Redis. Another value than the default logs a warning.
  unlike,  ///< Like `ignored`, but Troupe does not follow the default either. Any value logs a warning.
  unable,  ///< Only the current value is accepted: Troupe supports no other.
  fixed,   ///< Immutable at run time, as in Redis.
  guarded, ///< Protected: no client may name a file on the server.
};

/// One parameter of Redis 7.0.
struct parameter {
  std::string_view name;
  std::string_view old_name; ///< An alias; empty if there is none.
  std::string_view fallback;
  value_kind kind;
  treatment use;
  std::int64_t least = 0;
  std::int64_t most = 0;
  std::string_view words = {}; ///< Separated by blanks.
  std::string_view why = {};   ///< The error text for `treatment::unable`.
};

/// Returns all parameters, sorted by name.
[[nodiscard]] std::span<const parameter> all_parameters();

/// A parsed value as CONFIG GET will show it, or Redis's error.
struct read_value {
  std::string text;
  std::string wrong; ///< The error; empty if the value is valid.
};

/// Parses `given` for the parameter `of`, whose current value is `present`.
[[nodiscard]] read_value read_parameter(const parameter& of, std::string_view given, std::string_view present);

/// The parameters of one node, as they are now.
class server_settings {
public:
  using pairs = std::vector<std::pair<std::string, std::string>>;

  /// The settings that the node reads often.
  struct values {
    std::int64_t slower_than = 10'000;  ///< SLOWLOG's threshold in microseconds; negative: off.
    std::size_t slow_log_entries = 128; ///< How many entries SLOWLOG keeps.
    std::int64_t latency_threshold = 0; ///< LATENCY's threshold in milliseconds; 0: off.
    bool tracks_latency = true;         ///< Whether each command has a LATENCY HISTOGRAM.
    std::vector<double> percentiles;    ///< The latency percentiles that INFO shows.
    std::uint64_t max_clients = 10'000; ///< Connections at a time.
    std::chrono::seconds idle_time{0};  ///< A client that is idle this long is closed; 0: never.
    std::string password;               ///< Empty: there is none.
    std::uint64_t max_memory = 0;       ///< Bytes of data that the node may hold; 0: no limit.
    kv::eviction_policy policy = kv::eviction_policy::noeviction;
    kv::encoding_limits encodings; ///< The limits that decide OBJECT ENCODING.
    /// Commands get BUSY once a script has run for this long; 0: never.
    std::chrono::milliseconds busy_after{0};
  };

  /// `of_this_node` overrides the defaults. `most_clients` is how many connections the system allows.
  explicit server_settings(const pairs& of_this_node = {}, std::uint64_t most_clients = 4'294'967'295);

  /// Returns the parameters that match any pattern, for CONFIG GET. A name given in full keeps the client's spelling.
  [[nodiscard]] pairs matching(std::span<const std::string_view> patterns) const;

  /// Executes CONFIG SET: applies all pairs of names and values, or none. Returns the error, or an empty string.
  [[nodiscard]] std::string set(std::span<const std::string_view> names_and_values);

  /// Drops the password that the node was started with.
  void drop_own_password() { flags_.password.clear(); }

  /// Takes the values that the cluster has.
  void show(const kv::cluster_settings& replicated);
  /// Takes the leader's flag, which is the policy in force until CONFIG SET has chosen one.
  void follow_policy(kv::eviction_policy of_leader);
  [[nodiscard]] bool is_policy_set() const { return set_policy_.has_value(); }

  /// Returns the current value of a parameter.
  [[nodiscard]] std::string_view value_of(std::string_view name) const;

  [[nodiscard]] const values& now() const { return now_; }
  /// Returns the values that the node was started with.
  [[nodiscard]] const values& flags() const { return flags_; }

private:
  void take_over();
  void show_policy();

  std::vector<std::string> texts_; ///< In the order of `all_parameters()`.
  std::uint64_t most_clients_;
  kv::eviction_policy leader_policy_{};
  std::optional<kv::eviction_policy> set_policy_; ///< The replicated one.
  values flags_;
  values now_;
};

} // namespace troupe::resp
