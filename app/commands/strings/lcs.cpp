// LCS: the longest common subsequence of two strings.
#include "app/commands/strings/lcs.hpp"

#include "app/commands/call.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::commands {

namespace {

/// The table of lengths of all beginnings of two strings, kept as its steps: one bit per cell says whether the length
/// grows from one place of `second` to the next. 64 cells are found at a time (Hyyro: "Bit-parallel LCS-length
/// computation revisited", 2004).
class length_table {
public:
  /// `keeps_all`: `grows` will be asked. Otherwise only the length is known.
  length_table(std::string_view first, std::string_view second, bool keeps_all) : rows_{first.size()} {
    // A block is 64 places of `second`. A row hands a carry on to the next block.
    std::vector<char> carries(rows_, 0);
    if (keeps_all)
      steps_.resize((second.size() + 63) / 64 * rows_);
    for (std::size_t at = 0; at < second.size(); at += 64) {
      const auto block = second.substr(at, 64);
      std::array<std::uint64_t, 256> places{};
      for (std::size_t i = 0; i < block.size(); ++i)
        places[static_cast<unsigned char>(block[i])] |= std::uint64_t{1} << i;
      auto same = ~std::uint64_t{0};
      for (std::size_t row = 0; row < rows_; ++row) {
        const auto equal = places[static_cast<unsigned char>(first[row])];
        std::uint64_t sum = 0;
        const bool overflows = __builtin_add_overflow(same, same & equal, &sum);
        const bool overflows_again = __builtin_add_overflow(sum, static_cast<std::uint64_t>(carries[row]), &sum);
        carries[row] = overflows || overflows_again ? 1 : 0;
        same = sum | (same & ~equal);
        if (keeps_all)
          steps_[at / 64 * rows_ + row] = ~same;
      }
      const auto within = block.size() == 64 ? ~std::uint64_t{0} : (std::uint64_t{1} << block.size()) - 1;
      length_ += static_cast<std::uint64_t>(std::popcount(~same & within));
    }
  }

  [[nodiscard]] std::uint64_t length() const { return length_; }
  /// Whether the first `row + 1` bytes of one have more in common with `place + 1` bytes of the other than with
  /// `place`.
  [[nodiscard]] bool grows(std::size_t row, std::size_t place) const {
    return (steps_[place / 64 * rows_ + row] >> place % 64 & 1) != 0;
  }

private:
  std::size_t rows_;
  std::vector<std::uint64_t> steps_;
  std::uint64_t length_ = 0;
};

/// A part that both strings have.
struct match {
  std::size_t first;
  std::size_t second;
  std::size_t size;
};

/// The parts that make up the subsequence, the last one first.
std::vector<match> matches_of(const length_table& table, std::string_view first, std::string_view second) {
  std::vector<match> found;
  bool is_within = false;
  for (auto i = first.size(), j = second.size(); i > 0 && j > 0;) {
    if (first[i - 1] == second[j - 1]) {
      --i;
      --j;
      if (is_within)
        found.back() = {i, j, found.back().size + 1};
      else
        found.push_back({i, j, 1});
      is_within = true;
      continue;
    }
    is_within = false;
    if (table.grows(i - 1, j - 1))
      --i;
    else
      --j;
  }
  return found;
}

void reply_range(call& c, std::size_t from, std::size_t size) {
  c.reply.array(2);
  c.reply.integer(static_cast<std::uint64_t>(from));
  c.reply.integer(static_cast<std::uint64_t>(from + size - 1));
}

} // namespace

void lcs(call& c) {
  const auto bytes = [&](std::string_view key) -> std::string_view {
    const auto* found = c.db.find(key);
    if (found != nullptr && found->what() != kv::kind::string)
      call::refuse("ERR The specified keys must contain string values");
    return found != nullptr ? found->value() : std::string_view{};
  };
  const auto first = bytes(c[1]);
  const auto second = bytes(c[2]);
  bool says_length = false;
  bool says_places = false;
  bool says_sizes = false;
  std::int64_t least = 0;
  for (std::size_t i = 3; i < c.size(); ++i) {
    if (c.is(i, "idx"))
      says_places = true;
    else if (c.is(i, "len"))
      says_length = true;
    else if (c.is(i, "withmatchlen"))
      says_sizes = true;
    else if (c.is(i, "minmatchlen") && i + 1 < c.size())
      least = c.integer(++i);
    else
      call::refuse(syntax_error);
  }
  if (says_places && says_length)
    call::refuse("ERR If you want both the length and indexes, please just use IDX.");
  // Redis's table has 4 bytes per cell, and may be as large as a string. Ours is never larger.
  if ((first.size() + 1) * (second.size() + 1) > (std::uint64_t{512} << 20) / 4)
    call::refuse("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");

  c.require_scratch(first.size() * (1 + (says_length ? 0 : (second.size() + 63) / 64 * 8)));
  const length_table table{first, second, !says_length};
  if (says_length)
    return c.reply.integer(table.length());
  auto found = matches_of(table, first, second);
  if (!says_places) {
    std::string common;
    common.reserve(table.length());
    std::for_each(found.rbegin(), found.rend(),
                  [&](const match& each) { common += first.substr(each.first, each.size); });
    return c.reply.bulk(common);
  }
  std::erase_if(found, [&](const match& each) { return static_cast<std::int64_t>(each.size) < least; });
  c.reply.map(2);
  c.reply.bulk("matches");
  c.reply.array(found.size());
  for (const auto& each : found) {
    c.reply.array(says_sizes ? 3 : 2);
    reply_range(c, each.first, each.size);
    reply_range(c, each.second, each.size);
    if (says_sizes)
      c.reply.integer(static_cast<std::uint64_t>(each.size));
  }
  c.reply.bulk("len");
  c.reply.integer(table.length());
}

} // namespace troupe::commands
