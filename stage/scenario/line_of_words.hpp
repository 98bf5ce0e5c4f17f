/// \file
/// Reads one line of a plan or scenario word by word, and reports wrong words.
#pragma once

#include "troupe/types.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

using word_list = std::vector<std::string>;

/// What is missing or wrong in a line ends its reading.
struct bad_line {
  std::string why;
};
/// Throws that.
[[noreturn]] void wrong(const std::string& why);

[[nodiscard]] std::optional<std::uint64_t> parse_number(std::string_view word);

[[nodiscard]] std::string in_quotes(std::string_view word);

/// All words that would do, and the one that was probably meant.
[[nodiscard]] std::string choices(std::string_view found, const word_list& known);

/// Blanks part words; commas, colons and arrows are words; what is in quotes is one word, without them. Whatever is
/// needed and not there throws `bad_line`.
class line_of_words {
public:
  explicit line_of_words(std::string_view line);

  [[nodiscard]] bool is_over() const { return at_ == words_.size(); }
  /// The next word, or the one so many behind it. Empty at the end.
  [[nodiscard]] std::string_view peek(std::size_t ahead = 0) const;
  std::string_view next();
  /// Takes the next word if it is this one.
  bool take(std::string_view word);
  void need(std::string_view word);
  void need_end() const;
  std::uint64_t need_number(const std::string& what);
  std::uint64_t need_number(const std::string& what, std::uint64_t least, std::uint64_t most);
  duration need_span(const std::string& what = "a time");
  /// Reads `1ms..5ms`, or one time for both bounds.
  std::pair<duration, duration> need_range(const std::string& what);
  /// Throws an error that names `what` and the next word.
  [[noreturn]] void expected(const std::string& what) const;
  /// Later errors show a missing word as `""`, as all errors in faults do.
  void quote_missing_words() { quotes_missing_words_ = true; }
  /// All words that are left, as a text.
  [[nodiscard]] std::string peek_rest() const;

private:
  word_list words_;
  std::size_t at_ = 0;
  bool quotes_missing_words_ = false;
};

} // namespace troupe
