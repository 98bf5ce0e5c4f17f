// The `troupe` program: from a command line to one of its verbs.
#include "app/cli/backup/backup_command.hpp"
#include "app/cli/bench/bench_command.hpp"
#include "app/cli/cert/cert_command.hpp"
#include "app/cli/demo_command.hpp"
#include "app/cli/import/import_command.hpp"
#include "app/cli/log_command.hpp"
#include "app/cli/members/member_command.hpp"
#include "app/cli/members/shard_command.hpp"
#include "app/cli/node/node_log.hpp"
#include "app/cli/node_command.hpp"
#include "app/cli/options/parse.hpp"
#include "app/cli/play/play_command.hpp"
#include "app/cli/recover/recover_command.hpp"
#include "app/cli/server_terms.hpp"
#include "app/cli/sim/sim_command.hpp"
#include "app/cli/standard_streams.hpp"
#include "app/cli/status_command.hpp"
#include "app/cli/stop_signals.hpp"
#include "app/cli/transfer_command.hpp"
#include "app/cli/upgrade_command.hpp"
#include "persistence/host_process.hpp"

#include <csignal>
#include <iostream>

using namespace troupe;

namespace {

/// Parses the command line, and then prints the warnings: only then is a node's log format known.
std::variant<program_options, early_end> parse_and_warn(const std::vector<std::string>& arguments) {
  std::vector<std::string> warnings;
  auto world = real_surroundings();
  world.warn = [&](const std::string& line) { warnings.push_back(line); };
  auto parsed = parse_command_line(arguments, world);
  const auto* node = std::get_if<node_settings>(std::get_if<program_options>(&parsed));
  for (const auto& each : warnings)
    write_message(node != nullptr ? node->logs_as : log_format::text, "warning", each);
  return parsed;
}

/// Returns `code`, but `if_lost` in place of a success whose output is incomplete.
int checked_exit(exit_code code, exit_code if_lost = exit_code::failed) {
  if (flush_stdout())
    return static_cast<int>(code);
  std::cerr << "troupe: the output is incomplete: stdout is closed, its disk is full, or its reader has ended"
            << (code == exit_code::ok ? ". The command has done all its other work\n" : "\n");
  return static_cast<int>(code == exit_code::ok ? if_lost : code);
}

} // namespace

int main(int argc, char** argv) {
  reserve_standard_streams();
  use_terms(server_terms());
  end_on_signals_as_init();
  // A client that hangs up must not end a node.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN); // Nor must output beyond `ulimit -f`.
  const std::vector<std::string> arguments{argv + 1, argv + argc};
  auto parsed = parse_and_warn(arguments);
  if (auto end = std::get_if<early_end>(&parsed)) {
    (end->code == exit_code::ok ? std::cout : std::cerr) << end->text << std::flush;
    return checked_exit(end->code);
  }
  const auto& options = std::get<program_options>(parsed);
  auto code = exit_code::failed;
  if (auto node = std::get_if<node_settings>(&options))
    code = run_node(*node, [&] {
      auto again = real_surroundings();
      again.warn = [](const std::string&) {}; // It was told at the start.
      return parse_command_line(arguments, again);
    });
  else if (auto demo = std::get_if<demo_settings>(&options))
    code = run_demo(*demo);
  else if (auto log = std::get_if<log_settings>(&options))
    code = run_log(*log);
  else if (auto recover = std::get_if<recover_settings>(&options))
    code = run_recover(*recover);
  else if (auto sim = std::get_if<sim_settings>(&options))
    code = run_sim(*sim);
  else if (auto play = std::get_if<play_settings>(&options))
    code = run_play(*play);
  else if (auto bench = std::get_if<bench_settings>(&options))
    code = run_bench(*bench);
  else if (auto backup = std::get_if<backup_settings>(&options))
    code = run_backup(*backup);
  else if (auto restore = std::get_if<restore_settings>(&options))
    code = restore->data_directories.empty() ? run_restore(*restore) : restore_new_cluster(*restore);
  else if (auto transfer = std::get_if<transfer_settings>(&options))
    code = run_transfer(*transfer);
  else if (auto cert = std::get_if<cert_settings>(&options))
    code = run_cert(*cert);
  else if (auto member = std::get_if<member_settings>(&options))
    code = run_member(*member);
  else if (auto shard = std::get_if<shard_settings>(&options))
    code = run_shard(*shard);
  else if (auto upgrade = std::get_if<upgrade_settings>(&options))
    code = run_upgrade(*upgrade);
  else if (auto import = std::get_if<import_settings>(&options))
    code = run_import(*import);
  else
    code = run_status(std::get<status_settings>(options));
  if (std::holds_alternative<node_settings>(options)) // Its stdout is a log, and no result.
    return static_cast<int>(code);
  // After a change of members, `failed` would mean that they are as before.
  const auto* member = std::get_if<member_settings>(&options);
  return checked_exit(code, member != nullptr && member->action != "list" ? exit_code::unknown : exit_code::failed);
}
