#include "app/workloads/served/channel_checker.hpp"

#include <utility>

namespace troupe::served {

std::string channel_checker::begin_publish() {
  auto message = 'm' + std::to_string(++published_);
  messages_[message] = {published_, acknowledged_.size()};
  return message;
}

std::string channel_checker::refused(const std::string& message) {
  const auto known = messages_.find(message);
  if (known->second.is_received)
    return "I33: a subscriber receives " + message + ", which was refused";
  messages_.erase(known);
  return {};
}

std::string channel_checker::received(subscriber& by, const std::string& message) {
  const auto known = messages_.find(message);
  if (known == messages_.end())
    return "I33: a subscriber receives " + message + ", which was refused";
  auto& one = known->second;
  one.is_received = true;
  if (!by.received.insert(message).second)
    return "I33: a subscriber receives " + message + " twice";
  for (; by.checked < one.acknowledged_before; ++by.checked)
    if (const auto& earlier = acknowledged_[by.checked];
        messages_.at(earlier).number > by.since && !by.received.contains(earlier))
      return "I33: a subscriber receives " + message + ", and not the acknowledged " + earlier + " before it";
  const auto last = std::exchange(by.last, message);
  if (last.empty())
    return {};
  auto& before = messages_.at(last);
  if ((!before.next.empty() && before.next != message) || (!one.previous.empty() && one.previous != last))
    return "I33: a subscriber receives " + message + " right behind " + last + ", and another has a different order";
  before.next = message;
  one.previous = last;
  return {};
}

} // namespace troupe::served
