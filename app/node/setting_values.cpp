// Parses the values of CONFIG SET, with Redis's errors.
#include "app/node/server_settings.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/words.hpp"

#include <algorithm>
#include <charconv>
#include <limits>
#include <optional>

namespace troupe::resp {

namespace {

using word_list = std::vector<std::string_view>;

read_value bad_value(std::string_view why) {
  return {{}, std::string{why}};
}

word_list words_of(std::string_view text) {
  auto all = word_list{};
  while (!text.empty()) {
    const auto end = std::min(text.find(' '), text.size());
    if (end > 0)
      all.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return all;
}

std::string joined(const std::vector<std::string>& all) {
  auto text = std::string{};
  for (const auto& each : all)
    text.append(text.empty() ? "" : " ").append(each);
  return text;
}

/// Parses a size in bytes, with Redis's units: `1k` is 1000, `1kb` is 1024. Saturates on overflow.
std::optional<std::uint64_t> size_of(std::string_view text) {
  const auto digits = std::min(text.find_first_not_of("0123456789"), text.size());
  if (digits == 0)
    return std::nullopt;
  static constexpr std::pair<std::string_view, std::uint64_t> units[] = {
      {"", 1},          {"b", 1},        {"k", 1000},          {"kb", 1 << 10},
      {"m", 1'000'000}, {"mb", 1 << 20}, {"g", 1'000'000'000}, {"gb", 1 << 30},
  };
  const auto* unit = std::find_if(std::begin(units), std::end(units),
                                  [&](const auto& each) { return is_word(text.substr(digits), each.first); });
  if (unit == std::end(units))
    return std::nullopt;
  constexpr auto most = std::numeric_limits<std::uint64_t>::max();
  std::uint64_t count = 0;
  if (std::from_chars(text.data(), text.data() + digits, count).ec != std::errc{})
    return most;
  return count > most / unit->second ? most : count * unit->second;
}

std::string bounds_of(const parameter& of) {
  return "argument must be between " + std::to_string(of.least) + " and " + std::to_string(of.most) + " inclusive";
}

read_value read_number(const parameter& of, std::string_view given) {
  const auto number = strict_integer(given);
  if (!number)
    return bad_value("argument couldn't be parsed into an integer");
  if (*number < of.least || *number > of.most)
    return bad_value(bounds_of(of));
  // Redis clamps `hz` without an error.
  const auto taken = of.name == "hz" ? std::clamp<std::int64_t>(*number, 1, 500) : *number;
  return {std::to_string(taken), {}};
}

read_value read_size(const parameter& of, std::string_view given) {
  const auto size = size_of(given);
  if (!size)
    return bad_value("argument must be a memory value");
  if (*size < static_cast<std::uint64_t>(of.least) || *size > static_cast<std::uint64_t>(of.most))
    return bad_value(bounds_of(of));
  constexpr std::uint64_t least_backlog = 16 << 10;
  return {std::to_string(of.name == "repl-backlog-size" ? std::max(*size, least_backlog) : *size), {}};
}

read_value read_share(const parameter& of, std::string_view given) {
  if (given.ends_with('%'))
    if (const auto percent = strict_integer(given.substr(0, given.size() - 1)); percent && *percent >= 0)
      return {std::string{given}, {}};
  return size_of(given) ? read_size(of, given) : bad_value("argument must be a memory or percent value");
}

read_value read_choice(const parameter& of, std::string_view given) {
  const auto all = words_of(of.words);
  auto list = std::string{};
  for (const auto each : all) {
    if (is_word(given, each))
      return {std::string{each}, {}};
    list.append(list.empty() ? "" : ", ").append(each);
  }
  return bad_value("argument(s) must be one of the following: " + list);
}

read_value read_save_points(std::string_view given) {
  const auto all = words_of(given);
  auto taken = std::vector<std::string>{};
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto number = strict_integer(all[i]);
    if (!number || *number < (i % 2 == 0 ? 1 : 0))
      return bad_value("Invalid save parameters");
    taken.emplace_back(all[i]);
  }
  return all.size() % 2 == 0 ? read_value{joined(taken), {}} : bad_value("Invalid save parameters");
}

/// Classes that are not named keep their limits.
read_value read_buffer_limits(std::string_view given, std::string_view present) {
  const auto all = words_of(given);
  if (all.empty() || all.size() % 4 != 0)
    return bad_value("Wrong number of arguments in buffer limit configuration.");
  auto limits = std::vector<std::string>{};
  for (const auto each : words_of(present))
    limits.emplace_back(each);
  for (std::size_t i = 0; i < all.size(); i += 4) {
    const auto name = is_word(all[i], "replica") ? std::string{"slave"} : lower_case(all[i]);
    const auto at = std::find(limits.begin(), limits.end(), name);
    if (at == limits.end() || name.find_first_of("0123456789") != std::string::npos)
      return bad_value("Invalid client class specified in buffer limit configuration.");
    const auto hard = size_of(all[i + 1]);
    const auto soft = size_of(all[i + 2]);
    const auto seconds = strict_integer(all[i + 3]);
    if (!hard || !soft || !seconds || *seconds < 0)
      return bad_value("Error in hard, soft or soft_seconds setting in buffer limit configuration.");
    at[1] = std::to_string(*hard);
    at[2] = std::to_string(*soft);
    at[3] = std::to_string(*seconds);
  }
  return {joined(limits), {}};
}

read_value read_scores(std::string_view given) {
  const auto all = words_of(given);
  if (all.size() != 3)
    return bad_value("wrong number of arguments");
  auto taken = std::vector<std::string>{};
  for (const auto each : all) {
    const auto number = strict_integer(each);
    if (!number || *number < -2000 || *number > 2000)
      return bad_value("Invalid oom-score-adj-values, elements must be between -2000 and 2000.");
    taken.emplace_back(each);
  }
  return {joined(taken), {}};
}

read_value read_percentiles(std::string_view given) {
  auto taken = std::vector<std::string>{};
  for (const auto each : words_of(given)) {
    auto number = 0.0;
    const auto end = std::from_chars(each.data(), each.data() + each.size(), number);
    if (end.ec != std::errc{} || end.ptr != each.data() + each.size())
      return bad_value("Invalid latency-tracking-info-percentiles parameters");
    if (!(number >= 0 && number <= 100))
      return bad_value("latency-tracking-info-percentiles parameters should sit between [0.0,100.0]");
    taken.emplace_back(each);
  }
  return {joined(taken), {}};
}

read_value read_events(std::string_view given) {
  const auto flags = kv::event_flags_of(given);
  if (!flags)
    return bad_value("Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
  return {kv::letters_of(*flags), {}};
}

} // namespace

read_value read_parameter(const parameter& of, std::string_view given, std::string_view present) {
  switch (of.kind) {
  case value_kind::text: break;
  case value_kind::toggle:
    if (!is_word(given, "yes") && !is_word(given, "no"))
      return bad_value("argument must be 'yes' or 'no'");
    return {lower_case(given), {}};
  case value_kind::choice: return read_choice(of, given);
  case value_kind::number: return read_number(of, given);
  case value_kind::size: return read_size(of, given);
  case value_kind::share: return read_share(of, given);
  case value_kind::save_points: return read_save_points(given);
  case value_kind::buffer_limits: return read_buffer_limits(given, present);
  case value_kind::scores: return read_scores(given);
  case value_kind::percentiles: return read_percentiles(given);
  case value_kind::events: return read_events(given);
  }
  return {std::string{given}, {}};
}

} // namespace troupe::resp
