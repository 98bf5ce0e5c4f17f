/// \file
/// What a peer and its own actors say to each other about snapshots (paper §7).
#pragma once

#include "messages/log_offsets.hpp"
#include "messages/node_sessions.hpp"
#include "messages/program_version.hpp"
#include "troupe/raft_messages.hpp"
#include "troupe/state_machine.hpp"
#include "troupe/storage.hpp"

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <variant>

namespace troupe {

/// A piece of a snapshot that is received aside.
struct snapshot_piece {
  group_id group;
  snapshot_mark what;
  std::uint64_t offset = 0; ///< 0: a new transfer begins, and what was received before is given up.
  shared_bytes bytes;
  /// The whole is to be verified and made durable. A piece of its own, without bytes, behind the last.
  bool is_end = false;
  /// Nothing of it is wanted any more. Not answered.
  bool is_given_up = false;
  bool keeps_margin = false; ///< It holds a state on disk: see `require_margin`.
};

/// The piece is stored; with `is_end`, the snapshot is durable.
struct piece_stored {
  group_id group;
  snapshot_mark what;
  std::uint64_t received_bytes = 0;
  bool is_end = false;
};

/// What was received is of no use: it does not match its checksum, or there is no room for it.
struct reception_failed {
  group_id group;
  snapshot_mark what;
  std::string why;
  disk_fault fault = disk_fault::none;
};

/// A replicator wants a piece of the peer's snapshot at `index`.
struct fetch_piece {
  peer_id follower;
  term_number term;
  std::uint32_t incarnation = 0;
  log_index index;
  std::uint64_t offset = 0;
  std::size_t max_bytes = 0;
};

/// The piece; no bytes if that snapshot is gone, or cannot be read.
struct piece_fetched {
  log_index index;
  std::uint64_t offset = 0;
  shared_bytes bytes;
};

/// Somebody's piece, read.
struct piece_read {
  fetch_piece for_whom;
  shared_bytes bytes; ///< None if it could not be read.
  std::string trouble;
};

/// The state of a snapshot is to be built beside the present one, by `machine`.
struct build_state {
  group_id group;
  snapshot_mark what;
  std::shared_ptr<state_machine> machine;
};

/// It is built; or could not be.
struct state_built {
  std::shared_ptr<built_state> state;
  std::string trouble;
  versioned_level level = 1; ///< Of the snapshot, if its head was read.
  session_table sessions = {};
  std::string agenda = {}; ///< Encoded. Empty if the snapshot has none.
  bool is_part = false;    ///< It is no snapshot, but a part that the state machine has ordered itself.
  log_offsets offsets = {};
};

/// The view. `index` is the last entry in it. None, if a snapshot took the state's place before its turn came.
struct state_view_taken {
  group_id group;
  log_index index;
  std::shared_ptr<state_view> view;
  versioned_level level = 1; ///< In force at `index`.
  session_table sessions = {};
  std::string agenda = {}; ///< Encoded. Empty if the state machine has none.
  bool omits_state = false; ///< The view is empty. The state machine has the state durably on its own disk.
  std::vector<std::uint64_t> layout = {};
  log_offsets offsets = {};
};

/// A view is to become a snapshot.
struct write_snapshot {
  group_id group;
  snapshot_mark what; ///< Its size is not known yet.
  std::string head;   ///< See snapshot_content.hpp.
  std::shared_ptr<state_view> view;
  bool keeps_margin = false; ///< It holds a state on disk: see `require_margin`.
};

/// A view throws it once it has been dropped for lack of memory. The peer tries again later.
struct snapshot_abandoned : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// What became of it: durable, with its size; or not written.
struct snapshot_written {
  group_id group;
  snapshot_mark what;
  std::string trouble; ///< Empty if it is durable.
  disk_fault fault = disk_fault::none; ///< Set if the trouble is a full disk.
  bool lacks_memory = false;           ///< The view has thrown `snapshot_abandoned`.
  bool has_view_failed = false;        ///< The view has thrown anything else. That ends its peer.
};

/// Reads a snapshot back, to know whether what it stands for may be forgotten.
struct check_snapshot {
  group_id group;
  log_index index;
};

struct snapshot_checked {
  group_id group;
  log_index index;
  std::string trouble; ///< Empty if it reads back clean.
};

using snapshot_request = std::variant<write_snapshot, check_snapshot, fetch_piece, snapshot_piece>;

} // namespace troupe
