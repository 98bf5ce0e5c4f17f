// Settings from a TOML file.
#include "app/cli/options/plain_text.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/options/sources.hpp"
#include "app/cli/options/unknown_name.hpp"

#include <toml++/toml.h>

#include <algorithm>

namespace troupe {

namespace {

std::optional<std::string> written(const toml::node& value) {
  if (auto text = value.value_exact<std::string>())
    return text;
  if (auto count = value.value_exact<std::int64_t>())
    return std::to_string(*count);
  if (auto toggle = value.value_exact<bool>())
    return *toggle ? "true" : "false";
  return std::nullopt;
}

} // namespace

collected_file collect_file(verb which, const std::string& path, const surroundings& world) {
  collected_file result;
  const auto file = "file " + in_plain(path);
  const auto contents = as_plain_text(world.read_file(path));
  if (contents.wrong) {
    result.wrong.push_back(file + " cannot be read: " + *contents.wrong);
    return result;
  }
  const auto known = settings_of(which);
  try {
    const auto table = toml::parse(std::string_view{contents.text}, std::string_view{path});
    for (const auto& [key, value] : table) {
      const auto name = std::string{key.str()};
      const auto line = file + ", line " + std::to_string(value.source().begin.line) + ": ";
      const auto found = std::ranges::find(known, name, &setting::name);
      if (found == known.end())
        result.wrong.push_back(line + "'" + in_plain(name) + "' is no setting of troupe " + std::string{name_of(which)}
                               + instead_of(name, which, [](const setting& each) { return each.name; }, {}));
      else if (found->is_secret && !value.is_string())
        result.wrong.push_back(line + "'" + name
                               + "' has no quotes, so TOML does not take it to the letter; put the password in quotes");
      else if (auto text = written(value))
        result.values.emplace(name, std::move(*text));
      else
        result.wrong.push_back(line + "'" + name + "' is neither a string, an integer nor a boolean");
    }
  } catch (const toml::parse_error& error) {
    const auto why = std::string{error.description()};
    const bool is_encoding = why.find("utf-8") != why.npos;
    result.wrong.push_back(file + ", line " + std::to_string(error.source().begin.line) + ": not TOML: " + why
                           + (is_encoding ? "; save the file as UTF-8"
                                          : "; accepted: lines such as heartbeat = \"100ms\""));
  }
  return result;
}

} // namespace troupe
