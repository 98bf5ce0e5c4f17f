#include "stage/scripted/operator.hpp"

#include "actors/members/transfer_result.hpp"
#include "actors/tls/secrets.hpp"
#include "messages/text.hpp"

#include <array>
#include <stdexcept>
#include <utility>

namespace troupe {

namespace {

change_result result_at_stopped_peer() {
  return {change_result::kind::unknown, "the node has stopped"};
}

} // namespace

scripted_operator::request scripted_operator::begin_request(peer_id at, const std::string& words) {
  request made{hosts_.node_of(at).id(), hosts_.clients().begin_call(at, words)};
  if (!hosts_.node_of(at).alive())
    end_request(made, {change_result::kind::not_done, hosts_.why_down(at)});
  return made;
}

void scripted_operator::end_request(const request& open, change_result result) {
  if (open.call->returned != scripted_call{}.returned)
    return;
  const auto words = result.what == change_result::kind::done ? "done" : result.why;
  hosts_.clients().end_call(open.at, *open.call, caf::make_message(change_outcome{std::move(result)}), words);
}

std::shared_ptr<const scripted_call> scripted_operator::change(const member_change& what, peer_id at) {
  using kind = member_change::kind;
  const auto next_id = hosts_.ids().back().next();
  if (what.id == nobody || (what.what == kind::add && what.id > next_id))
    throw std::invalid_argument{"scripted_cluster: ids count from 1, and the next new one is " + text(next_id)};
  constexpr std::array verbs{"add", "remove", "promote", "replace", "move"};
  const auto open = begin_request(at, verbs.at(std::to_underlying(what.what)) + (" peer " + text(what.id)));
  if (!hosts_.node_of(at).alive())
    return open.call;
  if (what.what == kind::add && what.id == next_id)
    hosts_.add_spare();
  hosts_.links().wake();
  change_request asked{static_cast<change_request::kind>(what.what), what.id,
                       what.address.empty() ? text(what.id) : what.address, what.stays_learner};
  const auto secret = what.what == kind::add || what.what == kind::replace ? text(++tickets_) : "";
  asked.ticket_hash = secret.empty() ? "" : tls::hash_of(secret);

  // The reply comes within the peer's turn, where no other peer may crash or start.
  const auto finish = [this, open, id = what.id, secret](const change_outcome& outcome) {
    hosts_.runtime().after(duration::zero(), [=, this] { finish_change(open, id, secret, outcome); });
  };
  const auto& peer = hosts_.node_of(at).peer();
  peer->attach_functor([finish] { finish({result_at_stopped_peer()}); });
  hosts_.runtime().post_raw(caf::actor_cast<caf::strong_actor_ptr>(peer), caf::make_message(std::move(asked)),
                            [finish](const caf::message& reply) {
                              if (reply.match_elements<change_outcome>())
                                finish(reply.get_as<change_outcome>(0));
                            });
  return open.call;
}

void scripted_operator::finish_change(const request& open, peer_id id, const std::string& secret,
                                      const change_outcome& outcome) {
  end_request(open, outcome.result);
  if (outcome.result.what != change_result::kind::done || hosts_.is_closed())
    return;
  hosts_.links().note_committed(outcome.members);
  // A later change may have removed the member, or replaced its ticket.
  const auto* member = hosts_.links().committed().find(id);
  if (!secret.empty() && member != nullptr && member->ticket_hash == tls::hash_of(secret))
    hosts_.join(id, outcome.members, secret);
}

std::shared_ptr<const scripted_call> scripted_operator::transfer(peer_id to, peer_id at) {
  const auto open = begin_request(at, "transfer to " + (to == nobody ? "any voter" : "peer " + text(to)));
  if (!hosts_.node_of(at).alive())
    return open.call;
  const auto& peer = hosts_.node_of(at).peer();
  peer->attach_functor([this, open] { end_request(open, result_at_stopped_peer()); });
  hosts_.runtime().post_raw(
      caf::actor_cast<caf::strong_actor_ptr>(peer), caf::make_message(hand_over{to}),
      [this, open, to](const caf::message& reply) {
        if (!reply.match_elements<std::string>())
          return;
        const auto& why_not = reply.get_as<std::string>(0);
        why_not.empty() ? await_successor(open, to) : end_request(open, {change_result::kind::not_done, why_not});
      });
  return open.call;
}

void scripted_operator::await_successor(const request& open, peer_id to) {
  auto& runtime = hosts_.runtime();
  auto& node = hosts_.node_of(open.at);
  if (!node.alive())
    return;
  const auto listener = runtime.system().spawn([this, open, to](leadership_actor::pointer self) {
    return leadership_actor::behavior_type{[=, this](const leadership_change& m) {
      if (m.leader == nobody || m.leader == open.at)
        return;
      end_request(open, result_of_transfer(to, m.leader));
      self->quit();
    }};
  });
  runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(listener), node.process());
  runtime.tell(node.peer(), subscribe_to_leadership{listener});
  runtime.after(hosts_.options().options.client_deadline,
                [this, open, to] { end_request(open, result_of_transfer(to, nobody)); });
}

} // namespace troupe
