#include "app/node/subscriptions.hpp"

#include "app/commands/glob.hpp"
#include "app/protocol/reply.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

/// Clients subscribe to more events than Troupe has. The first two are those of `sentinel_event::kind`.
/// node-redis spells `switch-master` without its sign.
// clang-format off
constexpr std::string_view sentinel_channels[] = {
    "+sdown", "+switch-master", "-sdown", "+odown", "-odown", "switch-master",
    "+slave", "+sentinel", "-dup-sentinel", "+reset-master", "+reboot", "+new-epoch", "+tilt", "-tilt",
    "+try-failover", "+elected-leader", "+selected-slave", "+promoted-slave", "+convert-to-slave", "+fix-slave-config",
    "+failover-end", "+failover-end-for-timeout",
    "+slave-reconf-sent", "+slave-reconf-inprog", "+slave-reconf-done", "+replica-reconf-done"};
// clang-format on

bool receives(std::string_view name, bool is_pattern, std::string_view channel) {
  return is_pattern ? commands::glob{name}.matches(channel) : name == channel;
}

} // namespace

bool is_sentinel_subscription(std::string_view name, bool is_pattern) {
  if (!is_pattern)
    return std::ranges::count(sentinel_channels, name) > 0;
  const commands::glob pattern{name};
  return std::ranges::any_of(sentinel_channels, [&](auto channel) { return pattern.matches(channel); });
}

void append_push_header(std::string& out, std::size_t count, bool resp3) {
  reply::append_header(out, resp3 ? '>' : '*', static_cast<std::int64_t>(count));
}

void subscriptions::add(std::string_view name, bool is_pattern) {
  if (contains(name, is_pattern))
    return;
  subscription added{std::string{name}, is_pattern, {}};
  for (std::size_t kind = 0; kind < added.events.size(); ++kind)
    added.events[kind] = receives(name, is_pattern, sentinel_channels[kind]);
  all_.push_back(std::move(added));
}

void subscriptions::remove(std::string_view name, bool is_pattern) {
  std::erase_if(all_, [&](const auto& each) { return each.is_pattern == is_pattern && each.name == name; });
  if (all_.empty())
    all_.shrink_to_fit();
}

bool subscriptions::contains(std::string_view name, bool is_pattern) const {
  return std::ranges::any_of(all_,
                             [&](const auto& each) { return each.is_pattern == is_pattern && each.name == name; });
}

std::size_t subscriptions::patterns() const {
  return static_cast<std::size_t>(std::ranges::count(all_, true, &subscription::is_pattern));
}

std::string subscriptions::messages_for(const sentinel_event& event, bool resp3) const {
  std::string out;
  for (const bool is_pattern : {false, true})
    for (const auto& each : all_) {
      if (each.is_pattern != is_pattern || !each.events[event.what])
        continue;
      append_push_header(out, is_pattern ? 4 : 3, resp3);
      reply::append_bulk(out, is_pattern ? "pmessage" : "message");
      if (is_pattern)
        reply::append_bulk(out, each.name);
      reply::append_bulk(out, sentinel_channels[event.what]);
      reply::append_bulk(out, event.message);
    }
  return out;
}

} // namespace troupe::resp
