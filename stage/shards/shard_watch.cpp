#include "stage/shards/shard_watch.hpp"

#include "actors/shards/group/root_machine.hpp"
#include "messages/features.hpp"
#include "messages/text.hpp"
#include "stage/cluster/node_workload.hpp"
#include "stage/cluster/world.hpp"
#include "stage/shards/observed_machine.hpp"
#include "stage/shards/placement_checker.hpp"

#include <algorithm>

namespace troupe {

namespace {

sharding::shard_client::behavior_type listen_for_views(std::function<void(const sharding::shard_news&)> receive) {
  return {[](const sharding::shard_outcomes&) {},
          [receive = std::move(receive)](const sharding::shard_news& m) { receive(m); }};
}

log_index last_committed_in(const durable_model& disk) {
  for (auto index = disk.last(); index > disk.start(); index = index.before())
    if (const auto committed = disk.committed_at(index); committed && committed->term == disk.durable_at(index)->term)
      return index;
  return disk.start();
}

/// A shard that a repair activates begins a new generation of its history, at each replica.
void note_activation(const command& applied, const sharding::host& host) {
  number_reader in{applied.content};
  const auto header = sharding::take_header(in);
  if (header.kind != sharding::operation_kind::activate)
    return;
  const auto& shard = host.shards()[header.shard];
  if (const auto epoch = shard.served_epoch(); epoch > 1 && epoch == sharding::first_epoch_of(epoch >> 32))
    note_repair(*shard.machine(), epoch);
}

} // namespace

shard_watch::shard_watch(stage_world& world) : world_{world}, ledger_{world.runtime().judge()} {
  world.ledger().on_each_of_shard = [this](shard_id shard, std::size_t generation, operation_id id,
                                           const command& what) {
    ledger_.note_command(shard, generation, id, what);
    if (id != operation_id{})
      world_.faults().spend_on_command();
  };
  world.ledger().on_generation = [this](shard_id shard, std::size_t earlier, std::uint64_t kept, bool is_served) {
    ledger_.note_generation(shard, earlier, kept, is_served);
  };
}

// -- nodes -----------------------------------------------------------------------------------------------------------

stage_shard_parts shard_watch::parts_of(peer_id id) {
  const auto spawn = [this, id](std::optional<sharding::shard_node>& shards, sharding::shard_node_parts parts,
                                peer_parts root, const membership& known, const level_parts& levels) {
    auto& system = world_.runtime().system();
    shards.emplace(system, std::move(parts));
    root.machine = observe_root(id, shards->root_machine(std::move(root.machine)));
    auto actors = make_peer(system, std::move(root), known, levels);
    shards->attach(actors.peer, world_.files(id).replicas());
    return actors;
  };
  return {&world_.files(id), [this, id] { return setup_at(id); },
          [this, id](group_id group, bool is_new) { return open_replica(id, group, is_new); }, spawn,
          [this, id](group_id group, const auto& host) { return observe_host(id, group, host); }};
}

sharding::setup shard_watch::setup_at(peer_id id) {
  auto* of_nodes = dynamic_cast<node_workload*>(&world_.asked());
  auto setup = of_nodes != nullptr ? of_nodes->shards_at(id, world_.knobs().shards.value()) : sharding::setup{};
  if (!setup.factory)
    throw story_failed{"the workload has no shards"};
  if (const auto zones = world_.knobs().zones; zones > 0)
    setup.options.zone = "zone-" + text(id.value() % zones);
  setup.factory = watch(std::move(setup.factory), world_.ledger(), id);
  return setup;
}

void shard_watch::welcome(peer_id id) {
  nodes_[id].view = nullptr;
  if (world_.clients().have_gates())
    return;
  auto& runtime = world_.runtime();
  const std::function receive = [this, id](const sharding::shard_news& news) {
    if (news.view)
      nodes_[id].view = news.view;
  };
  const auto listener = runtime.system().spawn(listen_for_views, receive);
  runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(listener), id);
  runtime.tell(world_.node(id).shards()->handle(), sharding::serve_client{listener});
}

std::shared_ptr<const sharding::shard_view> shard_watch::view(peer_id id) const {
  return world_.is_alive(id) ? nodes_.at(id).view : nullptr;
}

std::shared_ptr<sharding::host> shard_watch::host_at(peer_id id, group_id group) const {
  const auto& hosts = nodes_.at(id).hosts;
  return hosts.contains(group) ? hosts.at(group).lock() : nullptr;
}

// -- replicas --------------------------------------------------------------------------------------------------------

std::shared_ptr<durable_model> shard_watch::open_replica(peer_id id, group_id group, bool is_new) {
  auto& watch = world_.group(group);
  const auto* member = watch.founders().find(id);
  if (is_new && (member == nullptr || member->since != world_.node(id).since()))
    world_.runtime().judge().fail("I32: a disk of node " + text(id) + " takes part in group " + text(group)
                                  + ", and is no member of it");
  if (is_new && replicas_.contains({world_.files(id).disk(), group}))
    world_.runtime().judge().fail("I32: node " + text(id) + " creates its replica of group " + text(group) + " again");
  world_.runtime().judge().demand();
  watch.begins(id, true);
  return watch.checker().disk_of(id);
}

// The operation ledger reports the commands of the program's own state machine.
std::shared_ptr<state_machine> shard_watch::observe_root(peer_id id, const std::shared_ptr<state_machine>& root) {
  const auto& map = dynamic_cast<const sharding::root_machine&>(*root).map();
  return std::make_shared<observed_machine>(root, [this, id, &map](const command& applied) {
    if (!applied.content.starts_with(sharding::controller_prefix))
      return;
    world_.note_applied(id, applied);
    if (applied.index <= map_index_)
      return;
    map_index_ = applied.index;
    if (sharding::is_plan(applied.content))
      judge_plan(applied, map);
    follow(map);
  });
}

std::shared_ptr<state_machine> shard_watch::observe_host(peer_id id, group_id group,
                                                         const std::shared_ptr<sharding::host>& host) {
  nodes_[id].hosts[group] = host;
  replicas_.emplace(world_.files(id).disk(), group);
  const auto announce = [this, id, group](const command& next) {
    if (const auto tail = tails_behind_.find({id, group}); tail != tails_behind_.end() && next.index > tail->second)
      world_.ledger().in_tail_of = group;
  };
  const auto observe = [this, id, group, &host = *host](const command& applied) {
    world_.group(group).applies(id, applied);
    if (std::exchange(world_.ledger().in_tail_of, no_group) != no_group)
      return;
    note_activation(applied, host);
    if (const auto step = ledger_.note_entry(group, applied, host))
      world_.moves().note_step(group, *step);
  };
  return std::make_shared<observed_machine>(host, observe, announce);
}

// -- the map ---------------------------------------------------------------------------------------------------------

// A survivor applies entries that no quorum has.
void shard_watch::note_given_up(const shard_map& map) {
  std::map<group_id, log_index> survives;
  for (const auto& [id, group] : map.groups) {
    if (!group.repair || map_.is_given_up(id))
      continue;
    auto& checker = world_.group(id).checker();
    checker.trust_commits();
    auto& last = survives[id];
    for (const auto& each : group.members)
      if (std::ranges::count(group.repair->lost, each) > 0)
        world_.ledger().lost_nodes.insert(each.id);
      else if (world_.is_alive(each.id))
        last = std::max(last, tails_behind_[{each.id, id}] = last_committed_in(*checker.disk_of(each.id)));
  }
  ledger_.give_up(survives, map_);
}

void shard_watch::judge_plan(const command& applied, const shard_map& map) {
  auto& judge = world_.runtime().judge();
  if (!has_feature(applied.level, feature::shard_plans))
    judge.fail("I43: a plan is logged at feature level " + text(applied.level));
  auto before = map_;
  before.configuration.wanted.resize(map.owners.size()); // Before the first command there is no map.
  before.owners.resize(map.owners.size());
  if (map.configuration.number == before.configuration.number)
    return;
  if (const auto broken = broken_placement_rule(before, map); !broken.empty())
    judge.fail(broken);
}

void shard_watch::follow(const shard_map& map) {
  note_given_up(map);
  map_ = map;
  for (const auto& [id, group] : map.groups)
    world_.add_group(id, group.members);
  for (shard_id shard = 0; shard < map.owners.size(); ++shard) {
    auto& needed = needed_until_[shard];
    for (auto& [group, until] : needed)
      until = std::min(until, world_.runtime().now());
    needed[map.owners[shard]] = instant::max();
    if (const auto move = map.moves.find(shard); move != map.moves.end())
      needed[move->second.to] = instant::max();
  }
  dynamic_cast<node_workload&>(world_.asked()).map_changed(map);
}

std::vector<group_id> shard_watch::groups_of(shard_id shard, instant since) const {
  std::vector<group_id> groups;
  if (const auto needed = needed_until_.find(shard); needed != needed_until_.end())
    for (const auto& [group, until] : needed->second)
      if (until > since)
        groups.push_back(group);
  return groups.empty() || groups.front() == no_group ? std::vector<group_id>{} : groups;
}

// A change that its asker has given up may still be executed, so the cluster must be settled twice in a row.
void shard_watch::demand_settled() {
  auto& runtime = world_.runtime();
  const auto until = runtime.now() + shards_settle_within;
  for (unsigned times = 0; times < 2;) {
    runtime.run_for(std::chrono::milliseconds{500});
    const auto why = why_unsettled();
    times = why.empty() ? times + 1 : 0;
    if (!map_.notes.absent.empty() && runtime.now() >= until)
      throw story_failed{"L15: node " + text(*map_.notes.absent.begin()) + " has returned, and gets no shards"};
    if (!why.empty() && runtime.now() >= until)
      throw story_failed{"L12: the cluster has not settled after the faults: " + why};
  }
}

std::string shard_watch::why_unsettled() {
  if (map_.configuration.joined.empty())
    return "it has no groups";
  if (!map_.notes.absent.empty())
    return "a node is absent";
  if (map_.shards_to_move() > 0)
    return text(map_.shards_to_move()) + " shards are left to move";
  for (const auto& [group, each] : map_.groups) {
    if (each.is_replaced || ledger_.inactive_copies(group) > 0)
      return "group " + text(group) + " is not deleted, or has an inactive copy";
    for (const auto& member : each.members)
      if (world_.node(member.id).since() != member.since)
        return "group " + text(group) + " has a replaced disk";
    if (each.members.size() > 1 && world_.group(group).leader() != each.members.front().id)
      return "group " + text(group) + " is not led by its first member";
  }
  for (const auto id : world_.ids())
    if (auto why = why_unsettled(id); !why.empty())
      return "node " + text(id) + ' ' + why;
  return {};
}

std::string shard_watch::why_unsettled(peer_id id) {
  if (!world_.is_alive(id) || world_.has_loss(id))
    return "is down, or has a log that is not repaired";
  const auto own = view(id);
  if (!world_.clients().have_gates() && (!own || *own->map != map_))
    return "has an old map";
  std::size_t replicas = 0;
  for (const auto& [group, each] : map_.groups) {
    replicas += world_.group(group).founders().find(id) != nullptr ? 1 : 0;
    if (own && own->leader_of(group) != each.members.front().id)
      return "does not know the leader of group " + text(group);
  }
  return replicas == world_.files(id).replica_directories() ? "" : "has other replicas than its groups";
}

} // namespace troupe
