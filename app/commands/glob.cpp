#include "app/commands/glob.hpp"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <utility>

namespace troupe::commands {

namespace {

/// Redis gives up at the next star, unless that one ends the pattern.
constexpr std::size_t most_stars = 1000;

constexpr std::size_t byte_values = 256;

std::size_t value_of_byte(char byte) {
  return static_cast<unsigned char>(byte);
}

/// Reads the class that begins behind a `[`, and removes it from `rest`. One that is never closed takes all of it.
std::bitset<byte_values> take_class(std::string_view& rest) {
  const bool is_inverted = rest.starts_with('^');
  rest.remove_prefix(is_inverted ? 1 : 0);
  std::bitset<byte_values> bytes;
  while (!rest.empty() && rest.front() != ']') {
    if (rest.front() == '\\' && rest.size() > 1) {
      bytes.set(value_of_byte(rest[1]));
      rest.remove_prefix(2);
    } else if (rest.size() > 2 && rest[1] == '-') {
      // Redis takes bytes from 128 on for negative numbers here.
      const auto [low, high] = std::minmax({static_cast<signed char>(rest[0]), static_cast<signed char>(rest[2])});
      const auto range = ~std::bitset<byte_values>{} >> (byte_values - 1 - static_cast<std::size_t>(high - low));
      const auto first = value_of_byte(static_cast<char>(low));
      bytes |= range << first | range >> (byte_values - first);
      rest.remove_prefix(3);
    } else {
      bytes.set(value_of_byte(rest.front()));
      rest.remove_prefix(1);
    }
  }
  rest.remove_prefix(rest.empty() ? 0 : 1);
  return is_inverted ? ~bytes : bytes;
}

} // namespace

void glob::segment::add(const byte_set& bytes) {
  if (sets_.empty() || sets_.back() != bytes)
    sets_.push_back(bytes);
  wildcards_.push_back({static_cast<std::uint32_t>(size()), static_cast<std::uint32_t>(sets_.size() - 1)});
  literal_ += '\0';
}

bool glob::segment::begins(std::string_view text) const {
  const std::string_view literal{literal_};
  std::size_t from = 0;
  for (const auto [place, set] : wildcards_) {
    if (text.substr(from, place - from) != literal.substr(from, place - from)
        || !sets_[set][value_of_byte(text[place])])
      return false;
    from = place + 1;
  }
  return text.substr(from).starts_with(literal.substr(from));
}

void glob::segment::build_table() const {
  allowed_at_.resize(byte_values * words());
  const auto allow = [&](std::size_t byte, std::size_t place, bool is_allowed) {
    allowed_at_[byte * words() + place / 64] |= static_cast<std::uint64_t>(is_allowed) << place % 64;
  };
  auto next = wildcards_.begin();
  for (std::size_t place = 0; place < size(); ++place) {
    if (next == wildcards_.end() || next->place != place) {
      allow(value_of_byte(literal_[place]), place, true);
      continue;
    }
    for (std::size_t byte = 0; byte < byte_values; ++byte)
      allow(byte, place, sets_[next->set][byte]);
    ++next;
  }
}

/// Shift-and (Baeza-Yates and Gonnet): bit `i` of the state is set if the last bytes match the first `i + 1` places.
std::size_t glob::segment::find_in(std::string_view text) const {
  if (text.size() < size())
    return std::string_view::npos;
  if (wildcards_.empty()) { // Unlike `string_view::find`, `memmem` takes linear time.
    const auto* found = static_cast<const char*>(::memmem(text.data(), text.size(), literal_.data(), literal_.size()));
    return found != nullptr ? static_cast<std::size_t>(found - text.data()) : std::string_view::npos;
  }
  if (allowed_at_.empty())
    build_table();
  const auto words = this->words();
  std::vector<std::uint64_t> state(words);
  const auto last_place = std::uint64_t{1} << (size() - 1) % 64;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const auto* allowed = &allowed_at_[value_of_byte(text[at]) * words];
    std::uint64_t carry = 1;
    for (auto& word : state) {
      const auto shifted = word << 1 | carry;
      carry = word >> 63;
      word = shifted & *allowed++;
    }
    if ((state.back() & last_place) != 0)
      return at + 1 - size();
  }
  return std::string_view::npos;
}

// Two stars do not match an empty text in Redis.
glob::glob(std::string_view pattern) : segments_(1), matches_empty_{pattern.empty() || pattern == "*"} {
  while (!pattern.empty() && !has_too_many_stars_) {
    const auto next = pattern.front();
    pattern.remove_prefix(1);
    if (next == '*') {
      if (segments_.size() == 1 || segments_.back().size() > 0)
        segments_.emplace_back();
      continue;
    }
    has_too_many_stars_ = segments_.size() > most_stars + 1;
    if (next == '?') {
      segments_.back().add(~byte_set{});
    } else if (next == '[') {
      segments_.back().add(take_class(pattern));
    } else if (next == '\\' && !pattern.empty()) {
      segments_.back().add(pattern.front());
      pattern.remove_prefix(1);
    } else {
      segments_.back().add(next);
    }
  }
  for (std::size_t i = 1; i + 1 < segments_.size(); ++i)
    work_per_byte_ = std::max(work_per_byte_, segments_[i].wildcards() > 0 ? 2 * segments_[i].words() : 1);
}

std::optional<glob> glob::within_limits(std::string_view pattern) {
  const auto is_wildcard = [](char byte) { return byte == '?' || byte == '['; };
  if (std::cmp_greater(std::ranges::count_if(pattern, is_wildcard), most_wildcards))
    return std::nullopt;
  glob made{pattern};
  return made.work_per_byte_ <= 2 * most_wildcards / 64 ? std::optional{std::move(made)} : std::nullopt;
}

// The first match of each segment leaves the most text for the others, so nothing is tried twice.
bool glob::matches(std::string_view text) const {
  if (text.empty())
    return matches_empty_;
  const auto& first = segments_.front();
  const auto& last = segments_.back();
  if (segments_.size() == 1)
    return text.size() == first.size() && first.begins(text);
  if (has_too_many_stars_ || text.size() < first.size() + last.size() || !first.begins(text)
      || !last.begins(text.substr(text.size() - last.size())))
    return false;
  text = text.substr(first.size(), text.size() - first.size() - last.size());
  for (auto each = segments_.begin() + 1; each + 1 != segments_.end(); ++each) {
    const auto at = each->find_in(text);
    if (at == std::string_view::npos)
      return false;
    text.remove_prefix(at + each->size());
  }
  return true;
}

std::size_t glob::work_for(std::size_t text_bytes) const {
  const auto& first = segments_.front();
  const auto& last = segments_.back();
  const auto at_ends = (first.size() + last.size()) / 8 + 4 * (first.wildcards() + last.wildcards());
  return std::min(4 * text_bytes, at_ends + 16 * (segments_.size() - std::min<std::size_t>(segments_.size(), 2)))
      + work_per_byte_ * text_bytes;
}

} // namespace troupe::commands
