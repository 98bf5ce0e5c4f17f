/// \file
/// A service that counts commands slowly, and reads that count behind a barrier. tests/deep/mutants plays it too.
#pragma once

#include "troupe/dice.hpp"
#include "troupe/scripted_cluster.hpp"

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::slow_counter {

/// Replies to `get_atom` with its count, or with -1 if the barrier is refused or names another index.
inline caf::behavior serve(caf::event_based_actor* self, const peer_handle& peer, duration per_command) {
  struct counted {
    int count = 0;
    log_index last;
    std::vector<std::pair<log_index, caf::response_promise>> open;
  };
  const auto own = std::make_shared<counted>();
  return {[=](const applied_command& m) {
            self->delayed_send(self, per_command, caf::tick_atom_v);
            return own->open.emplace_back(m.index, self->make_response_promise()).second;
          },
          [=](caf::tick_atom) {
            ++own->count;
            own->last = own->open.front().first;
            own->open.front().second.deliver(caf::unit);
            own->open.erase(own->open.begin());
          },
          [=](caf::get_atom) {
            auto reply = self->make_response_promise<int>();
            self->request(controls_of(peer), caf::infinite, read_barrier{}).then([=](barrier_reply m) mutable {
              reply.deliver(m.refused || m.index != own->last ? -1 : own->count);
            });
            return reply;
          }};
}

/// The services differ in speed. So a barrier may still wait when the next command has been answered elsewhere.
inline service_actor spawn(caf::actor_system& system, peer_id id, const peer_handle& peer) {
  const duration per_command = std::chrono::milliseconds{10 << id.value()};
  return caf::actor_cast<service_actor>(system.spawn(serve, peer, per_command));
}

/// Reads at all peers right behind each command, while partitions change. Returns a violation, if there is one.
inline std::optional<std::string> play_barriers(std::uint64_t seed) {
  scripted_cluster cluster{spawn, {.peers = 5, .seed = seed}};
  dice chance{seed};
  cluster.reorder_messages(std::chrono::milliseconds{5});
  int committed = 0;
  int answered = 0;
  for (int round = 0; round < 30; ++round) {
    if (round % 5 == 4) {
      cluster.partition({cluster.peers().at(chance.below(5)), cluster.peers().at(chance.below(5))});
      cluster.advance(std::chrono::milliseconds{chance.below(1500)});
    }
    std::vector<std::pair<pending_reply<caf::expected<int>>, int>> reads; // With the commands before each.
    for (int command = 0; command < 2; ++command) {
      committed += cluster.submit("+").is_answered() ? 1 : 0;
      for (const auto id : cluster.peers())
        reads.emplace_back(cluster.ask<int>(id, caf::get_atom_v), committed);
    }
    for (const auto& each : reads) {
      if (!cluster.run_until([&] { return each.first.is_ready(); }, std::chrono::seconds{6}))
        return "a read barrier has no reply after its deadline";
      const auto count = *each.first.get();
      if (count >= 0 && count < each.second)
        return "a service has " + std::to_string(count) + " of " + std::to_string(each.second)
            + " commands behind a barrier";
      answered += count >= 0 ? 1 : 0;
    }
  }
  return answered >= 120 ? std::nullopt : std::optional<std::string>{"most read barriers are refused"};
}

} // namespace troupe::slow_counter
