/// \file
/// A problem of a cluster, and its remedy. An action is worded last, because servers and embedded nodes differ in it.
#pragma once

#include "troupe/types.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::resp {

/// Who reads a status. An embedder has the library's settings and calls, but no flags and no client port.
enum class audience : std::uint8_t { server, embedder };

/// An action that the server and the library offer under different names.
enum class remedy : std::uint8_t {
  none,
  match_founders,
  raise_election_timeout,
  check_listen, ///< Of the node `subject`.
  reload_certificates,
  remove_member, ///< The node `subject`.
  replace_member,
  recover,
  back_up_and_replace, ///< The node `subject`.
  back_up_and_restore,
  finish_upgrade,
  upgrade_and_rebalance,
  set_zone,
  rebalance,
  repair_group,  ///< The group `subject`.
  follow_repair, ///< Likewise.
};

struct cluster_problem {
  std::string_view code; ///< docs/operate/troubleshoot.md lists them.
  peer_id node;          ///< `nobody` if it is the whole cluster's.
  std::string text;
  std::string advice;           ///< It names a flag or command only if no embedded node can have the problem.
  remedy action = remedy::none; ///< Its words continue the advice's last sentence.
  std::optional<std::uint64_t> subject = {};
};

/// Returns the advice, followed by the action in the words for `reader`.
[[nodiscard]] std::string remedy_text(const cluster_problem& problem, audience reader = audience::server);

} // namespace troupe::resp
