#include "app/cli/sim/scenario_command.hpp"

#include "app/cli/options/plain_text.hpp"
#include "app/cli/sim/run_files.hpp"
#include "stage/report/diagram.hpp"
#include "stage/report/finding.hpp"
#include "stage/scenario/scenario.hpp"

#include <cinttypes>
#include <cstdio>
#include <filesystem>
#include <iostream>

namespace troupe {

namespace {

std::vector<std::string> heading(const std::string& name, std::uint64_t seed) {
  return {"scenario " + name, "seed " + std::to_string(seed)};
}

/// Returns the path of a run's files, without their endings.
std::string scenario_files(const sim_settings& settings, std::uint64_t seed) {
  return settings.out + "/" + std::filesystem::path{settings.scenario}.stem().string() + "-" + std::to_string(seed);
}

std::string scenario_page(const std::string& name, std::uint64_t seed, const run_result& told) {
  return draw(told.events, {name + ", seed " + std::to_string(seed), heading(name, seed)}, told.changes);
}

void show(const sim_settings& settings, std::uint64_t seed, const run_result& told) {
  auto story = story_of(told, heading(settings.scenario, seed));
  const auto path = scenario_files(settings, seed);
  const bool is_written = write_run_file(path + ".txt", tell(told.events, story));
  story.last = lines_for_a_terminal;
  std::cout << tell(told.events, story);
  if (is_written)
    std::cout << "story     " << path << ".txt\n";
  write_run_page(path + ".html", scenario_page(settings.scenario, seed, told), false);
}

exit_code play_story(const scenario& story, const sim_settings& settings) {
  const auto first = settings.seed != 0 ? settings.seed : story.seed.value_or(1);
  std::uint64_t violations = 0;
  std::uint64_t hash = 0;
  double virtual_seconds = 0;
  bool lacks_page = false;
  for (auto seed = first; seed < first + settings.seeds; ++seed) {
    const bool wants_page = settings.writes_page && seed == first;
    const auto result = play_scenario(story, seed, settings.tells || wants_page);
    virtual_seconds += std::chrono::duration<double>(result.virtual_time).count();
    hash = add_trace(hash, result.hash);
    if (settings.tells)
      std::cout << tell(result.events, story_of(result, heading(settings.scenario, seed)));
    if (wants_page && (!result.violation || settings.tells))
      lacks_page = !write_run_page(scenario_files(settings, seed) + ".html",
                                   scenario_page(settings.scenario, seed, result), settings.quiet);
    if (!result.violation)
      continue;
    ++violations;
    std::cout << headline(seed, result.virtual_time, *result.violation) << '\n';
    if (!settings.tells)
      show(settings, seed, play_scenario(story, seed, true));
  }
  std::printf("seeds=%" PRIu64 " violations=%" PRIu64 " virtual_s=%.0f trace=%016" PRIx64 "\n", settings.seeds,
              violations, virtual_seconds, hash);
  return violations == 0 && !lacks_page ? exit_code::ok : exit_code::failed;
}

} // namespace

prepared_command prepare_scenario(const sim_settings& settings) {
  const auto read = read_plain_file(settings.scenario);
  if (read.wrong)
    return early_end{exit_code::usage,
                     "troupe sim: --scenario: cannot read " + settings.scenario + ": " + *read.wrong
                         + "\nSee troupe sim --help\n"};
  auto parsed = parse_scenario(read.text, settings.scenario);
  if (const auto* wrong = std::get_if<scenario_error>(&parsed))
    return early_end{exit_code::usage, "troupe sim: " + to_string(*wrong) + "\nSee docs/reference/scenarios.md\n"};
  return [&settings, story = std::get<scenario>(std::move(parsed))] { return play_story(story, settings); };
}

} // namespace troupe
