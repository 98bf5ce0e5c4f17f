// The settings of `troupe backup`, `troupe restore` and `troupe import`.
#include "app/cli/options/checks.hpp"
#include "app/cli/options/security_tables.hpp"
#include "app/cli/options/settings.hpp"
#include "app/cli/options/value_kinds.hpp"
#include "app/protocol/slots.hpp"

#include <algorithm>
#include <charconv>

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

setting restored_shards() {
  auto ranges = named("shards", "Settings",
                      "Write only the keys of these shards, as after troupe shard repair. It implies --keys-only.");
  ranges.value_name = "RANGES";
  ranges.accepted = "shards from 0 to 255, as in 0-50,77";
  ranges.take = [](program_options& options, std::string_view text) -> problem {
    auto& restore = std::get<restore_settings>(options);
    const auto* const end = text.data() + text.size();
    for (const auto* at = text.data();; ++at) {
      std::uint16_t first = 0;
      auto read = std::from_chars(at, end, first);
      auto last = first;
      if (read.ec == std::errc{} && read.ptr != end && *read.ptr == '-')
        read = std::from_chars(read.ptr + 1, end, last);
      at = read.ptr;
      if (read.ec != std::errc{} || last < first || last >= shard_count || (at != end && *at != ','))
        return "is no list of shards";
      for (; first <= last; ++first)
        restore.shards.insert(first);
      if (at == end)
        return std::nullopt;
    }
  };
  return ranges;
}

} // namespace

std::vector<setting> backup_table() {
  auto table = common_table<backup_settings>(
      "Where to write it. Nothing may be there yet; only you may read it. - stands for stdout.",
      "How long to go on trying while there is no leader, or no answer.");
  table.front().required = false; // See `validate`.
  table.push_back(
      a_count(named("keep", "Settings",
                    "FILE is a directory. Write a dated file there, and then delete the cluster's oldest ones "
                    "until so many are left."),
              std::nullopt, 1, 1'000'000,
              [](program_options& options) -> std::uint64_t& { return std::get<backup_settings>(options).keep; }));
  table.back().required = false;
  table.push_back(
      a_toggle(named("verify", "Settings", "Write no backup: restore FILE into memory, and report what it holds."),
               [](program_options& options) -> bool& { return std::get<backup_settings>(options).verifies; }));
  add_server_access(table);
  return table;
}

std::vector<std::string> validate(const backup_settings& backup, const std::vector<resolved_value>& values) {
  // A file of settings for the daily backup may also serve --verify.
  const auto keep = std::ranges::find(values, "keep", [](const resolved_value& each) { return each.of->name; });
  if (backup.verifies && keep->from == source::flag)
    return {"verify: stands beside keep; --verify reads one file, and --keep writes into a directory"};
  if (!backup.verifies && backup.at.empty())
    return {"at: not set; give --at HOST:PORT or TROUPE_AT, or --verify to check a file"};
  if (!backup.verifies && backup.keep > 0 && backup.file == "-")
    return {"keep: needs a directory, and - stands for stdout"};
  return {};
}

std::vector<setting> restore_table() {
  auto table =
      common_table<restore_settings>("What to read: a file of `troupe backup`, or the dump.rdb of Redis or Valkey.",
                                     "How long to go on trying while there is no leader, or no answer.");
  table.push_back(
      a_toggle(named("replace", "Settings",
                     "Write also if there are keys already: those of the same names are replaced, and "
                     "others stay. With --users, so are users."),
               [](program_options& options) -> bool& { return std::get<restore_settings>(options).replace; }));
  table.push_back(
      a_toggle(named("keys-only", "Settings", "Leave out the users, functions and settings that the backup has."),
               [](program_options& options) -> bool& { return std::get<restore_settings>(options).keys_only; }));
  table.push_back(
      a_toggle(named("users", "Settings",
                     "Add the backup's users that the cluster lacks, even those that were deleted on purpose."),
               [](program_options& options) -> bool& { return std::get<restore_settings>(options).users; }));
  table.push_back(
      a_toggle(named("users-only", "Settings", "Like --users, but write no keys and no functions."),
               [](program_options& options) -> bool& { return std::get<restore_settings>(options).users_only; }));
  table.push_back(restored_shards());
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

std::vector<setting> import_table() {
  const std::string section = "Settings";
  const auto toggle = [&](const std::string& name, const std::string& help, bool import_settings::*which) {
    return a_toggle(named(name, section, help),
                    [which](program_options& options) -> bool& { return std::get<import_settings>(options).*which; });
  };
  std::vector<setting> table;
  table.push_back(
      an_endpoint(named("from", section, "The address of the source: a Redis or Valkey that takes replicas."), 1,
                  [](program_options& options) -> endpoint& { return std::get<import_settings>(options).from; }));
  table.push_back(node_addresses(
      section, [](program_options& options) -> endpoint_list& { return std::get<import_settings>(options).at; }));
  table.push_back(toggle("finish",
                         "End the import once the source's writes have stopped. The cluster then takes writes.",
                         &import_settings::finishes));
  table.push_back(toggle("flush", "Begin anew: delete all keys and functions of the cluster, and copy the source's.",
                         &import_settings::flushes));
  table.push_back(toggle("abort", "End the import now, without the source. The cluster keeps what it has.",
                         &import_settings::aborts));
  table.push_back(a_duration(
      named("timeout", section, "How long to go on trying while the source or the cluster does not reply."), 60s, 1ms,
      3600s, [](program_options& options) -> duration& { return std::get<import_settings>(options).timeout; }));
  add_server_access(table);
  add_source_access(table);
  return table;
}

std::vector<std::string> validate(const import_settings& import) {
  if (import.aborts && (import.finishes || import.flushes))
    return {std::string{"abort: stands beside "} + (import.finishes ? "finish" : "flush") + "; give one of the two"};
  if (!import.aborts && import.from.host.empty())
    return {"from: not set; give --from HOST:PORT or TROUPE_FROM"};
  return {};
}

} // namespace troupe
