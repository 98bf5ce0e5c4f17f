#include "app/cli/bench/measurement.hpp"

#include <algorithm>
#include <array>

namespace troupe::bench {

namespace {

using namespace std::chrono_literals;

constexpr std::int64_t most_slices = 120;

/// A round length that cuts the time into up to 120 parts.
duration slice_length_for(duration planned) {
  constexpr std::array<duration, 12> round{100ms, 200ms, 500ms, 1s, 2s, 5s, 10s, 30s, 60s, 120s, 300s, 600s};
  const auto found =
      std::find_if(round.begin(), round.end(), [&](duration each) { return planned / each < most_slices; });
  return found == round.end() ? 3600s : *found;
}

} // namespace

measurement::measurement(instant begin, duration planned)
    : begin_{begin}, slice_length_{slice_length_for(planned)}, slice_end_{begin + slice_length_}, last_answer_{begin} {}

void measurement::add_answers(instant now, duration latency, std::uint64_t requests) {
  pass_to(now);
  slice_.add(latency, requests);
  last_answer_ = now;
}

void measurement::pass_to(instant now) {
  for (; now >= slice_end_; slice_end_ += slice_length_)
    close_slice(slice_end_ - begin_);
}

void measurement::close_slice(duration end) {
  slices_.push_back({end, slice_.count(), slice_.at(500'000), slice_.at(990'000)});
  if (slice_.count() == 0)
    return;
  all_.add(slice_);
  slice_.clear();
}

void measurement::finish(instant stopped) {
  pass_to(stopped);
  lasted_ = std::max(stopped, last_answer_) - begin_;
  if (slices_.empty())
    close_slice(lasted_);
  else
    all_.add(slice_);
  slice_.clear();
}

double measurement::per_second() const {
  const auto seconds = std::chrono::duration<double>(lasted_).count();
  return seconds > 0 ? static_cast<double>(all_.count()) / seconds : 0;
}

} // namespace troupe::bench
