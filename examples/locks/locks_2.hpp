// Version 2 monitors each holder, and a lock has one more field.
#pragma once

#include "locks_1.hpp"

/// An effect.
struct holder_exited {
  std::string name;
  std::string owner;
  std::uint64_t leases = 0;
};

TROUPE_MESSAGES_FROM(locks_2, caf::id_block::locks::end, holder_exited)

struct locks_2 {
  struct lock {
    std::string owner;
    std::uint64_t token = 0;
    std::uint64_t leases = 0; ///< How often its owner has acquired it.
  };
  using expire = locks_1::expire;

  using version = troupe::state_version<2, locks_1>;
  using messages = locks_1::messages;
  using timers = troupe::tags<troupe::tag<"expire", expire>, troupe::tag<"down", troupe::monitor_down>>;
  using effects = troupe::tags<troupe::tag<"ended", lease_ended>, troupe::tag<"exited", holder_exited>>;
  using context = troupe::handler_context<locks_2>;

  static locks_2 convert(const locks_1& old) {
    locks_2 made{{}, old.last_token};
    for (const auto& [name, each] : old.held)
      made.held[name] = {each.owner, each.token, 1};
    return made;
  }

  caf::expected<std::uint64_t> handle(const acquire& m, context& with) {
    if (const auto found = held.find(m.name); found != held.end() && found->second.owner != m.owner)
      return troupe::make_error(1, lock_is_held, found->second.owner);
    const std::chrono::milliseconds lease{m.lease_ms};
    if (auto refused = with.monitor(m.name, lease))
      return refused;
    with.set_timer(m.name, lease, expire{m.name});
    auto& taken = held[m.name];
    if (taken.leases++ == 0) {
      last_token = std::max(last_token, with.id_floor()) + 1; // It rises across a restore, too.
      taken = {m.owner, last_token, 1};
    }
    return taken.token;
  }

  void handle(const release& m, context& with) {
    if (const auto found = held.find(m.name); found != held.end() && found->second.token == m.token)
      remove(m.name, with);
  }

  void handle(const expire& m, context& with) { with.emit(lease_ended{m.name, remove(m.name, with).owner}); }

  // A holder outlives the server that it has used. Then its lease decides.
  void handle(const troupe::monitor_down& m, context& with) {
    if (m.reason != troupe::down_reason::exited)
      return;
    const auto freed = remove(m.name, with);
    with.emit(holder_exited{m.name, freed.owner, freed.leases});
  }

  [[nodiscard]] std::string handle(const holder& m) const {
    const auto found = held.find(m.name);
    return found == held.end() ? "" : found->second.owner;
  }

  lock remove(const std::string& name, context& with) {
    with.cancel_timer(name);
    with.demonitor(name);
    return held.extract(name).mapped();
  }

  std::map<std::string, lock> held;
  std::uint64_t last_token = 0;
};
