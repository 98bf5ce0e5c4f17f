#include "messages/evaluation_report.hpp"

#include "messages/forwards.hpp"
#include "messages/numbers.hpp"

#include <chrono>
#include <string>
#include <tuple>

namespace troupe {

namespace {

forward forward_about_evaluation(const envelope& about, bool is_kill, const evaluation_report& report) {
  std::string content;
  put_numbers(content, is_kill, report.term, report.number, report.age / std::chrono::microseconds{1}, report.is_killed,
              report.phase);
  if (!is_kill && !report.label.empty())
    put_bytes(content, report.label);
  return make_forward(about, forwarded::about_evaluation{content});
}

std::optional<evaluation_report> read_about_evaluation(const envelope& about, bool is_kill, std::string_view content) {
  constexpr std::uint64_t most_microseconds = std::uint64_t{1} << 40;
  number_reader in{content};
  evaluation_report report{about.group, is_kill ? about.to : about.from};
  const bool has_kill_flag = in.next<bool>();
  std::uint64_t age = 0;
  in.take(report.term, report.number, age, report.is_killed, report.phase);
  if (!in.rest().empty())
    report.label = in.bytes();
  if (!in.complete() || has_kill_flag != is_kill || age > most_microseconds || report.phase > evaluation_phase::ended)
    return std::nullopt;
  report.age = std::chrono::microseconds{static_cast<std::int64_t>(age)};
  return report;
}

} // namespace

std::optional<duration> evaluation_report::follow(const evaluation_report& next) {
  const auto order = [](const evaluation_report& of) {
    return std::tuple{of.term, of.number, of.age, of.is_killed, of.phase};
  };
  if (order(next) <= order(*this))
    return std::nullopt;
  const auto paused = is_of_same(next) ? next.age - age : duration::zero();
  *this = next;
  return paused;
}

forward make_forward(const evaluation_report& report, peer_id to) {
  return forward_about_evaluation({report.group, report.leader, to, {}}, false, report);
}

forward make_forward(peer_id from, const kill_evaluation& order) {
  return forward_about_evaluation({order.of.group, from, order.of.leader, {}}, true, order.of);
}

std::optional<evaluation_report> decode_evaluation_report(const envelope& about, std::string_view content) {
  return read_about_evaluation(about, false, content);
}

std::optional<kill_evaluation> decode_kill_evaluation(const envelope& about, std::string_view content) {
  const auto report = read_about_evaluation(about, true, content);
  return report ? std::optional{kill_evaluation{*report}} : std::nullopt;
}

} // namespace troupe
