/// \file
/// Which version of the users each node enforces, as the leader has learned from their queries. Not replicated.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

namespace troupe::users {

/// Returns a `users_query` that also reports: `node` enforces `version`. It asks whether all of `others` do so.
[[nodiscard]] std::string confirming_query(std::uint64_t version, std::uint64_t node,
                                           std::span<const std::uint64_t> others = {});

/// The whole answer to a query whose `others` have all reported its version.
inline constexpr std::string_view all_confirmed = ":1\r\n";

class confirmations {
public:
  /// Notes the report in the arguments of a query. Returns whether `all_confirmed` is its answer.
  [[nodiscard]] bool note(std::string_view arguments);

private:
  std::map<std::uint64_t, std::uint64_t> versions_; ///< By node.
};

} // namespace troupe::users
