#include "stage/shards/sharded_cluster.hpp"

#include "actors/link/dialer.hpp"
#include "actors/peer/handles.hpp"
#include "actors/port/port.hpp"
#include "actors/shards/status_exchange.hpp"
#include "messages/forwards.hpp"
#include "messages/text.hpp"
#include "persistence/replica_directory.hpp"

namespace troupe {

namespace {

constexpr std::int64_t sharded_epoch_microseconds = 1'800'000'000'000'000;
constexpr node_levels sharded_levels{2, 2};
constexpr auto between_member_requests = std::chrono::milliseconds{300};

} // namespace

sharded_cluster::sharded_cluster(std::uint64_t seed, const sharded_cluster_options& options)
    : options_{options}, runtime_{seed}, chance_{seed ^ 0x5348}, links_{surroundings_of_links()} {
  roster_.cluster_id = 1;
  for (peer_id id{1}; id.value() <= options.nodes; id = id.next()) {
    give_new_disk(id);
    const bool votes = id.value() <= options.voters;
    roster_.members[id] = {
        .disk = nodes_[id].disk_id, .address = "node" + text(id) + ":1", .votes = votes, .stays_learner = !votes};
  }
  network_.believes = [this](peer_id from, peer_id to) {
    return roster_.has(from, nodes_.at(from).disk_id) && roster_.has(to, nodes_.at(to).disk_id);
  };
  network_.watch([this](const peer_message& message) { check_message(message); });
  network_.on_delivered = [this](std::uint64_t, const peer_message& message) {
    links_.carried(about(message).from, about(message).to);
  };
  for (const auto& [id, each] : nodes_)
    start(id);
}

sharded_cluster::~sharded_cluster() {
  has_ended_ = true;
  ledger_.on_step = nullptr;
  for (const auto& [id, each] : nodes_)
    stop(id, false);
  runtime_.strike();
}

// -- nodes -----------------------------------------------------------------------------------------------------------

void sharded_cluster::give_new_disk(peer_id id) {
  nodes_.erase(id);
  auto& fresh = nodes_[id];
  fresh.disk_id = uuid_of_name(text(chance_.roll()));
  fresh.disk = &disks_.emplace_back(runtime_, chance_.fork());
}

caf::actor sharded_cluster::spawn_program(peer_id id) {
  return runtime_.system().spawn([this, id, sender = nodes_.at(id).sender]() -> caf::behavior {
    return {[this](const members_committed& m) { note_roster(m.members); },
            [this, id, sender](const sharding::shard_news& m) {
              if (!m.view || nodes_.at(id).sender != sender)
                return;
              nodes_.at(id).view = m.view;
              for (const auto& [group, each] : m.view->map->groups)
                group_members_[group] = each.members;
            }};
  });
}

void sharded_cluster::start(peer_id id) {
  auto& own = nodes_.at(id);
  if (own.life || own.is_ruined || !roster_.has(id, own.disk_id))
    return;
  try {
    runtime_.spawn_for(id, [&] { spawn_node(id); });
    own.is_ruined = own.disk->take_unnoticed_loss();
  } catch (const storage_error& refused) {
    own.is_ruined = true;
    if (!own.disk->is_damaged())
      runtime_.judge().fail("I17: node " + text(id) + " refuses a sound disk: " + refused.what());
  } catch (const io_error& failure) {
    if (!failure.is_lack_of_room())
      throw;
    return stop(id, false);
  }
  if (own.is_ruined)
    return stop(id, false);
  const auto& [shards, root, program] = *own.life;
  network_.put(id, shards.inbox());
  links_.began(id);
  runtime_.tell(shards.handle(), sharding::serve_client{caf::actor_cast<sharding::shard_client>(program)});
  send_links(id);
  runtime_.tell(root, begin{});
}

peer_parts sharded_cluster::root_parts(peer_id id) {
  peer_parts root;
  root.self = id;
  root.options = options_.peer;
  root.options.seed = chance_.roll();
  root.options.wall_clock = [this, id] {
    const auto time = runtime_.now() - runtime_.started_at() + nodes_.at(id).clock_error;
    return sharded_epoch_microseconds + time / std::chrono::microseconds{1};
  };
  root.options.lease_clock = [this] { return runtime_.now(); };
  root.where = placements::all_scheduled();
  // The node is within a message, so it ends behind that.
  root.on_fatal = [this, id, sender = nodes_.at(id).sender](const std::string& why) {
    runtime_.after_steps(0, [this, id, sender, why] {
      if (nodes_.at(id).sender != sender)
        return;
      if (!disk(id).has_failed_sync())
        runtime_.judge().fail("node " + text(id) + " ended itself: " + why);
      ++failed_syncs_;
      kill(id);
    });
  };
  return root;
}

void sharded_cluster::spawn_node(peer_id id) {
  auto& own = nodes_.at(id);
  auto& files = own.disk->files();
  const auto sender = own.sender = ++senders_;
  ++own.boot;
  network_.open(id);
  log_options log{std::size_t{32} << 10, false, {uuid_of_name("shards"), own.disk_id, id}, own.has_log};
  log.may_lose = true;
  auto root = root_parts(id);
  root.store = own.disk->open_log(no_group, replica_directory::path_of(sharded_disk::directory, no_group), log);
  const auto watch = [this, id](group_id group, std::shared_ptr<sharding::host> host) {
    nodes_.at(id).hosts[group] = host;
    return ledger_.watch(group, std::move(host));
  };
  // The keeper of a crashed node may still create a replica. That one must not reach the node's next disk.
  const auto open = [this, id, sender, &files](group_id group, const std::string& path,
                                               const log_options& options) -> std::shared_ptr<storage> {
    if (nodes_.at(id).sender != sender)
      return std::make_shared<log_storage>(files, path, options);
    if (!options.must_exist && nodes_.at(id).replicas.contains(group))
      runtime_.judge().fail("I32: node " + text(id) + " creates its replica of group " + text(group) + " again");
    return disk(id).open_log(group, path, options);
  };
  const auto replicas = std::make_shared<replica_directory>(files, sharded_disk::directory, log, open);
  own.has_log = true;
  const sharding::setup setup{options_.shards, ledger_.factory(), {}, options_.moves, options_.part_bytes};
  sharding::shard_node shards{runtime_.system(),
                              {{id, own.since}, own.boot, setup, root.options, root.where, root.on_fatal, watch}};
  root.machine = shards.root_machine(nullptr);
  const auto peer = make_peer(runtime_.system(), std::move(root), roster_,
                              {{sharded_levels, 1, 2}, {}, {own.disk_id, own.boot, sender}})
                        .peer;
  own.life.emplace(running_parts{shards, peer, spawn_program(id)}).shards.attach(peer, replicas);
}

// The node's actors are mute from here on.
void sharded_cluster::stop(peer_id id, bool loses_power) {
  auto& own = nodes_.at(id);
  own.sender = ++senders_;
  own.view = nullptr;
  own.disk->end_run(loses_power);
  network_.remove(id);
  set_paused(id, false);
  if (!own.life)
    return;
  static_cast<void>(own.life->shards.stop());
  caf::anon_send(own.life->root, stop_peer{});
  caf::anon_send_exit(own.life->program, caf::exit_reason::user_shutdown);
  own.life.reset();
}

void sharded_cluster::crash(peer_id id) {
  stop(id, true);
}

void sharded_cluster::kill(peer_id id) {
  stop(id, false);
  links_.killed(id);
}

void sharded_cluster::set_paused(peer_id id, bool is_paused) {
  nodes_.at(id).is_paused = is_paused;
  if (is_paused)
    runtime_.hold_all_of(id);
  else
    runtime_.release_all_of(id);
}

// -- members ---------------------------------------------------------------------------------------------------------

link_surroundings sharded_cluster::surroundings_of_links() {
  return {runtime_, network_, [this](peer_id id) { return is_alive(id) ? nodes_.at(id).sender : 0; },
          [this](peer_id id) { return nodes_.at(id).is_paused; },
          [this](peer_id id, const link_sighting& seen) {
            if (is_alive(id))
              runtime_.tell(nodes_.at(id).life->shards.inbox(), seen);
          }};
}

void sharded_cluster::send_links(peer_id id) {
  const auto& life = *nodes_.at(id).life;
  links_changed news{{roster_}, {}, caf::actor_cast<members_listener>(life.program)};
  for (const auto& [other, each] : nodes_)
    if (other != id)
      news.handles[other] = network_.link(id, other);
  runtime_.tell(life.shards.inbox(), std::move(news));
  for (const auto& [other, member] : roster_.members)
    if (other != id && !member.is_invited())
      runtime_.tell(life.shards.inbox(), level_report{other, member.disk, sharded_levels, true});
}

void sharded_cluster::note_roster(const membership& committed) {
  if (committed.version <= roster_.version)
    return;
  roster_ = committed;
  for (const auto& [id, each] : nodes_)
    if (each.life)
      send_links(id);
}

peer_id sharded_cluster::any_alive(peer_id but) {
  const peer_id id{1 + chance_.below(nodes_.size())};
  return id != but && is_alive(id) ? id : nobody;
}

void sharded_cluster::transfer_root(peer_id to) {
  if (const auto leader = leader_of(no_group); leader != nobody && is_alive(leader))
    runtime_.post<std::string>(nodes_.at(leader).life->root, hand_over{to});
}

script sharded_cluster::remove(peer_id id) {
  shard_change without;
  without.nodes = roster_.ids().members();
  std::erase(without.nodes, id);
  while (roster_.find(id) != nullptr) {
    if (const auto at = any_alive(id); at != nobody) {
      static_cast<void>(ask(at, {.change = without}));
      runtime_.post<change_outcome>(nodes_.at(at).life->shards.inbox(),
                                    change_request{change_request::kind::remove, id});
    }
    co_await runtime_.sleep(between_member_requests);
  }
  kill(id);
}

script sharded_cluster::join_new_disk(peer_id id) {
  const auto ticket = text(chance_.roll());
  const auto what = roster_.find(id) != nullptr ? change_request::kind::replace : change_request::kind::add;
  const change_request request{what, id, "node" + text(id) + ":1", false, ticket};
  while (roster_.find(id) == nullptr || roster_.find(id)->ticket_hash != ticket) {
    if (const auto at = any_alive(id); at != nobody)
      runtime_.post<change_outcome>(nodes_.at(at).life->shards.inbox(), request);
    co_await runtime_.sleep(between_member_requests);
  }
  crash(id);
  give_new_disk(id);
  nodes_.at(id).since = roster_.find(id)->since;
  for (const auto& [other, each] : nodes_) {
    network_.renew(id, other);
    network_.renew(other, id);
  }
  while (!roster_.has(id, nodes_.at(id).disk_id)) {
    for (const auto& [other, each] : nodes_)
      if (each.life && other != id)
        runtime_.tell(each.life->root,
                      ticket_shown{{change_request::kind::join, id, {}, false, ticket, nodes_.at(id).disk_id}, 2});
    co_await runtime_.sleep(between_member_requests);
  }
  start(id);
}

// -- clients and observers -------------------------------------------------------------------------------------------

void sharded_cluster::submit(peer_id at, const lab_operation& asked,
                             std::function<void(std::optional<std::string>)> then) {
  const auto sender = nodes_.at(at).sender;
  auto [id, content] = ledger_.begin(sender, asked);
  auto end = [this, at, sender, id = id, then = std::move(then)](const outcome& result) {
    if (!has_ended_)
      then(ledger_.end(id, nodes_.at(at).sender == sender ? result : outcome{refusal::uncertain, {}}));
  };
  runtime_.tell(
      nodes_.at(at).life->shards.handle(),
      sharding::shard_call{asked.shard, asked.what == lab_operation::get ? operation::query : operation::command,
                           shared_bytes{std::move(content)}, std::make_shared<awaited_outcome>(std::move(end))});
}

std::shared_ptr<std::optional<shard_result>> sharded_cluster::ask(peer_id at,
                                                                  const sharding::ask_controller& question) {
  return runtime_.post<shard_result>(nodes_.at(at).life->shards.handle(), question);
}

void sharded_cluster::check_message(const peer_message& message) {
  const auto [group, from, to, term] = about(message);
  if (group == status_group || std::holds_alternative<forward>(message))
    return;
  nodes_.at(from).replicas.insert(group);
  const auto* vote = std::get_if<vote_reply>(&message);
  if ((std::holds_alternative<request_vote>(message) || (vote != nullptr && vote->granted))
      && disk(from).unrepaired().contains(group))
    runtime_.judge().fail("I14: node " + text(from) + " votes in group " + text(group) + " before its repair");
  const group_member sender{from, nodes_.at(from).since};
  if (const auto known = group_members_.find(group);
      known != group_members_.end() && std::ranges::find(known->second, sender) == known->second.end())
    runtime_.judge().fail("I32: a disk of node " + text(from) + " takes part in group " + text(group)
                          + ", and is no member of it");
  if (std::holds_alternative<append_entries>(message) && leaders_[group].emplace(term, from).first->second != from)
    runtime_.judge().fail("I1: group " + text(group) + " has two leaders in term " + text(term));
}

peer_id sharded_cluster::leader_of(group_id group) const {
  const auto found = leaders_.find(group);
  return found != leaders_.end() ? found->second.rbegin()->second : nobody;
}

std::shared_ptr<sharding::host> sharded_cluster::host_at(peer_id id, group_id group) const {
  const auto& hosts = nodes_.at(id).hosts;
  return hosts.contains(group) ? hosts.at(group).lock() : nullptr;
}

std::size_t sharded_cluster::replicas_on_disk(peer_id id) const {
  const auto names = nodes_.at(id).disk->files().list(std::string{sharded_disk::directory} + "/groups");
  return static_cast<std::size_t>(
      std::ranges::count_if(names, [](const std::string& name) { return !name.starts_with("list"); }));
}

} // namespace troupe
