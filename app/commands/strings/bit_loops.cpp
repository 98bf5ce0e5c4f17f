#include "app/commands/strings/bit_loops.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstring>

namespace troupe::commands {

namespace {

/// Writes as many bytes as `right` has. `target` may be `left`.
void combine_two(bit_operation how, const char* left, std::string_view right, char* target,
                 kv::instruction_set instructions) {
  const auto combine_all = [&](auto combine) {
    kv::run_with(instructions, [combine, left, right, target] {
      std::size_t at = 0;
      for (; at + sizeof(kv::four_words) <= right.size(); at += sizeof(kv::four_words)) {
        kv::four_words into;
        kv::four_words from;
        std::memcpy(&into, left + at, sizeof into);
        std::memcpy(&from, right.data() + at, sizeof from);
        combine(into, from);
        std::memcpy(target + at, &into, sizeof into);
      }
      for (; at < right.size(); ++at) {
        target[at] = left[at];
        combine(target[at], right[at]);
      }
    });
  };
  switch (how) {
  case bit_operation::both: return combine_all([](auto& into, const auto& from) { into &= from; });
  case bit_operation::either: return combine_all([](auto& into, const auto& from) { into |= from; });
  case bit_operation::differ: return combine_all([](auto& into, const auto& from) { into ^= from; });
  case bit_operation::invert: return combine_all([](auto& into, const auto& from) { into = ~from; });
  }
}

} // namespace

std::uint64_t count_bits(std::string_view bytes, kv::instruction_set instructions) {
  return kv::run_with(instructions, [bytes] {
    const auto in_word = [&](std::size_t at) {
      std::uint64_t word = 0;
      std::memcpy(&word, bytes.data() + at, sizeof word);
      return std::popcount(word);
    };
    std::uint64_t count = 0;
    std::size_t at = 0;
    for (; at + 32 <= bytes.size(); at += 32)
      count += in_word(at) + in_word(at + 8) + in_word(at + 16) + in_word(at + 24);
    for (; at < bytes.size(); ++at)
      count += std::popcount(static_cast<unsigned char>(bytes[at]));
    return count;
  });
}

void combine_bits(bit_operation how, std::vector<std::string_view> sources, std::span<char> result,
                  kv::instruction_set instructions) {
  // Behind the end of the source that is put first, the result has only zeros.
  const auto ends = std::ranges::minmax_element(sources, {}, [](std::string_view each) { return each.size(); });
  std::iter_swap(sources.begin(), how == bit_operation::both ? ends.min : ends.max);
  const auto first = sources.front();
  std::fill_n(result.data() + first.size(), result.size() - first.size(), '\0');
  if (how == bit_operation::invert)
    return combine_two(how, first.data(), first, result.data(), instructions);
  const auto combined = sources.size() > 1 ? std::min(first.size(), sources[1].size()) : 0;
  std::ranges::copy(first.substr(combined), result.data() + combined);
  for (std::size_t i = 1; i < sources.size(); ++i)
    combine_two(how, i == 1 ? first.data() : result.data(), sources[i].substr(0, first.size()), result.data(),
                instructions);
}

} // namespace troupe::commands
