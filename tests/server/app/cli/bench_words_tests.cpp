// What `troupe bench` prints and draws.
#include "app/cli/bench/axis.hpp"
#include "app/cli/bench/new_file.hpp"
#include "app/cli/bench/plot.hpp"
#include "app/cli/bench/result.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <unistd.h>

#include <cmath>
#include <filesystem>
#include <fstream>

using namespace troupe;
using namespace troupe::bench;
using namespace std::chrono_literals;

namespace {

const instant begin{100s};

bench_settings some_settings() {
  bench_settings settings;
  settings.at = {"127.0.0.1", 7001};
  settings.lasts = 1s;
  return settings;
}

measurement one_second(std::uint64_t answers_each = 10) {
  measurement run{begin, 1s};
  for (duration at = 5ms; at < 1s; at += 10ms)
    run.add_answers(begin + at, 150us + at / 100'000, answers_each);
  run.finish(begin + 1s);
  return run;
}

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

std::size_t count_of(const std::string& text, const std::string& part) {
  std::size_t count = 0;
  for (auto at = text.find(part); at != text.npos; at = text.find(part, at + 1))
    ++count;
  return count;
}

} // namespace

TEST_CASE("The table names throughput, percentiles and what failed, and JSON has the same, with units in its names") {
  const auto settings = some_settings();
  auto run = one_second();
  run.add_errors("ERR \x1b[31mred", 2);
  run.add_missing();
  const result all{settings, run, 0, false};
  const auto table = table_of(all);
  for (const std::string part : {"server      127.0.0.1:7001\n", "answered    1000 requests in 1.0 s\n",
                                 "throughput  1000 requests/s\n", "\np50         156 us\n", "\np99.9", "\nmax",
                                 "failed      2 requests\n", "2 x ERR \\x1b[31mred\n", "missing     1 of the keys"})
    CHECK_MESSAGE(has(table, part), part, "\n", table);
  const auto json = nlohmann::json::parse(json_of(all));
  CHECK(json["at"] == "127.0.0.1:7001");
  CHECK(json["answered_requests"] == 1000);
  CHECK(json["requests_per_s"] == 1000);
  CHECK(json["lasted_s"] == 1.0);
  CHECK(json["latency_us"]["max"] == 159.95);
  CHECK(json["latency_us"]["p99_9"] >= json["latency_us"]["p99"]);
  CHECK(json["wanted_requests_per_s"].is_null());
  CHECK(json["errors"][0]["requests"] == 2);
  CHECK(json["slices"].size() == 10);
  CHECK(json["slices"][9]["end_s"] == 1.0);
  CHECK(json["slices"][0]["answered_requests"] == 100);
}

TEST_CASE("The manual names every field of the JSON") {
  std::ifstream file{std::string{TROUPE_DOCS} + "/reference/benchmarks.md"};
  const std::string manual{std::istreambuf_iterator<char>{file}, {}};
  const auto settings = some_settings();
  auto run = one_second();
  run.add_errors("ERR no");
  const auto look = [&](const auto& self, const nlohmann::json& value) -> void {
    for (const auto& each : value.items()) {
      if (value.is_object())
        CHECK_MESSAGE(has(manual, "`" + each.key() + "`"), each.key());
      if (each.value().is_structured())
        self(self, each.value());
    }
  };
  look(look, nlohmann::json::parse(json_of({settings, run, 0, false})));
}

TEST_CASE("A rate that was not reached is told, with both figures and what to do") {
  auto settings = some_settings();
  settings.rate = 5000;
  const auto run = one_second();
  CHECK(result{settings, run, 10, false}.kept_rate()); // One in a hundred may be under way when the time is up.
  const result late{settings, run, 4000, false};
  CHECK_FALSE(late.kept_rate());
  const auto complaint = complaint_about(late).value_or("");
  CHECK(has(complaint, "5000 requests/s were wanted, and 1000 were reached"));
  CHECK(has(complaint, "give a lower --rate"));
  CHECK(has(table_of(late), "never asked 4000 requests"));
  CHECK_FALSE(complaint_about({settings, run, 0, false}));
}

TEST_CASE("Latencies are told in the unit that suits them") {
  CHECK(latency_words(0ns) == "0.00 us");
  CHECK(latency_words(999ns) == "1.00 us");
  CHECK(latency_words(85'340ns) == "85.3 us");
  CHECK(latency_words(1250us) == "1.25 ms");
  CHECK(latency_words(123'456us) == "123 ms");
  CHECK(latency_words(61s) == "61.0 s");
}

TEST_CASE("An axis marks round values within its ends, few enough to be read") {
  for (double highest = 1e-3; highest < 1e9; highest *= 1.37) {
    CAPTURE(highest);
    for (const auto& one : {from_zero(highest, 200, 100), by_powers(highest / 90, highest, 200, 100)}) {
      const auto marks = one.marks();
      CHECK(marks.size() >= 2);
      CHECK(marks.size() <= 9);
      CHECK(one.high >= highest);
      for (const auto each : marks) {
        CHECK(one.place(each) <= 200.001);
        CHECK(one.place(each) >= 99.999);
        if (each > 0) {
          const auto digits = each / std::pow(10, std::floor(std::log10(each) + 1e-6));
          CHECK(std::abs(10 * digits - std::round(10 * digits)) < 1e-6); // 2, 500 or 1.5, say.
        }
      }
    }
  }
}

TEST_CASE("The plot stands alone, has its three diagrams, and no number that is none") {
  const auto settings = some_settings();
  const auto run = one_second();
  const auto plot = plot_of({settings, run, 0, false});
  CHECK(plot.starts_with("<svg xmlns=\"http://www.w3.org/2000/svg\""));
  CHECK(plot.ends_with("</svg>\n"));
  CHECK(has(plot, "prefers-color-scheme: dark"));
  CHECK(count_of(plot, "<path") == 5);
  CHECK(count_of(plot, "http") == 1); // Nothing is fetched from elsewhere.
  for (const std::string odd : {"nan", "inf", "<script", "\"\"\""})
    CHECK_FALSE(has(plot, odd));
}

TEST_CASE("A plot of a run without an answer, or with one that came late, says what there is") {
  const auto settings = some_settings();
  measurement none{begin, 1s};
  none.add_errors("ERR <b>&\"no\"\x01\xff", 1);
  none.finish(begin + 1s);
  const auto empty = plot_of({settings, none, 0, false});
  CHECK(has(empty, "no request was answered"));
  CHECK(has(empty, "ERR &lt;b&gt;&amp;&quot;no&quot;"));
  CHECK_FALSE(has(empty, "<b>"));
  CHECK_FALSE(has(empty, "\x01"));
  CHECK_FALSE(has(empty, "\xff"));
  measurement late{begin, 1s};
  late.pass_to(begin + 1s);
  late.add_answers(begin + 1050ms, 1s);
  late.finish(begin + 1s);
  const auto one = plot_of({settings, late, 0, false});
  CHECK(one.ends_with("</svg>\n"));
  CHECK_FALSE(has(one, "nan"));
}

TEST_CASE("A plot is a new file: what is there is not overwritten, and a folder that is missing is named") {
  const auto folder = std::filesystem::temp_directory_path() / ("troupe-new-file-" + std::to_string(::getpid()));
  std::filesystem::create_directory(folder);
  const auto path = (folder / "a.svg").string();
  CHECK(why_no_new_file(path).empty());
  CHECK_FALSE(std::filesystem::exists(path));
  CHECK(write_new_file(path, "drawn").empty());
  CHECK(std::filesystem::file_size(path) == 5);
  CHECK(has(why_no_new_file(path), path + ": is there already and is not overwritten"));
  CHECK(has(write_new_file(path, "again"), "is there already"));
  CHECK(std::filesystem::file_size(path) == 5);
  CHECK(has(why_no_new_file((folder / "none/a.svg").string()), "its folder is not there"));
  CHECK(has(why_no_new_file(folder.string()), "is a folder; name a file in it"));
  std::filesystem::remove_all(folder);
}
