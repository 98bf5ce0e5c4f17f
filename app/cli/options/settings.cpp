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

program_options blank_options(verb which) {
  return entry_of(which).blank;
}

} // namespace troupe
