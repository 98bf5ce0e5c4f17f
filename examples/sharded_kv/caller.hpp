// How an actor calls another group, of whose servers only one leads.
#pragma once

#include "protocol.hpp"

#include <chrono>
#include <functional>
#include <optional>
#include <utility>

namespace shards {

/// Finds the service of a server by its name, for the actor `self`, and calls `found`. A null handle means failure.
/// Real processes ask CAF's middleman, and tests ask their `scripted_world`.
using directory =
    std::function<void(caf::event_based_actor* self, const std::string& name, std::function<void(caf::actor)> found)>;

class caller {
public:
  static constexpr std::chrono::milliseconds timeout{250}; ///< For one attempt.

  caller(caf::event_based_actor* self, directory find) : self_{self}, find_{std::move(find)} {}

  /// Makes one attempt at one of `servers`. If that fails, `then` gets nothing, and the next one goes to another server.
  template <class Reply>
  void call(const server_names& servers, auto request, std::function<void(std::optional<Reply>)> then) {
    auto& turn = turns_[servers];
    const auto fail = [&turn, tried = turn, then](const caf::error&) {
      turn = std::max(turn, tried + 1);
      then(std::nullopt);
    };
    find_(self_, servers[turn % servers.size()], [self = self_, request, then, fail](const caf::actor& server) {
      if (!server)
        return fail({});
      self->request(server, timeout, request).then([then](const Reply& reply) { then(reply); }, fail);
    });
  }

private:
  caf::event_based_actor* self_;
  directory find_;
  std::map<server_names, std::size_t> turns_;
};

} // namespace shards
