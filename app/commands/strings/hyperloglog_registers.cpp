#include "app/commands/strings/hyperloglog_registers.hpp"

#include "app/commands/call.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <numeric>
#include <utility>

namespace troupe::commands::hyperloglog {

namespace {

constexpr std::string_view magic = "HYLL";
constexpr std::size_t encoding_at = 4;
constexpr std::size_t register_bits = 6;
constexpr std::size_t dense_bytes = header_bytes + register_count * register_bits / 8;
constexpr std::size_t most_sparse_bytes = 3000;
constexpr unsigned most_sparse_value = 32;
constexpr std::size_t longest_value_run = 4;

[[noreturn]] void refuse_damaged() {
  call::refuse("INVALIDOBJ Corrupted HLL object detected");
}

/// MurmurHash64A (Appleby). The seed is Redis's: any other gives other registers.
std::uint64_t hash_of(std::string_view bytes) {
  constexpr std::uint64_t factor = 0xc6a4a7935bd1e995;
  constexpr std::uint64_t seed = 0xadc83b19;
  const auto word_at = [&](std::size_t at, std::size_t size) {
    std::uint64_t word = 0;
    for (auto i = size; i > 0; --i)
      word = word << 8 | static_cast<unsigned char>(bytes[at + i - 1]);
    return word;
  };
  auto hash = seed ^ bytes.size() * factor;
  std::size_t at = 0;
  for (; at + 8 <= bytes.size(); at += 8) {
    auto word = word_at(at, 8) * factor;
    word = (word ^ word >> 47) * factor;
    hash = (hash ^ word) * factor;
  }
  if (at < bytes.size())
    hash = (hash ^ word_at(at, bytes.size() - at)) * factor;
  hash = (hash ^ hash >> 47) * factor;
  return hash ^ hash >> 47;
}

// -- dense
// -------------------------------------------------------------------------------------------------------------

std::uint8_t dense_at(std::string_view bytes, std::size_t place) {
  const auto bit = place * register_bits;
  const auto at = header_bytes + bit / 8;
  const auto low = static_cast<unsigned char>(bytes[at]);
  const auto high = at + 1 < bytes.size() ? static_cast<unsigned char>(bytes[at + 1]) : 0U;
  return static_cast<std::uint8_t>((low | high << 8) >> bit % 8 & 63);
}

void set_dense(std::string& bytes, sight seen) {
  const auto bit = seen.place * register_bits;
  const auto at = header_bytes + bit / 8;
  const auto change = static_cast<unsigned>(dense_at(bytes, seen.place) ^ seen.value) << bit % 8;
  bytes[at] = static_cast<char>(bytes[at] ^ static_cast<char>(change));
  if (change > 0xff)
    bytes[at + 1] = static_cast<char>(bytes[at + 1] ^ static_cast<char>(change >> 8));
}

// A word holds eight registers: packed in its six low bytes, or one in each byte. A block is four such words.
// The words of the last block would reach beyond the string, so its registers are taken singly.
constexpr std::size_t block_registers = sizeof(kv::four_words);
constexpr std::size_t registers_in_blocks =
    std::endian::native == std::endian::little ? register_count - block_registers : 0;

void merge_dense(registers& most, std::string_view bytes) {
  const auto word_at = [](const char* packed) {
    std::uint64_t word = 0;
    std::memcpy(&word, packed, sizeof word);
    return word;
  };
  for (std::size_t place = 0; place < registers_in_blocks; place += block_registers) {
    const auto* packed = bytes.data() + header_bytes + place * register_bits / 8;
    kv::four_words words{word_at(packed), word_at(packed + 6), word_at(packed + 12), word_at(packed + 18)};
    words = (words & 0x0000000000ffffff) | (words << 8 & 0x00ffffff00000000);
    words = (words & 0x00000fff00000fff) | (words << 4 & 0x0fff00000fff0000);
    words = (words & 0x003f003f003f003f) | (words << 2 & 0x3f003f003f003f00);
    std::array<std::uint8_t, block_registers> values;
    std::memcpy(values.data(), &words, sizeof words);
    for (std::size_t i = 0; i < block_registers; ++i)
      most[place + i] = std::max(most[place + i], values[i]);
  }
  for (auto place = registers_in_blocks; place < register_count; ++place)
    most[place] = std::max(most[place], dense_at(bytes, place));
}

void assign_dense(std::string& bytes, const registers& all) {
  auto* packed = bytes.data() + header_bytes;
  const auto put_word = [&](std::uint64_t word) {
    std::memcpy(std::exchange(packed, packed + register_bits), &word, sizeof word);
  };
  for (std::size_t place = 0; place < registers_in_blocks; place += block_registers) {
    kv::four_words words;
    std::memcpy(&words, &all[place], sizeof words);
    words = (words & 0x003f003f003f003f) | (words & 0x3f003f003f003f00) >> 2;
    words = (words & 0x00000fff00000fff) | (words & 0x0fff00000fff0000) >> 4;
    words = (words & 0x0000000000ffffff) | (words & 0x00ffffff00000000) >> 8;
#pragma GCC unroll 4
    for (int i = 0; i < 4; ++i)
      put_word(words[i]);
  }
  for (auto place = registers_in_blocks; place < register_count; ++place)
    set_dense(bytes, {place, all[place]});
}

// -- sparse
// ------------------------------------------------------------------------------------------------------------

/// Registers in a row that have the same value.
struct run {
  unsigned value;
  std::size_t length;
  std::size_t bytes; ///< What it takes.
};

[[gnu::always_inline]] inline run run_at(std::string_view bytes, std::size_t at) {
  const unsigned first = static_cast<unsigned char>(bytes[at]);
  if (first >= 0x80)
    return {(first >> 2 & 31) + 1, (first & 3) + 1, 1};
  if (first < 0x40)
    return {0, first + 1, 1};
  const unsigned second = at + 1 < bytes.size() ? static_cast<unsigned char>(bytes[at + 1]) : 0;
  return {0, ((first & 63) << 8 | second) + 1, 2};
}

void append_run(std::string& out, unsigned value, std::size_t length) {
  if (length == 0)
    return;
  const auto less = length - 1;
  if (value != 0)
    out += static_cast<char>(0x80 | (value - 1) << 2 | less);
  else if (less < 64)
    out += static_cast<char>(less);
  else
    out.append({static_cast<char>(0x40 | less >> 8), static_cast<char>(less)});
}

/// Throws `refused` unless the runs have as many registers as there must be.
void merge_sparse(registers& most, std::string_view bytes) {
  std::size_t place = 0;
  for (auto at = header_bytes; at < bytes.size();) {
    const auto each = run_at(bytes, at);
    place += each.length;
    if (place > register_count)
      refuse_damaged();
    if (each.value != 0) // Two bytes may stand for all registers.
      for (auto i = place - each.length; i < place; ++i)
        most[i] = std::max(most[i], static_cast<std::uint8_t>(each.value));
    at += each.bytes;
  }
  if (place != register_count)
    refuse_damaged();
}

/// Joins runs of the same value, from `at` on. Only the next few are looked at: so Redis does it, and bytes are to be
/// equal.
void join_runs(std::string& bytes, std::size_t at) {
  for (int steps = 5; steps > 0 && at < bytes.size(); --steps) {
    const auto one = run_at(bytes, at);
    const auto next = at + one.bytes;
    const auto other = next < bytes.size() ? run_at(bytes, next) : run{};
    if (one.value != 0 && one.value == other.value && one.length + other.length <= longest_value_run) {
      std::string joined;
      append_run(joined, one.value, one.length + other.length);
      bytes.replace(at, 2, joined);
    } else {
      at = next;
    }
  }
}

/// Says whether the register was less; nothing if only a dense one can hold the value.
std::optional<bool> raise_sparse(std::string& bytes, sight seen) {
  if (seen.value > most_sparse_value)
    return std::nullopt;
  auto before = header_bytes; // The run before that of the register.
  auto at = header_bytes;
  std::size_t first = 0;
  auto found = run{};
  for (;; first += found.length, before = std::exchange(at, at + found.bytes)) {
    if (at >= bytes.size())
      refuse_damaged();
    found = run_at(bytes, at);
    if (seen.place < first + found.length)
      break;
  }
  if (found.value >= seen.value)
    return false;
  std::string changed;
  append_run(changed, found.value, seen.place - first);
  append_run(changed, seen.value, 1);
  append_run(changed, found.value, first + found.length - seen.place - 1);
  if (changed.size() > found.bytes && bytes.size() + changed.size() - found.bytes > most_sparse_bytes)
    return std::nullopt;
  bytes.replace(at, found.bytes, changed);
  join_runs(bytes, before);
  return true;
}

/// Returns how many registers have each value.
std::array<double, 64> histogram_of(const registers& all) {
  constexpr std::size_t ways = 8; // Neighbours are often equal, and would wait for each other at one counter.
  std::array<std::array<std::uint32_t, ways>, 64> counts{};
  for (std::size_t place = 0; place < register_count; place += ways)
#pragma GCC unroll 8
    for (std::size_t way = 0; way < ways; ++way)
      ++counts[all[place + way]][way];
  std::array<double, 64> sums{};
  for (std::size_t value = 0; value < sums.size(); ++value)
    sums[value] = std::accumulate(counts[value].begin(), counts[value].end(), 0U);
  return sums;
}

} // namespace

sight sight_of(std::string_view element) {
  const auto hash = hash_of(element);
  // One more than the zeros in front of the first bit that is set, of the 50 that do not choose the register.
  const auto rest = hash >> 14 | std::uint64_t{1} << 50;
  return {hash % register_count, static_cast<std::uint8_t>(std::countr_zero(rest) + 1)};
}

std::string empty() {
  std::string bytes{magic};
  bytes += '\1';
  bytes.resize(header_bytes);
  append_run(bytes, 0, register_count);
  return bytes;
}

bool is_one(std::string_view bytes) {
  if (bytes.size() < header_bytes || !bytes.starts_with(magic))
    return false;
  return bytes[encoding_at] == 0 ? bytes.size() == dense_bytes : bytes[encoding_at] == 1;
}

bool is_dense(std::string_view bytes) {
  return bytes[encoding_at] == 0;
}

bool raise(std::string& bytes, sight seen) {
  if (!is_dense(bytes)) {
    if (const auto raised = raise_sparse(bytes, seen))
      return *raised;
    make_dense(bytes);
  }
  if (dense_at(bytes, seen.place) >= seen.value)
    return false;
  set_dense(bytes, seen);
  return true;
}

bool may_raise(std::string_view bytes, sight seen) {
  return !is_dense(bytes) || dense_at(bytes, seen.place) < seen.value;
}

void raise_all(std::string& bytes, const registers& most, kv::instruction_set instructions) {
  if (!is_dense(bytes)) { // The runs depend on the order of the changes.
    registers old{};
    merge_into(old, bytes);
    for (std::size_t place = 0; place < register_count && !is_dense(bytes); ++place)
      if (most[place] > old[place])
        raise(bytes, {place, most[place]});
  }
  if (is_dense(bytes))
    kv::run_with(instructions, [&] { assign_dense(bytes, most); });
}

void make_dense(std::string& bytes) {
  if (is_dense(bytes))
    return;
  registers all{};
  merge_into(all, bytes);
  bytes[encoding_at] = 0;
  bytes.resize(dense_bytes);
  assign_dense(bytes, all);
}

void merge_into(registers& most, std::string_view bytes, kv::instruction_set instructions) {
  if (is_dense(bytes))
    return kv::run_with(instructions, [&] { merge_dense(most, bytes); });
  merge_sparse(most, bytes);
}

std::string runs_of(std::string_view bytes) {
  std::string text;
  for (auto at = header_bytes; at < bytes.size();) {
    const auto each = run_at(bytes, at);
    at += each.bytes;
    if (!text.empty())
      text += ' ';
    if (each.value != 0)
      text.append("v:").append(std::to_string(each.value)).append(",").append(std::to_string(each.length));
    else
      text.append(each.bytes == 1 ? "z:" : "Z:").append(std::to_string(each.length));
  }
  return text;
}

std::optional<std::uint64_t> stored_count(std::string_view bytes) {
  std::uint64_t count = 0;
  for (auto i = header_bytes; i > count_at; --i)
    count = count << 8 | static_cast<unsigned char>(bytes[i - 1]);
  return count >> 63 == 0 ? std::optional{count} : std::nullopt;
}

std::string stored_form(std::uint64_t count) {
  std::string bytes;
  for (auto i = count_at; i < header_bytes; ++i, count >>= 8)
    bytes += static_cast<char>(count & 0xff);
  return bytes;
}

void forget_count(std::string& bytes) {
  bytes[header_bytes - 1] = static_cast<char>(bytes[header_bytes - 1] | '\x80');
}

/// The improved estimator of Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", 2017: algorithm 6,
/// with sigma and tau from the same paper.
///
/// It is the same on every machine: only sums, products, quotients and square roots, which are exact to the last bit.
/// Wherever a product is added to something, one factor is a power of two, so it makes no difference whether a compiler
/// joins the two operations and rounds once.
std::uint64_t estimate(const registers& all) {
  constexpr double count = register_count;
  constexpr std::size_t most = 50; // Bits of the hash that do not choose the register.
  const auto with_value = histogram_of(all);

  const auto sigma = [](double x) {
    double factor = 1;
    double sum = x;
    for (double last = -1; sum != last; factor += factor) {
      last = sum;
      x *= x;
      sum += x * factor;
    }
    return sum;
  };
  const auto tau = [](double x) {
    double factor = 1;
    double sum = 1 - x;
    for (double last = -1; sum != last;) {
      last = sum;
      x = std::sqrt(x);
      factor *= 0.5;
      const double square = (1 - x) * (1 - x);
      sum -= square * factor;
    }
    return sum / 3;
  };

  if (with_value[0] == count) // Where sigma is infinite.
    return 0;
  const double share = (count - with_value[most + 1]) / count;
  double sum = share == 0 || share == 1 ? 0 : count * tau(share);
  for (auto value = most; value > 0; --value)
    sum = (sum + with_value[value]) * 0.5;
  sum += count * sigma(with_value[0] / count);
  constexpr double half_of_inverse_log_2 = 0.721347520444481703680;
  const double found = half_of_inverse_log_2 * count * count / sum;
  // Registers that no elements give, only somebody's SET, can ask for more than there are numbers.
  return found < 0x1p63 ? static_cast<std::uint64_t>(std::llround(found)) : std::uint64_t{1} << 63;
}

} // namespace troupe::commands::hyperloglog
