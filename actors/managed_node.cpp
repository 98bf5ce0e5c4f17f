// The managed interface: a running node with a port, and, unless it is given one, an actor system of its own.
#include "actors/connect/client_listener.hpp"
#include "actors/groups/kind_levels.hpp"
#include "actors/hosted_group.hpp"
#include "actors/logging.hpp"
#include "actors/loop/calling_thread.hpp"
#include "actors/node_calls.hpp"
#include "actors/node_config.hpp"
#include "actors/node_snapshots.hpp"
#include "actors/peer/handles.hpp"
#include "actors/port/courier.hpp"
#include "actors/port/effect_relay.hpp"
#include "actors/port/port.hpp"
#include "actors/shard_extension.hpp"
#include "messages/log_offsets.hpp"
#include "messages/shard_map.hpp"
#include "persistence/file_system.hpp"
#include "persistence/node_backup.hpp"
#include "troupe/node.hpp"
#include "troupe/node_port.hpp"
#include "troupe/replicated_machine.hpp"

#include <mutex>
#include <optional>
#include <utility>

namespace troupe {

namespace {

/// Fills in what a sharded node needs.
node_config with_shards(node_config config, const sharding::setup& shards) {
  const auto& options = shards.options;
  require_setting(shards.factory != nullptr, "there is no shard_factory");
  require_setting(config.reads.what == read_policy::kind::leader, "a sharded_node reads at the leaders; leave reads unset");
  require_setting(options.shards >= 1 && options.shards <= most_shards,
          "shards must be from 1 to " + std::to_string(most_shards));
  require_setting(options.replicas >= 1 && (!config.ticket.empty() || options.replicas <= config.peers.size()),
          "replicas (" + std::to_string(options.replicas) + ") must be from 1 to the number of peers");
  require_setting(options.zone.size() <= longest_zone_name,
          "zone must have at most " + std::to_string(longest_zone_name) + " bytes");
  require_setting(!options.repair_after || *options.repair_after > duration::zero(),
          "repair_after must be positive; std::nullopt turns repairs off");
  require_setting(config.options.limits.proposal_bytes >= 2 * shards.part_bytes,
          "options.limits.proposal_bytes must be at least 2 MiB, so that shards can move");
  require_setting(!config.cluster.empty(), "cluster is empty");
  config.cluster = name_with_shards(config.cluster, options.shards);
  return config;
}

/// Returns what makes the node sharded, if `shards` is not null.
std::shared_ptr<node_extension> extension_for(const node_config& config, const sharding::setup* shards) {
  if (shards == nullptr)
    return std::make_shared<node_extension>();
  auto setup = *shards;
  setup.gather = config.gather;
  // Other shards may have other messages, so a tag that shard 0 lacks is no reason.
  if (const auto typed = std::dynamic_pointer_cast<const typed_parts::typed_machine>(setup.factory->make(0)))
    setup.why_refused = [typed](std::string_view command) {
      return typed->find_loss(typed_parts::split_tag(command), typed_parts::tag_kind::logged);
    };
  return make_shard_extension(std::move(setup));
}

/// Returns what the keeper of a host needs for the peer of a state machine.
groups::open_group program_on_host(const node_config& config, group_id id, std::shared_ptr<state_machine> machine) {
  if (machine->stored_checkpoint())
    throw std::invalid_argument{"node: the state machine has a state on disk, which a group_host cannot move or delete "
                                "with its group; keep the state in memory, or take a node of its own"};
  node_options levels;
  set_levels(levels, config, {machine.get()}, groups::first_host_level);
  auto options = config.options;
  options.wall_clock = options.wall_clock ? options.wall_clock : system_time;
  return {id, std::move(options), std::move(machine), levels.wanted_feature_level};
}

void require_machine(const std::shared_ptr<state_machine>& machine) {
  if (!machine)
    throw std::invalid_argument{"node: there is no state machine"};
}

/// Calls `begin` with a callback, and returns the future of what that receives.
/// A plain thread has no mailbox: here, and only here, one waits behind a std::promise.
template <class Result>
std::future<Result> future_of(const auto& begin) {
  auto promised = std::make_shared<std::promise<Result>>();
  begin([promised](Result result) { promised->set_value(std::move(result)); });
  return promised->get_future();
}

command_list list_of(std::vector<std::string> commands, node_callback<std::vector<outcome>> then,
                     shard_id shard = 0) {
  auto outcomes = std::make_shared<awaited_outcomes>(commands.size(), std::move(then));
  return {std::move(commands), std::move(outcomes), shard};
}

/// An actor system that was made for one node.
struct own_system {
  node_system_config config;
  seam::checked_system system{config};
};

} // namespace

/// Members end in the reverse order: first the node, last what its actors use.
struct node::inside {
  std::unique_ptr<file_system> files = real_file_system();
  std::unique_ptr<own_system> own;
  caf::actor_system& system;
  bool has_agenda;
  std::shared_ptr<node_observer> observer; ///< May be null.
  std::unique_ptr<running_node> running; ///< Null on a host.
  caf::actor keeper;                   ///< Null unless the node is on a host,
  group_id group;                      ///< as this group.
  peer_actor peer;
  node_actor whole;
  node_port_actor port;
  port_actor public_port;
  caf::actor courier; ///< Null without an agenda.
  caf::actor relay;   ///< Likewise.
  caf::actor clients; ///< Null unless the node serves remote clients.
  std::string clients_bound;
  std::string bound;
  acceptor_actor acceptor;
  sharding::shard_handle shards; ///< Null unless the node is sharded.
  std::uint32_t shard_count = 0;
  node_config started_with;
  std::once_flag stopped;

  inside(caf::actor_system* given, const node_config& config, const std::shared_ptr<state_machine>& machine,
         const typed_parts::typed_interface* typed, const sharding::setup* sharded) try
      : system{given ? *given : (own = std::make_unique<own_system>())->system}, has_agenda{machine && machine->effects_and_timers() != nullptr},
        observer{config.http ? config.http(config) : nullptr}, shard_count{shards_in_name(config.cluster)},
        started_with{config} {
    auto options = checked_options(config, {machine.get(), sharded ? sharded->factory.get() : nullptr, typed != nullptr});
    running = std::make_unique<running_node>(system, *files, std::move(options), machine, end_handler_of(config), extension_for(config, sharded));
    peer = running->peer();
    whole = running->whole();
    bound = to_string(running->bound());
    acceptor = running->acceptor();
    shards = shards_of(*running);
    client_sockets sockets{config.clients};
    open_port(describe_program(machine, {config.id, running->start_id()}, config.options, typed));
    clients = caf::actor_cast<caf::actor>(sockets.serve(system, config, running->credentials(), port));
    clients_bound = sockets.bound();
    if (observer)
      observer->attach(system, *running, clients);
  } catch (...) {
    rethrow_naming_thread_limits();
  }

  inside(const group_host& host, group_id id, const std::shared_ptr<state_machine>& machine,
         const typed_parts::typed_interface* typed)
      : system{*access_to(host).system}, has_agenda{machine->effects_and_timers() != nullptr},
        observer{access_to(host).observer}, keeper{access_to(host).keeper}, group{id}, bound{host.listening_at()},
        acceptor{access_to(host).acceptor}, started_with{access_to(host).config} {
    // From its start on, only the peer's applier may call the state machine.
    auto program = describe_program(machine, {started_with.id, 0}, started_with.options, typed);
    const auto opened = open_on_host(access_to(host), program_on_host(started_with, id, machine));
    peer = opened.peer;
    program.budget = opened.unanswered;
    if (program.host)
      program.host->start = opened.start_id;
    open_port(program);
  }

  void open_port(const port_program& program) {
    const auto& config = started_with;
    public_port = port = spawn_port(system, placement::io, peer, config.gather, program, config.reads);
    caf::anon_send(peer, keep_operations{.for_first_leader = true});
    if (has_agenda) {
      courier = spawn_courier(system, peer, config.options.client_deadline, placement::io);
      relay = spawn_effect_relay(system, peer, config.options.effect_bytes, placement::io);
    }
  }

  static std::unique_ptr<inside> start(const group_host& host, group_id id, const std::shared_ptr<state_machine>& machine,
                                       const typed_parts::typed_interface* typed = nullptr) {
    const logger_guard guard;
    const auto label = label_of(access_to(host).config);
    const log_scope scope{label};
    return std::make_unique<inside>(host, id, machine, typed);
  }

  static std::unique_ptr<inside> start(caf::actor_system* given, node_config config,
                                       const std::shared_ptr<state_machine>& machine,
                                       const typed_parts::typed_interface* typed = nullptr,
                                       const sharding::setup* sharded = nullptr) {
    const logger_guard guard;
    config = for_start(std::move(config));
    const auto label = label_of(config);
    const log_scope scope{label};
    return std::make_unique<inside>(given, config, machine, typed, sharded);
  }

  ~inside() { stop(); }

  // Handles stay as they are: other threads may be about to use them.
  // Plain threads may call at the same time, and have no mailbox to take turns in: the later ones wait here.
  void stop() {
    finish_exit_in_on_end();
    std::call_once(stopped, [this] {
      if (running) {
        running->stop();
        running->await_end();
      } else {
        caf::anon_send(peer, stop_peer{});
      }
      if (running && observer)
        observer->stop();
      // The port hears of the peer's end, and answers what still waits.
      const blocking_caller self{system};
      for (const auto& each : {caf::actor_cast<caf::actor>(peer), caf::actor_cast<caf::actor>(port), courier, relay, clients})
        if (each) {
          self->monitor(each);
          self->receive([](const caf::down_msg&) {});
        }
    });
  }

  void ask(operation what, std::string content, node_callback<outcome> then) const {
    caf::anon_send(port, call{what, std::move(content), std::make_shared<awaited_outcome>(std::move(then))});
  }

  void require_effects_for(const caf::actor& to, typed_parts::effect_format format, const std::string& call) const {
    if (!has_agenda)
      throw std::invalid_argument{call + ": the state machine has no agenda; override effects_and_timers"};
    if (to && to.node() != system.node() && format.is_local_only)
      throw std::invalid_argument{call + ": a remote actor would receive effects without their fields. Pass a local "
                                         "actor, or emit types without CAF_ALLOW_UNSAFE_MESSAGE_TYPE"};
  }

  void require_unsharded() const {
    if (shards)
      throw std::runtime_error{"a sharded_node has no snapshot on demand and no backup; export each shard with reads"};
  }

  void require_shard(shard_id shard) const {
    if (shard >= shard_count)
      throw std::out_of_range{"there is no shard " + std::to_string(shard)};
  }

  void ask(shard_id shard, operation what, std::string content, node_callback<outcome> then) const {
    require_shard(shard);
    caf::anon_send(shards, sharding::shard_call{shard, what, shared_bytes{std::move(content)},
                                                std::make_shared<awaited_outcome>(std::move(then))});
  }

  [[nodiscard]] shard_result ask(const sharding::ask_controller& request) const {
    const blocking_caller self{system};
    shard_result result{change_result::kind::unknown, "the node has stopped"};
    self->request(shards, caf::infinite, request)
        .receive([&](shard_result& answer) { result = std::move(answer); }, [](const caf::error&) {});
    return result;
  }
};

node::node(node_config config, std::shared_ptr<state_machine> machine) {
  require_machine(machine);
  inside_ = inside::start(nullptr, std::move(config), machine);
}

node::node(caf::actor_system& system, node_config config, std::shared_ptr<state_machine> machine) {
  require_machine(machine);
  inside_ = inside::start(&system, std::move(config), machine);
}

node::node(caf::actor_system& system, node_config config, std::shared_ptr<state_machine> machine,
           const typed_parts::typed_interface& typed)
    : inside_{inside::start(&system, std::move(config), machine, &typed)} {}

node::node(node_config config, std::shared_ptr<state_machine> machine, const sharding::setup& shards) {
  if (machine && machine->stored_checkpoint())
    throw std::invalid_argument{"sharded_node: the state machine has a state on disk"};
  inside_ = inside::start(nullptr, with_shards(std::move(config), shards), machine, nullptr, &shards);
}

node::node(group_host& host, group_id id, std::shared_ptr<state_machine> machine) {
  require_machine(machine);
  inside_ = inside::start(host, id, machine);
}

node::node(group_host& host, group_id id, std::shared_ptr<state_machine> machine,
           const typed_parts::typed_interface& typed)
    : inside_{inside::start(host, id, machine, &typed)} {}

node::~node() = default;

void node::submit(std::string command, node_callback<outcome> then) {
  inside_->ask(operation::command, std::move(command), std::move(then));
}

void node::read(std::string query, node_callback<outcome> then) {
  inside_->ask(operation::query, std::move(query), std::move(then));
}

void node::submit_all(std::vector<std::string> commands, node_callback<std::vector<outcome>> then) {
  caf::anon_send(inside_->port, list_of(std::move(commands), std::move(then)));
}

std::future<outcome> node::submit(std::string command) {
  return future_of<outcome>([&](auto then) { submit(std::move(command), std::move(then)); });
}

std::future<outcome> node::read(std::string query) {
  return future_of<outcome>([&](auto then) { read(std::move(query), std::move(then)); });
}

std::future<std::vector<outcome>> node::submit_all(std::vector<std::string> commands) {
  return future_of<std::vector<outcome>>([&](auto then) { submit_all(std::move(commands), std::move(then)); });
}

peer_state node::state() const {
  const blocking_caller self{inside_->system};
  peer_state answer;
  self->request(inside_->peer, caf::infinite, ask_state{})
      .receive([&](peer_state& state) { answer = std::move(state); },
               [&](const caf::error&) { answer.role = "stopped"; });
  if (inside_->clients)
    self->request(inside_->clients, caf::infinite, ask_client_counts{})
        .receive([&](client_counts& counts) { answer.clients = std::move(counts); },
                 [&](const caf::error&) { answer.clients.emplace(); });
  return for_embedder(std::move(answer));
}

void node::watch_leadership(std::function<void(const leadership_change&)> then) {
  caf::anon_send(inside_->port, leadership_callback{std::move(then)});
}

peer_id node::wait_for_leader(duration timeout) const {
  return await_leader(inside_->peer, timeout);
}

change_result node::transfer(peer_id to) {
  return transfer_leadership(inside_->peer, inside_->started_with, to);
}

change_result node::change_members(const member_change& change) {
  if (inside_->keeper)
    return change_members_on_host(inside_->keeper, inside_->group, change);
  return change_members_at(inside_->whole, inside_->started_with, change);
}

log_index node::snapshot() {
  inside_->require_unsharded();
  return snapshot_now(inside_->peer);
}

log_index node::backup(const std::string& path) {
  inside_->require_unsharded();
  if (inside_->keeper)
    throw std::runtime_error{no_backup_on_host};
  return back_up_now(inside_->peer, *inside_->files, inside_->started_with.data_directory, path);
}

log_index node::restore(const std::string& path, const std::map<peer_id, std::string>& directories,
                        const std::string& cluster, const state_machine* program) try {
  return restore_node_backup(*real_file_system(), path, directories, cluster, program);
} catch (...) {
  rethrow_naming_thread_limits();
}

std::string node::listening_at() const {
  return inside_->bound;
}

std::string node::serving_clients_at() const {
  return inside_->clients_bound;
}

void node::reload_certificates() {
  renew_certificates(inside_->started_with, inside_->acceptor, inside_->observer.get(), inside_->clients);
}

void node::stop() {
  inside_->stop();
}

sharded_node::sharded_node(node_config config, const shard_options& options, std::shared_ptr<shard_factory> factory,
                           std::shared_ptr<state_machine> machine)
    : node{std::move(config), std::move(machine), sharding::setup{options, std::move(factory)}} {}

void sharded_node::submit(shard_id shard, std::string command, node_callback<outcome> then) {
  internals().ask(shard, operation::command, std::move(command), std::move(then));
}

void sharded_node::read(shard_id shard, std::string query, node_callback<outcome> then) {
  internals().ask(shard, operation::query, std::move(query), std::move(then));
}

void sharded_node::submit_all(shard_id shard, std::vector<std::string> commands,
                              node_callback<std::vector<outcome>> then) {
  internals().require_shard(shard);
  caf::anon_send(internals().shards, list_of(std::move(commands), std::move(then), shard));
}

std::future<outcome> sharded_node::submit(shard_id shard, std::string command) {
  return future_of<outcome>([&](auto then) { submit(shard, std::move(command), std::move(then)); });
}

std::future<outcome> sharded_node::read(shard_id shard, std::string query) {
  return future_of<outcome>([&](auto then) { read(shard, std::move(query), std::move(then)); });
}

std::future<std::vector<outcome>> sharded_node::submit_all(shard_id shard, std::vector<std::string> commands) {
  return future_of<std::vector<outcome>>([&](auto then) { submit_all(shard, std::move(commands), std::move(then)); });
}

shard_result sharded_node::change_shards(const shard_change& change) {
  return internals().ask({.change = change});
}

shard_result sharded_node::read_map(std::optional<std::uint64_t> number) {
  return internals().ask({.number = number});
}

const port_actor& port_of(const node& node) {
  return node.internals().public_port;
}

void watch_leadership(const node& node, leadership_actor listener) {
  if (!listener)
    throw std::invalid_argument{"watch_leadership: there is no listener"};
  caf::anon_send(node.internals().peer, subscribe_to_leadership{std::move(listener)});
}

void deliver_effects(const node& node, const effect_actor& receiver) {
  typed_parts::deliver_effects(node, caf::actor_cast<caf::actor>(receiver), {effect_receiver{}.translate});
}

void typed_parts::deliver_effects(const node& node, caf::actor receiver, effect_format format) {
  node.internals().require_effects_for(receiver, format, "deliver_effects");
  caf::anon_send(node.internals().courier, effect_receiver{std::move(receiver), format.translate});
}

void watch_effects(const node& node, const effect_watcher& watcher) {
  typed_parts::watch_effects(node, caf::actor_cast<caf::actor>(watcher), {effect_receiver{}.translate});
}

void typed_parts::watch_effects(const node& node, caf::actor watcher, effect_format format) {
  if (!watcher)
    throw std::invalid_argument{"watch_effects: there is no watcher"};
  node.internals().require_effects_for(watcher, format, "watch_effects");
  caf::anon_send(node.internals().relay, effect_receiver{std::move(watcher), format.translate});
}

} // namespace troupe
