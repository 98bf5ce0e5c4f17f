// Answers that share bytes with a state machine, put together.
#include "troupe/state_machine.hpp"

#include <algorithm>

namespace troupe {

std::span<const answer_list::shared_part> answer_list::shared_of(std::size_t i) const {
  return {std::ranges::lower_bound(shared, i, {}, &shared_part::answer),
          std::ranges::upper_bound(shared, i, {}, &shared_part::answer)};
}

void answer_list::append_whole(std::size_t i, std::string& out) const {
  const auto own = at(i);
  const auto parts = shared_of(i);
  auto size = out.size() + own.size();
  for (const auto& each : parts)
    size += each.bytes.size();
  out.reserve(size);
  std::size_t done = 0;
  for (const auto& each : parts) {
    out.append(own.substr(done, each.at - done)).append(each.bytes.view());
    done = each.at;
  }
  out += own.substr(done);
}

answer_list answer_list::whole() const {
  answer_list copy;
  copy.bytes.reserve(size_bytes());
  for (std::size_t i = 0; i < count(); ++i) {
    append_whole(i, copy.bytes);
    copy.end_answer();
  }
  return copy;
}

} // namespace troupe
