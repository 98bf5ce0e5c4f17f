// The switch of a host. It also paces the groups' elections, counts their leaders, and hands them over.
#include "actors/answering.hpp"
#include "actors/groups/campaign_pacer.hpp"
#include "actors/groups/census.hpp"
#include "actors/groups/group_change.hpp"
#include "actors/groups/group_switch.hpp"
#include "actors/groups/host_node.hpp"
#include "actors/placement.hpp"
#include "messages/disk_space.hpp"
#include "messages/mutant_names.hpp"
#include "messages/text.hpp"

#include <optional>
#include <unordered_map>

namespace troupe::groups {

namespace {

struct switched_replica {
  peer_actor peer;
  membership members; ///< The newest committed ones that the peer or the catalog has reported.
};

class host_switch final : public group_switch<caf::event_based_actor, switched_replica> {
  template <class Message>
  auto to_root() {
    return [this](Message& m) { return delegate(root_, std::move(m)); };
  }

public:
  host_switch(caf::actor_config& config, peer_id self, const peer_options& options, std::shared_ptr<host_state> shared,
              group_counts at_start)
      : group_switch{config}, self_{self}, shared_{std::move(shared)},
        heartbeat_{options.times.heartbeat}, deadline_{options.client_deadline} {
    list_.counts = std::move(at_start);
    drain_mailbox_in_each_turn();
  }

  caf::behavior make_behavior() override {
    set_down_handler([this](const caf::down_msg& m) { remove_replica(m.source.id()); });
    return {frequent([this](append_entries& m) { deliver_entries(std::move(m)); }),
            frequent(from_link<append_reply>()),
            frequent([this](forward& m) {
              if (std::holds_alternative<forwarded::keep_alive>(meaning_of(m)))
                keep_alive(m.about);
              deliver(std::move(m));
            }),
            frequent([this](forward_reply& m) {
              if (is_keep_alive(m))
                keep_alive(m.about);
              deliver(std::move(m));
            }),
            frequent([this](const request_vote& m) { receive(m); }),
            frequent(from_link<vote_reply>()),
            frequent([this](const campaign_report& m) { note_campaign(m); }),
            frequent([this](const peer_news& m) { note_news(m); }),
            from_link<install_snapshot>(),
            from_link<snapshot_reply>(),
            [this](const timeout_now& m) { receive(m); },
            [this](deadline_due timer) { fire_timer(timer); },
            [this](const members_committed& m) { note_committed(m.members); },
            [this](const members_learned& m) { adopt(m.id, m.members); },
            [this](replica_started& m) { add_replica(std::move(m)); },
            [this](const link_sighting& m) { note_sighting(m); },
            [this](const links_changed& m) { note_links(m); },
            [this](const list_report& m) { list_ = m; },
            [this](const host_attached& m) {
              root_ = m.root;
              keeper_ = m.other;
              groups_of_peers_[root_.id()] = group_id{};
              send(root_, watch_peer{caf::actor_cast<peer_subscriber>(this)});
            },
            [this](const node_refused& m) { note_refusal(m); },
            [this](ask_state) { return describe_host(); },
            [this](const change_request& m) { return check_change(m); },
            [this](hand_over_all) { return hand_over_groups(); },
            to_root<level_report>(),
            to_root<ticket_shown>(),
            to_root<watch_peer>(),
            to_root<kill_evaluation>(),
            to_root<visit_machines>()};
  }

  void on_end() override {
    end_transfer("the host has stopped");
    for (auto& [number, asker] : std::exchange(askers_, {}))
      asker.deliver(caf::make_error(caf::sec::request_receiver_down));
    unplug();
    keeper_ = nullptr;
  }

private:
  // -- from the links ------------------------------------------------------------------------------------------------

  // A host's links lead to the disk that group 0 names. After a replacement, a group may still name the former one.
  [[nodiscard]] bool is_member(const switched_replica& replica, peer_id node) const override {
    const auto* member = replica.members.find(node);
    return member != nullptr && (hosts_.has(node, member->disk) || TROUPE_MUTANT(switch_ignores_disks));
  }

  [[nodiscard]] bool note_busy_link(peer_id node) override {
    const auto now = clock().now();
    auto& due = next_keep_alives_[node];
    return now >= due && (due = now + heartbeat_, true);
  }

  // A new group's first founder asks before the others have made their peers. It would ask again only a heartbeat
  // later.
  void receive(const request_vote& request) {
    const auto group = request.about.group;
    if (group == group_id{} || replicas_.contains(group) || !request.pre_vote)
      return deliver(request);
    early_requests_.insert_or_assign(group, request);
    if (early_requests_.size() > most_groups)
      early_requests_.erase(early_requests_.begin());
  }

  // No leader has term 0. With it, a host announces that it hands over all its groups.
  void receive(const timeout_now& request) {
    if (request.about.term == term_number{})
      shared_->note_handover(request.about.from, clock().now());
    else
      deliver(request);
  }

  void note_sighting(const link_sighting& seen) {
    if (auto& boot = boots_[seen.peer]; seen.boot > boot && std::exchange(boot, seen.boot) != 0)
      shared_->note_restart(seen.peer);
    const bool is_inward = seen.what == link_sight::inward_open || seen.what == link_sight::inward_closed;
    if (seen.what == link_sight::inward_open || seen.what == link_sight::outward_open)
      open_links_[{seen.peer, is_inward}] = seen;
    else
      open_links_.erase({seen.peer, is_inward});
    deliver_sighting(seen);
    send(keeper_, seen);
  }

  /// The groups begin with the first of these: the cluster is founded then.
  void note_links(const links_changed& m) {
    send(root_, m);
    send(keeper_, members_learned{group_id{}, m.linked.members});
    for (const auto& [id, host] : hosts_.members)
      if (host.disk != uuid{} && m.linked.members.has_removed(host.disk))
        note_removed_disk(id);
    hosts_ = m.linked.members;
    const bool was_linked = std::exchange(is_linked_, true);
    if (std::exchange(links_, m.handles) != m.handles || !was_linked)
      for (const auto& [group, replica] : replicas_)
        begin_replica(replica);
  }

  // That disk may have replied a moment ago. A leader that counted on it could remove a member that the group needs.
  void note_removed_disk(peer_id host) {
    for (const auto& [group, replica] : replicas_)
      if (is_member(replica, host))
        send(replica.peer, link_sighting{host, link_sight::inward_closed});
  }

  /// A final refusal stops all groups. The keeper learns of it first, so that it expects their ends.
  void note_refusal(const node_refused& refusal) {
    send(root_, refusal);
    if (!refusal.is_final)
      return;
    is_refused_ = true;
    send(keeper_, stop_peer{});
    stop_replicas();
  }

  // -- replicas ------------------------------------------------------------------------------------------------------

  void add_replica(replica_started started) {
    if (is_refused_)
      return;
    if (const auto former = replicas_.find(started.id); former != replicas_.end())
      remove_replica(former->second.peer.id()); // Its end has reached the keeper first.
    const auto& replica = replicas_[started.id] = {started.peer, std::move(started.members)};
    groups_of_peers_[replica.peer.id()] = started.id;
    census_.add(started.id, std::move(started.kind), std::move(started.name));
    monitor(replica.peer);
    send(replica.peer, watch_peer{caf::actor_cast<peer_subscriber>(this)});
    if (!is_linked_)
      return;
    begin_replica(replica);
    send_open_links(replica);
    if (auto early = early_requests_.extract(started.id))
      deliver(early.mapped());
    else if (started.is_new && first_founder(started.id, replica.members) == self_)
      send(replica.peer, raft_event::time_out{});
  }

  void begin_replica(const switched_replica& replica) {
    send_members(replica);
    send(replica.peer, begin{});
  }

  /// Returns who begins a new group's first election. The connected founders take turns, so that leaders are spread.
  /// One that has handed over leaves its turn to the others.
  [[nodiscard]] peer_id first_founder(group_id group, const membership& members) {
    auto founders = members.ids().incoming;
    std::erase_if(founders, [this](peer_id id) { return id != self_ && !open_links_.contains({id, true}); });
    if (members.version != 0 || founders.empty())
      return nobody;
    const auto has_handed_over = [&](peer_id id) { return shared_->has_handed_over(id, clock().now()); };
    const auto first = founders[group.value() % founders.size()];
    const auto round = group.value() / founders.size();
    std::erase_if(founders, has_handed_over);
    return has_handed_over(first) && !founders.empty() ? founders[round % founders.size()] : first;
  }

  void remove_replica(caf::actor_id peer) {
    const auto ended = groups_of_peers_.extract(peer);
    if (!ended || ended.mapped() == group_id{})
      return;
    const auto group = ended.mapped();
    replicas_.erase(group);
    census_.remove(group);
    end_campaign(group);
    note_handed_over(group);
  }

  [[nodiscard]] std::optional<group_id> group_of_sender() {
    const auto found = current_sender() ? groups_of_peers_.find(current_sender()->id()) : groups_of_peers_.end();
    return found != groups_of_peers_.end() ? std::optional{found->second} : std::nullopt;
  }

  void note_committed(const membership& members) {
    if (const auto group = group_of_sender(); group && members.version > 0) {
      adopt(*group, members);
      send(keeper_, members_learned{*group, members});
    }
  }

  // The peer learns of new members before any frame that they let pass, as from a node's links.
  void adopt(group_id group, const membership& members) {
    const auto found = replicas_.find(group);
    if (found == replicas_.end() || members.version <= found->second.members.version)
      return;
    found->second.members = members;
    send_members(found->second);
    send_open_links(found->second); // Otherwise a replaced member would still count as dead.
  }

  void send_open_links(const switched_replica& replica) {
    for (const auto& [link, seen] : open_links_)
      if (is_member(replica, seen.peer))
        send(replica.peer, seen);
  }

  void send_members(const switched_replica& replica) {
    send(replica.peer, links_changed{{replica.members}, links_, caf::actor_cast<members_listener>(this)});
  }

  void note_news(const peer_news& news) {
    const auto group = group_of_sender();
    if (!group)
      return;
    if (*group == group_id{})
      root_news_ = news;
    else
      census_.note(*group, news, clock().now());
    if (!knows_leader(news.leadership))
      return;
    end_campaign(*group);
    if (!news.leadership.is_leader)
      note_handed_over(*group);
  }

  // -- elections -----------------------------------------------------------------------------------------------------

  void note_campaign(const campaign_report& report) {
    if (const auto group = group_of_sender()) {
      report.wants_turn ? pacer_.ask(*group) : pacer_.end(*group);
      request_end_of_turn();
    }
  }

  void end_campaign(group_id group) {
    pacer_.end(group);
    if (pacer_.has_waiting())
      request_end_of_turn();
  }

  void end_turn() override {
    const auto now = clock().now();
    for (const auto group : pacer_.step(now - paused_until(now).value_or(duration::zero())))
      if (const auto found = replicas_.find(group); found != replicas_.end())
        send(found->second.peer, raft_event::campaign_turn{});
    if (pacer_.has_waiting() && !std::exchange(is_pacer_due_, true))
      delayed_send(this, campaign_pacer::longest_turn / 4, deadline_due{});
  }

  /// The pacer's timer has no epoch. That of a transfer has the transfer's number.
  void fire_timer(deadline_due timer) {
    if (timer.epoch == 0) {
      is_pacer_due_ = false;
      request_end_of_turn();
    } else if (timer.epoch == transfers_) {
      end_transfer("no other host has taken over in time");
    }
  }

  // -- from the program ----------------------------------------------------------------------------------------------

  /// Asks another actor on behalf of the present asker. `on_end` replies for what is still open then.
  template <class Reply>
  caf::response_promise ask_first(const auto& whom, auto question, const auto& then) {
    const auto number = ++last_question_;
    request(whom, caf::infinite, std::move(question))
        .then([this, number, then](Reply& reply) { then(reply, askers_.extract(number).mapped()); },
              [this, number](caf::error& failure) { askers_.extract(number).mapped().deliver(std::move(failure)); });
    return askers_[number] = make_response_promise();
  }

  caf::response_promise describe_host() {
    return ask_first<peer_state>(root_, ask_state{}, [this](peer_state& root, caf::response_promise& asker) {
      root.groups = census_.count(list_.counts, clock().now());
      root.full_disk_cause = graver(root.full_disk_cause, list_.fault);
      if (list_.fault != disk_fault::none)
        add_full_disk(root.full_disks, root.id);
      asker.deliver(std::move(root));
    });
  }

  caf::response_promise check_change(change_request change) {
    if (change.what != change_request::kind::replace && change.what != change_request::kind::remove) {
      auto asker = make_response_promise();
      asker.delegate(untyped(root_), change);
      return asker;
    }
    // Only one change passes for each version. Two hosts may each be dispensable, and not both.
    change.checked_with = hosts_.version;
    const auto pass_on = [this, change](const std::string& why_not, caf::response_promise& asker) {
      if (why_not.empty())
        asker.delegate(untyped(root_), change);
      else
        asker.deliver(change_outcome{{change_result::kind::not_done, why_not}});
    };
    const check_leaving question{change.id, change.what == change_request::kind::replace};
    return ask_first<std::string>(keeper_, question, pass_on);
  }

  caf::response_promise hand_over_groups() {
    auto asker = transfer_askers_.emplace_back(make_response_promise());
    if (transfer_askers_.size() > 1)
      return asker;
    delayed_send(this, deadline_, deadline_due{++transfers_});
    shared_->note_handover(self_, clock().now());
    for (const auto& [id, link] : links_)
      if (id != self_)
        send(link, timeout_now{{group_id{}, self_, id, term_number{}}});
    if (root_news_.leadership.is_leader)
      hand_over_group(group_id{}, root_, root_news_.members);
    for (const auto group : census_.led())
      hand_over_group(group, replicas_.at(group).peer, replicas_.at(group).members);
    if (handing_over_.empty())
      end_transfer({});
    return asker;
  }

  void hand_over_group(group_id group, const peer_actor& peer, const membership& members) {
    if (members.ids().incoming.size() <= 1)
      return;
    handing_over_.insert(group);
    request(peer, caf::infinite, hand_over{nobody})
        .then(
            [this, group, transfer = transfers_](const std::string& why_not) {
              if (why_not.empty() || transfer != transfers_ || !handing_over_.contains(group))
                return;
              if (group == group_id{} ? root_news_.leadership.is_leader : census_.led().contains(group))
                first_refusal_ = first_refusal_.empty() ? name_of_group(group) + ": " + why_not : first_refusal_;
              note_handed_over(group);
            },
            [](const caf::error&) {});
  }

  void note_handed_over(group_id group) {
    if (handing_over_.erase(group) > 0 && handing_over_.empty())
      end_transfer({});
  }

  /// `why` applies to the groups that are still being handed over.
  void end_transfer(const std::string& why) {
    change_result result{change_result::kind::done};
    if (!handing_over_.empty())
      result = {change_result::kind::unknown, name_of_group(*handing_over_.begin()) + ": " + why};
    else if (!first_refusal_.empty())
      result = {change_result::kind::unknown, first_refusal_};
    if (result.what != change_result::kind::done)
      result.why += "; this host still leads " + text(census_.led().size()) + " groups";
    for (auto& each : std::exchange(transfer_askers_, {}))
      each.deliver(change_outcome{result});
    handing_over_.clear();
    first_refusal_.clear();
  }

  [[nodiscard]] std::string name_of_group(group_id group) const {
    return group == group_id{} ? "the catalog" : "the group " + quoted_name(census_.name_of(group));
  }

  peer_id self_;
  std::shared_ptr<host_state> shared_;
  duration heartbeat_;
  duration deadline_;
  caf::actor keeper_;
  membership hosts_;
  bool is_linked_ = false;
  bool is_refused_ = false;
  std::unordered_map<caf::actor_id, group_id> groups_of_peers_;  ///< Looked up only.
  std::map<std::pair<peer_id, bool>, link_sighting> open_links_; ///< By host, and whether it has dialed.
  std::map<peer_id, std::uint64_t> boots_;                       ///< The newest of each host.
  std::map<peer_id, instant> next_keep_alives_;
  std::map<group_id, request_vote> early_requests_;
  campaign_pacer pacer_;
  bool is_pacer_due_ = false;
  leader_census census_;
  list_report list_;
  peer_news root_news_;
  std::uint64_t last_question_ = 0;
  std::map<std::uint64_t, caf::response_promise> askers_;
  std::uint64_t transfers_ = 0;
  std::vector<caf::response_promise> transfer_askers_;
  std::set<group_id> handing_over_;
  std::string first_refusal_;
};

} // namespace

caf::actor spawn_host_switch(caf::actor_system& system, const host_parts& parts) {
  // The state may be asked for before the keeper's first report. It must not show a host without replicas then.
  const auto& listed = parts.list->content().replicas;
  replica_census census{parts.self};
  for (const auto group : listed | std::views::keys)
    census.note_replica(group, true);
  return spawn_at<host_switch, caf::actor>(system, parts.where.peer, parts.self, parts.options, parts.shared,
                                           census.count({}, listed));
}

} // namespace troupe::groups
