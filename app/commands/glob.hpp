/// \file
/// Patterns as KEYS, SCAN and ACL take them.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// `*` any text, `?` any byte, `[abc]`, `[^a-z]`, and `\` before a byte that stands for itself.
///
/// A match takes time in proportion to the text. Between two stars, each 64 places with `?` or `[` add one pass.
class glob {
public:
  static constexpr std::size_t most_wildcards = 1024;
  static constexpr std::string_view too_long_error =
      "ERR a pattern may have 1024 of ? and [ at most, and 1024 bytes between two stars that enclose one";
  /// Returns nothing if a client's pattern is beyond the limits of `too_long_error`.
  [[nodiscard]] static std::optional<glob> within_limits(std::string_view pattern);

  explicit glob(std::string_view pattern);

  [[nodiscard]] bool matches(std::string_view text) const;
  /// Returns an estimate of the steps that `matches` takes for a text of `text_bytes`, about a nanosecond each.
  [[nodiscard]] std::size_t work_for(std::size_t text_bytes) const;

private:
  using byte_set = std::bitset<256>;

  /// What stands before, between or behind stars. It matches a fixed number of bytes.
  class segment {
  public:
    void add(char byte) { literal_ += byte; }
    void add(const byte_set& bytes);
    [[nodiscard]] std::size_t size() const { return literal_.size(); }
    [[nodiscard]] std::size_t wildcards() const { return wildcards_.size(); }
    /// Returns the machine words that hold a bit for each place.
    [[nodiscard]] std::size_t words() const { return (size() + 63) / 64; }
    /// `text` has at least `size` bytes.
    [[nodiscard]] bool begins(std::string_view text) const;
    /// Returns the position of the first match in `text`, or `npos`.
    [[nodiscard]] std::size_t find_in(std::string_view text) const;

  private:
    struct wildcard {
      std::uint32_t place;
      std::uint32_t set; ///< Its position in `sets_`.
    };

    void build_table() const;

    std::string literal_; ///< A byte for each place. That of a wildcard means nothing.
    std::vector<wildcard> wildcards_;
    std::vector<byte_set> sets_;
    mutable std::vector<std::uint64_t> allowed_at_; ///< For each byte, the places that it matches. Built on demand.
  };

  std::vector<segment> segments_; ///< Stars stand between them. Only the first and the last may be empty.
  std::size_t work_per_byte_ = 0; ///< Of the slowest segment between stars.
  bool matches_empty_;
  bool has_too_many_stars_ = false;
};

} // namespace troupe::commands
