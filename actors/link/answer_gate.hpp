/// \file
/// Decides what becomes of a leader's answers when its link to a follower is full. No CAF, no sockets.
#pragma once

#include "messages/long_answers.hpp"
#include "messages/numbers.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

namespace troupe {

/// Answers to reads become `busy`, and the follower asks again. A command without a number cannot be asked again.
/// So its answers get four times the room, and become `uncertain` only beyond that.
/// Answers to numbered commands may be dropped: their node applies the command too, or sends it again.
class answer_gate {
public:
  /// Returns whether `reply` is to be sent. It may have become a refusal. `waiting` counts the link's queued answers.
  [[nodiscard]] bool admit(forward_reply& reply, std::size_t waiting, std::size_t limit) {
    const auto instead = reply.refused_if_full;
    const bool has_room_for_refusal = waiting <= 5 * limit;
    if (reply.refused != 0)
      return has_room_for_refusal;
    const auto part = part_in(reply);
    const std::pair batch{reply.about.group, part.number};
    if (refused_ == batch && (instead != 0 || part.continues))
      return false; // The rest of the batch would be useless.
    const auto room = static_cast<refusal>(instead) == refusal::uncertain ? 4 * limit : limit;
    if (part.continues || waiting == 0 || waiting + part.bytes <= room + (part.bytes <= short_bytes ? room / 8 : 0))
      return true;
    refused_ = batch;
    if (instead == 0)
      return false;
    reply = {reply.about, part.number, part.offset, instead, 0, {}, {}};
    return has_room_for_refusal;
  }

private:
  /// A read index fits in this size, and so passes a link that large answers have filled.
  static constexpr std::size_t short_bytes = std::size_t{64} << 10;

  /// Answers of one batch. If they go in pieces, the first piece stands for all.
  struct answers_part {
    std::uint64_t number = 0;
    std::uint32_t offset = 0;
    std::size_t bytes = 0;
    bool continues = false;
  };

  [[nodiscard]] static answers_part part_in(const forward_reply& reply) {
    answers_part part{reply.number, reply.offset, reply.answers.size()};
    if (reply.number == answer_piece_number) {
      number_reader in{reply.answers};
      in.take(part.number, part.offset, part.bytes);
      part.continues = in.next() > 0;
    }
    return part;
  }

  std::optional<std::pair<group_id, std::uint64_t>> refused_;
};

} // namespace troupe
