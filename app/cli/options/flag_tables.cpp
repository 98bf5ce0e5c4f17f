// The settings of the verbs that take only flags: `troupe log`, `troupe recover` and `troupe sim`.
#include "app/cli/options/checks.hpp"
#include "app/cli/options/program_options.hpp"
#include "app/cli/options/settings.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/options/sources.hpp"
#include "app/cli/options/value_kinds.hpp"

#include <CLI/TypeTools.hpp>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace troupe {

namespace {

bool has_flag(const std::vector<resolved_value>& values, std::string_view name) {
  return std::ranges::any_of(values,
                             [&](const auto& each) { return each.of->name == name && each.from == source::flag; });
}

/// Lets a flag be given again. A list gets each value, and elsewhere the last one counts.
setting repeatable(setting base) {
  base.is_repeatable = true;
  return base;
}

/// Stores any text in a string, or adds it to a list. The verb itself judges it, also an empty one.
template <class Settings, class Field>
setting any_text(setting base, const std::string& value_name, Field Settings::*field) {
  base.value_name = value_name;
  base.is_path = value_name == "FILE" || value_name == "DIR";
  base.accepted = base.is_path ? "a path" : "what the help names";
  base.take = [field](program_options& options, std::string_view text) -> problem {
    auto& target = std::get<Settings>(options).*field;
    if constexpr (requires { target.emplace_back(); })
      target.emplace_back(text);
    else
      target = text;
    return std::nullopt;
  };
  return base;
}

/// A number or a toggle of `sim`, from 0 to `most`. CLI11 converts it: `0x2a` is a seed, and `--quiet=no` is off.
template <class T>
setting sim_value(setting base, std::string value_name, std::string fallback, std::string accepted, T most,
                  T sim_settings::*field) {
  base.value_name = std::move(value_name);
  base.fallback = std::move(fallback);
  base.accepted = std::move(accepted);
  base.take = [most, field](program_options& options, std::string_view text) -> problem {
    // Some releases of CLI11 count a negative integer down from the largest one.
    if (!std::is_same_v<T, bool> && std::strtod(std::string{text}.c_str(), nullptr) < 0)
      return "is out of range";
    T value{};
    if (!text.empty() && !CLI::detail::lexical_cast(std::string{text}, value))
      return "is not understood";
    if (!(value >= T{} && value <= most))
      return "is out of range";
    std::get<sim_settings>(options).*field = value;
    return std::nullopt;
  };
  return base;
}

setting sim_toggle(setting base, bool sim_settings::*field) {
  base.form = setting::shape::toggle;
  return repeatable(sim_value(std::move(base), "", "false", "true or false", true, field));
}

setting sim_hours(setting base) {
  base.value_name = "H";
  base.fallback = "60s";
  base.accepted = "hours (0.5) or a span (30s, 5m, 2h)";
  base.take = [](program_options& options, std::string_view text) -> problem {
    const std::string whole{text};
    char* end = nullptr;
    const auto value = std::strtod(whole.c_str(), &end);
    const std::string_view unit{end};
    const double each = unit.empty() || unit == "h" ? 3'600'000 : unit == "m" ? 60'000 : unit == "s" ? 1000 : 0;
    if (!(value * each > 0) || value * each > 1e12)
      return "is no virtual time";
    std::get<sim_settings>(options).milliseconds = static_cast<std::uint64_t>(value * each);
    return std::nullopt;
  };
  return base;
}

void add_what_to_play(std::vector<setting>& table) {
  const auto about = [](const char* name, const char* help) { return named(name, "What to play", help); };
  const auto count = [&](const char* name, const char* help, const char* fallback, std::uint64_t sim_settings::*field) {
    return sim_value(about(name, help), "N", fallback, "a whole number from 0", ~std::uint64_t{0}, field);
  };
  table.push_back(count("seed", "The first seed. Without --seeds it is the only one.", "1", &sim_settings::seed));
  table.push_back(count("seeds", "How many seeds to play, counted up.", "100", &sim_settings::seeds));
  table.push_back(sim_hours(about("hours", "The virtual time of each seed's first phase, such as 0.5 or 10s or 5m.")));
  table.push_back(
      sim_value(about("peers", "How many nodes, from 1 to 9. By default 3 or 5, by the seed; 4 or 5 with shards."), "N",
                "", "at most 9 nodes", std::uint64_t{9}, &sim_settings::peers));
  table.push_back(sim_toggle(about("sharded", "The nodes spread the keys over shards, as with troupe node --sharded."),
                             &sim_settings::sharded));
  table.push_back(any_text(about("faults",
                                 "What may go wrong, separated by commas: all, none, or these families and single "
                                 "faults. network: cut, isolate, split, way, reset. processes: crash, kill, pause, "
                                 "slow-apply. disks: stall, slow-disk, fail-sync, fill, lie, rot, wipe, back-up, "
                                 "put-back. members: remove, replace, transfer, restore. levels: raise, downgrade. "
                                 "clocks: clock."),
                           "KINDS", &sim_settings::faults));
  table.back().fallback = "all";
  table.push_back(sim_value(about("rate", "Faults per second."), "R", "1.5", "faults per second, from 0 to 1000",
                            1000.0, &sim_settings::rate));
  table.push_back(a_choice(about("knobs",
                                 "Whether the seed draws every bound and timeout, small ones included. With plain "
                                 "they are the defaults of troupe node."),
                           {"drawn", "plain"}, "drawn", [](program_options& options, std::string_view word) {
                             std::get<sim_settings>(options).plain_knobs = word == "plain";
                           }));
  table.push_back(
      any_text(about("plan", "Play these faults, a line each, instead of drawn ones."), "FILE", &sim_settings::plan));
  table.push_back(any_text(about("scenario",
                                 "Play a hand-written story, with the seed that it names, or with --seed and --seeds. "
                                 "See docs/reference/scenarios.md and stage/scenarios."),
                           "FILE", &sim_settings::scenario));
  table.push_back(
      any_text(about("mutant", "Turn this bug on, in a build of the preset mutants. See script/mutants --list."),
               "NAME", &sim_settings::mutant));
}

void add_what_to_print(std::vector<setting>& table) {
  const auto about = [](const char* name, const char* help) { return named(name, "What to print", help); };
  table.push_back(any_text(about("out",
                                 "Where to write the plan, the story and the diagram of a run that broke a promise. "
                                 "Made if missing. If you give it, the first seed gets its diagram in any case."),
                           "DIR", &sim_settings::out));
  table.back().fallback = ".";
  table.push_back(
      sim_toggle(about("print-run", "Print the story of one seed, even if nothing was broken."), &sim_settings::tells));
  table.push_back(sim_toggle(about("no-shrink", "Do not look for a smaller plan that breaks the same promise."),
                             &sim_settings::no_shrink));
  table.push_back(sim_toggle(about("coverage", "List how often each rare state was met. Exit code 1 if one never was."),
                             &sim_settings::coverage));
  table.push_back(sim_toggle(about("pairs", "List how often each pair of features met. Exit code 1 if one never did."),
                             &sim_settings::pairs));
  table.push_back(sim_toggle(about("quiet", "Print only the last line, and what was broken."), &sim_settings::quiet));
  table.push_back(
      sim_toggle(about("bench", "Measure how much faster than real time it runs: idle, and at 50 operations a second."),
                 &sim_settings::bench));
}

} // namespace

std::vector<setting> log_table() {
  const std::string section = "Settings (the first two may stand without their flags)";
  auto action = a_choice(named("action", section, "What to do."), {"verify", "dump"}, "",
                         [](program_options& options, std::string_view word) {
                           std::get<log_settings>(options).what =
                               word == "dump" ? log_settings::action::dump : log_settings::action::verify;
                         });
  auto directory = repeatable(any_text(named("dir", section, "The data directory."), "DIR", &log_settings::directory));
  directory.take = [take = directory.take](program_options& options, std::string_view text) -> problem {
    const auto& first = std::get<log_settings>(options).directory;
    return first.empty() ? take(options, text) : "and " + shown(first) + " are two directories; name one";
  };
  action.is_operand = directory.is_operand = true;
  return {action, directory, repeatable(an_output<log_settings>(section, "verify: how to print it."))};
}

std::vector<std::string> validate(const log_settings& log, const std::vector<resolved_value>& values) {
  const std::string action = log.what == log_settings::action::dump ? "dump" : "verify";
  if (!has_flag(values, "action"))
    return {"say what to do: verify or dump"};
  if (action == "dump" && has_flag(values, "output"))
    return {"--output: troupe log dump does not take it"};
  if (log.directory.empty())
    return {"name the data directory of a node: troupe log " + action + " DIR"};
  return {};
}

std::vector<setting> recover_table() {
  const std::string section = "Settings (the first may stand without its flag)";
  // `validate` looks for the flag. It cannot be turned off, since `--to` says the opposite.
  auto dry_run = a_choice(named("dry-run", section, "Report what is left, and change nothing."), {"true"}, "",
                          [](program_options&, std::string_view) {});
  dry_run.form = setting::shape::toggle;
  dry_run.value_name.clear();
  std::vector<setting> table{
      any_text(named("dir", section, "A data directory that is left, or a copy of one. Give all of them."), "DIR",
               &recover_settings::directories),
      std::move(dry_run),
      an_output<recover_settings>(section, "How --dry-run prints its report."),
      a_directory(named("to", section, "The data directory of a new member. Give the flag once for each."),
                  [](program_options& options, std::string_view path) {
                    std::get<recover_settings>(options).to.emplace_back(path);
                  }),
      any_text(named("to-backup", section, "A new file that gets the keys, users and functions."), "FILE",
               &recover_settings::backup),
      a_toggle(named("accept-loss", section, "Go on even if acknowledged writes may be missing."),
               [](program_options& options) -> bool& { return std::get<recover_settings>(options).accepts_loss; })};
  for (auto& each : table)
    each.is_repeatable = true;
  table.front().is_operand = true;
  return table;
}

std::vector<std::string> validate(const recover_settings& recover, const std::vector<resolved_value>& values) {
  const bool is_dry = has_flag(values, "dry-run");
  if (!recover.backup.empty() && (is_dry || !recover.to.empty()))
    return {"--to-backup goes with neither --dry-run nor --to"};
  if (!is_dry && recover.to.empty() && recover.backup.empty())
    return {"give --dry-run, which looks and changes nothing, or --to NEW for each member of a new cluster, "
            "or --to-backup FILE"};
  if (is_dry && !recover.to.empty())
    return {"--dry-run changes nothing, and --to writes a new cluster: give one of them"};
  if (is_dry && recover.accepts_loss)
    return {"--dry-run loses nothing: --accept-loss goes with --to"};
  if (!is_dry && recover.output == output_format::json)
    return {"--output json goes with --dry-run"};
  if (recover.directories.empty())
    return {"name the data directories that are left of the cluster, DIR..."};
  return {};
}

std::vector<setting> sim_table() {
  std::vector<setting> table;
  add_what_to_play(table);
  add_what_to_print(table);
  return table;
}

void derive(sim_settings& sim, const std::vector<resolved_value>& values) {
  sim.writes_page = has_flag(values, "out");
  if ((has_flag(values, "seed") || has_flag(values, "scenario")) && !has_flag(values, "seeds"))
    sim.seeds = 1;
  if (has_flag(values, "scenario") && !has_flag(values, "seed"))
    sim.seed = 0;
}

std::vector<std::string> validate(const sim_settings& sim, const std::vector<resolved_value>& values) {
  if (sim.seeds == 0)
    return {"--seeds: 0 seeds show nothing; give at least 1"};
  if (has_flag(values, "plan") && has_flag(values, "scenario"))
    return {"--plan and --scenario: give one of them"};
  if (sim.sharded && has_flag(values, "scenario"))
    return {"--sharded and --scenario: a scenario has no shards; give one of them"};
  if (sim.tells && sim.seeds != 1)
    return {"--print-run: the story of one run is long enough; give one --seed"};
  return {};
}

std::vector<setting> play_table() {
  const std::string section = "Settings";
  return {any_text(named("scenario", section, "Begin with this scenario, such as a saved run."), "FILE",
                   &play_settings::scenario),
          any_text(named("export", section, "Write the lessons to a new DIR/index.html, and exit."), "DIR",
                   &play_settings::export_directory),
          a_count(named("port", section, "The port at 127.0.0.1. 0 picks a free one."), 0, 0, 65'535,
                  [](program_options& options) -> std::uint64_t& { return std::get<play_settings>(options).port; }),
          a_toggle(named("no-browser", section, "Only print the address."),
                   [](program_options& options) -> bool& { return std::get<play_settings>(options).has_no_browser; })};
}

} // namespace troupe
