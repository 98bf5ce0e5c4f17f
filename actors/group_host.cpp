// troupe/group_host.hpp: a running node that hosts groups.
#include "troupe/group_host.hpp"

#include "actors/durable_peer.hpp"
#include "actors/groups/kind_levels.hpp"
#include "actors/host_extension.hpp"
#include "actors/hosted_group.hpp"
#include "actors/loop/calling_thread.hpp"
#include "actors/node_calls.hpp"
#include "actors/node_config.hpp"
#include "messages/host_name.hpp"
#include "persistence/file_system.hpp"

#include <mutex>
#include <stdexcept>
#include <utility>

namespace troupe {

namespace {

constexpr const char* host_has_stopped = "the group_host has stopped";

/// Returns the reply of one of a host's actors, or `otherwise` if that has ended.
template <class Reply>
Reply ask_host(const caf::actor& whom, auto request, Reply otherwise) {
  const blocking_caller self{whom.home_system()};
  self->request(whom, caf::infinite, std::move(request))
      .receive([&](Reply& reply) { otherwise = std::move(reply); }, [](const caf::error&) {});
  return otherwise;
}

change_result ask_for_change(const caf::actor& whom, auto request) {
  auto result =
      ask_host(whom, std::move(request), change_outcome{{change_result::kind::unknown, host_has_stopped}}).result;
  return result;
}

node_config with_groups(node_config config) {
  if (config.cluster.empty())
    throw std::invalid_argument{"node_config: cluster is empty"};
  const bool is_named = config.max_feature_level != group_host_config{}.max_feature_level;
  if (is_named && config.max_feature_level < groups::first_host_level)
    throw std::invalid_argument{"node_config: a group_host needs feature level "
                                + std::to_string(groups::first_host_level)
                                + "; raise max_feature_level, or leave it out"};
  config.cluster += groups_suffix;
  return config;
}

node_options options_of_host(const node_config& config) {
  auto options = checked_options(config);
  options.wanted_feature_level = std::max(options.wanted_feature_level, groups::first_host_level);
  return options;
}

// A host's defaults have touched the policy, so `make_peer` cannot tell that the program has not.
peer_options options_of_hosted_service(const node_config& config) {
  require_no_lease(config);
  auto options = config.options;
  options.snapshots.trailing_entries = options.snapshots.trailing_entries.value_or(0);
  options.snapshots.kept = options.snapshots.kept.value_or(1);
  return options;
}

} // namespace

group_host_config::group_host_config() : node_config{} {
  using namespace std::chrono_literals;
  options.times.heartbeat = 500ms;
  options.times.idle_heartbeat = 1s;
  options.times.election_timeout_min = 2500ms;
  options.times.election_timeout_max = 5s;
  options.client_deadline = 10s;
  options.limits.log_window_bytes = std::size_t{128} << 10;
  options.snapshots.log_bytes = std::size_t{1} << 20;
}

static group_host_config with_members_of(node_config plain) {
  group_host_config config;
  config.id = plain.id;
  config.peers = std::move(plain.peers);
  config.data_directory = std::move(plain.data_directory);
  return config;
}

group_host_config group_host_config::of(int argc, const char* const* argv) {
  return with_members_of(node_config::of(argc, argv));
}

group_host_config group_host_config::of(std::uint64_t id, std::string directory,
                                        const std::vector<std::string>& addresses) {
  return with_members_of(node_config::of(id, std::move(directory), addresses));
}

/// Members end in the reverse order: first the node, last what its actors use.
struct group_host::inside {
  std::unique_ptr<file_system> files = real_file_system();
  host_access access;
  std::shared_ptr<host_extension> extension;
  running_node running;
  peer_actor root = running.peer();
  caf::actor whole = caf::actor_cast<caf::actor>(running.whole());
  std::string bound = to_string(running.bound());
  std::once_flag stopped;

  inside(caf::actor_system& system, const node_config& config)
      : access{&system, config, {}, {}, config.http ? config.http(config) : nullptr},
        extension{std::make_shared<host_extension>(config)},
        running{system, *files, options_of_host(config), nullptr, end_handler_of(config), extension} {
    access.keeper = extension->keeper();
    access.acceptor = running.acceptor();
    if (access.observer)
      access.observer->attach(system, running, {});
  }

  // Plain threads may call at the same time, and have no mailbox to take turns in: the later ones wait here.
  void stop() {
    finish_exit_in_on_end();
    std::call_once(stopped, [this] {
      running.stop();
      running.await_end();
      if (access.observer)
        access.observer->stop();
    });
  }

  [[nodiscard]] group_result ask(groups::ask_catalog request) const {
    return ask_host(access.keeper, std::move(request), group_result{change_result::kind::unknown, host_has_stopped});
  }
};

group_host::group_host(caf::actor_system& system, const group_host_config& config) {
  const logger_guard guard;
  const auto complete = for_start(with_groups(config));
  const auto label = label_of(complete);
  const log_scope scope{label};
  try {
    inside_ = std::make_unique<inside>(system, complete);
  } catch (...) {
    rethrow_naming_thread_limits();
  }
}

group_host::~group_host() {
  stop();
}

void group_host::watch_groups(group_listener listener) {
  if (!listener)
    throw std::invalid_argument{"watch_groups: there is no listener"};
  caf::anon_send(inside_->access.keeper, groups::watch_groups{std::move(listener)});
}

group_result group_host::create(const group_spec& spec) {
  return inside_->ask({spec});
}

group_result group_host::find(const std::string& name) {
  return inside_->ask({name});
}

group_result group_host::remove(group_id id) {
  return inside_->ask({id});
}

change_result group_host::change_members(const member_change& change) {
  return change_members_at(caf::actor_cast<node_actor>(inside_->whole), inside_->access.config, change);
}

change_result group_host::transfer() {
  return ask_for_change(inside_->whole, groups::hand_over_all{});
}

peer_state group_host::state() const {
  peer_state stopped;
  stopped.role = "stopped";
  stopped.groups.emplace();
  return for_embedder(ask_host(inside_->whole, ask_state{}, std::move(stopped)));
}

peer_id group_host::wait_for_leader(duration timeout) const {
  return await_leader(inside_->root, timeout);
}

std::string group_host::listening_at() const {
  return inside_->bound;
}

void group_host::reload_certificates() {
  renew_certificates(inside_->access.config, inside_->access.acceptor, inside_->access.observer.get());
}

void group_host::stop() {
  inside_->stop();
}

// -- hosted_group.hpp ------------------------------------------------------------------------------------------------

const host_access& access_to(const group_host& host) {
  return host.internals().access;
}

groups::group_opened open_on_host(const host_access& host, groups::open_group program) {
  auto opened = ask_host(host.keeper, std::move(program), groups::group_opened{});
  if (opened.failure)
    std::rethrow_exception(opened.failure);
  if (!opened.peer)
    throw std::runtime_error{host_has_stopped};
  return opened;
}

change_result change_members_on_host(const caf::actor& keeper, group_id id, const member_change& change) {
  return ask_for_change(keeper, groups::change_group{id, change});
}

// -- durable peers on a host -----------------------------------------------------------------------------------------

std::unique_ptr<durable_peer::inside> durable_peer::inside::start(const group_host& host, group_id id,
                                                                  const service_source& source) {
  const auto& access = access_to(host);
  const logger_guard guard;
  const auto label = label_of(access.config);
  const log_scope scope{label};
  auto options = options_of_hosted_service(access.config);
  auto made = std::make_unique<inside>(*access.system, access.config, source);
  made->observer = access.observer;
  made->acceptor = access.acceptor;
  made->change_on_host = std::bind_front(change_members_on_host, access.keeper, id);
  const auto service = std::exchange(made->service, nullptr);
  const auto peer = open_on_host(access, {id, std::move(options), nullptr, 1, service, source.takes_batches}).peer;
  made->attach(peer, caf::actor_cast<caf::actor>(peer));
  return made;
}

durable_peer durable_peer::on_host(group_host& host, group_id id, const service_actor& service,
                                   const service_factory& factory) {
  return durable_peer{inside::start(host, id, source_of(service, factory))};
}

durable_peer durable_peer::on_host(group_host& host, group_id id, const batch_service_actor& service,
                                   const batch_service_factory& factory) {
  return durable_peer{inside::start(host, id, source_of(service, factory))};
}

} // namespace troupe
