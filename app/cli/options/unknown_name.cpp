#include "app/cli/options/unknown_name.hpp"

#include "app/cli/options/nearest.hpp"

namespace troupe {

std::string instead_of(std::string_view typed, verb which, const spelling& spell,
                       const std::vector<std::string>& others) {
  auto known = others;
  for (const auto& each : settings_of(which))
    known.push_back(spell(each));
  const auto near = nearest(typed, known);
  const bool is_part = near && near->is_close && near->name.starts_with(typed); // `--client` for `--clients`
  for (const auto other : all_verbs)
    for (const auto& each : accepted_settings(other))
      if (spell(each) == typed && !is_part)
        return "; it is a setting of troupe " + std::string{name_of(other)};
  return near && near->is_close ? "; did you mean " + near->name + "?" : "";
}

} // namespace troupe
