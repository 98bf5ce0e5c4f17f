/// \file
/// How actors send what their cores return.
#pragma once

#include "actors/loop/held_handles.hpp"
#include "actors/peer/message_log.hpp"
#include "messages/protocol.hpp"

namespace troupe {

struct actor_mailbox {
  caf::actor handle;

  ~actor_mailbox() { hold_for_turn(handle); }
};

[[nodiscard]] caf::actor untyped(const auto& handle) {
  return caf::actor_cast<caf::actor>(handle);
}

[[nodiscard]] actor_address address_of(const auto& handle) {
  return std::make_shared<const actor_mailbox>(actor_mailbox{untyped(handle)});
}

/// Sends the message that the variant holds.
void send_any(auto* self, const auto& to, auto& variant) {
  std::visit([&](auto& message) { self->send(to, std::move(message)); }, variant);
}

/// To a client of this process, or to the follower that has forwarded the operations.
/// Only the applier's answers are not relayed: see `submission_answered`.
void deliver(auto* self, client_reply& reply, bool is_relayed) {
  const auto& who = reply.who;
  auto* answers = std::get_if<answer_list>(&reply.what);
  const auto* why = std::get_if<refusal>(&reply.what);
  if (who.is_forwarded()) {
    forward_reply message;
    message.about = who.about;
    message.number = who.number;
    message.offset = who.offset;
    message.refused = why != nullptr ? static_cast<std::uint8_t>(*why) : 0;
    message.refused_if_full = who.refused_if_full;
    if (answers != nullptr) {
      if (!answers->shared.empty())
        *answers = answers->whole();
      message.count = static_cast<std::uint32_t>(answers->count());
      message.answers = std::move(answers->bytes);
      message.ends = std::move(answers->ends);
    }
    log_said(message);
    return self->send(caf::actor_cast<raft_actor>(who.address->handle), std::move(message));
  }
  const auto client = caf::actor_cast<client_actor>(who.address->handle);
  if (answers != nullptr)
    self->send(client,
               submission_answered{who.number, who.offset, std::make_shared<const answer_list>(std::move(*answers)),
                                   is_relayed});
  else if (why != nullptr)
    self->send(client, submission_refused{who.number, who.offset, *why});
  else
    self->send(client, submission_accepted{who.number});
}

} // namespace troupe
