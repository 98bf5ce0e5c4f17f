/// \file
/// Bytes that a client has yet to send. No sockets.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::bench {

/// Short requests are put together in a buffer that keeps its room; a long value is sent from where it lies.
class outgoing {
public:
  /// Values up to this many bytes are copied behind their requests.
  static constexpr std::size_t longest_copied = std::size_t{16} << 10;

  /// Whether another request may be put in now.
  [[nodiscard]] bool has_room() const { return value_.empty() && text_.size() < room; }

  /// Where words are put in, at the end. Only while there is room.
  [[nodiscard]] std::string& text() { return text_; }

  /// Puts in an argument's value and its line end. The bytes of a long one have to stay where they are until sent.
  void add_value(std::string_view value) {
    if (value.size() <= longest_copied)
      (text_ += value) += "\r\n";
    else
      value_ = value;
  }

  /// What to send first, and what behind it.
  [[nodiscard]] std::string_view first() const { return std::string_view{text_}.substr(sent_); }
  [[nodiscard]] std::string_view second() const { return value_; }
  [[nodiscard]] bool is_empty() const { return sent_ == text_.size() && value_.empty(); }

  /// So many bytes of both are gone.
  void take_off(std::size_t bytes) {
    const auto of_text = std::min(bytes, text_.size() - sent_);
    sent_ += of_text;
    if (sent_ < text_.size())
      return;
    text_.clear();
    sent_ = 0;
    if (value_.empty())
      return;
    value_.remove_prefix(bytes - of_text);
    if (value_.empty())
      text_ = "\r\n"; // The line end that its value lacks.
  }

  void clear() {
    text_.clear();
    sent_ = 0;
    value_ = {};
  }

private:
  static constexpr std::size_t room = std::size_t{64} << 10;

  std::string text_;
  std::size_t sent_ = 0;
  std::string_view value_;
};

} // namespace troupe::bench
