// Patterns that are too long for the comparison with redis-server, whose answers these are.
#include "app/commands/glob.hpp"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

using troupe::commands::matches;

namespace {

std::string repeated(std::string_view part, int times) {
  std::string all;
  for (int i = 0; i < times; ++i)
    all += part;
  return all;
}

} // namespace

TEST_CASE("A pattern gets past 1000 stars, and one more that ends it") {
  const std::string text(3000, 'a');
  CHECK(matches(repeated("*a", 1000), text));
  CHECK(matches(repeated("*a", 1000) + "**", text));
  CHECK_FALSE(matches(repeated("*a", 1001), text));
  CHECK(matches(std::string(2000, '*') + "a", text));
}

TEST_CASE("A pattern of many stars that does not match takes no long time") {
  CHECK_FALSE(matches(repeated("a*", 500) + "b", std::string(20'000, 'a')));
}
