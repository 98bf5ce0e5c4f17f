#include "app/commands/rdb/dump_old_rows.hpp"

#include "app/commands/rdb/dump_bytes.hpp"

#include <cstdint>

namespace troupe::commands::dump {

namespace {

constexpr unsigned old_end_mark = 0xff;
constexpr unsigned in_4_bytes = 0xfe; // In the place of a length: it follows.

/// Takes bytes of a row from `at` on.
std::string_view taken(std::string_view bytes, std::size_t& at, std::uint64_t count) {
  require(count <= bytes.size() - at);
  at += count;
  return bytes.substr(at - count, count);
}

std::uint64_t number(std::string_view bytes, std::size_t& at, std::size_t size) {
  return number_at(taken(bytes, at, size), 0, size);
}

} // namespace

// -- ziplists: the length of all in 4 bytes, where the last item begins in 4, the number of items in 2, the items, 0xff

namespace {

constexpr std::size_t old_head_bytes = 10;

// How an item begins, behind the size of the one before it.
constexpr unsigned medium_text = 0x40;   // 14 bits of length, the highest first; below it, 6.
constexpr unsigned old_long_text = 0x80; // Then 4 bytes, the highest first.
constexpr unsigned old_number_of_2 = 0xc0;
constexpr unsigned number_of_4 = 0xd0;
constexpr unsigned old_number_of_8 = 0xe0;
constexpr unsigned number_of_3 = 0xf0;
constexpr unsigned number_of_1 = 0xfe;
constexpr unsigned first_small = 0xf1; // 0 to 12.
constexpr unsigned last_small = 0xfd;

std::size_t size_of_number(unsigned head) {
  switch (head) {
  case number_of_1: return 1;
  case old_number_of_2: return 2;
  case number_of_3: return 3;
  case number_of_4: return 4;
  case old_number_of_8: return 8;
  default: refuse_format();
  }
}

} // namespace

ziplist_reader::ziplist_reader(std::string_view bytes) : bytes_{bytes}, at_{old_head_bytes} {
  require(bytes.size() > old_head_bytes && number_at(bytes, 0, 4) == bytes.size()
          && static_cast<unsigned char>(bytes.back()) == old_end_mark);
  bytes_.remove_suffix(1);
}

bool ziplist_reader::next(std::string& item) {
  if (at_ == bytes_.size())
    return false;
  const auto begin = at_;
  const auto before = number(bytes_, at_, 1);
  require((before == in_4_bytes ? number(bytes_, at_, 4) : before) == size_before_);
  const auto head = static_cast<unsigned>(number(bytes_, at_, 1));
  if (head < medium_text) {
    item = taken(bytes_, at_, head);
  } else if (head < old_long_text) {
    const auto low = number(bytes_, at_, 1);
    item = taken(bytes_, at_, (head & 63) << 8 | low);
  } else if (head == old_long_text) {
    std::uint64_t size = 0;
    for (int i = 0; i < 4; ++i)
      size = size << 8 | number(bytes_, at_, 1);
    item = taken(bytes_, at_, size);
  } else if (head >= first_small && head <= last_small) {
    item = std::to_string(head - first_small);
  } else {
    const auto size = size_of_number(head);
    item = std::to_string(signed_of(number(bytes_, at_, size), size));
  }
  size_before_ = at_ - begin;
  return true;
}

// -- zipmaps: the number of fields, or something large; length and field, length, free bytes and value; 0xff ----------

zipmap_reader::zipmap_reader(std::string_view bytes) : rest_{bytes} {
  require(bytes.size() >= 2 && static_cast<unsigned char>(bytes.back()) == old_end_mark);
  rest_.remove_prefix(1);
  rest_.remove_suffix(1);
}

bool zipmap_reader::next(std::string& item) {
  if (rest_.empty())
    return false;
  std::size_t at = 0;
  auto size = number(rest_, at, 1);
  require(size < old_end_mark);
  if (size == in_4_bytes)
    size = number(rest_, at, 4);
  const auto free = is_value_ ? number(rest_, at, 1) : 0;
  item = taken(rest_, at, size);
  static_cast<void>(taken(rest_, at, free));
  rest_.remove_prefix(at);
  is_value_ = !is_value_;
  return true;
}

} // namespace troupe::commands::dump
