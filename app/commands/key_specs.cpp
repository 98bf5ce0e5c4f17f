#include "app/commands/key_specs.hpp"

#include "app/protocol/integer.hpp"

namespace troupe::commands {

namespace {

/// Returns the position behind the keyword, or 0. Of several STOREs the last counts, as in the handlers.
std::size_t position_after_keyword(const key_spec& spec, command_words arguments) {
  const bool takes_the_rest = spec.last < 0;
  const auto keyword = lower_case(spec.keyword);
  std::size_t found = 0;
  for (auto i = static_cast<std::size_t>(takes_the_rest ? 1 : spec.first);
       i + 1 < arguments.size() && !(takes_the_rest && found > 0); i += 1 + values_of_option(arguments[i]))
    if (is_word(arguments[i], keyword))
      found = i + 1;
  return found;
}

} // namespace

std::optional<std::vector<found_key>> find_keys(std::span<const key_spec> specs, command_words arguments) {
  std::vector<found_key> found;
  const auto size = static_cast<std::int64_t>(arguments.size());
  for (const auto& spec : specs) {
    auto first = spec.keyword.empty() ? spec.first : static_cast<std::int64_t>(position_after_keyword(spec, arguments));
    if (first == 0)
      continue;
    auto last = spec.last >= 0 ? first + spec.last : size + spec.last;
    if (spec.is_counted) {
      const auto count = first < size ? strict_integer(arguments[static_cast<std::size_t>(first)]) : std::nullopt;
      if (!count || *count < 0 || *count > (size - first - 1) / spec.step)
        return std::nullopt;
      last = first + *count * spec.step;
      ++first;
    }
    if (spec.limit > 1)
      last = first + (last - first + 1) / spec.limit - 1;
    if (last >= size)
      return std::nullopt;
    const auto flags = spec.flags_for != nullptr ? spec.flags_for(arguments) : spec.flags;
    for (; first <= last; first += spec.step)
      found.push_back({arguments[static_cast<std::size_t>(first)], flags});
  }
  return found;
}

key_positions fixed_positions(std::span<const key_spec> specs) {
  key_positions all;
  for (const auto& spec : specs) {
    if (spec.is_counted || !spec.keyword.empty())
      break;
    all = {all.first != 0 ? all.first : spec.first, spec.last < 0 ? spec.last : spec.first + spec.last, spec.step};
  }
  return all;
}

std::size_t values_of_option(std::string_view option) {
  for (const auto* each : {"by", "get", "store", "storedist", "count", "block"})
    if (is_word(option, each))
      return 1;
  return is_word(option, "limit") || is_word(option, "group") ? 2 : 0;
}

} // namespace troupe::commands
