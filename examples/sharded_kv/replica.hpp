// What the controller and the groups have in common: a service whose state changes only by the log.
#pragma once

#include <troupe/actors.hpp>

#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace shards {

template <class Value>
Value decode(std::string_view bytes) {
  Value value;
  if (!troupe::compat::from_bytes(bytes, value))
    throw std::runtime_error{"the log or the snapshot is another program's"};
  return value;
}

/// `State::apply(tag, bytes)` executes a command, and returns a `Reply`.
template <class State, class Reply>
class replica : public caf::event_based_actor {
protected:
  /// A snapshot follows `snapshot_bytes` of commands. 0: never.
  replica(caf::actor_config& config, troupe::peer_handle peer, State first, std::size_t snapshot_bytes)
      : caf::event_based_actor{config}, state_{std::move(first)}, peer_{std::move(peer)}, snapshot_bytes_{
                                                                                              snapshot_bytes} {}

  /// Returns the service's own handlers, and those for its peer.
  caf::behavior with_raft(auto... handlers) {
    set_error_handler([](caf::error&) {}); // By default, a client that bounces a reply would end this actor.
    send(troupe::controls_of(peer_), troupe::subscribe_to_leadership{caf::actor_cast<troupe::leadership_actor>(this)});
    return {handlers..., [this](const troupe::applied_command& m) { apply(m); },
            [this](const troupe::installed_snapshot& m) {
              if (!troupe::compat::from_bytes(m.state.view(), state_))
                throw std::runtime_error{"the snapshot is another program's"};
              bytes_since_snapshot_ = 0;
            },
            // A former leader's commands may never commit. Their senders must try again.
            [this](const troupe::leadership_change& m) {
              for (is_leader_ = m.is_leader; !waiters_.empty() && waiters_.begin()->first.first < m.term;)
                refuse(waiters_.extract(waiters_.begin()).mapped(), troupe::refusal::uncertain);
            }};
  }

  /// Starts a command. `reply` gets its result once it comes back from the log, or else an error.
  caf::response_promise write(char tag, auto command, caf::response_promise reply = {}) {
    request(peer_, caf::infinite, troupe::start{troupe::shared_bytes{tag + troupe::compat::to_bytes(command)}})
        .then(
            [this, reply](const troupe::start_reply& m) {
              if (m.refused)
                return refuse(reply, *m.refused);
              waiters_[{m.term, m.index}] = reply;
            },
            [reply](const caf::error&) { refuse(reply, troupe::refusal::stopped); });
    return reply;
  }

  /// Replies with `look()`, once the state has every command that was committed before the present request.
  caf::response_promise read(const std::function<Reply()>& look) {
    auto reply = make_response_promise();
    request(troupe::controls_of(peer_), caf::infinite, troupe::read_barrier{})
        .then(
            [reply, look](const troupe::barrier_reply& m) mutable {
              if (m.refused)
                return refuse(reply, *m.refused);
              reply.deliver(look());
            },
            [reply](const caf::error&) { refuse(reply, troupe::refusal::stopped); });
    return reply;
  }

  State state_;
  bool is_leader_ = false;

private:
  void apply(const troupe::applied_command& m) {
    const auto bytes = m.command.view();
    auto result = state_.apply(bytes.front(), bytes.substr(1));
    if (auto waiter = waiters_.extract({m.term, m.index}); waiter && waiter.mapped().pending())
      waiter.mapped().deliver(std::move(result));
    bytes_since_snapshot_ += bytes.size();
    if (snapshot_bytes_ > 0 && bytes_since_snapshot_ >= snapshot_bytes_) {
      send(peer_, troupe::take_snapshot{m.index, troupe::shared_bytes{troupe::compat::to_bytes(state_)}});
      bytes_since_snapshot_ = 0;
    }
  }

  static void refuse(caf::response_promise reply, troupe::refusal why) {
    if (reply.pending())
      reply.deliver(caf::make_error(caf::sec::runtime_error, std::string{troupe::in_words(why)}));
  }

  troupe::peer_handle peer_;
  std::map<std::pair<troupe::term_number, troupe::log_index>, caf::response_promise> waiters_;
  std::size_t snapshot_bytes_;
  std::size_t bytes_since_snapshot_ = 0;
};

} // namespace shards
