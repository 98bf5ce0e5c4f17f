#include "app/cli/options/sources.hpp"

#include "actors/tls/pem.hpp"
#include "app/cli/options/as_meant.hpp"
#include "app/cli/options/nearest.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/options/unknown_name.hpp"

#include <pwd.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <iostream>

namespace troupe {

namespace {

constexpr std::string_view prefix = "TROUPE_";
constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";

std::vector<std::string> names_in_environment() {
  std::vector<std::string> names;
  for (auto each = ::environ; each != nullptr && *each != nullptr; ++each) {
    const std::string_view line{*each};
    names.emplace_back(line.substr(0, line.find('=')));
  }
  return names;
}

path_state look_at_real(const std::string& path) {
  std::error_code fault;
  const auto there = std::filesystem::status(path, fault);
  if (!std::filesystem::exists(there))
    return path_state::absent;
  if (!std::filesystem::is_directory(there))
    return path_state::in_use;
  for (std::filesystem::directory_iterator each{path, fault}, end; !fault && each != end; each.increment(fault))
    if (each->path().filename() != "lost+found")
      return path_state::in_use;
  return path_state::empty;
}

bool is_same_real_file(const std::string& first, const std::string& second) {
  std::error_code fault;
  const auto whole = [&](const std::string& path) {
    return (std::filesystem::absolute(path, fault) / "").lexically_normal();
  };
  return std::filesystem::exists(first, fault) ? std::filesystem::equivalent(first, second, fault)
                                               : whole(first) == whole(second);
}

std::optional<std::string> real_home_of(const std::string& user) {
  if (const auto* own = std::getenv("HOME"); user.empty() && own != nullptr && *own != '\0')
    return own;
  const auto* entry = user.empty() ? ::getpwuid(::getuid()) : ::getpwnam(user.c_str());
  return entry != nullptr && entry->pw_dir != nullptr ? std::optional<std::string>{entry->pw_dir} : std::nullopt;
}

std::string real_host_name() {
  utsname names{};
  return ::uname(&names) == 0 ? names.nodename : "";
}

/// Root may give a secret to a service through a group, as the package does with `node.toml`.
std::optional<std::string> real_remedy_if_exposed(const std::string& path) {
  struct stat found {};
  if (::stat(path.c_str(), &found) != 0 || !S_ISREG(found.st_mode))
    return std::nullopt;
  const bool is_exposed = (found.st_mode & (found.st_uid == 0 ? S_IROTH : S_IROTH | S_IRGRP)) != 0;
  return is_exposed ? std::optional{tls::command_to_hide(path)} : std::nullopt;
}

/// Orchestrators tell every process where the services are; one may be called troupe, or troupe-client. Then there is
/// TROUPE_CLIENT_SERVICE_HOST, TROUPE_CLIENT_PORT_7001_TCP, and TROUPE_CLIENT_PORT=tcp://10.0.0.1:7001.
bool is_of_an_orchestrator(const std::string& name, const surroundings& world) {
  const auto port = name.find("_PORT_");
  const auto is_url = [&] { return world.variable(name).value_or("").find("://") != std::string::npos; };
  return name.find("_SERVICE_HOST") != name.npos || name.find("_SERVICE_PORT") != name.npos
      || (name.ends_with("_PORT") && is_url())
      || (port != name.npos && port + 6 < name.size() && std::isdigit(static_cast<unsigned char>(name[port + 6])) != 0);
}

bool is_known_to_any_verb(std::string_view name) {
  for (const auto which : all_verbs) {
    const auto known = settings_of(which);
    if (!takes_only_flags(which)
        && std::any_of(known.begin(), known.end(), [&](const setting& each) { return each.variable() == name; }))
      return true;
  }
  return name == "TROUPE_CONFIG";
}

/// Names are compared without what all of them begin with, or any two would be near.
/// Those of `bench`, `cert` and `member` are everyday words (TROUPE_KEYS, TROUPE_RATE): what is near to them is no slip elsewhere.
void judge_unknown(verb asked, std::string_view name, collected_variables& into) {
  std::vector<std::string> known{"CONFIG"};
  for (const auto which : all_verbs)
    if ((which != verb::bench && which != verb::cert && which != verb::member && !takes_only_flags(which))
        || asked == which)
      for (const auto& each : settings_of(which))
        known.push_back(each.variable().substr(prefix.size()));
  const auto near = nearest(name.substr(prefix.size()), known);
  const auto words = "environment variable " + std::string{name} + " is no setting of troupe";
  const auto meant = std::string{prefix} + near->name;
  if (near->is_close)
    into.wrong.push_back(words + "; did you mean " + meant + "? Correct it or unset it");
  else
    into.doubtful.push_back(words + " and changes nothing; the nearest is " + meant);
}

} // namespace

surroundings real_surroundings() {
  return {[](const std::string& name) -> std::optional<std::string> {
            const auto* value = std::getenv(name.c_str());
            return value ? std::optional<std::string>{value} : std::nullopt;
          },
          names_in_environment,
          read_file_bytes,
          [](const std::string& line) { std::cerr << line << '\n'; },
          look_at_real,
          real_home_of,
          real_remedy_if_exposed,
          real_host_name(),
          is_same_real_file};
}

collected_variables collect_variables(verb which, const surroundings& world) {
  collected_variables result;
  if (takes_only_flags(which))
    return result;
  for (const auto& known : settings_of(which))
    if (auto value = world.variable(known.variable());
        value && !as_meant(value_kind::words, *value, world).text.empty())
      result.values.emplace(known.name, std::move(*value));
  auto names = world.variable_names();
  std::sort(names.begin(), names.end());
  for (const auto& name : names)
    if (name.starts_with(byte_order_mark) && name.substr(byte_order_mark.size()).starts_with(prefix))
      result.wrong.push_back("environment variable " + name.substr(byte_order_mark.size())
                             + " has a byte-order mark in front of its name; save the file it comes from without one");
    else if (name.starts_with(prefix) && !is_known_to_any_verb(name) && !is_of_an_orchestrator(name, world))
      judge_unknown(which, name, result);
  return result;
}

std::string resolved_value::source_words() const {
  switch (from) {
  case source::flag: return "flag " + of->flag();
  case source::environment: return "environment variable " + of->variable();
  case source::file: return "file " + file;
  case source::fallback: return "default";
  case source::default_flag: return "default flag " + of->flag();
  case source::none: break;
  }
  return "not set";
}

std::vector<resolved_value> resolve(verb which, const written_values& flags, const written_values& variables,
                                    const written_values& file, const std::string& file_path,
                                    const written_values& default_flags) {
  std::vector<resolved_value> result;
  for (const auto& known : settings_of(which)) {
    resolved_value value{&known, source::none, "", "", ""};
    auto take = [&](const written_values& from, source which_source) {
      const auto found = from.find(known.name);
      if (found == from.end())
        return false;
      value.from = which_source;
      value.text = found->second;
      return true;
    };
    if (take(flags, source::flag) || take(variables, source::environment)) {
      // Said where the user is closest.
    } else if (take(file, source::file)) {
      value.file = file_path;
    } else if (!take(default_flags, source::default_flag) && !known.fallback.empty()) {
      value.from = source::fallback;
      value.text = known.fallback;
    }
    value.written = value.text;
    result.push_back(std::move(value));
  }
  return result;
}

} // namespace troupe
