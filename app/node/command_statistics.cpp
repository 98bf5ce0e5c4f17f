#include "app/node/command_statistics.hpp"

#include "messages/phrases.hpp"

#include <algorithm>
#include <bit>
#include <cmath>

namespace troupe::resp {

namespace {

/// The most error codes that are counted separately. Codes that clients invent must not take unbounded memory.
constexpr std::size_t most_errors = 128;
constexpr std::size_t most_code_bytes = 128;

} // namespace

std::size_t latency_histogram::place_of(std::uint64_t microseconds) {
  if (microseconds < steps)
    return microseconds;
  const auto doubling = static_cast<std::size_t>(std::bit_width(microseconds)) - 3; // 1 for 8 .. 15.
  const auto place = doubling * steps + (microseconds >> (doubling - 1)) - steps;
  return std::min(place, steps * most_doublings - 1);
}

std::uint64_t latency_histogram::end_of(std::size_t place) {
  if (place < steps)
    return place;
  const auto doubling = place / steps;
  return ((place % steps + steps + 1) << (doubling - 1)) - 1;
}

void latency_histogram::add(std::uint64_t microseconds) {
  ++count_;
  ++counts_[place_of(microseconds)];
}

std::uint64_t latency_histogram::percentile(double percent) const {
  const auto wanted = std::max(1.0, std::ceil(percent / 100 * static_cast<double>(count_)));
  std::uint64_t sum = 0;
  for (std::size_t i = 0; i < counts_.size(); ++i) {
    sum += counts_[i];
    if (static_cast<double>(sum) >= wanted)
      return end_of(i);
  }
  return 0;
}

std::vector<std::pair<std::uint64_t, std::uint64_t>> latency_histogram::doublings() const {
  auto all = std::vector<std::pair<std::uint64_t, std::uint64_t>>{};
  std::uint64_t sum = 0;
  std::uint64_t told = 0;
  std::size_t i = 0;
  for (std::uint64_t bound = 1; sum < count_; bound *= 2) {
    for (; i < counts_.size() && end_of(i) <= bound; ++i)
      sum += counts_[i];
    if (i == counts_.size())
      sum = count_;
    if (sum > told)
      all.emplace_back(bound, sum);
    told = sum;
  }
  return all;
}

void command_statistics::error(std::string_view text) {
  ++total_errors_;
  if (text.starts_with('-'))
    text.remove_prefix(1);
  text = text.substr(0, most_code_bytes);
  const auto word = text.substr(0, text.find_first_of(" \r"));
  // A store's refusals arrive as finished replies.
  refusals_.add(hold_cause::memory, word == "OOM");
  refusals_.add(hold_cause::script_queue, text.starts_with(phrases::script_waited_too_long));
  refusals_.add(hold_cause::kept_replies, text.starts_with(phrases::too_many_kept_replies));
  if (const auto found = errors_.find(word); found != errors_.end())
    ++found->second;
  else if (errors_.size() < most_errors)
    errors_.emplace(word, 1);
}

void command_statistics::look(std::uint64_t now) {
  if (now <= looked_at_)
    return;
  rate_ = (total_calls_ - calls_then_) * 1'000'000 / (now - looked_at_);
  looked_at_ = now;
  calls_then_ = total_calls_;
}

void command_statistics::reset() {
  const auto commands = counts_.size();
  const auto looked_at = looked_at_;
  *this = command_statistics{commands};
  looked_at_ = looked_at;
}

} // namespace troupe::resp
