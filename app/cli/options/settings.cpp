#include "app/cli/options/settings.hpp"

#include <cctype>
#include <map>
#include <utility>

namespace troupe {

namespace {

struct verb_entry {
  std::string_view name;
  program_options blank;
  std::vector<setting> settings;
};

const verb_entry& entry_of(verb which) {
  static const std::map<verb, verb_entry> entries{
      {verb::node, {"node", node_settings{}, node_table()}},
      {verb::demo, {"demo", demo_settings{}, demo_table()}},
      {verb::status, {"status", status_settings{}, status_table()}},
      {verb::log, {"log", log_settings{}, log_table()}},
      {verb::sim, {"sim", sim_settings{}, sim_table()}},
      {verb::play, {"play", play_settings{}, play_table()}},
      {verb::bench, {"bench", bench_settings{}, bench_table()}},
      {verb::backup, {"backup", backup_settings{}, backup_table()}},
      {verb::restore, {"restore", restore_settings{}, restore_table()}},
      {verb::transfer, {"transfer", transfer_settings{}, transfer_table()}},
      {verb::recover, {"recover", recover_settings{}, recover_table()}},
      {verb::cert, {"cert", cert_settings{}, cert_table()}},
      {verb::member, {"member", member_settings{}, member_table()}},
      {verb::upgrade, {"upgrade", upgrade_settings{}, upgrade_table()}},
      {verb::import, {"import", import_settings{}, import_table()}},
      {verb::shard, {"shard", shard_settings{}, shard_table()}},
  };
  return entries.at(which);
}

} // namespace

std::string_view name_of(verb which) {
  return entry_of(which).name;
}

std::string setting::variable() const {
  std::string result = "TROUPE_";
  for (char c : name)
    result += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return result;
}

std::span<const setting> settings_of(verb which) {
  return entry_of(which).settings;
}

std::span<const setting> accepted_settings(verb which) {
  static const auto tables = [] {
    std::map<verb, std::vector<setting>> all;
    for (const auto each : all_verbs) {
      const auto current = settings_of(each);
      auto& table = all[each];
      table.assign(current.begin(), current.end());
      for (auto copy : current)
        if (!copy.former_name.empty()) {
          copy.name = std::exchange(copy.former_name, {});
          table.push_back(std::move(copy));
        }
    }
    return all;
  }();
  return tables.at(which);
}

const setting* former_setting(verb which, const setting& renamed) {
  for (const auto& each : accepted_settings(which))
    if (each.name == renamed.former_name)
      return &each;
  return nullptr;
}

program_options blank_options(verb which) {
  return entry_of(which).blank;
}

} // namespace troupe
