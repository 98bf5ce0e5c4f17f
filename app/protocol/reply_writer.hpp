/// \file
/// Replies in the client's protocol, RESP2 or RESP3.
#pragma once

#include "app/protocol/reply.hpp"
#include "messages/features.hpp"
#include "messages/memory_shortage.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>

namespace troupe::commands {

/// Ends a command whose reply would be larger than one may be.
struct reply_too_large {};
/// Ends a read whose reply the process has no memory for.
struct reply_lacks_memory {};

/// Appends replies to a string. What holds others is announced with their number, and they follow.
class reply_writer {
public:
  /// `most`: what may be appended, `short_reply` at least; beyond it `bulk`, `null` and `raw` throw `reply_too_large`.
  reply_writer(std::string& out, bool resp3, std::size_t most = no_limit)
      : out_{&out}, resp3_{resp3}, end_{most == no_limit ? no_limit : out.size() + std::max(most, short_reply)} {}
  static constexpr std::size_t no_limit = std::numeric_limits<std::size_t>::max();
  /// About as long as the error in its place. It fits however much the same transaction has replied before, so commands
  /// may change something first and then say an id or a number.
  static constexpr std::size_t short_reply = 128;

  [[nodiscard]] bool resp3() const { return resp3_; }
  /// Sets the feature level, which decides the digits of `real` and some words.
  void set_level(unsigned level) { is_7_2_ = has_feature(level, feature::redis_7_2); }
  /// Returns whether replies are to be those of Redis 7.2.
  [[nodiscard]] bool is_7_2() const { return is_7_2_; }

  /// Makes `bulk` throw `reply_lacks_memory` before the reply ends the process. `gauge` must outlive the writer.
  /// A reply that `may_travel` to another node needs more copies, also of shared values.
  void guard_by(const memory_gauge* gauge, bool may_travel) {
    gauge_ = gauge;
    may_travel_ = may_travel;
  }

  /// Makes `bulk` add its bytes to `skipped` instead of the string. They still count towards the limit.
  void skip_bulks(std::uint64_t* skipped) { skipped_ = skipped; }
  /// Returns the limit that the writer began with.
  [[nodiscard]] std::size_t limit() const { return limit_; }

  /// Returns the bytes of a line such as `*12`, and those that `bulk` writes for so many bytes.
  [[nodiscard]] static constexpr std::size_t header_bytes(std::uint64_t number) {
    std::size_t bytes = 4;
    for (; number >= 10; number /= 10)
      ++bytes;
    return bytes;
  }
  [[nodiscard]] static constexpr std::size_t bulk_bytes(std::size_t size) { return header_bytes(size) + size + 2; }

  void ok() { *out_ += reply::ok; }
  /// A line without line ends.
  void status(std::string_view text) { reply::append_status(*out_, text); }
  /// `text` begins with its code word: `ERR ...`.
  void error(std::string_view text) { reply::append_error(*out_, text); }
  void integer(std::int64_t value) { reply::append_integer(*out_, value); }
  void integer(std::uint64_t value) { reply::append_integer(*out_, static_cast<std::int64_t>(value)); }
  void integer(int value) { reply::append_integer(*out_, value); }
  void bulk(std::string_view bytes) {
    require_room(bytes.size());
    if (skipped_ != nullptr) [[unlikely]]
      return skip(bulk_bytes(bytes.size()));
    require_memory(bytes.size());
    reply::append_bulk(*out_, bytes);
  }
  /// A value that is not there.
  void null() { raw(resp3_ ? "_\r\n" : "$-1\r\n"); }
  /// An array that is not there.
  void null_array() { *out_ += resp3_ ? "_\r\n" : "*-1\r\n"; }
  /// As ZSCORE says it: RESP3's double, or text.
  void real(double value);
  /// RESP3's boolean; 1 or 0.
  void boolean(bool value) { *out_ += resp3_ ? (value ? "#t\r\n" : "#f\r\n") : (value ? ":1\r\n" : ":0\r\n"); }
  /// Text for people.
  void verbatim(std::string_view text);

  void array(std::uint64_t count) { reply::append_array(*out_, count); }
  /// Of `pairs`, each a key and a value.
  void map(std::uint64_t pairs) { header('%', resp3_ ? pairs : 2 * pairs); }
  void set(std::uint64_t count) { header('~', count); }

  /// Replies written elsewhere, as they are.
  void raw(std::string_view replies) {
    require_room(replies.size());
    *out_ += replies;
  }
  [[nodiscard]] std::string& out() { return *out_; }

  /// Counts bytes of the reply that are not in the string. Throws `reply_too_large` if there is no room for them.
  void take_budget(std::size_t bytes) {
    require_room(bytes);
    end_ -= bytes;
    shared_bytes_ += may_travel_ ? bytes : 0;
    require_memory(0);
  }

  /// Throws `reply_too_large` if there is no room for so many bytes more. For rows that are long without any text.
  void require_room(std::size_t bytes) const {
    if (bytes > end_ || out_->size() > end_ - bytes)
      throw reply_too_large{};
  }

private:
  void skip(std::size_t bytes) {
    *skipped_ += bytes;
    end_ -= std::min(end_, bytes);
  }

  void require_memory(std::size_t bytes) {
    if (const auto size = out_->size() + shared_bytes_ + bytes; size > measured_bytes_) [[unlikely]]
      measure(size);
  }

  // The string doubles as it grows, and is copied on its way to the client.
  [[gnu::noinline]] void measure(std::size_t size) {
    const auto own_bytes = size - std::min(size, begin_);
    if (gauge_ != nullptr && *gauge_ && (*gauge_)(shortage::critical) < (may_travel_ ? 7 : 3) * own_bytes)
      throw reply_lacks_memory{};
    measured_bytes_ = size + own_bytes / 2;
  }

  void header(char type, std::uint64_t count) {
    reply::append_header(*out_, resp3_ ? type : '*', static_cast<std::int64_t>(count));
  }

  std::string* out_;
  bool resp3_;
  bool is_7_2_ = false;
  std::size_t end_;
  const memory_gauge* gauge_ = nullptr;
  bool may_travel_ = false;
  std::size_t shared_bytes_ = 0;
  std::size_t begin_ = out_->size();
  std::size_t limit_ = end_ - begin_;
  std::uint64_t* skipped_ = nullptr;
  std::size_t measured_bytes_ = begin_ + (std::size_t{1} << 20);
};

} // namespace troupe::commands
