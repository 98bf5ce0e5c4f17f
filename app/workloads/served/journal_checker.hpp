/// \file
/// Judges what clients see of a string that only grows (I34).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace troupe::served {

/// Each write appends a token of its own, so each reply names a place in the string's history.
/// Functions that return a string return the violation, or nothing.
class journal_checker {
public:
  static constexpr std::size_t token_bytes = 8;

  /// An operation, as its client began it.
  struct begun {
    std::string token;     ///< Empty for a read.
    std::size_t floor = 0; ///< The most tokens that any client had seen by then.
  };

  [[nodiscard]] begun begin_write();
  [[nodiscard]] begun begin_read() const { return {{}, floor_}; }
  /// The reply says that the string has `bytes` behind the operation.
  [[nodiscard]] std::string sees_length(const begun& operation, std::size_t bytes);
  [[nodiscard]] std::string sees_value(const begun& read, std::string_view value);
  [[nodiscard]] std::string refused(const begun& write);

  [[nodiscard]] std::size_t writes() const { return writes_; }

private:
  [[nodiscard]] std::string sees_token(const std::string& token, std::size_t place);

  std::map<std::string, std::size_t> places_; ///< Of all tokens that were not refused. From 1; 0: not seen yet.
  std::map<std::size_t, std::string> tokens_; ///< By place.
  std::size_t floor_ = 0;
  std::size_t writes_ = 0;
};

} // namespace troupe::served
