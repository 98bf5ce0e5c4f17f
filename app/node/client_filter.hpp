/// \file
/// Which clients CLIENT KILL and CLIENT LIST speak of.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

/// As Redis tells its clients apart. Those of Troupe are all normal, or wait for what is published.
enum class client_type : std::uint8_t { any, normal, master, replica, pubsub };

/// What a filter looks at.
struct client_traits {
  std::uint64_t id = 0;
  std::string_view address;
  std::string_view local_address;
  client_type type = client_type::normal;
  std::string_view user = "default";
};

struct client_filter {
  std::vector<std::uint64_t> ids; ///< One of them; empty: any.
  std::string address;            ///< Empty: any.
  std::string local_address;      ///< Empty: any.
  client_type type = client_type::any;
  std::optional<std::string> user;
  std::uint64_t spared = 0; ///< Not this one; 0: nobody is spared.

  [[nodiscard]] bool fits(const client_traits& one) const;
};

/// A filter, or the error for words that make none.
struct filter_words {
  client_filter filter;
  std::string wrong; ///< Empty if nothing is.
};

/// Reads what follows CLIENT KILL, which client `asker` said: an address alone, or names and values.
[[nodiscard]] filter_words read_kill_filter(std::span<const std::string_view> words, std::uint64_t asker);

/// Reads what follows CLIENT LIST.
[[nodiscard]] filter_words read_list_filter(std::span<const std::string_view> words);

} // namespace troupe::resp
