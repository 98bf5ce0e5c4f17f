#include "app/cli/options/overrides.hpp"

#include "app/cli/options/as_meant.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/options/units.hpp"

#include <algorithm>

namespace troupe {

namespace {

constexpr std::size_t longest_path = 400;

const resolved_value& value_called(const std::vector<resolved_value>& values, std::string_view name) {
  return *std::ranges::find_if(values, [&](const auto& each) { return each.of->name == name; });
}

std::string meant_path(const std::string& written, const surroundings& world) {
  return as_meant(value_kind::path, written, world).text;
}

bool is_same_path(const std::string& first, const std::string& second, const surroundings& world) {
  return first == second || world.is_same_file(first, second);
}

/// Returns whether a variable means the value that counts, such as 1024MiB for 1GiB.
bool means_the_same(const resolved_value& value, const std::string& variable, const surroundings& world) {
  if (value.of->is_path)
    return is_same_path(value.text, meant_path(variable, world), world);
  const auto text = as_meant(value_kind::words, variable, world).text;
  const auto are_equal_by = [&](auto parse) { return parse(text).has_value() && parse(text) == parse(value.text); };
  return text == value.text || are_equal_by(parse_size) || are_equal_by(parse_long_duration)
      || are_equal_by(parse_count);
}

} // namespace

std::vector<std::string> overridden_variables(const node_settings& node, const std::vector<resolved_value>& values,
                                              const std::string& config, const surroundings& world) {
  std::vector<std::string> warnings;
  const auto warn = [&](const std::string& flag, const std::string& variable) {
    warnings.push_back(flag + " overrides environment variable " + variable
                       + ", which has another value; remove one of the two");
  };
  const auto variables = collect_variables(verb::node, world).values;
  for (const auto& each : values) {
    const auto found = variables.find(each.of->name);
    if (each.from == source::flag && found != variables.end() && !means_the_same(each, found->second, world))
      warn(each.source_words(), each.of->variable());
  }
  // These two settings give the same password.
  const auto& file = value_called(values, "password-file");
  const auto& password = value_called(values, "requirepass");
  if (file.from == source::flag && password.from == source::environment && password.text != node.client_password)
    warn(file.source_words(), password.of->variable());

  const auto other_config = meant_path(world.variable("TROUPE_CONFIG").value_or(""), world);
  if (!config.empty() && !other_config.empty() && !is_same_path(meant_path(config, world), other_config, world))
    warn("flag --config", "TROUPE_CONFIG");
  return warnings;
}

problem abandoned_data(const written_values& default_flags, const std::vector<resolved_value>& values,
                       const surroundings& world) {
  const auto flag = default_flags.find("data");
  if (flag == default_flags.end())
    return std::nullopt;
  const auto& data = value_called(values, "data");
  const auto usual = meant_path(flag->second, world);
  if (world.look_at(usual + "/identity") == path_state::absent || is_same_path(usual, data.text, world))
    return std::nullopt;
  const auto from = in_plain(usual, longest_path);
  const auto to = in_plain(data.text, longest_path);
  return "data: " + data.source_words() + " names " + to + ", but the default directory " + from
      + " holds a node. To keep that node, remove the setting, or move all files from " + from + " into an empty " + to
      + ". To do without it, move them elsewhere";
}

} // namespace troupe
