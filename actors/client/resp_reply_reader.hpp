/// \file
/// How replies of a Redis server are read from bytes. No sockets.
#pragma once

#include "troupe/resp_reply.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Finds replies at the front of bytes as they come. Believes no length: it holds no more than it has been given.
class resp_reply_reader {
public:
  enum class outcome {
    incomplete, ///< Feed more.
    reply,      ///< There is one.
    garbage,    ///< What came is no reply, or claims to be longer than any answer of a node. All later calls say so.
  };

  void feed(std::string_view bytes) { received_ += bytes; }

  /// The next reply, if it is there, goes into `found`.
  [[nodiscard]] outcome next(resp_reply& found);

  /// Bytes of replies not taken yet.
  [[nodiscard]] std::size_t held_bytes() const { return received_.size() - read_; }

  /// Returns those bytes, and forgets them.
  [[nodiscard]] std::string take_held() {
    auto held = received_.substr(read_);
    clear();
    return held;
  }

  void clear() { *this = {}; }

private:
  struct open_array {
    resp_reply array;
    std::int64_t missing = 0; ///< Elements that have not come yet.
  };

  /// Takes one value at `at`. Of an array it takes only the head, and sets `elements`.
  [[nodiscard]] outcome take(std::size_t& at, resp_reply& found, std::int64_t& elements) const;
  [[nodiscard]] outcome take_bulk(std::size_t& at, std::int64_t size, resp_reply& found) const;

  std::string received_;
  std::size_t read_ = 0;         ///< How much of `received_` has been given as replies.
  std::size_t parsed_ = 0;       ///< How much of it has been given, or is in `open_`.
  std::vector<open_array> open_; ///< The outermost first. With them, a long array is parsed only once.
  bool garbage_ = false;
};

} // namespace troupe
