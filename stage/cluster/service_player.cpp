#include "stage/cluster/service_player.hpp"

#include <memory>
#include <utility>
#include <vector>

namespace troupe {

namespace {

caf::actor next_of(const service_hooks& hooks) {
  return hooks.next_service ? hooks.next_service() : caf::actor{};
}

template <class Message>
caf::result<void> pass_on(caf::event_based_actor* self, const service_hooks& hooks, Message& message) {
  const auto next = next_of(hooks);
  if (!next)
    return caf::unit;
  self->delegate(next, std::move(message));
  return caf::delegated<void>{};
}

caf::behavior play_service(caf::event_based_actor* self, const service_hooks& hooks) {
  return {[self, hooks](applied_command& m) {
            hooks.on_command(m);
            return pass_on(self, hooks, m);
          },
          [self, hooks](installed_snapshot& m) {
            hooks.on_snapshot(m);
            return pass_on(self, hooks, m);
          },
          [spend = hooks.spend](duration cost) { spend(cost); }};
}

/// The applier sends one batch at a time.
class batch_player final : public caf::event_based_actor {
public:
  batch_player(caf::actor_config& config, service_hooks hooks, dice chance)
      : event_based_actor{config}, hooks_{std::move(hooks)}, chance_{chance} {}

  caf::behavior make_behavior() override {
    return {[this](applied_commands& m) {
              batch_ = std::make_shared<applied_commands>(std::move(m));
              next_ = batch_->begin();
              applier_ = make_response_promise();
              send(this, caf::tick_atom_v);
              return applier_;
            },
            [this](caf::tick_atom) { send_piece(); },
            [this](installed_snapshot& m) {
              hooks_.on_snapshot(m);
              return pass_on(this, hooks_, m);
            }};
  }

private:
  // Without a user's service, each command has a turn of its own. So virtual time passes between them.
  void send_piece() {
    std::advance(next_, std::exchange(sent_, 0));
    if (next_ == batch_->end())
      return applier_.deliver(caf::unit);
    const auto service = next_of(hooks_);
    const auto left = static_cast<std::size_t>(&batch_->back() - &*next_) + 1;
    sent_ = 1;
    if (service)
      sent_ = chance_.chance(50) ? left : 1 + chance_.below(left);
    std::vector<applied_commands::entry> piece{&*next_, &*next_ + sent_};
    for (const auto& [index, term, command] : piece)
      hooks_.on_command({batch_->peer(), index, term, batch_->share(index)});
    if (!service)
      return send(this, caf::tick_atom_v);
    request(service, caf::infinite, applied_commands{batch_->peer(), std::move(piece), batch_})
        .then([this] { send_piece(); },
              [this](caf::error& why) {
                if (!why || !current_mailbox_element()->content().match_elements<caf::error>()) // It is a value.
                  send_piece();
                else if (current_sender()) // Otherwise the service has ended, and takes its peer down.
                  applier_.deliver(std::move(why));
              });
  }

  service_hooks hooks_;
  dice chance_;
  std::shared_ptr<const applied_commands> batch_;
  applied_commands::iterator next_; ///< The first command that the service has not handled.
  std::size_t sent_ = 0;            ///< How many of those it has been sent.
  caf::response_promise applier_;
};

} // namespace

service_actor spawn_service_player(caf::actor_system& system, service_hooks hooks) {
  return caf::actor_cast<service_actor>(system.spawn(play_service, std::move(hooks)));
}

batch_service_actor spawn_batch_player(caf::actor_system& system, service_hooks hooks, dice chance) {
  return caf::actor_cast<batch_service_actor>(system.spawn<batch_player>(std::move(hooks), chance));
}

} // namespace troupe
