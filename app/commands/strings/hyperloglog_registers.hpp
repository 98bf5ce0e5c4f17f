/// \file
/// HyperLogLog (Flajolet, Fusy, Gandouet, Meunier, 2007): how many different elements were seen, from 16384 small
/// numbers.
///
/// They are kept in a string, with the same bytes as in Redis: 16 bytes that begin with `HYLL`, then
///
///  * dense: 6 bits per register, from the lowest bit of each byte on;
///  * sparse: runs of equal registers. `00nnnnnn` n + 1 zeros; `01nnnnnn nnnnnnnn` the same for more; `1vvvvvnn` n + 1
///    times v + 1.
///
/// Byte 4 says which: 0 is dense, 1 sparse. Bytes 8 to 15 are the count, lowest byte first, if the highest bit is not
/// set.
#pragma once

#include "app/kv/instruction_sets.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::commands::hyperloglog {

inline constexpr std::size_t register_count = std::size_t{1} << 14;
inline constexpr std::size_t header_bytes = 16;
using registers = std::array<std::uint8_t, register_count>;

/// What an element does: the register at this place becomes at least `value`.
struct sight {
  std::size_t place;
  std::uint8_t value;
};
[[nodiscard]] sight sight_of(std::string_view element);

/// Without elements, sparse.
[[nodiscard]] std::string empty();
/// Whether a string begins as one, and is as long as it must be. Sparse runs may still make no sense: functions that
/// read them throw `refused` then.
[[nodiscard]] bool is_one(std::string_view bytes);
[[nodiscard]] bool is_dense(std::string_view bytes);

/// Says whether the register was less. A sparse one that grows too long becomes dense.
bool raise(std::string& bytes, sight seen);
/// Returns false if `raise` would certainly change nothing. Takes constant time.
[[nodiscard]] bool may_raise(std::string_view bytes, sight seen);
/// Does what `raise` would do for each register in turn. `bytes` must have been merged into `most`.
void raise_all(std::string& bytes, const registers& most,
               kv::instruction_set instructions = kv::best_instruction_set());
void make_dense(std::string& bytes);

/// Raises each of `most` to what `bytes` has.
void merge_into(registers& most, std::string_view bytes, kv::instruction_set instructions = kv::best_instruction_set());
/// Sparse runs as PFDEBUG shows them, whether or not they make sense.
[[nodiscard]] std::string runs_of(std::string_view bytes);

/// Where a count stands, and the bytes that say it.
inline constexpr std::size_t count_at = 8;
[[nodiscard]] std::string stored_form(std::uint64_t count);
/// The count that was stored, if it still holds.
[[nodiscard]] std::optional<std::uint64_t> stored_count(std::string_view bytes);
void forget_count(std::string& bytes);
/// How many elements there were, give or take 0.81 percent.
[[nodiscard]] std::uint64_t estimate(const registers& all);

} // namespace troupe::commands::hyperloglog
