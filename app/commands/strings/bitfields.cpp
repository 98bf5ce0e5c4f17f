// BITFIELD: integers of any width within a string.
#include "app/commands/strings/bits.hpp"

#include "app/protocol/integer.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <vector>

namespace troupe::commands {

namespace {

/// Holds any value of any field, and sums of two.
using wide = __int128;

struct field_type {
  bool is_signed;
  unsigned width;

  [[nodiscard]] wide least() const { return is_signed ? -(wide{1} << (width - 1)) : 0; }
  [[nodiscard]] wide most() const { return (wide{1} << (is_signed ? width - 1 : width)) - 1; }
  /// What the lowest bits of a number mean.
  [[nodiscard]] wide wrapped(wide number) const {
    const auto bits = number & ((wide{1} << width) - 1);
    return bits > most() ? bits - (wide{1} << width) : bits;
  }
};

enum class action : std::uint8_t { get, set, add };
enum class on_overflow : std::uint8_t { wrap, saturate, fail };

struct step {
  action what;
  on_overflow mode;
  field_type type;
  std::uint64_t offset;
  std::int64_t operand;
};

field_type type_at(const call& c, std::size_t i) {
  const auto text = c[i];
  const bool is_signed = text.starts_with('i');
  const auto width = text.empty() ? std::nullopt : strict_integer(text.substr(1));
  if ((!is_signed && !text.starts_with('u')) || !width || *width < 1 || *width > (is_signed ? 64 : 63))
    call::refuse("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
  return {is_signed, static_cast<unsigned>(*width)};
}

std::vector<step> steps_of(const call& c) {
  std::vector<step> steps;
  auto mode = on_overflow::wrap;
  for (std::size_t i = 2; i < c.size();) {
    const auto left = c.size() - i - 1;
    if (c.is(i, "overflow") && left >= 1) {
      if (c.is(i + 1, "wrap"))
        mode = on_overflow::wrap;
      else if (c.is(i + 1, "sat"))
        mode = on_overflow::saturate;
      else if (c.is(i + 1, "fail"))
        mode = on_overflow::fail;
      else
        call::refuse("ERR Invalid OVERFLOW type specified");
      i += 2;
      continue;
    }
    const bool gets = c.is(i, "get") && left >= 2;
    const bool sets = c.is(i, "set") && left >= 3;
    if (!gets && !sets && !(c.is(i, "incrby") && left >= 3))
      call::refuse(syntax_error);
    const auto type = type_at(c, i + 1);
    const auto offset = bit_offset(c, i + 2, type.width);
    steps.push_back({gets       ? action::get
                         : sets ? action::set
                                : action::add,
                     mode, type, offset, gets ? 0 : c.integer(i + 3)});
    i += gets ? 3 : 4;
  }
  c.spend(steps.size() * c[1].size()); // Each step finds the key anew.
  return steps;
}

/// The bytes that a field touches, as one number whose lowest byte is the last. What is behind the string's end is
/// zero.
struct field_bytes {
  std::size_t first;
  std::size_t count;
  unsigned behind; ///< Bits behind the field.

  explicit field_bytes(const step& of)
      : first{of.offset / 8}, count{(of.offset + of.type.width + 7) / 8 - first}, behind{static_cast<unsigned>(
                                                                                      (first + count) * 8 - of.offset
                                                                                      - of.type.width)} {}

  [[nodiscard]] unsigned __int128 read(std::string_view string) const {
    unsigned __int128 number = 0;
    for (auto i = first; i < first + count; ++i)
      number = number << 8 | (i < string.size() ? static_cast<unsigned char>(string[i]) : 0U);
    return number;
  }
};

wide value_of(const step& field, std::string_view string) {
  const field_bytes place{field};
  return field.type.wrapped(static_cast<wide>(place.read(string) >> place.behind));
}

void write_field(call& c, const step& field, wide value) {
  const field_bytes place{field};
  const auto mask = ((static_cast<unsigned __int128>(1) << field.type.width) - 1) << place.behind;
  auto number = (place.read(c.string(c[1]).value_or("")) & ~mask)
      | (static_cast<unsigned __int128>(value) << place.behind & mask);
  char bytes[9];
  for (auto i = place.count; i > 0; number >>= 8)
    bytes[--i] = static_cast<char>(number & 0xff);
  c.db.write(c[1], place.first, {bytes, place.count});
}

/// What a field becomes; nothing if that does not fit and is not to be done.
std::optional<wide> result_of(const step& field, wide old) {
  const auto type = field.type;
  // Of an unsigned field the new value is unsigned, too: -1 is the largest number, and more than fits.
  const wide operand = field.what == action::set && !type.is_signed
      ? static_cast<wide>(static_cast<std::uint64_t>(field.operand))
      : wide{field.operand};
  const auto result = field.what == action::set ? operand : old + operand;
  if (result >= type.least() && result <= type.most())
    return result;
  if (field.mode == on_overflow::fail)
    return std::nullopt;
  if (field.mode == on_overflow::wrap)
    return type.wrapped(result);
  // Redis's own arithmetic overflows where a number to be set is as far below the field's, and takes it for too large.
  const bool is_below = result < type.least()
      && (field.what == action::add || type.most() - operand <= std::numeric_limits<std::int64_t>::max());
  return is_below ? type.least() : type.most();
}

void carry_out(call& c, const std::vector<step>& steps, bool has_grown = false) {
  bool is_changed = false;
  c.reply.array(steps.size());
  for (const auto& each : steps) {
    const auto old = value_of(each, c.string(c[1]).value_or(""));
    const auto next = each.what == action::get ? old : result_of(each, old);
    if (!next) {
      c.reply.null();
      continue;
    }
    const bool writes = each.what != action::get;
    if (writes
        && (*next != old
            || !has_feature(c.all.context().level,
                            feature::exact_bitfield_changes))) // Release 0.2 counts each as a change.
      write_field(c, each, *next);
    is_changed = is_changed || (writes && (has_grown || *next != old));
    c.reply.integer(static_cast<std::int64_t>(each.what == action::add ? *next : old));
  }
  if (is_changed)
    c.notify(event_class::string, "setbit");
}

} // namespace

void bitfield(call& c) {
  const auto steps = steps_of(c);
  std::uint64_t end = 0;
  for (const auto& each : steps)
    if (each.what != action::get)
      end = std::max(end, each.offset + each.type.width);
  const auto size = c.string(c[1]).value_or("").size();
  require_budget_in_string(c, size, (end + 7) / 8);
  constexpr std::size_t most_number_bytes = 32;
  c.reply.require_room(most_number_bytes * steps.size());
  // The string reaches to the last field that is written to, even if it stays as it is in the end.
  if ((end + 7) / 8 > size)
    c.db.write(c[1], (end + 7) / 8 - 1, std::string_view{"\0", 1});
  carry_out(c, steps, (end + 7) / 8 > size);
}

void bitfield_ro(call& c) {
  const auto steps = steps_of(c);
  if (std::any_of(steps.begin(), steps.end(), [](const step& each) { return each.what != action::get; }))
    call::refuse("ERR BITFIELD_RO only supports the GET subcommand");
  static_cast<void>(c.string(c[1]));
  carry_out(c, steps);
}

} // namespace troupe::commands
