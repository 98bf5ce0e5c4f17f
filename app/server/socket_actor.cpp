#include "app/server/socket_actor.hpp"

#include <pthread.h>

namespace troupe::resp {

namespace {

/// After so many bytes of events, the actor pauses until the gateway has handled them.
/// So the gateway's mailbox holds no more than that and one turn's input, and flow control comes no later.
constexpr std::size_t most_unconfirmed_bytes = std::size_t{32} << 10;

/// A handshake takes memory and makes no event. So `stranger_bytes` is checked this often while it is not zero.
constexpr auto strangers_interval = std::chrono::milliseconds{20};

class socket_actor_impl final : public with_client_sockets<on_loop<socket_actor::base>> {
public:
  socket_actor_impl(caf::actor_config& config, std::size_t number, client_tls tls)
      : with_client_sockets{std::move(tls), config}, number_{number} {}

private:
  behavior_type make_behavior() override {
    ::pthread_setname_np(::pthread_self(), "troupe-io");
    return {frequent([this](const socket_orders& m) { execute(m); }),
            [this](const credentials_reloaded& m) { renew_credentials(m.credentials); },
            [this](strangers_due) {
              is_timer_set_ = false;
              request_end_of_turn();
            }};
  }

  void on_exit() override { gateway_ = nullptr; }

  void execute(const socket_orders& orders) {
    if (!gateway_)
      gateway_ = caf::actor_cast<socket_listener>(current_sender());
    orders.all.for_each([this](const socket_order& each, std::string_view bytes) { execute_order(each, bytes); });
    if (orders.resumes) {
      unconfirmed_bytes_ = 0;
      loop().its_sockets().pause(false);
    }
    request_end_of_turn();
  }

  void handle_event(const socket_event& event, std::string_view bytes) override {
    events_.add(event, bytes);
    request_end_of_turn();
  }

  void end_turn() override {
    const auto stranger_bytes = loop().its_sockets().stranger_bytes();
    if (stranger_bytes > 0 && !std::exchange(is_timer_set_, true))
      delayed_send(this, strangers_interval, strangers_due{});
    if (std::exchange(reported_stranger_bytes_, stranger_bytes) == stranger_bytes && events_.is_empty())
      return;
    const auto before = std::exchange(unconfirmed_bytes_, unconfirmed_bytes_ + events_.size_bytes());
    const bool pauses = before < most_unconfirmed_bytes && unconfirmed_bytes_ >= most_unconfirmed_bytes;
    if (pauses)
      loop().its_sockets().pause(true);
    send(gateway_, socket_events{std::exchange(events_, {}), number_, stranger_bytes, pauses});
  }

  std::size_t number_;
  socket_listener gateway_; ///< The sender of the first orders.
  socket_batch<socket_event> events_;
  std::size_t unconfirmed_bytes_ = 0;
  std::size_t reported_stranger_bytes_ = 0;
  bool is_timer_set_ = false;
};

} // namespace

socket_actor spawn_socket_actor(caf::actor_system& system, std::size_t number, client_tls tls) {
  return spawn_at_place<socket_actor_impl>(event_loop::of_its_own(system), number, std::move(tls));
}

} // namespace troupe::resp
