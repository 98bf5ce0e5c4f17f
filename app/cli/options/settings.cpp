#include "app/cli/options/settings.hpp"

#include <cctype>
#include <map>
#include <utility>

namespace troupe {

std::string_view name_of(verb which) {
  switch (which) {
  case verb::node: return "node";
  case verb::demo: return "demo";
  case verb::status: return "status";
  case verb::bench: return "bench";
  case verb::backup: return "backup";
  case verb::restore: return "restore";
  case verb::transfer: return "transfer";
  case verb::cert: return "cert";
  case verb::member: return "member";
  case verb::upgrade: return "upgrade";
  case verb::import: return "import";
  case verb::shard: return "shard";
  }
  return "";
}

std::string setting::variable() const {
  std::string result = "TROUPE_";
  for (char c : name)
    result += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return result;
}

std::span<const setting> settings_of(verb which) {
  static const auto node = node_table();
  static const auto demo = demo_table();
  static const auto status = status_table();
  static const auto bench = bench_table();
  static const auto backup = backup_table();
  static const auto restore = restore_table();
  static const auto transfer = transfer_table();
  static const auto cert = cert_table();
  static const auto member = member_table();
  static const auto upgrade = upgrade_table();
  static const auto importing = import_table();
  static const auto shard = shard_table();
  switch (which) {
  case verb::node: return node;
  case verb::demo: return demo;
  case verb::status: return status;
  case verb::bench: return bench;
  case verb::backup: return backup;
  case verb::restore: return restore;
  case verb::transfer: return transfer;
  case verb::cert: return cert;
  case verb::member: return member;
  case verb::upgrade: return upgrade;
  case verb::import: return importing;
  case verb::shard: return shard;
  }
  return {};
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
  switch (which) {
  case verb::node: return node_settings{};
  case verb::demo: return demo_settings{};
  case verb::status: return status_settings{};
  case verb::bench: return bench_settings{};
  case verb::backup: return backup_settings{};
  case verb::restore: return restore_settings{};
  case verb::transfer: return transfer_settings{};
  case verb::cert: return cert_settings{};
  case verb::member: return member_settings{};
  case verb::upgrade: return upgrade_settings{};
  case verb::import: return import_settings{};
  case verb::shard: return shard_settings{};
  }
  return node_settings{};
}

} // namespace troupe
