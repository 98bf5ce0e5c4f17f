// Version 1 of the lock service's state. Version 2 runs it until the cluster switches, so it must not change.
#pragma once

#include "protocol.hpp"

#include <troupe/replicated.hpp>

#include <algorithm>
#include <map>

struct locks_1 {
  struct lock {
    std::string owner;
    std::uint64_t token = 0;
  };
  struct expire {
    std::string name;
  };

  using messages =
      troupe::tags<troupe::tag<"acquire", acquire>, troupe::tag<"release", release>, troupe::tag<"holder", holder>>;
  using timers = troupe::tags<troupe::tag<"expire", expire>>;
  using effects = troupe::tags<troupe::tag<"ended", lease_ended>>;
  using context = troupe::handler_context<locks_1>;

  caf::expected<std::uint64_t> handle(const acquire& m, context& with) {
    const auto next_token = std::max(last_token, with.id_floor()) + 1; // It rises across a restore, too.
    const auto [found, is_new] = held.try_emplace(m.name, lock{m.owner, next_token});
    if (found->second.owner != m.owner)
      return troupe::make_error(1, lock_is_held, found->second.owner);
    if (is_new)
      last_token = next_token;
    with.set_timer(m.name, std::chrono::milliseconds{m.lease_ms}, expire{m.name});
    return found->second.token;
  }

  void handle(const release& m, context& with) {
    if (const auto found = held.find(m.name); found != held.end() && found->second.token == m.token) {
      held.erase(found);
      with.cancel_timer(m.name);
    }
  }

  void handle(const expire& m, context& with) { with.emit(lease_ended{m.name, held.extract(m.name).mapped().owner}); }

  [[nodiscard]] std::string handle(const holder& m) const {
    const auto found = held.find(m.name);
    return found == held.end() ? "" : found->second.owner;
  }

  std::map<std::string, lock> held;
  std::uint64_t last_token = 0;
};
