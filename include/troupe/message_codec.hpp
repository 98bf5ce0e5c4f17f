/// \file
/// How peers' messages look on the wire. No CAF, no sockets: the production links and the simulator both go through
/// here.
///
/// A message is encoded as a *head* and a *tail*. The head has fixed-width little-endian fields, batch headers
/// included. The tail is a piece of a snapshot, or the batches' payloads exactly as they are in the leader's log. The
/// frame (actors/link/frame.hpp) checksums the head. The head holds the leader's checksum of each payload or piece.
#pragma once

#include "troupe/raft_messages.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace troupe {

/// Any message between peers.
using peer_message = std::variant<request_vote, vote_reply, append_entries, append_reply, install_snapshot,
                                  snapshot_reply, timeout_now, forward, forward_reply>;

/// Frame types on the wire: never renumbered. 1-15 belong to the link itself (frame.hpp).
enum class message_type : std::uint16_t {
  request_vote = 16,
  vote_reply = 17,
  append_entries = 18,
  append_reply = 19,
  timeout_now = 20,
  forward = 21,
  forward_reply = 22,
  install_snapshot = 32,
  snapshot_reply = 33,
};

/// A message ready to be framed.
struct encoded_message {
  message_type type{};
  group_id group;
  std::string head;
  std::vector<shared_bytes> tail;

  [[nodiscard]] std::size_t tail_bytes() const {
    std::size_t sum = 0;
    for (const auto& part : tail)
      sum += part.size();
    return sum;
  }
};

/// The result takes over the memory of `spent`, which may be an earlier one.
[[nodiscard]] encoded_message encode(const request_vote&, encoded_message spent = {});
[[nodiscard]] encoded_message encode(const vote_reply&, encoded_message spent = {});
[[nodiscard]] encoded_message encode(const append_entries&, encoded_message spent = {});
[[nodiscard]] encoded_message encode(const append_reply&, encoded_message spent = {});
[[nodiscard]] encoded_message encode(const install_snapshot&, encoded_message spent = {});
[[nodiscard]] encoded_message encode(const snapshot_reply&, encoded_message spent = {});
[[nodiscard]] encoded_message encode(const timeout_now&, encoded_message spent = {});
[[nodiscard]] encoded_message encode(const forward&, encoded_message spent = {});
[[nodiscard]] encoded_message encode(const forward_reply&, encoded_message spent = {});

/// Decodes a message. The caller has verified the checksum of `head`. The batches share `tail` without copying. Returns
/// nothing if bytes are missing or left over, a field is out of range, or a payload's checksum is wrong. The input's
/// size bounds what it allocates.
[[nodiscard]] std::optional<peer_message> decode(message_type type, group_id group, std::string_view head,
                                                 const shared_bytes& tail);

/// The envelope of any message.
[[nodiscard]] const envelope& about(const peer_message& message);

} // namespace troupe
