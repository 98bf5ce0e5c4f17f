/// \file
/// What the clients of `troupe bench` ask, in RESP. No sockets.
#pragma once

#include "app/cli/bench/outgoing.hpp"
#include "app/cli/options/program_options.hpp"
#include "troupe/dice.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::bench {

/// What all keys begin with; their number in 12 digits stands behind it.
inline constexpr std::string_view key_prefix = "troupe-bench:";

/// Says one request after the other. Those of equal settings are the same, whichever clients send them.
class requests {
public:
  explicit requests(const bench_settings& settings);

  /// Puts the next request of the workload into `to`.
  void append_next_request(outgoing& to);
  /// Puts in a SET of the key with this number, counted from 0. What comes next in the workload is the same with or
  /// without it.
  void append_first_set(outgoing& to, std::uint64_t key) { append_set_request(to, key, key % different_values); }

private:
  static constexpr std::uint64_t different_values = 4096;

  void append_set_request(outgoing& to, std::uint64_t key, std::uint64_t value);

  bench_workload workload_;
  std::uint64_t keys_;
  std::uint64_t value_bytes_;
  dice dice_;
  std::string get_;            ///< A whole GET, but for the key's number.
  std::string set_;            ///< A SET up to its value.
  std::size_t size_words_ = 0; ///< How many bytes of it stand behind the key: they say the value's size.
  std::string values_;         ///< Every value is a part of this.
};

} // namespace troupe::bench
