// The settings of `troupe backup` and `troupe restore`.
#include "app/cli/options/security_tables.hpp"
#include "app/cli/options/settings.hpp"
#include "app/cli/options/value_kinds.hpp"

namespace troupe {

namespace {

using namespace std::chrono_literals;

/// What both verbs have. `Settings` are the verb's.
template <class Settings>
std::vector<setting> common_table(const std::string& about_file, const std::string& about_time) {
  const std::string section = "Settings";
  std::vector<setting> table;
  table.push_back(node_addresses(
      section, [](program_options& options) -> endpoint_list& { return std::get<Settings>(options).at; }));
  auto file =
      a_file(named("file", section, about_file + " FILE may also stand without its flag."), "/backup/monday.rdb",
             [](program_options& options, std::string_view path) { std::get<Settings>(options).file = path; });
  file.required = file.is_operand = true;
  table.push_back(std::move(file));
  table.push_back(
      a_duration(named("timeout", section, about_time), 30s, 1ms, 3600s,
                 [](program_options& options) -> duration& { return std::get<Settings>(options).timeout; }));
  return table;
}

} // namespace

std::vector<setting> backup_table() {
  auto table = common_table<backup_settings>(
      "Where to write it. Nothing may be there yet; only you may read it. - stands for stdout.",
      "How long to go on trying while there is no leader, or no answer.");
  add_server_access(table);
  return table;
}

std::vector<setting> restore_table() {
  auto table =
      common_table<restore_settings>("What to read: a file of `troupe backup`, or the dump.rdb of Redis or Valkey.",
                                     "How long to go on trying while there is no leader, or no answer.");
  table.push_back(
      a_toggle(named("replace", "Settings",
                     "Write also if there are keys already: those of the same names are replaced, and "
                     "others stay. So are users of the same names."),
               [](program_options& options) -> bool& { return std::get<restore_settings>(options).replace; }));
  table.push_back(
      a_toggle(named("keys-only", "Settings", "Leave out the users and functions that the backup has."),
               [](program_options& options) -> bool& { return std::get<restore_settings>(options).keys_only; }));
  table.front().required = false; // See `choose_target`.
  const std::string section = "A new cluster, instead of --at";
  table.push_back(a_directory(
      named("data", section, "The data directory of a member: empty, or not there yet. Give the flag once for each."),
      [](program_options& options, std::string_view path) {
        std::get<restore_settings>(options).data_directories.emplace_back(path);
      }));
  table.back().is_repeatable = true;
  table.push_back(
      a_count(named("id", section, "The first member's id. The others count up from it."), 1, 1, ~std::uint64_t{0},
              [](program_options& options) -> std::uint64_t& { return std::get<restore_settings>(options).id; }));
  table.push_back(
      a_plain_name(named("cluster", section, "The cluster's name."), [](program_options& options) -> std::string& {
        return std::get<restore_settings>(options).cluster;
      }));
  table.back().fallback = "troupe";
  add_server_access(table);
  return table;
}

} // namespace troupe
