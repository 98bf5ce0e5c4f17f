/// \file
/// Replies taken apart, and commands as people write them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::testing {

/// Where the reply at `at` ends; npos if it is not whole.
[[nodiscard]] std::size_t end_of(std::string_view text, std::size_t at);

/// The replies that an array, set or map holds; of a map keys and values by turns.
[[nodiscard]] std::vector<std::string> elements_of(std::string_view reply);

/// What a reply that holds no others says; nothing if it is null.
[[nodiscard]] std::string text_of(std::string_view reply);

/// A reply with its elements in order, to be compared where Redis promises none.
[[nodiscard]] std::string in_order(const std::string& reply);

/// For people: bytes that cannot be printed are escaped, and long ones cut.
[[nodiscard]] std::string shown(std::string_view reply);

/// The words of a line, quoted as in redis-cli.
[[nodiscard]] std::vector<std::string> words_of(std::string_view line);

} // namespace troupe::testing
