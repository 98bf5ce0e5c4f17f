// Patterns that are too long, or too many, for the comparison with redis-server.
#include "app/commands/glob.hpp"

#include <doctest/doctest.h>

#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace {

bool matches(std::string_view pattern, std::string_view text) {
  return troupe::commands::glob{pattern}.matches(text);
}

std::string repeated(std::string_view part, int times) {
  std::string all;
  for (int i = 0; i < times; ++i)
    all += part;
  return all;
}

/// A place of a pattern, and the bytes of `ab*` that it matches. A star has none.
struct pattern_place {
  std::string_view text;
  std::string_view bytes;
};

/// Finds all lengths of the text that each beginning of the pattern matches.
bool matches_by_table(const std::vector<pattern_place>& places, std::string_view text) {
  std::vector<char> ends(text.size() + 1);
  ends[0] = 1;
  for (const auto& place : places) {
    std::vector<char> next(ends.size());
    next[0] = place.bytes.empty() && ends[0] != 0 ? 1 : 0;
    for (std::size_t i = 1; i < ends.size(); ++i) {
      const bool fits = ends[i - 1] != 0 && place.bytes.find(text[i - 1]) != std::string_view::npos;
      next[i] = (place.bytes.empty() ? ends[i] != 0 || next[i - 1] != 0 : fits) ? 1 : 0;
    }
    ends = next;
  }
  return ends.back() != 0;
}

} // namespace

TEST_CASE("A pattern gets past 1000 stars, and one more that ends it") {
  const std::string text(3000, 'a');
  CHECK(matches(repeated("*a", 1000), text));
  CHECK(matches(repeated("*a", 1000) + "**", text));
  CHECK_FALSE(matches(repeated("*a", 1001), text));
  CHECK(matches(std::string(2000, '*') + "a", text));
}

// Trying each start in turn would take hours.
TEST_CASE("A long pattern that nearly matches everywhere takes one pass over the text") {
  const std::string text(4'000'000, 'a');
  const std::string half(500'000, 'a');
  CHECK_FALSE(matches(repeated("a*", 500) + "b", text));
  CHECK_FALSE(matches("*" + half + "b", text));
  CHECK_FALSE(matches("*" + half + "b*", text));
  CHECK(matches("*" + half + "b*", text + "ba"));
  CHECK_FALSE(matches("*[" + half + "]b*", text));
  CHECK(matches("*" + repeated("a?", 100) + "b*", text + "ba"));
}

TEST_CASE("Random patterns match what a table of all their beginnings says") {
  constexpr pattern_place kinds[] = {{"a", "a"},      {"?", "ab*"}, {"[ab]", "ab"}, {"[^b]", "a*"},
                                     {"[b-a]", "ab"}, {"\\*", "*"}, {"b", "b"},     {"*", ""}};
  int found = 0;
  for (unsigned seed = 1; seed <= 3000; ++seed) {
    CAPTURE(seed);
    std::mt19937 random{seed};
    const bool is_long = seed % 10 == 0; // Segments of several words, far into the text.
    std::vector<pattern_place> places;
    for (auto count = is_long ? 50 + random() % 150 : random() % 8; count > 0; --count)
      places.push_back(kinds[random() % (is_long && random() % 30 != 0 ? 5 : 8)]);
    if (is_long)
      places.front() = places.back() = kinds[7];
    std::string pattern;
    std::string text;
    for (const auto& [written, bytes] : places) {
      pattern += written;
      for (auto count = bytes.empty() ? random() % (is_long ? 600 : 3) : 1; count > 0; --count)
        text += bytes.empty() ? "ab*"[random() % 3] : bytes[random() % bytes.size()];
    }
    if (text.empty())
      text = "a";
    for (auto changes = random() % (is_long ? 20 : 2); changes > 0; --changes)
      text[random() % text.size()] = "ab*"[random() % 3];
    const bool expected = matches_by_table(places, text);
    found += expected ? 1 : 0;
    REQUIRE_MESSAGE(matches(pattern, text) == expected, pattern, " on ", text);
  }
  CHECK(found > 1000);
  CHECK(found < 2800);
}
