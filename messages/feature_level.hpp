/// \file
/// The messages by which a cluster raises its feature level (docs/decisions/0019-feature-level.md).
#pragma once

#include "messages/program_version.hpp"
#include "troupe/types.hpp"
#include "troupe/uuid.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// A client's command may raise a cluster up to this level. Only its operator raises it further.
inline constexpr feature_level highest_unasked_level = 2;

/// The levels that a node reports on its links.
struct node_levels {
  versioned_level supported = 1;
  /// The node durably refuses to run with less. Level 1 needs no promise.
  versioned_level promised = 1;
  friend bool operator==(const node_levels&, const node_levels&) = default;
};

/// A peer's levels at its start. The defaults are those of a peer without links.
struct level_options {
  node_levels own = {};
  feature_level initial = 1;  ///< In force without an entry. A data group starts higher.
  versioned_level wanted = 1; ///< The peer pursues this level without a request.
  /// The peer founds its cluster, and pursues `own.supported`. A member that supports less makes the cluster one that
  /// is being upgraded: the wish then falls to `unasked`.
  bool is_founder = false;
  feature_level unasked = highest_unasked_level;
  bool awaits_hold = false; ///< It proposes no new program version before its first `version_hold`.
};

/// From a host to its peers: no host's `max_program_version` is below `most`.
struct version_hold {
  peer_id by = {}; ///< The host with that setting; `nobody` if there is none, or while a host's setting is unknown.
  program_version most = 65'535;
  friend bool operator==(const version_hold&, const version_hold&) = default;
};

/// From the links to the peer: the levels of another node, whose hello was accepted.
struct level_report {
  peer_id peer;
  uuid disk;
  node_levels levels;
  bool is_connected = false;
};

/// The promise of this level is durable. Only now may the node report it.
struct level_promised {
  versioned_level level = 1;
};

/// A node's own levels. None of them falls while the node runs.
struct level_state {
  feature_level in_force = 1;
  node_levels own = {};
  program_version version = 1; ///< In force.

  [[nodiscard]] versioned_level both() const { return with_version(in_force, version); }
  friend bool operator==(const level_state&, const level_state&) = default;
};

/// Requests that this level comes into force. The peer replies within `peer_options::client_deadline`.
struct want_level {
  versioned_level level = 1;
  bool only_waits = false; ///< It raises no level. It ends early unless that level is in force, or on its way.
};

/// The reply to `want_level`.
struct level_outcome {
  bool is_in_force = false;
  peer_id prevented_by = {}; ///< `nobody` if the cause is no single member.
  std::string why_not = {};  ///< One line for the operator. It names that member.
  /// The level may be in force already, as after a restart. This node only has to catch up with a leader.
  bool may_lag = false;
};

/// The content of an entry of kind `level`: the level as a little-endian u32.
[[nodiscard]] std::string encode_level(versioned_level level);
/// Returns nothing unless `bytes` are exactly one level.
[[nodiscard]] std::optional<versioned_level> decode_level(std::string_view bytes);

/// Returns "feature level 3", or "program version 2" if only that part differs from `other`.
[[nodiscard]] std::string name_of_level(versioned_level level, versioned_level other);

/// Explains why a node that supports only `supported` cannot run at level `needed`, and names the remedy.
[[nodiscard]] std::string unsupported_level(versioned_level needed, versioned_level supported);

} // namespace troupe
