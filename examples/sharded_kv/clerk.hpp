// The client's side: an actor that finds a key's group, and retries until that group replies.
#pragma once

#include "caller.hpp"

namespace shards {

/// Takes an `operation`, a `change` or a `query`. Send the next one only after the reply.
class clerk : public caf::event_based_actor {
public:
  clerk(caf::actor_config& config, std::uint64_t id, server_names controllers, directory find)
      : caf::event_based_actor{config}, last_{id, 0}, controllers_{std::move(controllers)}, caller_{this,
                                                                                                    std::move(find)} {}

  caf::behavior make_behavior() override {
    set_error_handler([](caf::error&) {});
    return {[this](operation m) {
              m.id = next_id();
              return begin([this, m] { ask_group(m); });
            },
            [this](change m) {
              m.id = next_id();
              return begin([this, m] { ask_controller(m); });
            },
            [this](query m) { return begin([this, m] { ask_controller(m); }); },
            [this](caf::update_atom) { attempt_(); }};
  }

private:
  request_id next_id() { return {last_.clerk, ++last_.number}; }

  caf::response_promise begin(std::function<void()> attempt) {
    reply_ = make_response_promise();
    attempt_ = std::move(attempt);
    send(this, caf::update_atom_v);
    return reply_;
  }

  void retry() { delayed_send(this, std::chrono::milliseconds{20}, caf::update_atom_v); }

  void ask_controller(const auto& request) {
    caller_.call<configuration>(controllers_, request,
                                [this](const auto& reply) { reply ? void(reply_.deliver(*reply)) : retry(); });
  }

  // After any failure the shard may have moved. The retry keeps its id, so the next group knows a duplicate.
  void ask_group(const operation& request) {
    const auto owner = known_.owners[shard_of(request.key)];
    if (owner == 0)
      return refresh();
    caller_.call<result>(known_.groups.at(owner), request, [this](const auto& reply) {
      reply && reply->is_done ? void(reply_.deliver(*reply)) : refresh();
    });
  }

  void refresh() {
    caller_.call<configuration>(controllers_, query{}, [this](const auto& latest) {
      known_ = latest.value_or(known_);
      retry();
    });
  }

  request_id last_;
  server_names controllers_;
  caller caller_;
  configuration known_;
  std::function<void()> attempt_;
  caf::response_promise reply_;
};

} // namespace shards
