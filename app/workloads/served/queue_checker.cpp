#include "app/workloads/served/queue_checker.hpp"

#include <utility>

namespace troupe::served {

std::string queue_checker::begin_push() {
  return elements_.try_emplace("el" + std::to_string(++pushed_)).first->first;
}

std::string queue_checker::refused(const std::string& element) {
  return elements_.extract(element).mapped().is_received ? "D5: " + element + " is there, and its push was refused"
                                                         : "";
}

std::string queue_checker::received(const std::string& element) {
  const auto known = elements_.find(element);
  if (known == elements_.end())
    return "D5: " + element + " is there, and its push was refused";
  return std::exchange(known->second.is_received, true) ? "D5: " + element + " reaches two clients" : "";
}

void queue_checker::answered(const std::string& word) {
  if (const auto known = elements_.find(word); known != elements_.end())
    known->second.is_answered = true;
}

void queue_checker::evicted(const std::string& element) {
  if (const auto known = elements_.find(element); known != elements_.end())
    known->second.may_be_evicted = true;
}

std::string queue_checker::missing(std::size_t unknown) const {
  for (const auto& [element, its] : elements_) {
    if (!its.is_acknowledged || its.is_received || its.may_be_evicted)
      continue;
    if (!its.is_answered)
      return "D6: " + element + " was pushed, and is neither given to a client nor there";
    if (unknown-- == 0)
      return "D6: more elements were popped than clients have received or may have missed";
  }
  return {};
}

} // namespace troupe::served
