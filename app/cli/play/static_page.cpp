#include "app/cli/play/static_page.hpp"

#include "app/cli/play/session.hpp"
#include "stage/page/page.hpp"

#include <cstdio>
#include <system_error>

namespace troupe::playing {

namespace {

std::string record_lesson(const lesson& one, bool with_bug) {
  if (with_bug && !one.has_live_bug())
    return one.recording.empty() ? "null" : std::string{one.recording};
  session run{one.story, with_bug};
  while (!run.is_loaded())
    run.load();
  if (!run.ending().empty())
    throw std::runtime_error{"cannot export " + one.name + (with_bug ? " with its bug: " : ": ") + run.ending()};
  return run.describe({}, 0);
}

/// Without any `<`, no text can end the script element that holds the JSON.
std::string page_with_runs(std::string_view runs) {
  constexpr std::string_view place = R"(id="exported">)";
  const auto page = live_page();
  const auto middle = page.find(place) + place.size();
  std::string html{page.substr(0, middle)};
  for (const char each : runs)
    each == '<' ? html.append("\\u003c") : html.append(1, each);
  return html.append(page.substr(middle));
}

void write_new_page(const std::filesystem::path& path, std::string_view html) {
  auto* file = std::fopen(path.c_str(), "wx");
  if (file == nullptr)
    throw std::system_error{errno, std::generic_category(), "--export: cannot create " + path.string()};
  const bool is_written = std::fwrite(html.data(), 1, html.size(), file) == html.size();
  if (std::fclose(file) == 0 && is_written)
    return;
  const int why = errno;
  std::remove(path.c_str());
  throw std::system_error{why, std::generic_category(), "--export: cannot write " + path.string()};
}

} // namespace

std::filesystem::path export_lessons(std::vector<lesson> lessons, const std::filesystem::path& directory) {
  std::erase_if(lessons, [](const lesson& each) { return each.name == "free"; }); // It has nothing to record.
  auto path = directory / "index.html";
  std::error_code why;
  if (std::filesystem::exists(path, why))
    throw std::invalid_argument{"--export: " + path.string() + " exists; remove it, or choose another directory"};
  auto runs = R"({"lessons":)" + to_json_text(describe_lessons(lessons)) + R"(,"runs":[)";
  for (const auto& each : lessons)
    runs.append("[").append(record_lesson(each, false)).append(",").append(record_lesson(each, true)).append("],");
  runs.back() = ']';
  if (std::filesystem::create_directories(directory, why); why)
    throw std::system_error{why, "--export: cannot create " + directory.string()};
  write_new_page(path, page_with_runs(runs + '}'));
  return path;
}

} // namespace troupe::playing
