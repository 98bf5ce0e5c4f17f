/// \file
/// What CONFIG GET shows and CONFIG SET changes.
#pragma once

#include "app/kv/encoding.hpp"

#include <chrono>
#include <cstdint>
#include <map>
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
  size,          ///< The same, in bytes, with a unit if one is given.
  share,         ///< The same, or percent of the memory there is.
  save_points,   ///< Seconds and changes, in turn.
  buffer_limits, ///< A class of clients, two sizes and seconds.
  scores,        ///< Three integers.
  percentiles,   ///< From 0 to 100.
  events,        ///< Letters that name keyspace events.
};

/// What becomes of a value that CONFIG SET brings.
enum class treatment : std::uint8_t {
  obeyed,  ///< It does what it says.
  kept,    ///< It tunes what only Redis has: it is shown, and changes nothing.
  unable,  ///< Only the present value is taken: Troupe cannot do what another one says.
  fixed,   ///< Redis does not change it while it runs.
  guarded, ///< The same, for another reason.
};

/// One parameter of Redis 7.0.
struct parameter {
  std::string_view name;
  std::string_view old_name; ///< Which it may be called by, too; empty if there is none.
  std::string_view fallback;
  value_kind kind;
  treatment use;
  std::int64_t least = 0;
  std::int64_t most = 0;
  std::string_view words = {}; ///< Separated by blanks.
  std::string_view why = {};   ///< Troupe is unable to: a sentence.
};

/// All of them, in order of their names.
[[nodiscard]] std::span<const parameter> all_parameters();

/// A value as it will be shown, or what is wrong with it, in Redis's words.
struct read_value {
  std::string text;
  std::string wrong; ///< Empty if nothing is.
};

/// Reads a value that was given for `of`, which has the value `present`.
[[nodiscard]] read_value read_parameter(const parameter& of, std::string_view given, std::string_view present);

/// The parameters of one node, as they are now.
class server_settings {
public:
  using pairs = std::vector<std::pair<std::string, std::string>>;

  /// What the node reads often.
  struct values {
    std::int64_t slower_than = 10'000;  ///< Microseconds from which SLOWLOG takes a command; negative: none.
    std::size_t slow_log_entries = 128; ///< That SLOWLOG keeps.
    std::int64_t latency_threshold = 0; ///< Milliseconds from which LATENCY takes a sample; 0: none.
    bool tracks_latency = true;         ///< By command, for LATENCY HISTOGRAM.
    std::vector<double> percentiles;    ///< That INFO shows of it.
    std::uint64_t max_clients = 10'000; ///< Connections at a time.
    std::chrono::seconds idle_time{0};  ///< After which a silent client is left; 0: never.
    std::string password;               ///< Empty: there is none.
    std::uint64_t max_memory = 0;       ///< Bytes that the process may take up; 0: no bound.
    kv::encoding_limits encodings;      ///< By which OBJECT ENCODING goes.
  };

  /// `of_this_node` differ from the defaults; `most_clients` is what the system has room for.
  explicit server_settings(const pairs& of_this_node = {}, std::uint64_t most_clients = 4'294'967'295);

  /// What CONFIG GET shows: whatever matches one of the patterns. A name that is asked for outright stands as it was
  /// written.
  [[nodiscard]] pairs matching(std::span<const std::string_view> patterns) const;

  /// Carries out CONFIG SET: takes all pairs of names and values, or none. Returns the error, or nothing.
  [[nodiscard]] std::string set(std::span<const std::string_view> names_and_values);

  /// The present value of a parameter.
  [[nodiscard]] std::string_view value_of(std::string_view name) const;

  [[nodiscard]] const values& now() const { return now_; }

private:
  void take_over();

  std::vector<std::string> texts_; ///< In the order of `all_parameters()`.
  std::uint64_t most_clients_;
  values now_;
};

} // namespace troupe::resp
