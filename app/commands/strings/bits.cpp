// Strings as rows of bits.
#include "app/commands/strings/bits.hpp"

#include "app/commands/strings/bit_loops.hpp"
#include "app/commands/table.hpp"
#include "app/kv/command.hpp"
#include "app/protocol/integer.hpp"
#include "messages/features.hpp"
#include "messages/phrases.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe::commands {

std::uint64_t bit_offset(const call& c, std::size_t i, unsigned width) {
  constexpr std::int64_t end = std::int64_t{8} * 512 * 1024 * 1024; // Redis's strings have up to 512 MiB.
  auto text = c[i];
  const bool counts_fields = width != 0 && text.starts_with('#');
  if (counts_fields)
    text.remove_prefix(1);
  const auto number = strict_integer(text);
  std::int64_t offset = 0;
  if (!number || __builtin_mul_overflow(*number, counts_fields ? width : 1, &offset) || offset < 0 || offset >= end)
    call::refuse(bad_bit_offset);
  return static_cast<std::uint64_t>(offset);
}

std::size_t most_string_bytes(const call& c) {
  return has_feature(c.all.context().level, feature::long_strings) ? kv::max_answer_bytes : kv::max_value_bytes;
}

// Sessions store replies, so the error must stay that of release 0.3 below level 3.
void require_budget_in_string(const call& c, std::size_t size, std::uint64_t end) {
  if (const auto most = most_string_bytes(c); end > most)
    call::refuse_at_limit(std::string{"ERR "} + phrases::changes_only_first + std::to_string(most >> 20)
                          + " MiB of a string in place; spread the data over several keys");
  if (end > std::max(size, kv::max_value_bytes))
    c.spend(end - size);
  if (end > size)
    c.require_memory(end - size);
}

namespace {

bool bit_at(std::string_view bytes, std::uint64_t offset) {
  return offset / 8 < bytes.size() && (static_cast<unsigned char>(bytes[offset / 8]) >> (7 - offset % 8) & 1) != 0;
}

void getbit(call& c) {
  const auto offset = bit_offset(c, 2);
  c.reply.integer(bit_at(c.string(c[1]).value_or(""), offset) ? 1 : 0);
}

void setbit(call& c) {
  const auto offset = bit_offset(c, 2);
  const auto bit = c.integer_within(3, 0, 1, "ERR bit is not an integer or out of range");
  const auto bytes = c.string(c[1]).value_or("");
  require_budget_in_string(c, bytes.size(), offset / 8 + 1);
  const bool old = bit_at(bytes, offset);
  const auto mask = 0x80U >> offset % 8;
  const auto byte = offset / 8 < bytes.size() ? static_cast<unsigned char>(bytes[offset / 8]) : 0U;
  const auto changed = static_cast<char>(bit == 1 ? byte | mask : byte & ~mask);
  if (old != (bit == 1) || offset / 8 >= bytes.size()) {
    c.db.write(c[1], offset / 8, {&changed, 1});
    c.notify(event_class::string, "setbit");
  }
  c.reply.integer(old ? 1 : 0);
}

// -- counting and finding
// ----------------------------------------------------------------------------------------------

/// Bits of a string: from `first` on, `end` excluded.
struct bit_range {
  std::uint64_t first = 0;
  std::uint64_t end = 0;
};

/// Reads `start`, `end` and BYTE or BIT from argument `i` on; what is left out reaches to the end. BITCOUNT takes no
/// two ends that are counted from the end in the wrong order, even if both lie before the first byte.
bit_range range_of(const call& c, std::size_t i, std::string_view bytes, bool must_be_in_order) {
  const bool in_bits = i + 2 < c.size() && c.is(i + 2, "bit");
  const bool has_bad_unit = i + 2 < c.size() && !in_bits && !c.is(i + 2, "byte");
  if (c.size() > i + 3)
    call::refuse(syntax_error);
  auto first = i < c.size() ? c.integer(i) : 0;
  if (has_bad_unit && !must_be_in_order) // BITPOS reads the unit before the end, BITCOUNT last of all.
    call::refuse(syntax_error);
  auto last = i + 1 < c.size() ? c.integer(i + 1) : -1;
  if (must_be_in_order && first < 0 && last < 0 && first > last)
    return {};
  if (has_bad_unit)
    call::refuse(syntax_error);
  const auto size = static_cast<std::int64_t>(bytes.size()) * (in_bits ? 8 : 1);
  first = std::max<std::int64_t>(first < 0 ? first + size : first, 0);
  last = std::min(std::max<std::int64_t>(last < 0 ? last + size : last, 0), size - 1);
  if (first > last)
    return {};
  const std::uint64_t unit = in_bits ? 1 : 8;
  return {static_cast<std::uint64_t>(first) * unit, static_cast<std::uint64_t>(last + 1) * unit};
}

/// The eight bytes from `at` on, those behind the end as zeros; the first is the highest.
std::uint64_t word_at(std::string_view bytes, std::size_t at) {
  std::uint64_t word = 0;
  std::memcpy(&word, bytes.data() + at, std::min<std::size_t>(8, bytes.size() - at));
  return std::endian::native == std::endian::little ? std::byteswap(word) : word;
}

/// Calls `see(place, word, mask)` for each word of 64 bits that the range touches, until it returns false. The mask has
/// the bits that are within the range.
template <class F>
void walk_words(std::string_view bytes, bit_range range, F see) {
  for (auto place = range.first / 64 * 64; place < range.end; place += 64) {
    auto mask = ~std::uint64_t{0};
    if (place < range.first)
      mask >>= range.first - place;
    if (place + 64 > range.end)
      mask &= ~(~std::uint64_t{0} >> (range.end - place));
    if (!see(place, word_at(bytes, place / 8), mask))
      return;
  }
}

void bitcount(call& c) {
  const auto bytes = c.string(c[1]);
  if (!bytes)
    return c.reply.integer(0);
  if (c.size() == 3)
    call::refuse(syntax_error);
  auto range = range_of(c, 2, *bytes, true);
  std::uint64_t count = 0;
  while (range.first < range.end && range.first % 8 != 0)
    count += bit_at(*bytes, range.first++) ? 1 : 0;
  while (range.first < range.end && range.end % 8 != 0)
    count += bit_at(*bytes, --range.end) ? 1 : 0;
  count += count_bits(bytes->substr(range.first / 8, (range.end - range.first) / 8));
  c.reply.integer(count);
}

void bitpos(call& c) {
  const auto bit = c.integer(2);
  if (bit != 0 && bit != 1)
    call::refuse("ERR The bit argument must be 1 or 0.");
  const auto bytes = c.string(c[1]);
  if (!bytes)
    return c.reply.integer(bit == 1 ? -1 : 0);
  const auto range = range_of(c, 3, *bytes, false);
  // A string without an end is followed by zeros.
  std::int64_t found = bit == 0 && range.first < range.end && c.size() < 5 ? static_cast<std::int64_t>(range.end) : -1;
  walk_words(*bytes, range, [&](std::uint64_t place, std::uint64_t word, std::uint64_t mask) {
    const auto wanted = (bit == 1 ? word : ~word) & mask;
    if (wanted != 0)
      found = static_cast<std::int64_t>(place) + std::countl_zero(wanted);
    return wanted == 0;
  });
  c.reply.integer(found);
}

// -- combining
// ---------------------------------------------------------------------------------------------------------

bit_operation bit_operation_of(const call& c) {
  if (c.is(1, "and"))
    return bit_operation::both;
  if (c.is(1, "or"))
    return bit_operation::either;
  if (c.is(1, "xor"))
    return bit_operation::differ;
  if (!c.is(1, "not"))
    call::refuse(syntax_error);
  if (c.size() != 4)
    call::refuse("ERR BITOP NOT must be called with a single source key.");
  return bit_operation::invert;
}

void bitop(call& c) {
  const auto how = bit_operation_of(c);
  std::vector<std::string_view> sources{c.string(c[3]).value_or("")};
  auto size = sources.front().size();
  for (const auto key : c.arguments.subspan(4)) {
    const auto other = sources.emplace_back(c.string(key).value_or(""));
    c.spend(other.size());
    size = std::max(size, other.size());
  }
  if (size == 0) {
    c.erase(c[2]);
    return c.reply.integer(0);
  }
  const auto buffer = std::make_unique_for_overwrite<char[]>(size);
  combine_bits(how, std::move(sources), {buffer.get(), size});
  const std::string_view result{buffer.get(), size};
  c.require_memory(size, c.db.find(c[2]));
  auto* const feed = c.all.context().feed;
  if (c.db.erase(c[2]))
    c.all.context().feed = nullptr; // The key is not new.
  c.db.write(c[2], 0, result);      // As a string that was put together, which OBJECT ENCODING tells.
  c.all.context().feed = feed;
  c.db.notify(event_class::string, "set", c[2]);
  c.reply.integer(static_cast<std::int64_t>(result.size()));
}

key_flags bitfield_key_flags(command_words arguments) {
  const auto options = arguments.subspan(2);
  return has_word(options, "set") || has_word(options, "incrby") ? modifies : reads;
}

// clang-format off
constexpr command bits_table[] = {
    {.name = "bitcount", .arity = -2, .flags = readonly, .keys = {key_at(1, reads)}, .run = bitcount,
     .summary = "Count the bits of a string that are set"},
    {.name = "bitfield", .arity = -2, .flags = write | denyoom, .keys = {key_at(1, modifies, bitfield_key_flags)},
     .run = bitfield, .summary = "Read and write integers within a string"},
    {.name = "bitfield_ro", .arity = -2, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = bitfield_ro,
     .summary = "Read integers within a string"},
    {.name = "bitop", .arity = -4, .flags = write | denyoom, .keys = {key_at(2, overwrites), key_range(3, -1, reads)},
     .run = bitop, .summary = "Combine the bits of strings"},
    {.name = "bitpos", .arity = -3, .flags = readonly, .keys = {key_at(1, reads)}, .run = bitpos,
     .summary = "Find the first bit that is set, or is not"},
    {.name = "getbit", .arity = 3, .flags = readonly | fast, .keys = {key_at(1, reads)}, .run = getbit,
     .summary = "Get a bit of a string"},
    {.name = "setbit", .arity = 4, .flags = write | denyoom, .keys = {key_at(1, modifies)}, .run = setbit,
     .summary = "Set a bit of a string, or clear it"},
};
// clang-format on

} // namespace

const command_group bitmap_commands{"bitmap", bits_table};

} // namespace troupe::commands
