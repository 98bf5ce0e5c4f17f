/// \file
/// What stands for the arguments of random commands: few keys, few members, and numbers around every limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <random>
#include <string>
#include <string_view>

namespace troupe::testing {

/// The same for a seed on every machine.
class dice {
public:
  explicit dice(std::uint64_t seed) : engine_{seed} {}

  [[nodiscard]] std::size_t below(std::size_t end) { return engine_() % end; }
  /// How often something is repeated: mostly a few times, now and then as often as the limits of encodings ask for.
  [[nodiscard]] std::size_t count() {
    if (below(12) != 0)
      return 1 + below(4);
    static constexpr std::size_t many[] = {16, 60, 99, 101, 127, 129, 200};
    return below(40) == 0 ? 505 + below(12) : many[below(std::size(many))];
  }

private:
  std::mt19937_64 engine_;
};

/// One of the values that a word in a form stands for. Throws std::runtime_error if there is no such word.
[[nodiscard]] std::string value_of(std::string_view word, dice& random);

} // namespace troupe::testing
