#include "app/kv/cluster_settings.hpp"

#include "app/protocol/integer.hpp"
#include "app/protocol/words.hpp"

namespace troupe::kv {

std::optional<event_flags> event_flags_of(std::string_view letters) {
  unsigned flags = 0;
  for (const auto letter : letters) {
    const auto bit = event_letters.find(letter);
    if (letter != 'A' && bit == std::string_view::npos)
      return std::nullopt;
    flags |= letter == 'A' ? unsigned{event_class::all} : 1U << bit;
  }
  return static_cast<event_flags>(flags);
}

// Like Redis 7.0, this leaves out `n` behind `A`.
std::string letters_of(event_flags flags) {
  const bool has_all = (flags & event_class::all) == event_class::all;
  std::string letters = has_all ? "A" : "";
  for (auto bit = has_all ? event_letters.find('K') : 0; bit < event_letters.size(); ++bit)
    if ((flags >> bit & 1) != 0)
      letters += event_letters[bit];
  return letters;
}

std::optional<eviction_policy> eviction_policy_of(std::string_view name) {
  for (std::size_t i = 0; i < eviction_policy_names.size(); ++i)
    if (is_word(name, eviction_policy_names.at(i)))
      return static_cast<eviction_policy>(i);
  return std::nullopt;
}

bool cluster_settings::set(std::string_view name, std::string_view value) {
  if (const auto named = name == policy_name ? eviction_policy_of(value) : std::nullopt) {
    policy = named;
    return true;
  }
  if (const auto flags = name == events_name ? event_flags_of(value) : std::nullopt) {
    events = *flags;
    return true;
  }
  const auto number = name == block_entries_name ? strict_integer(value).value_or(-1) : -1;
  if (number >= 0)
    block_entries = static_cast<std::uint64_t>(number);
  return number >= 0;
}

} // namespace troupe::kv
