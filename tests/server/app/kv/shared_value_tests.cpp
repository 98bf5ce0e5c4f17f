// A string whose bytes a reply holds, perhaps on another thread.
#include "app/kv/record.hpp"

#include <doctest/doctest.h>

#include <future>
#include <string>
#include <utility>

namespace troupe::kv::shared_value_tests {

TEST_CASE("A string is written in place, except while a reply holds it") {
  record string{0, "k", std::string(1000, 'a')};
  const auto* const first = string.value().data();
  static_cast<void>(string.shared_value());
  string.write(0, 0, "b");
  CHECK((string.value().data() == first));

  const auto held = string.shared_value();
  string.write(0, 0, "c");
  CHECK_EQ(held.view().front(), 'b');
  CHECK_EQ(string.value().front(), 'c');
}

TEST_CASE("Another thread reads and drops a shared string while its writer goes on") {
  constexpr std::size_t size = 4096;
  record string{0, "k", std::string(size, 'a')};
  for (int round = 0; round < 100; ++round) {
    auto seen = std::async(std::launch::async, [held = string.shared_value()]() mutable {
      return std::string{std::exchange(held, {}).view()};
    });
    const std::string before{string.value()};
    // Only the count of owners orders these calls with the reader's. Later rounds give it longer to be gone.
    for (int i = 0; i < 100 * round; ++i)
      string.set_deadline(0, i + 1);
    string.assign(0, std::string(size, static_cast<char>('a' + round % 26)));
    string.write(0, 7, "x");
    REQUIRE((seen.get() == before));
  }
}

} // namespace troupe::kv::shared_value_tests
