/// \file
/// The loops of BITCOUNT and BITOP over whole bytes.
#pragma once

#include "app/kv/instruction_sets.hpp"

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// Returns how many bits are set.
[[nodiscard]] std::uint64_t count_bits(std::string_view bytes,
                                       kv::instruction_set instructions = kv::best_instruction_set());

/// AND, OR, XOR, and NOT of one source.
enum class bit_operation : std::uint8_t { both, either, differ, invert };

/// Combines at least one source into `result`, which has the size of the longest. Zeros follow the shorter ones.
void combine_bits(bit_operation how, std::vector<std::string_view> sources, std::span<char> result,
                  kv::instruction_set instructions = kv::best_instruction_set());

} // namespace troupe::commands
