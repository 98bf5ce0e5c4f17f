#include "app/cli/bench/plot.hpp"

#include "app/cli/bench/axis.hpp"
#include "app/cli/options/shown.hpp"

#include <algorithm>
#include <cmath>
#include <functional>
#include <optional>
#include <vector>

namespace troupe::bench {

namespace {

constexpr double width = 860;
constexpr double left = 80;
constexpr double right = 790;
constexpr double panel_height = 170;

// Solid colours, and others for dark pages where the viewer says so: whoever ignores that shows the light ones.
constexpr std::string_view style = R"(<style>
text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.title { font-size: 17px; font-weight: 600 }
.mark { font-size: 11px; fill: #59636e }
.page { fill: #ffffff }
.grid { stroke: #d8dee4 }
.line { fill: none; stroke-width: 1.8; stroke: #0860ca }
.high { stroke: #bc4c00; stroke-dasharray: 5 2 }
.area { fill: #0860ca; fill-opacity: 0.12 }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .mark { fill: #9da7b3 }
  .page { fill: #0d1117 }
  .grid { stroke: #30363d }
  .line { stroke: #58a6ff }
  .high { stroke: #ffa657 }
  .area { fill: #58a6ff }
}
</style>
)";

std::string number(double value) {
  return fixed(value, 1);
}

std::string text_at(double x, double y, std::string_view kind, std::string_view anchor, std::string_view words) {
  return "<text" + (kind.empty() ? "" : " class=\"" + std::string{kind} + "\"") + " x=\"" + number(x) + "\" y=\""
      + number(y) + "\" text-anchor=\"" + std::string{anchor} + "\">" + escaped(words) + "</text>\n";
}

std::string grid_line(double x1, double y1, double x2, double y2) {
  return "<line class=\"grid\" x1=\"" + number(x1) + "\" y1=\"" + number(y1) + "\" x2=\"" + number(x2) + "\" y2=\""
      + number(y2) + "\"/>\n";
}

/// "0", "500", "20k", "1.5M".
std::string count_words(double value) {
  const auto in = [&](double unit, std::string_view name) {
    auto text = fixed(value / unit, 2);
    text.erase(text.find_last_not_of('0') + 1);
    if (text.ends_with('.'))
      text.pop_back();
    return text + std::string{name};
  };
  return value >= 1e6 ? in(1e6, "M") : value >= 1e3 ? in(1e3, "k") : in(1, "");
}

/// "50 us", "2 ms", "1 s", from microseconds.
std::string round_latency(double microseconds) {
  return microseconds >= 1e6 ? count_words(microseconds / 1e6) + " s"
      : microseconds >= 1e3  ? count_words(microseconds / 1e3) + " ms"
                             : count_words(microseconds) + " us";
}

double microseconds(duration time) {
  return std::max(0.1, std::chrono::duration<double, std::micro>(time).count());
}

double seconds(duration time) {
  return std::chrono::duration<double>(time).count();
}

using words_for = std::function<std::string(double)>;

/// The frame of a diagram: a heading, lines for round values, and what they are.
std::string frame(std::string_view heading, const axis& across, const words_for& across_words, const axis& up,
                  const words_for& up_words) {
  auto drawn = text_at(left, up.to - 12, "", "start", heading);
  for (const auto each : up.marks())
    drawn += grid_line(left, up.place(each), right, up.place(each))
        + text_at(left - 8, up.place(each) + 4, "mark", "end", up_words(each));
  for (const auto each : across.marks())
    drawn += grid_line(across.place(each), up.from, across.place(each), up.from + 5)
        + text_at(across.place(each), up.from + 18, "mark", "middle", across_words(each));
  return drawn;
}

/// A path in steps, one a slice; with a gap where `height` has nothing to say.
std::string steps(const measurement& of, const axis& across,
                  const std::function<std::optional<double>(const time_slice&, double seconds)>& height) {
  std::string path;
  bool is_drawing = false;
  double begin = 0;
  for (const auto& each : of.slices()) {
    const auto end = seconds(each.end);
    const auto y = height(each, end - begin);
    if (y)
      path +=
          (is_drawing ? "L" : "M") + number(across.place(begin)) + " " + number(*y) + "H" + number(across.place(end));
    is_drawing = y.has_value();
    begin = end;
  }
  return path;
}

std::string svg_line(std::string_view kind, const std::string& path) {
  return "<path class=\"" + std::string{kind} + "\" d=\"" + path + "\"/>\n";
}

axis time_axis(const measurement& of) {
  const auto end = of.slices().empty() ? 0.0 : seconds(of.slices().back().end);
  return {0, std::max(end, 1e-3), left, right, false};
}

std::string seconds_words(double value) {
  return count_words(value) + " s";
}

std::string throughput_over_time(const measurement& of, double top) {
  const auto across = time_axis(of);
  double highest = 0;
  double begin = 0;
  for (const auto& each : of.slices()) {
    highest = std::max(highest, static_cast<double>(each.answered) / (seconds(each.end) - begin));
    begin = seconds(each.end);
  }
  const auto up = from_zero(highest, top + panel_height, top);
  const auto path = steps(of, across, [&](const time_slice& each, double lasted) {
    return std::optional{up.place(static_cast<double>(each.answered) / lasted)};
  });
  const auto ground = "V" + number(up.from) + "H" + number(left) + "Z";
  return frame("Answered requests per second, over time", across, seconds_words, up, count_words)
      + (path.empty() ? "" : svg_line("area", path + ground) + svg_line("line", path));
}

std::string latency_over_time(const measurement& of, double top) {
  const auto across = time_axis(of);
  double lowest = 1e18;
  double highest = 0;
  for (const auto& each : of.slices())
    if (each.answered > 0) {
      lowest = std::min(lowest, microseconds(each.median));
      highest = std::max(highest, microseconds(each.p99));
    }
  if (highest == 0)
    return {}; // All answers came when asking was over.
  const auto up = by_powers(std::min(lowest, highest), highest, top + panel_height, top);
  const auto& last =
      *std::find_if(of.slices().rbegin(), of.slices().rend(), [](const time_slice& each) { return each.answered > 0; });
  const auto drawn = [&](std::string_view kind, duration time_slice::*which, std::string_view name, double name_at) {
    const auto path = steps(of, across, [&](const time_slice& each, double) {
      return each.answered > 0 ? std::optional{up.place(microseconds(each.*which))} : std::nullopt;
    });
    return svg_line(kind, path) + text_at(right + 6, name_at + 4, "", "start", name);
  };
  const auto median_at = up.place(microseconds(last.median));
  const auto p99_at = std::min(up.place(microseconds(last.p99)), median_at - 15); // Their names must not overlap.
  return frame("Latency, over time: median and 99th percentile", across, seconds_words, up, round_latency)
      + drawn("line high", &time_slice::p99, "p99", p99_at) + drawn("line", &time_slice::median, "p50", median_at);
}

std::string latency_by_percentile(const latency_histogram& of, double top) {
  // To the right, each power of ten is a tenth of the requests of the one before: 90 %, 99 %, 99.9 %.
  constexpr double million = 1e6;
  const auto rarest = std::clamp(static_cast<double>(of.count()), 10.0, million);
  const axis across{1, rarest, left, right, true};
  const auto at = [&](double one_in) {
    return of.at(static_cast<std::uint64_t>(std::llround(million - million / one_in)));
  };
  const auto up = by_powers(microseconds(at(1)), microseconds(of.longest()), top + panel_height, top);
  std::string path;
  for (double x = left; x <= right; x += 2) {
    const auto one_in = std::pow(rarest, (x - left) / (right - left));
    path += (path.empty() ? "M" : "L") + number(x) + " " + number(up.place(microseconds(at(one_in))));
  }
  auto drawn = text_at(left, top - 12, "", "start", "Latency by percentile");
  for (const auto each : up.marks())
    drawn += grid_line(left, up.place(each), right, up.place(each))
        + text_at(left - 8, up.place(each) + 4, "mark", "end", round_latency(each));
  const auto mark = [&](double one_in, int decimals) {
    const auto x = across.place(one_in);
    drawn += grid_line(x, up.from, x, up.from + 5)
        + text_at(x, up.from + 18, "mark", "middle", fixed(100 - 100 / one_in, decimals) + " %");
  };
  mark(2, 0);
  int decimals = -2;
  for (double one_in = 1; one_in <= rarest * 1.001; one_in *= 10)
    mark(one_in, std::max(0, decimals++));
  return drawn + svg_line("line", path);
}

} // namespace

std::string escaped(std::string_view text) {
  std::string result;
  for (const char c : text) {
    switch (c) {
    case '&': result += "&amp;"; break;
    case '<': result += "&lt;"; break;
    case '>': result += "&gt;"; break;
    case '"': result += "&quot;"; break;
    default: result += c >= ' ' && c < 0x7f ? c : '?';
    }
  }
  return result;
}

std::string plot_of(const result& of) {
  constexpr double first_panel = 150;
  constexpr double next_panel = panel_height + 75;
  const auto& latencies = of.measured.latencies();
  const auto title = "troupe bench, " + to_string(of.settings.at);
  const auto complaint = complaint_about(of);
  const auto summary = fixed(of.measured.per_second(), 0) + " requests/s in " + fixed(seconds(of.measured.lasted()), 1)
      + " s"
      + (latencies.count() == 0
             ? ", no request was answered"
             : "; p50 " + latency_words(latencies.at(500'000)) + ", p99 " + latency_words(latencies.at(990'000))
                 + ", p99.9 " + latency_words(latencies.at(999'000)) + ", max " + latency_words(latencies.longest()));
  const auto height = latencies.count() == 0 ? first_panel : first_panel + 3 * next_panel - 30;
  const auto size = number(width) + " " + number(height);
  auto drawn = "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 " + size + "\" width=\"" + number(width)
      + "\" height=\"" + number(height) + "\" role=\"img\">\n<title>" + escaped(title) + "</title>\n<desc>"
      + escaped(summary) + "</desc>\n" + std::string{style} + "<rect class=\"page\" width=\"100%\" height=\"100%\"/>\n"
      + text_at(20, 32, "title", "start", title) + text_at(20, 54, "", "start", asked_words(of.settings))
      + text_at(20, 74, "", "start", summary);
  if (complaint)
    drawn += text_at(20, 94, "", "start", in_plain(*complaint));
  if (latencies.count() > 0)
    drawn += throughput_over_time(of.measured, first_panel) + latency_over_time(of.measured, first_panel + next_panel)
        + latency_by_percentile(latencies, first_panel + 2 * next_panel);
  return drawn + "</svg>\n";
}

} // namespace troupe::bench
