#include "app/cli/play/lessons.hpp"

#include "app/cli/options/plain_text.hpp"
#include "app/cli/play/lesson_files.hpp"
#include "app/cli/play/session.hpp"

#include <filesystem>
#include <iostream>

namespace troupe::playing {

namespace {

/// Throws `std::invalid_argument`.
scenario read_lesson(std::string_view text, const std::string& name) {
  auto parsed = parse_scenario(text, name);
  if (const auto* wrong = std::get_if<scenario_error>(&parsed))
    throw std::invalid_argument{to_string(*wrong)};
  if (const auto why = why_unplayable(std::get<scenario>(parsed)); !why.empty())
    throw std::invalid_argument{name + ": " + why};
  return std::get<scenario>(std::move(parsed));
}

lesson read_own_lesson(const std::string& path) {
  const auto file = read_plain_file(path);
  if (file.wrong)
    throw std::invalid_argument{"--scenario: cannot read " + path + ": " + *file.wrong};
  lesson own{std::filesystem::path{path}.stem().string(), read_lesson(file.text, path)};
  if (std::ranges::count(built_in_lessons(), own.name, &lesson_files::name) > 0)
    own.name.insert(0, "own-");
  if (own.has_live_bug())
    static_cast<void>(bug_switch{own.story.bug}); // It checks the name.
  else if (!own.story.bug.empty())
    std::cerr << "troupe play: " << path << " plays only without its bug: that needs the build with mutants\n";
  return own;
}

} // namespace

bool lesson::has_live_bug() const {
  return bug_switch::is_live && !story.bug.empty();
}

std::vector<lesson> read_lessons(const std::string& own_path) {
  std::vector<lesson> all;
  if (!own_path.empty())
    all.push_back(read_own_lesson(own_path));
  for (const auto& [name, text, code, recording] : built_in_lessons())
    all.push_back({std::string{name}, read_lesson(text, std::string{name}), code, recording});
  return all;
}

nlohmann::json describe_lessons(const std::vector<lesson>& lessons) {
  auto all = nlohmann::json::array();
  for (const auto& each : lessons)
    all.push_back({{"name", each.name},
                   {"about", each.story.about},
                   {"inside", each.story.inside.value()},
                   {"longestTimeout", each.story.knobs.peers.times.election_timeout_max.count()},
                   {"bug", each.has_live_bug() || !each.recording.empty() ? each.story.bug : ""},
                   {"hasLiveBug", each.has_live_bug()},
                   {"code", each.code}});
  return all;
}

} // namespace troupe::playing
