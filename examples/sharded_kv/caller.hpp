// How an actor calls another group, of whose servers only one leads.
#pragma once

#include "protocol.hpp"

#include <algorithm>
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
  static constexpr std::chrono::milliseconds timeout{250}; ///< For one attempt. It grows while the servers are slow.

  caller(caf::event_based_actor* self, directory find) : self_{self}, find_{std::move(find)} {}

  /// Makes one attempt at one of `servers`. If that fails, `then` gets nothing, and the next one goes to another
  /// server.
  template <class Reply>
  void call(const server_names& servers, const auto& request, const std::function<void(std::optional<Reply>)>& then) {
    auto& known = groups_[servers];
    const auto fail = [&known, tried = known.turn, then](const caf::error& why) {
      known.turn = std::max(known.turn, tried + 1);
      known.patience = std::min(known.patience + (why == caf::sec::request_timeout ? 1 : 0), 20);
      then(std::nullopt);
    };
    const auto succeed = [&known, then](const Reply& reply) { known.patience = 1, then(reply); };
    find_(self_, servers[known.turn % servers.size()],
          [=, self = self_, limit = known.patience * timeout](caf::actor to) {
            to ? void(self->request(to, limit, request).then(succeed, fail)) : fail({});
          });
  }

private:
  struct attempts {
    std::size_t turn = 0;
    int patience = 1;
  };

  caf::event_based_actor* self_;
  directory find_;
  std::map<server_names, attempts> groups_;
};

} // namespace shards
