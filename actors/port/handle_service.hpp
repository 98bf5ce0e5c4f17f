/// \file
/// A port's decisions about the handles from `connect` (docs/decisions/0050-client-handles.md).
#pragma once

#include "messages/effects.hpp"
#include "messages/feature_level.hpp"
#include "messages/handle_protocol.hpp"
#include "messages/program.hpp"
#include "troupe/client_messages.hpp"

#include <map>
#include <optional>
#include <utility>

namespace troupe {

/// It keeps nothing for a client, so any host serves any session.
class handle_service {
public:
  using tag_map = std::map<std::string, std::string, std::less<>>;

  /// See `typed_interface::tags_by_signature`.
  handle_service(tag_map tags, bool has_monitors) : tags_{std::move(tags)}, has_monitors_{has_monitors} {}

  void note_news(const peer_news& news);
  /// Returns the status for that handle.
  [[nodiscard]] std::string step(const handle_ping& ping);
  /// Returns why a request must stay out of the log, if it must. The checks of any other request are to follow.
  [[nodiscard]] std::optional<outcome> step(const session_command& request);
  void step(const level_outcome& reply);

  /// Returns a request for the peer. Its reply is to come back.
  [[nodiscard]] std::optional<want_level> take_level_request();
  /// Returns the signs for the peer.
  [[nodiscard]] signs_of_life take_signs() { return std::exchange(signs_, {}); }

private:
  tag_map tags_;
  bool has_monitors_;
  bool has_leader_ = false;
  cluster_mark cluster_;
  level_state levels_;
  std::string obstacle_; ///< Why the level is not in force. Empty while it may only lag.
  bool wants_level_ = false;
  bool is_asking_ = false;
  signs_of_life signs_;
};

} // namespace troupe
