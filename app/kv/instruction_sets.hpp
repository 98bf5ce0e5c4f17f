/// \file
/// Runs loops over many bytes with the processor's newer instructions. The program itself requires none of them.
#pragma once

#include <cstdint>

namespace troupe::kv {

/// Each includes those before it. Processors other than x86-64 have only the baseline.
enum class instruction_set : std::uint8_t { baseline, avx2, avx512 };

/// Operators work on all four at once. Pass it by reference: its calling convention depends on the instruction set.
using four_words [[gnu::vector_size(32)]] = std::uint64_t;

/// Returns the newest set that this processor has.
[[nodiscard]] inline instruction_set best_instruction_set() {
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("popcnt"))
    return __builtin_cpu_supports("avx512dq") && __builtin_cpu_supports("avx512vl") ? instruction_set::avx512
                                                                                    : instruction_set::avx2;
#endif
  return instruction_set::baseline;
}

#ifdef __x86_64__
namespace compiled_for {

template <class F>
[[gnu::target("avx2,popcnt"), gnu::flatten]] auto avx2(F work) {
  return work();
}

template <class F>
[[gnu::target("avx512dq,avx512vl,popcnt"), gnu::flatten]] auto avx512(F work) {
  return work();
}

} // namespace compiled_for
#endif

/// Returns `work()`, compiled for a set that the processor must have.
/// `work` must compute with integers only: the rounding of fractions may depend on the set.
template <class F>
auto run_with([[maybe_unused]] instruction_set instructions, F work) {
#ifdef __x86_64__
  if (instructions == instruction_set::avx512)
    return compiled_for::avx512(work);
  if (instructions == instruction_set::avx2)
    return compiled_for::avx2(work);
#endif
  return work();
}

} // namespace troupe::kv
