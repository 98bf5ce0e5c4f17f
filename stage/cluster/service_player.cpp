#include "stage/cluster/service_player.hpp"

#include <chrono>
#include <memory>
#include <string>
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
          }};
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
              const std::chrono::microseconds delay{chance_.chance(25) ? chance_.below(20'000) : 0};
              delayed_send(this, delay, caf::tick_atom_v);
              return applier_;
            },
            [this](caf::tick_atom) { send_piece(); },
            [this](installed_snapshot& m) {
              hooks_.on_snapshot(m);
              return pass_on(this, hooks_, m);
            }};
  }

private:
  void send_piece() {
    const auto left = static_cast<std::size_t>(std::distance(&*next_, &batch_->back())) + 1;
    const auto count = chance_.chance(50) ? left : 1 + chance_.below(left);
    std::vector<applied_commands::entry> piece{&*next_, &*next_ + count};
    for (const auto& [index, term, command] : piece)
      hooks_.on_command({batch_->peer(), index, term, batch_->share(command)});
    const auto service = next_of(hooks_);
    if (!service)
      return note_handled(count);
    request(service, caf::infinite, applied_commands{batch_->peer(), std::move(piece), batch_})
        .then([this, count] { note_handled(count); },
              [this, count](caf::error& why) {
                if (!current_mailbox_element()->content().match_elements<caf::error>()) // The reply is a value.
                  note_handled(count);
                else if (current_sender()) // Otherwise the service has ended, and takes its peer down.
                  applier_.deliver(std::move(why));
              });
  }

  void note_handled(std::size_t count) {
    std::advance(next_, count);
    if (next_ == batch_->end())
      applier_.deliver(caf::unit);
    else
      send(this, caf::tick_atom_v);
  }

  service_hooks hooks_;
  dice chance_;
  std::shared_ptr<const applied_commands> batch_;
  applied_commands::iterator next_; ///< The first command that the service has not handled.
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
