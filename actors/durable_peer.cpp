// troupe/durable_peer.hpp: a running node with a service, behind the handle of a bare peer.
#include "troupe/durable_peer.hpp"

#include "actors/loop/loop_actor.hpp"
#include "actors/managed_node.hpp"
#include "actors/peer/peer.hpp"
#include "actors/placement.hpp"
#include "actors/running_node.hpp"
#include "messages/features.hpp"
#include "persistence/file_system.hpp"

#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

namespace troupe {

namespace {

node_options options_with_service(const node_config& config, service_actor service) {
  const auto refuse_if = [](bool is_wrong, const char* words) {
    if (is_wrong)
      throw std::invalid_argument{std::string{"make: "} + words};
  };
  refuse_if(!service, "there is no service");
  refuse_if(report_if_remote(config.id, "service", caf::actor_cast<caf::actor>(service)),
            "the service is a remote actor; spawn it in this process");
  refuse_if(!config.ticket.empty(), "the members are fixed, so a ticket is refused; troupe::node can change members");
  refuse_if(has_feature(config.max_feature_level, feature::level_entries),
            "max_feature_level must be 1; higher levels need troupe::node");
  refuse_if(config.options.times.read_lease != duration::zero(), "read_lease must be 0; a service answers no reads");
  auto options = checked_options(config);
  options.service = std::move(service);
  return options;
}

/// `report_lost` sends its message to any `peer_handle`.
using front_actor = peer_handle::extend<caf::reacts_to<lost_request>>;

/// The user's handle of the peer. It keeps out what would bypass founding and the links' identity checks.
/// It ends after `closer`, so its end means that nothing of the node is left.
class peer_front final : public on_loop<front_actor::base> {
  template <class Message>
  auto pass() {
    return [this](Message& m) { return delegate(peer_, std::move(m)); };
  }

public:
  peer_front(caf::actor_config& config, peer_actor peer, caf::actor closer)
      : on_loop{config}, peer_{std::move(peer)}, closer_{std::move(closer)} {}

  behavior_type make_behavior() override {
    monitor(closer_);
    set_exit_handler([this](const caf::exit_msg& m) {
      if (m.reason)
        send(peer_, stop_peer{});
    });
    set_down_handler([this](const caf::down_msg& m) { quit(m.reason); });
    return {pass<start>(),
            pass<submit>(),
            pass<ask_state>(),
            pass<take_snapshot>(),
            pass<stop_peer>(),
            [](const begin&) {},
            [](const lost_request&) {},
            [](const request_vote&) {},
            [](const vote_reply&) {},
            [](const append_entries&) {},
            [](const append_reply&) {},
            [](const install_snapshot&) {},
            [](const snapshot_reply&) {},
            [](const timeout_now&) {},
            [](const forward&) {},
            [](const forward_reply&) {}};
  }

  void on_exit() override {
    caf::anon_send(std::exchange(peer_, nullptr), stop_peer{}); // `exit_reason::kill` skips the exit handler.
    closer_ = nullptr;
  }

private:
  peer_actor peer_;
  caf::actor closer_;
};

/// Closes the node once its peer has ended. That waits for the disk, so this actor has a thread of its own.
void close_after_peer(caf::blocking_actor* self, running_node* node, node_observer* observer) {
  self->monitor(node->peer());
  self->receive([self](const caf::down_msg& m) { self->fail_state(m.reason); });
  node->stop();
  node->await_end();
  if (observer != nullptr)
    observer->stop();
}

} // namespace

struct durable_peer::inside {
  std::unique_ptr<file_system> files = real_file_system();
  node_config config;
  std::shared_ptr<node_observer> observer; ///< May be null.
  running_node running;                    ///< Only `closer` uses it while that runs.
  acceptor_actor acceptor = running.acceptor();
  caf::actor closer;
  peer_handle front;

  inside(caf::actor_system& system, const node_config& given, node_options options)
      : config{given}, observer{given.http ? given.http(given) : nullptr},
        running(system, *files, std::move(options), nullptr, end_handler_of(given, with_bare_peer_names)) {
    if (observer)
      observer->attach(system, running);
    auto peer = running.peer();
    closer = system.spawn([this](caf::blocking_actor* self) { close_after_peer(self, &running, observer.get()); });
    front = spawn_at<peer_front, front_actor>(system, placement::io, std::move(peer), closer);
  }

  ~inside() {
    caf::anon_send(front, stop_peer{});
    const caf::scoped_actor self{closer->home_system()};
    self->wait_for(closer, front);
  }
};

durable_peer::durable_peer(std::unique_ptr<inside> made) : inside_{std::move(made)} {}
durable_peer::durable_peer(durable_peer&& other) noexcept = default;
durable_peer& durable_peer::operator=(durable_peer&& other) noexcept = default;
durable_peer::~durable_peer() = default;

const peer_handle& durable_peer::handle() const {
  return inside_->front;
}

void durable_peer::reload_certificates() {
  renew_certificates(inside_->config, inside_->acceptor, inside_->observer.get());
}

durable_peer make(caf::actor_system& system, const node_config& given, service_actor service) try {
  const auto config = with_absolute_paths(given);
  auto options = options_with_service(config, std::move(service));
  return durable_peer{std::make_unique<durable_peer::inside>(system, config, std::move(options))};
} catch (...) {
  rethrow_renamed(with_bare_peer_names);
}

} // namespace troupe
