#include "app/commands/rdb/dump_bytes.hpp"

#include "app/commands/call.hpp"
#include "app/kv/command.hpp"
#include "app/protocol/integer.hpp"
#include "messages/phrases.hpp"

#include <isa-l/crc64.h>

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe::commands::dump {

namespace {

// How a length begins, by its two highest bits, and what may stand in its place.
constexpr unsigned in_14_bits = 0x40;
constexpr unsigned in_32_bits = 0x80;
constexpr unsigned in_64_bits = 0x81;
constexpr unsigned is_encoded = 0xc0; // With 0, 1, 2: an integer of 1, 2 or 4 bytes; with 3: a compressed string.
constexpr unsigned is_compressed = 0xc3;

// How much larger a value may be than its payload: texts may be compressed, and streams name fields once that many
// entries have.
constexpr std::uint64_t least_growth = std::uint64_t{1} << 20;
constexpr std::uint64_t most_growth_per_byte = 100;
constexpr std::uint64_t most_growth = std::uint64_t{512} << 20;
constexpr std::uint64_t most_lzf_makes_of_a_byte = 88; // A reference of 3 bytes stands for up to 264.

/// In how few bytes a number fits, of those given.
std::size_t size_for(std::int64_t number, std::initializer_list<std::size_t> sizes) {
  for (const auto size : sizes)
    if (signed_of(static_cast<std::uint64_t>(number), size) == number)
      return size;
  return 8;
}

/// LZF (Lehmann): pieces that are copied as they are, and references to what was written before.
std::string unpacked(std::string_view packed, std::uint64_t size) {
  std::string out;
  out.reserve(size);
  for (std::size_t at = 0; at < packed.size();) {
    const auto next = [&]() -> std::size_t {
      if (at >= packed.size())
        refuse_format();
      return static_cast<unsigned char>(packed[at++]);
    };
    const auto head = next();
    if (head < 32) {
      const auto count = head + 1;
      if (count > packed.size() - at)
        refuse_format();
      out += packed.substr(at, count);
      at += count;
    } else {
      auto count = head >> 5;
      if (count == 7)
        count += next();
      const auto distance = ((head & 31) << 8) + next() + 1;
      if (distance > out.size())
        refuse_format();
      // Byte by byte: what is copied may reach into what is being written.
      for (count += 2; count > 0; --count)
        out += out[out.size() - distance];
    }
    if (out.size() > size)
      refuse_format();
  }
  if (out.size() != size)
    refuse_format();
  return out;
}

} // namespace

void refuse_format() {
  call::refuse(phrases::bad_dump);
}

std::uint64_t checksum(std::string_view bytes, std::uint64_t before) {
  // ISA-L inverts the sum before and after, and Redis does not.
  return ~crc64_jones_refl(~before, reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
}

void append_number(std::string& out, std::uint64_t number, std::size_t size) {
  for (; size > 0; --size, number >>= 8)
    out += static_cast<char>(number);
}

std::uint64_t number_at(std::string_view bytes, std::size_t at, std::size_t size) {
  std::uint64_t number = 0;
  for (; size > 0; --size)
    number = number << 8 | static_cast<unsigned char>(bytes[at + size - 1]);
  return number;
}

std::int64_t signed_of(std::uint64_t number, std::size_t size) {
  const auto shift = 64 - 8 * size;
  return static_cast<std::int64_t>(number << shift) >> shift;
}

void append_length(std::string& out, std::uint64_t length) {
  const auto append = [&](int bytes) {
    while (--bytes >= 0)
      out += static_cast<char>(length >> 8 * bytes);
  };
  if (length < 64) {
    out += static_cast<char>(length);
  } else if (length < 16384) {
    length |= in_14_bits << 8;
    append(2);
  } else {
    const bool is_short = length <= std::numeric_limits<std::uint32_t>::max();
    out += static_cast<char>(is_short ? in_32_bits : in_64_bits);
    append(is_short ? 4 : 8);
  }
}

void append_string(std::string& out, std::string_view text) {
  const auto number = strict_integer(text);
  const auto size = number ? size_for(*number, {1, 2, 4}) : 8;
  if (size == 8) {
    append_length(out, text.size());
    out += text;
    return;
  }
  out += static_cast<char>(is_encoded + size / 2);
  append_number(out, static_cast<std::uint64_t>(*number), size);
}

reader::reader(std::string_view bytes, origin from)
    : rest_{bytes}, origin_{from}, room_{std::min(least_growth + most_growth_per_byte * bytes.size(), most_growth)} {}

void reader::grow(std::uint64_t bytes) {
  if (origin_ == origin::file)
    return;
  if (bytes > room_)
    call::refuse_at_limit(
        "ERR DUMP payload unpacks to more than 100 times its size, or 512 MiB: copy the value in parts");
  room_ -= bytes;
  if (grows_for != nullptr)
    grows_for->require_scratch(bytes);
}

std::string_view reader::bytes(std::uint64_t count) {
  if (count > rest_.size())
    refuse_format();
  const auto found = rest_.substr(0, count);
  rest_.remove_prefix(count);
  return found;
}

std::uint64_t reader::length() {
  std::uint64_t length = byte();
  if (length >= is_encoded)
    refuse_format();
  if (length < in_14_bits)
    return length;
  if (length < in_32_bits)
    return (length & 63) << 8 | byte();
  if (length > in_64_bits)
    refuse_format();
  const auto size = length == in_32_bits ? 4 : 8;
  length = 0;
  for (const char each : bytes(size))
    length = length << 8 | static_cast<unsigned char>(each);
  return length;
}

std::string reader::string() {
  if (rest_.empty())
    refuse_format();
  const auto head = static_cast<unsigned char>(rest_.front());
  if (head < is_encoded)
    return std::string{bytes(length())};
  rest_.remove_prefix(1);
  if (head == is_compressed) {
    const auto packed_size = length();
    const auto size = length();
    const auto packed = bytes(packed_size);
    require(size <= most_lzf_makes_of_a_byte * packed.size());
    if (size > kv::max_answer_bytes && origin_ != origin::file)
      call::refuse_at_limit("ERR a string of the DUMP payload would exceed the limit of 48 MiB");
    grow(size);
    return unpacked(packed, size);
  }
  if (head > is_compressed)
    refuse_format();
  const std::size_t size = std::size_t{1} << (head - is_encoded);
  return std::to_string(signed_of(number_at(bytes(size), 0, size), size));
}

// -- listpacks: the length of all in 4 bytes, the number of items in 2, the items, and 0xff
// ----------------------------

namespace {

constexpr std::size_t head_bytes = 6;
constexpr std::uint64_t is_not_counted = 65535;
constexpr unsigned end_mark = 0xff;

// How an item begins.
constexpr unsigned short_text = 0x80;   // 6 bits of length.
constexpr unsigned small_number = 0xc0; // 13 bits, in two bytes.
constexpr unsigned text = 0xe0;         // 12 bits of length, in two bytes.
constexpr unsigned long_text = 0xf0;    // 4 bytes of length.
constexpr unsigned number_of_2 = 0xf1;  // Then of 3, 4 and 8 bytes.
constexpr unsigned number_of_8 = 0xf4;

/// Behind each item is its size, to be read backwards: 7 bits per byte, the highest first; all but the first byte have
/// the highest bit set. From two bytes on, the largest number that would fit takes one more.
std::size_t bytes_behind(std::size_t size) {
  if (size < 128)
    return 1;
  std::size_t bytes = 2;
  while (size >= (std::size_t{1} << 7 * bytes) - 1)
    ++bytes;
  return bytes;
}

} // namespace

[[gnu::always_inline]] inline void listpack_writer::append_item(std::uint64_t first, std::uint64_t number,
                                                                std::size_t number_bytes, std::string_view bytes) {
  constexpr std::size_t most_spare_bytes = 4096;
  const auto size = 1 + number_bytes + bytes.size();
  const auto behind = bytes_behind(size);
  const auto begin = std::exchange(used_, used_ + size + behind);
  if (used_ > items_.size())
    items_.resize(used_ + std::min(8 * used_, most_spare_bytes));
  auto* to = &items_[begin];
  *to++ = static_cast<char>(first);
  for (; number_bytes > 0; --number_bytes, number >>= 8)
    *to++ = static_cast<char>(number);
  to += bytes.copy(to, bytes.size());
  for (auto left = behind; left > 0; --left)
    *to++ = static_cast<char>((size >> 7 * (left - 1) & 127) | (left == behind ? 0 : 128));
  ++count_;
}

void listpack_writer::append(std::int64_t number) {
  const auto bits = static_cast<std::uint64_t>(number);
  if (number >= 0 && number < 128)
    return append_item(bits, 0, 0);
  if (number >= -4096 && number < 4096)
    return append_item(small_number | (bits >> 8 & 31), bits, 1);
  const auto size = size_for(number, {2, 3, 4});
  append_item(size == 8 ? number_of_8 : number_of_2 + size - 2, bits, size);
}

void listpack_writer::append(std::string_view item) {
  if (!item.empty() && item.front() <= '9')
    if (const auto number = strict_integer(item))
      return append(*number);
  if (item.size() < 64)
    return append_item(short_text | item.size(), 0, 0, item);
  if (item.size() < 4096)
    return append_item(text | item.size() >> 8, item.size(), 1, item);
  append_item(long_text, item.size(), 4, item);
}

std::size_t listpack_writer::size() const {
  return head_bytes + used_ + 1;
}

std::string listpack_writer::take() {
  std::string all;
  all.reserve(size());
  append_number(all, size(), 4);
  append_number(all, std::min(count_, is_not_counted), 2);
  all.append(items_, 0, used_);
  all += static_cast<char>(end_mark);
  used_ = 0;
  count_ = 0;
  return all;
}

listpack_reader::listpack_reader(std::string_view bytes) : bytes_{bytes}, at_{head_bytes} {
  if (bytes.size() <= head_bytes || number_at(bytes, 0, 4) != bytes.size()
      || static_cast<unsigned char>(bytes.back()) != end_mark)
    refuse_format();
}

bool listpack_reader::next(std::string& item) {
  const auto begin = at_;
  const auto end = bytes_.size() - 1; // Where the mark is.
  if (at_ == end)
    return false;
  const auto take = [&](std::size_t count) {
    if (count > end - at_)
      refuse_format();
    at_ += count;
    return bytes_.substr(at_ - count, count);
  };
  const auto number = [&](std::size_t size) { return number_at(take(size), 0, size); };
  const auto head = static_cast<unsigned>(number(1));
  if (head < short_text)
    item = std::to_string(head);
  else if (head < small_number)
    item = take(head & 63);
  else if (head < text)
    item = std::to_string(static_cast<std::int64_t>(((head & 31) << 8 | number(1)) ^ 4096) - 4096);
  else if (head < long_text)
    item = take((head & 15) << 8 | number(1));
  else if (head == long_text)
    item = take(number(4));
  else if (head <= number_of_8) {
    const auto size = head == number_of_8 ? 8 : head - number_of_2 + 2;
    item = std::to_string(signed_of(number(size), size));
  } else
    refuse_format();
  static_cast<void>(take(bytes_behind(at_ - begin)));
  return true;
}

} // namespace troupe::commands::dump
