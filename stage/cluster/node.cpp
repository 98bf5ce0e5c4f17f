#include "stage/cluster/node.hpp"

#include "actors/answering.hpp"
#include "stage/cluster/service_player.hpp"
#include "troupe/assert.hpp"

namespace troupe {

namespace {

/// Hands each command on to a service, for state machines that a story puts around it.
class delivering_machine final : public state_machine {
public:
  delivering_machine(service_actor service, peer_id self) : service_{std::move(service)}, self_{self} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& c : commands) {
      caf::anon_send(service_, applied_command{self_, c.index, c.term, shared_bytes{std::string{c.content}}});
      answers.add({});
    }
    return commands.size();
  }

  void query(std::string_view, answer_list& answers) override { answers.add({}); }

  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source&) override {}

private:
  service_actor service_;
  peer_id self_;
};

} // namespace

stage_node::stage_node(stage_node_parts parts)
    : parts_{std::move(parts)}, model_{parts_.checker.disk_of(parts_.self)}, valve_{std::make_shared<disk_valve>()} {
  if (parts_.shards)
    parts_.shards->disk->keep_replicas([this](group_id group, std::unique_ptr<two_step_storage> log, bool is_new) {
      return open_replica(group, std::move(log), is_new);
    });
}

void stage_node::preload(hard_state vote, std::vector<entry_batch> log) {
  std::vector<log_write> history(1);
  history.front().group = parts_.group;
  history.front().vote = vote;
  history.front().append = std::move(log);
  const auto store = parts_.disk->open();
  model_->submitted(history);
  store->write(std::move(history));
  store->sync();
  model_->synced();
}

void stage_node::start(const std::optional<membership>& known, const level_parts& levels) {
  make(known, levels);
  begin_playing();
}

void stage_node::make(const std::optional<membership>& known, const level_parts& levels) {
  TROUPE_ASSERT(!alive(), "a node lives one life at a time");
  auto& [runtime, network, checker, self, group, members, options, disk, latency, chance, on_command, on_snapshot,
         machine, on_end, shards, next_service, takes_batches, cluster, host] = parts_;
  network.open(self);
  checker.service_begins(self);
  service_hooks hooks{[id = self, &checker = checker, hears = on_command](const applied_command& command) {
                        checker.delivers(id, command.index, command.term, command.command.view());
                        hears(command);
                      },
                      [id = self, &checker = checker, hears = on_snapshot](const installed_snapshot& snapshot) {
                        checker.installs(id, snapshot.index);
                        if (hears)
                          hears(snapshot);
                      },
                      next_service, [&runtime = runtime](duration cost) { runtime.spend(cost); }};
  const auto service = takes_batches ? untyped(spawn_batch_player(runtime.system(), std::move(hooks), chance.fork()))
                                     : untyped(spawn_service_player(runtime.system(), std::move(hooks)));
  auto store = host
      ? std::make_shared<delayed_storage>(runtime, chance.fork(), latency, disk->open(), host->model_of, valve_)
      : std::make_shared<delayed_storage>(runtime, chance.fork(), latency, disk->open(), model_, valve_);
  peer_parts made_of;
  made_of.self = self;
  made_of.group = group;
  made_of.members = members;
  made_of.options = options;
  made_of.options.seed = chance.roll();
  for (const auto other : members.members())
    if (other != self)
      made_of.others.emplace(other, network.link(self, other));
  made_of.store = store;
  if (machine)
    made_of.machine = machine(std::make_shared<delivering_machine>(caf::actor_cast<service_actor>(service), self));
  else if (takes_batches)
    made_of.batch_service = caf::actor_cast<batch_service_actor>(service);
  else
    made_of.service = caf::actor_cast<service_actor>(service);
  made_of.where = placements::all_scheduled();
  made_of.on_fatal = [&runtime = runtime, id = self, hears = on_end](const std::string& why) {
    if (hears)
      return hears(why);
    runtime.judge().fail("node " + std::to_string(id.value()) + " ended itself: " + why);
  };
  life made{{}, caf::actor_cast<caf::strong_actor_ptr>(service), std::move(store)};
  const level_parts with_session{levels.options, levels.promises, disk->session()};
  if (shards || host)
    make_with_switch(std::move(made_of), known.value(), with_session, made);
  else
    made.actors = make_peer(runtime.system(), std::move(made_of), known, with_session);
  life_.emplace(std::move(made));
  network.put(self, raft_actor{inbox()});
  const auto adopt = [this](const auto& actor) {
    parts_.runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(actor), process());
  };
  adopt(life_->actors.peer);
  adopt(life_->actors.persister);
  adopt(life_->actors.disk_worker);
  adopt(life_->actors.applier);
  adopt(service);
}

// As `running_node` does. A start that fails leaves no actor behind.
void stage_node::make_with_switch(peer_parts root, const membership& known, const level_parts& levels, life& made) {
  since_ = known.members.at(parts_.self).since;
  made.links_of_shards = root.others;
  const auto spawn_host = [&] {
    const auto [actors, inbox, whole] = parts_.host->spawn(std::move(root), known, levels);
    std::tie(made.actors, made.inbox, made.whole) = std::tie(actors, inbox, whole);
  };
  const auto spawn_shards = [&] {
    const auto& own = *parts_.shards;
    sharding::shard_node_parts its{{parts_.self, since_}, own.disk->boot(), own.setup(), root.options, root.where,
                                   root.on_fatal,         own.wrap_host};
    made.actors = own.spawn(made.shards, std::move(its), std::move(root), known, levels);
    made.inbox = made.shards->inbox();
    made.whole = made.shards->handle();
  };
  try {
    parts_.runtime.spawn_for(process(), [&] { parts_.host ? spawn_host() : spawn_shards(); });
  } catch (...) {
    parts_.network.remove(parts_.self);
    made.storage->cut_power();
    end_all_actors();
    throw;
  }
}

std::shared_ptr<storage> stage_node::open_replica(group_id group, std::unique_ptr<two_step_storage> log, bool is_new) {
  const auto& model = replica_models_[group] = parts_.shards->model_of(group, is_new);
  model->doubt(is_doubted_);
  auto store = std::make_shared<delayed_storage>(parts_.runtime, parts_.chance.fork(), parts_.latency, std::move(log),
                                                 model, valve_);
  replica_stores_.push_back(store);
  return store;
}

// A keeper may still create a replica, which never begins.
void stage_node::end_all_actors() {
  for (const auto& each : std::exchange(replica_stores_, {}))
    if (const auto store = each.lock())
      store->cut_power();
  parts_.runtime.kill_all_of(process());
}

std::map<group_id, const durable_model*> stage_node::logs() const {
  std::map<group_id, const durable_model*> all{{parts_.group, model_.get()}};
  for (const auto& [group, model] : replica_models_)
    if (parts_.shards->disk->has_replica(group))
      all[group] = model.get();
  return all;
}

void stage_node::forgive() {
  model_->forgive();
  for (const auto& [group, model] : replica_models_)
    model->forgive();
}

void stage_node::doubt(bool doubts) {
  is_doubted_ = doubts;
  model_->doubt(doubts);
}

void stage_node::begin_playing() {
  parts_.runtime.tell(life_->actors.peer, begin{});
}

void stage_node::introduce(peer_id other) {
  auto all = parts_.members.members();
  all.push_back(other);
  parts_.members = configuration::of(all);
  if (alive())
    parts_.runtime.tell(peer(), begin{{{other, parts_.network.link(id(), other)}}});
}

void stage_node::crash(bool loses_power) {
  TROUPE_ASSERT(alive(), "only the living crash");
  parts_.network.remove(parts_.self);
  life_->storage->cut_power();
  valve_->waiting.clear();
  const auto kill = [&](const auto& actor) { parts_.runtime.kill(caf::actor_cast<caf::strong_actor_ptr>(actor)); };
  kill(life_->service); // First: a service deaf to its death throes.
  kill(life_->actors.peer);
  kill(life_->actors.persister);
  kill(life_->actors.disk_worker);
  kill(life_->actors.applier);
  life_.reset();
  if (parts_.shards || parts_.host)
    end_all_actors();
  if (loses_power)
    parts_.disk->lose_power(parts_.chance);
  else
    (parts_.host ? parts_.host->disk : parts_.shards.value().disk)->end_process();
}

bool stage_node::is_over() const {
  const auto gone = [](const auto& actor) {
    return stage_runtime::is_gone(caf::actor_cast<caf::strong_actor_ptr>(actor));
  };
  const auto& [peer, persister, disk_worker, applier] = life_->actors;
  return gone(peer) && gone(persister) && gone(disk_worker) && gone(applier) && life_->storage.use_count() == 1;
}

std::optional<start_reply> stage_node::begin_agreement(shared_bytes command) {
  if (!alive())
    return std::nullopt;
  return parts_.runtime.ask<start_reply>(life_->actors.peer, troupe::start{std::move(command)});
}

void stage_node::take_snapshot(log_index index, std::string state) {
  caf::anon_send(life_->actors.peer, troupe::take_snapshot{index, shared_bytes{std::move(state)}});
}

std::optional<peer_state> stage_node::state() {
  if (!alive())
    return std::nullopt;
  return parts_.runtime.ask<peer_state>(life_->actors.peer, ask_state{});
}

} // namespace troupe
