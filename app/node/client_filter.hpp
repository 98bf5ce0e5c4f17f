/// \file
/// The filters by which CLIENT KILL and CLIENT LIST select clients.
#pragma once

#include "troupe/types.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

namespace troupe::resp {

/// Redis's client types. A filter may name any of them; `any` matches all clients.
enum class client_type : std::uint8_t { any, normal, master, replica, pubsub };

/// The properties of a client that a filter tests.
struct client_traits {
  std::uint64_t id = 0;
  std::string_view address;
  std::string_view local_address;
  client_type type = client_type::normal;
  std::string_view user = "default";
  instant since = {};
};

struct client_filter {
  std::set<std::uint64_t> ids; ///< The ids that match; empty: any.
  std::string address;         ///< Empty: any.
  std::string local_address;   ///< Empty: any.
  client_type type = client_type::any;
  std::optional<std::string> user;
  std::uint64_t spared = 0; ///< The id of a client that never matches; 0: none.
  instant connected_by = instant::max();

  [[nodiscard]] bool fits(const client_traits& one) const;
  /// Returns whether it selects all clients of one user, except perhaps `spared`.
  [[nodiscard]] bool is_whole_user() const;
};

/// A parsed filter, or the error for invalid arguments.
struct filter_words {
  client_filter filter;
  std::string wrong; ///< The error; empty if the arguments are valid.
};

/// Parses the arguments of CLIENT KILL from client `asker`: a single address, or pairs of names and values.
[[nodiscard]] filter_words read_kill_filter(std::span<const std::string_view> words, std::uint64_t asker,
                                            instant now = {});

/// Parses the arguments of CLIENT LIST.
[[nodiscard]] filter_words read_list_filter(std::span<const std::string_view> words);

} // namespace troupe::resp
