/// \file
/// Patterns as KEYS, SCAN and ACL take them.
#pragma once

#include <bitset>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// `*` any text, `?` any byte, `[abc]`, `[^a-z]`, and `\` before a byte that stands for itself.
///
/// A match takes time in proportion to the text. Between two stars, each 64 places with `?` or `[` add one pass.
class glob {
public:
  /// The limit for a client's pattern that has `?` or `[`.
  static constexpr std::size_t most_wildcard_bytes = 1024;
  static constexpr std::string_view too_long_error =
      "ERR a pattern with ? or [ may have 1024 bytes at most; use a shorter one, or only *";
  [[nodiscard]] static bool is_too_long(std::string_view pattern) {
    return pattern.size() > most_wildcard_bytes && pattern.find_first_of("?[") != std::string_view::npos;
  }

  explicit glob(std::string_view pattern);

  [[nodiscard]] bool matches(std::string_view text) const;
  /// Returns an estimate of the bytes that `matches` reads of a text of `text_bytes`.
  [[nodiscard]] std::size_t work_for(std::size_t text_bytes) const;

private:
  using byte_set = std::bitset<256>;

  /// What stands before, between or behind stars. It matches a fixed number of bytes.
  class segment {
  public:
    void add(char byte);
    void add(const byte_set& bytes);
    [[nodiscard]] std::size_t size() const { return literal_.size() + sets_.size(); }
    /// `text` has at least `size` bytes.
    [[nodiscard]] bool begins(std::string_view text) const;
    /// Returns the position of the first match in `text`, or `npos`.
    [[nodiscard]] std::size_t find_in(std::string_view text) const;

  private:
    [[nodiscard]] std::size_t find_in_long(std::string_view text) const;

    std::string literal_;        ///< While each place has one byte.
    std::vector<byte_set> sets_; ///< Otherwise.
  };

  std::vector<segment> segments_; ///< Stars stand between them. Only the first and the last may be empty.
  bool matches_empty_;
  bool has_too_many_stars_ = false;
};

} // namespace troupe::commands
