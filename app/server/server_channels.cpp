// The server's part of publish and subscribe: it drives the `channel_hub`, and feeds Sentinel's events into it.
#include "app/server/server.hpp"

#include "app/connection/refusals.hpp"

namespace troupe::resp {

namespace {

constexpr std::string_view no_leader_for_long = "CLUSTERDOWN this node has reached no leader for five seconds; a "
                                                "CONFIG SET may still take effect; try another node";
constexpr std::string_view confirmation_late = "CLUSTERDOWN a change of subscriptions was not confirmed for five "
                                               "seconds, as behind a backlog; a CONFIG SET may still take effect; try "
                                               "again later";

class hub_clients final : public channel_hub::clients {
public:
  explicit hub_clients(client_registry& all) : all_{all} {}

  void deliver(std::uint64_t client, std::string_view head, const shared_bytes& body) override {
    auto* one = all_.touch(client);
    if (one == nullptr)
      return;
    one->core.deliver(head, body);
    if (one->core.unsent_bytes() > one->output_bytes + outbox::piece_bytes) // The flush counts smaller amounts.
      all_.recount(*one);
  }

  bool is_at_cluster_port(std::uint64_t client) override {
    const auto* one = all_.find(client);
    return one != nullptr && one->core.client().who.origin.is_cluster_client;
  }

  bool confirm(std::uint64_t client) override {
    auto* one = all_.touch(client);
    if (one != nullptr)
      one->core.confirm_changes();
    return one != nullptr && one->core.client().subscribed.is_in_use();
  }

  void end(std::uint64_t client, std::string_view error) override {
    if (auto* one = all_.touch(client))
      one->core.end_subscriptions(error);
  }

private:
  client_registry& all_;
};

} // namespace

// -- messages --------------------------------------------------------------------------------------------------------

void server::handle(store_id /*store*/, const commands::messages_published& published) {
  node_.channels.receive(published.feed, limits_.each.output_bytes);
}

void server::handle(store_id /*store*/, const commands::settings_changed& change) {
  cluster_settings_ = change.settings;
  node_.settings.show(cluster_settings_);
  memory_.renew();
  if (node_.shards) {
    reports_.set_events(change);
    deliver_reports();
  }
}

void server::serve_channels() {
  auto& hub = node_.channels;
  if (may_deliver()) {
    hub_clients to{clients_};
    hub.work(to, node_.slice);
    are_channels_sliced_ = hub.has_work();
  }
  if (!hub.is_congested() && std::exchange(node_.paused.has_publishers, false))
    resume_paused();
  if (hub.log().has_next_entry())
    submit_next_changes();
}

void server::submit_next_changes() {
  submit_changes(node_.channels.log().next_entry(node_.home.node, node_.home.start, node_.now));
}

void server::submit_changes(std::string_view entry) {
  if (node_.has_peer)
    submissions_.add(root_store, operation::command, {}, entry);
  timers_.set(timer_kind::subscriptions, node_.now + change_log::interval);
}

void server::renew_subscriptions() {
  auto& log = node_.channels.log();
  if (node_.scripts.holds_up(no_group, node_.now))
    log.excuse(node_.now);
  if (log.is_overdue(node_.now))
    end_subscribers();
  else if (!log.entry().empty())
    submit_changes(log.entry());
  else if (log.has_subscriptions())
    submit_next_changes();
}

/// The other nodes may have a new leader by now, and these clients would wait for messages in vain.
void server::end_subscribers() {
  if (!node_.channels.log().is_idle())
    node_.settings.show(cluster_settings_); // A waiting CONFIG SET is given up.
  const auto why = node_.sentinel.has_master() ? confirmation_late : no_leader_for_long;
  node_.channels.end_all(node_.is_removed ? refusal_text(refusal::stopped, false) : why);
}

// -- Sentinel --------------------------------------------------------------------------------------------------------

void server::handle(event::leader_changed change) {
  upkeep_.set_leading(root_store, change.leader != nobody && change.leader.value() == node_.home.node);
  memory_.note_leader(change.leader);
  if (node_.shards) // This event also follows each new level, and precedes the first client.
    eviction_.limit_writers();
  if (node_.shards && node_.paused.awaits_room && node_.memory_limit() != node_.settings.now().max_memory)
    check_memory(); // With only the backstop, the next one may be a second away.
  node_.sentinel.set_leader(change.leader);
  shards_.set_leader(change.leader, change.term);
  update_master();
}

void server::handle(const announcements& others) {
  node_.sentinel.set_others(others);
  update_master();
}

void server::update_master() {
  shards_.update_slots();
  const bool had_master = node_.sentinel.has_master();
  auto feed = std::make_shared<kv::message_feed>();
  for (const auto& each : node_.sentinel.update(node_.members, node_.now))
    feed->publish(channel_kind::plain, each.channel, each.message);
  if (!feed->items.empty())
    handle(root_store, commands::messages_published{std::move(feed)});
  if (node_.sentinel.has_master())
    timers_.cancel(timer_kind::no_master);
  else if (had_master)
    timers_.set(timer_kind::no_master, node_.now + sentinel::timeout);
  submit();
}

} // namespace troupe::resp
