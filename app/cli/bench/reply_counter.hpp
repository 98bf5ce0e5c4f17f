/// \file
/// Counts replies in the bytes that a server sends, without keeping them. No sockets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::bench {

/// Reads the replies that GET, SET, PING and AUTH have in RESP2. Holds one line at most, and passes over values.
class reply_counter {
public:
  enum class outcome {
    incomplete, ///< All bytes are taken, and the next reply is not whole.
    good,
    nothing, ///< There is no such key.
    error,   ///< `error()` says which.
    garbage, ///< What answers there does not speak RESP. All later calls say so.
  };

  /// Takes the next reply off the front of `bytes`. What is left belongs to the ones behind it.
  [[nodiscard]] outcome next(std::string_view& bytes);

  /// The last error, without its dash; cut where it is very long.
  [[nodiscard]] const std::string& error() const { return error_; }

private:
  [[nodiscard]] outcome judge(std::string_view line);
  [[nodiscard]] outcome pass_value(std::string_view& bytes);

  std::string begun_;         ///< The beginning of a line whose end has not come.
  std::uint64_t to_pass_ = 0; ///< Bytes of a value that have not come.
  std::string error_;
  bool is_garbage_ = false;
};

} // namespace troupe::bench
