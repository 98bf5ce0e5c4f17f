#include "app/cli/node_command.hpp"

#include "actors/logging.hpp"
#include "actors/loop/escaped_exception.hpp"
#include "actors/loop/event_loop.hpp"
#include "actors/peer/handles.hpp"
#include "actors/peer/policies/handover_wait.hpp"
#include "actors/shard_extension.hpp"
#include "app/cli/members/joining.hpp"
#include "app/cli/node/join_mark.hpp"
#include "app/cli/node/node_log.hpp"
#include "app/cli/node/pod.hpp"
#include "app/cli/node/reloader.hpp"
#include "app/cli/node/start_failure.hpp"
#include "app/cli/node/stored_limit.hpp"
#include "app/cli/stop_signals.hpp"
#include "app/http/service.hpp"
#include "app/node/heap_trimmer.hpp"
#include "app/node/process_memory.hpp"
#include "app/server/node_stores.hpp"
#include "app/server/socket_gateway.hpp"
#include "messages/shard_map.hpp"
#include "persistence/errors.hpp"
#include "stage/page/page.hpp"

#include <spdlog/async.h>
#include <spdlog/spdlog.h>

#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <random>
#include <stdexcept>
#include <vector>

// GCC's function. It is null except in the program that script/package trains.
[[gnu::weak]] void write_training_profile() asm("__gcov_dump");

namespace troupe {

namespace {

// Files of the log, links, CAF's own: far more than they are.
constexpr std::uint64_t own_descriptors = 128;
// An I/O thread has four for its loop, and may be a turn late in closing its clients.
constexpr std::uint64_t descriptors_per_io_thread = 4 + sockets::turn_sockets;
// A node starts at least so many threads beside the main one and that of its log.
constexpr std::int64_t further_threads = 11;
// What a last word and the log's last lines may take.
constexpr unsigned last_seconds = 3;
// What clients and peers may take to hear of the end.
constexpr auto farewell = std::chrono::seconds{1};

template <exit_code code>
void exit_now(int) {
  ::_exit(static_cast<int>(code));
}

// From here on the process ends with that code, soon, even if nobody reads its stderr.
template <exit_code code>
void end_soon() {
  ::signal(SIGALRM, exit_now<code>);
  ::alarm(last_seconds);
}

// The standard library's own words name no cause.
std::string with_memory_advice(const std::string& words) {
  if (words.ends_with("bad_alloc"))
    return words + "; it is out of memory, so give it more";
  if (words.ends_with(std::make_error_code(std::errc::resource_unavailable_try_again).message()))
    return words + "; a thread may lack memory or a process id, so raise ulimit -d, -v or -u";
  return words;
}

// Ends the process from whatever thread has found that the node cannot go on. Nothing is cleaned up: what was promised
// is on the disk, and everything else is better left unsaid.
[[noreturn]] void end_at_once(const node_end& end, log_format format) {
  const bool bad_data = end.why == node_end::reason::bad_data;
  bad_data ? end_soon<exit_code::bad_data>() : end_soon<exit_code::failed>();
  // The log's thread writes through this stream, so it can add no line now. The lock is never given back, and the alarm
  // bounds the wait for it.
  ::flockfile(stderr);
  write_message(format, "critical", "troupe node: " + with_memory_advice(end.words));
  ::_exit(static_cast<int>(bad_data ? exit_code::bad_data : exit_code::failed));
}

// Ends the process for an exception that has escaped an actor or a thread. No memory may be left to describe it.
template <log_format format>
[[noreturn]] void end_for_exception() try {
  std::string words = "an exception has ended the node";
  try {
    if (const auto thrown = std::current_exception())
      std::rethrow_exception(thrown);
  } catch (const std::exception& fault) {
    words.append(": ").append(fault.what());
  }
  end_at_once({node_end::reason::failed, words}, format);
} catch (...) {
  (void)std::fputs("troupe node: out of memory, or an unknown exception\n", stderr);
  ::_exit(static_cast<int>(exit_code::failed));
}

// A removed node answers its clients first: the main thread, which waits for signals, does that.
void end_node(const node_end& end, log_format format) {
  if (!end.is_removed)
    end_at_once(end, format);
  ::kill(::getpid(), SIGUSR1);
}

// Ends a process whose node has stopped. Its actors are not taken down one by one: whatever was promised is on the
// disk, and one of them may wait for a disk that hangs.
[[noreturn]] void leave(bool is_removed, log_format format) {
  is_removed ? end_soon<exit_code::bad_data>() : end_soon<exit_code::ok>();
  // Not spdlog::shutdown: actors that are still ending may log, and would find no logger. Nor can an asynchronous
  // logger be asked to wait for its last line.
  while (spdlog::thread_pool()->queue_size() > 0)
    ::poll(nullptr, 0, 1);
  if (is_removed)
    end_at_once({node_end::reason::bad_data, removed_from_cluster()}, format);
  ::_exit(static_cast<int>(exit_code::ok));
}

// Lets `wait` measure the node's disk. Returns the state; nothing if the node does not answer.
std::optional<peer_state> measure(const caf::scoped_actor& self, const auto& node, handover_wait& wait) {
  std::optional<peer_state> state;
  self->request(node, farewell, ask_state{})
      .receive([&](peer_state& reply) { wait.note(state.emplace(std::move(reply)), std::chrono::steady_clock::now()); },
               [](const caf::error&) {});
  return state;
}

// Has another lead, if this node does: then nobody waits until its end is noticed.
void hand_over_leadership(caf::actor_system& system, const peer_actor& peer, duration patience, handover_wait& wait) {
  caf::scoped_actor self{system};
  bool is_leaving = false;
  self->request(peer, farewell + patience, hand_over{nobody, handover_reason::stopping})
      .receive([&](const std::string& why_not) { is_leaving = why_not.empty(); }, [](const caf::error&) {});
  for (const auto until = std::chrono::steady_clock::now() + patience;
       is_leaving && std::chrono::steady_clock::now() < until + wait.extra();) {
    const auto state = measure(self, peer, wait);
    is_leaving = state && (state->is_leader || state->leader == nobody);
    if (is_leaving)
      ::poll(nullptr, 0, 2);
  }
}

// The same for the data groups that it leads.
void hand_over_groups(caf::actor_system& system, const sharding::shard_handle& shards, duration patience,
                      handover_wait& wait) {
  caf::scoped_actor self{system};
  bool leads = shards != nullptr;
  for (const auto until = std::chrono::steady_clock::now() + patience;
       leads && std::chrono::steady_clock::now() < until + wait.extra();) {
    self->request(shards, farewell, sharding::hand_over_groups{})
        .receive([&](bool leads_any) { leads = leads_any; }, [&](const caf::error&) { leads = false; });
    if (leads && measure(self, shards, wait))
      ::poll(nullptr, 0, 10);
  }
}

// Clients hear the answers to what the node has read from them, and then the end of their connection.
// Each request waits up to a second. On slow disks, the answers take longer.
void part_from_clients(caf::actor_system& system, const resp::gateway_actor& gateway, const auto& node,
                       handover_wait& wait) {
  caf::scoped_actor self{system};
  const auto began = std::chrono::steady_clock::now();
  bool are_gone = false;
  do {
    self->request(gateway, 2 * farewell, resp::part_from_clients{})
        .receive([&](bool is_over) { are_gone = is_over; }, [&](const caf::error&) { are_gone = true; });
  } while (!are_gone && measure(self, node, wait) && std::chrono::steady_clock::now() < began + wait.extra());
}

// Waits until these have ended, a second each at most.
void await_end(caf::actor_system& system, const std::vector<caf::actor>& actors) {
  caf::scoped_actor self{system};
  for (const auto& each : actors)
    self->monitor(each);
  for (std::size_t i = 0; i < actors.size(); ++i)
    self->receive([](const caf::down_msg&) {}, caf::after(farewell) >> [] {});
}

std::uint64_t other_descriptors_of(const node_settings& settings) {
  return own_descriptors + settings.io_threads * descriptors_per_io_thread;
}

// Raises the limit of open files as far as clients need it and the system lets us.
rlimit raise_descriptor_limit(std::uint64_t clients, std::uint64_t other_descriptors) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0)
    throw std::runtime_error{"cannot ask for the limit of open files"};
  if (limit.rlim_cur < clients + other_descriptors) {
    limit.rlim_cur = std::min<rlim_t>(limit.rlim_max, clients + other_descriptors);
    (void)::setrlimit(RLIMIT_NOFILE, &limit);
    (void)::getrlimit(RLIMIT_NOFILE, &limit);
  }
  return limit;
}

// Every client takes a file descriptor, and without one left the node could not even write its log. Returns how many
// clients there is room for.
std::uint64_t make_room_for_clients(std::uint64_t clients, std::uint64_t other_descriptors) {
  const auto limit = raise_descriptor_limit(clients, other_descriptors);
  if (limit.rlim_cur >= clients + other_descriptors)
    return clients;
  if (limit.rlim_cur <= other_descriptors)
    throw std::runtime_error{"the limit of open files, " + std::to_string(limit.rlim_cur)
                             + ", leaves none for clients; raise it above " + std::to_string(other_descriptors)
                             + " (ulimit -n)"};
  logs().warn("event=few_descriptors max_clients={} limit={} remedy=\"raise ulimit -n\"",
              limit.rlim_cur - other_descriptors, limit.rlim_cur);
  return limit.rlim_cur - other_descriptors;
}

tls::shared_credentials credentials_of(const node_settings& settings) {
  const bool uses_tls = settings.tls != tls_mode::off || settings.tls_clients != tls_mode::off;
  return uses_tls ? load_credentials(settings.certificates, settings.tls, settings.cluster, settings.id) : nullptr;
}

std::string full_cluster_name(const node_settings& settings) {
  return name_with_shards(settings.cluster, settings.is_sharded ? shard_count : 0);
}

// Chance enters the program here and nowhere below: the disk's identity, and the seed of everything random.
node_options options_of(const node_settings& settings) {
  std::random_device dice;
  node_options options;
  options.cluster = full_cluster_name(settings);
  options.self = settings.id;
  for (const auto& each : settings.peers)
    options.peers.emplace(each.id, each.address);
  if (settings.listens_as_configured)
    options.peers.clear();
  else
    options.listen = settings.listen;
  options.insecure = settings.insecure;
  options.tls = settings.tls;
  options.credentials = credentials_of(settings);
  options.ticket = settings.ticket;
  if (!settings.join.host.empty())
    options.ticket = check_ticket(settings, options.credentials);
  // Whole, for the log: a relative path leads elsewhere when the node is started from elsewhere.
  std::error_code gone;
  const auto directory = std::filesystem::absolute(settings.data_directory, gone);
  options.data_directory = gone ? settings.data_directory : directory.string();
  options.segment_bytes = settings.segment_bytes;
  options.may_defer_snapshots = settings.has_default_snapshots;
  if (settings.has_applier_thread)
    options.where.applier = placement::detached;
  options.peer = settings.peer;
  options.peer.seed = std::uint64_t{dice()} << 32 | dice();
  options.fresh_uuid = draw_uuid(dice);
  options.max_feature_level = static_cast<feature_level>(settings.max_feature_level);
  options.wanted_feature_level = settings.is_sharded ? 2 : 1;
  options.peer.wall_clock = [] {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
  };
  return options;
}

resp::gateway_options gateway_options_of(const node_settings& settings, std::uint64_t max_clients) {
  resp::gateway_options options;
  options.listen = settings.client;
  options.unix_socket = settings.unix_socket;
  options.unix_socket_mode = settings.unix_socket_mode;
  options.insecure = settings.insecure;
  options.tls = settings.tls_clients;
  options.tls_of_nodes = settings.tls;
  options.clients = tls::from_client(settings.cluster, settings.wants_client_certificates);
  options.limits = settings.client_limits;
  options.together.output_bytes = settings.max_output_all;
  options.gather = settings.gather;
  options.client_deadline = settings.peer.client_deadline;
  options.has_memory_backstop = settings.has_memory_backstop;
  options.batch_wait = settings.batch_wait;
  options.io_threads = settings.io_threads;
  options.max_clients = max_clients;
  options.together.input_bytes = settings.max_input_all;
  options.vanished_after = settings.client_vanished_after;
  const auto others = other_descriptors_of(settings);
  options.most_clients = std::max(max_clients, raise_descriptor_limit(max_clients, others).rlim_max - others);
  options.make_room = [others](std::size_t clients) { raise_descriptor_limit(clients, others); };
  options.cluster = full_cluster_name(settings);
  options.cluster_listen = settings.cluster_client;
  options.cluster_announced = settings.announced_cluster_client;
  options.sentinel_listen = settings.sentinel_client;
  options.sentinel_name = settings.sentinel_name;
  options.announced = settings.announced_client;
  if (!settings.ticket)
    for (const auto& each : settings.peers)
      options.listed_peers.push_back(each.id);
  options.settings = {
      {"requirepass", settings.client_password},
      {"enable-debug-command", settings.debug_command},
      {"maxmemory", std::to_string(settings.max_memory)},
      {"maxmemory-policy", settings.max_memory_policy},
      {"unixsocket", settings.unix_socket},
      {"unixsocketperm", fmt::format("{:o}", settings.unix_socket.empty() ? 0 : settings.unix_socket_mode)},
      {"dir", settings.data_directory}};
  std::random_device dice;
  for (auto i = 0; i < 5; ++i)
    options.run_id += fmt::format("{:08x}", dice());
  return options;
}

// Each group keeps a window. So the default shrinks on a small node.
std::size_t log_window_of(const node_settings& settings) {
  constexpr std::uint64_t least_bytes = std::uint64_t{4} << 20;
  const std::uint64_t wanted = settings.peer.limits.log_window_bytes;
  if (settings.is_log_window_given)
    return wanted;
  auto for_all = static_cast<std::uint64_t>(resp::read_system_memory().allowed) / 8;
  if (settings.max_memory != 0)
    for_all = std::min(for_all, settings.max_memory / 2);
  return std::clamp(for_all / (settings.is_sharded ? 4 : 1), least_bytes, wanted);
}

// Returns null without --http. It starts before the log is read, so that probes see a node that is starting.
std::unique_ptr<http::service> start_http(const node_settings& settings, const tls::shared_credentials& credentials) {
  if (settings.http.host.empty())
    return nullptr;
  return std::make_unique<http::service>(http::service_options{
      settings.http, settings.tls_clients, credentials,
      tls::from_client(settings.cluster, settings.wants_client_certificates), std::string{live_page()}});
}

// Returns the signal that ends the node. A pod with a new ticket ends as by SIGTERM: its next start uses the ticket.
stop_signals::arrival await_stop(const node_settings& settings, stop_signals& signals, reloader& files,
                                 const reloader::certificate_renewal& renew) {
  while (true) {
    const bool watches_files = settings.is_pod || !settings.certificates.certificate.empty();
    const auto signal = watches_files ? signals.wait(std::chrono::seconds{1}) : signals.wait();
    if (signal && signal->number != SIGHUP)
      return *signal;
    signal ? files.reload(renew) : files.check_certificates(renew);
    if (settings.is_pod && has_new_ticket(settings)) {
      logs().info("event=new_ticket why=\"the node stops, and joins with this ticket at its next start\"");
      return {SIGTERM, static_cast<std::uint32_t>(::getpid())};
    }
  }
}

// Serves until a signal comes, and ends the process. Throws what `running_node` throws.
[[noreturn]] void serve(const node_settings& settings, std::uint64_t max_clients, stop_signals& stop,
                        reloader& changes, start_tries& tries) {
  node_system_config config;
  caf::put(config.content, std::string{event_loop::io_setting}, settings.io);
  caf::put(config.content, std::string{terminate_setting}, true);
  auto files = real_file_system(); // Outlives every actor that writes.
  caf::actor_system system{config};
  auto options = options_of(settings);
  options.unused_boot = &tries.unused_boot;
  auto& web = tries.web;
  if (!web)
    web = start_http(settings, options.credentials);
  options.peer.has_long_evaluations = true;
  options.peer.limits.log_window_bytes = log_window_of(settings);
  const resp::node_stores stores{
      system,
      placement::io,
      {.log = log_for_script, .processor_time = scripts::thread_processor_time, .is_sharded = settings.is_sharded},
      settings.has_memory_backstop ? &resp::memory_before : nullptr,
      &resp::trim_heap_in_slices};
  auto extension = std::make_shared<node_extension>();
  if (settings.is_sharded)
    extension = make_shard_extension({{.shards = shard_count,
                                       .replicas = static_cast<std::uint32_t>(settings.replicas),
                                       .zone = settings.zone,
                                       .repair_after = settings.repair_after},
                                      stores.shards(),
                                      settings.gather});
  const auto on_end = [format = settings.logs_as](const node_end& end) { end_node(end, format); };
  const join_mark mark{*files, settings};
  running_node node{system, *files, options, stores.root(), on_end, extension};
  mark.store();
  auto for_clients = gateway_options_of(settings, max_clients);
  for_clients.credentials = options.credentials;
  for_clients.http_address = web ? to_string(web->bound()) : "";
  for_clients.links = node.acceptor();
  for_clients.shards = shards_of(node);
  for_clients.home = {settings.id.value(), options.peer.seed};
  for_clients.disk = node.disk();
  stored_limit limit{*files, options.data_directory, settings.max_memory};
  for_clients.stored_limit = limit.load();
  for_clients.store_limit = [limit](std::uint64_t bytes) mutable { return limit.store(bytes); };
  if (mark.is_set()) {
    for_clients.joining = resp::join_check::of_new_member();
    for_clients.on_first_service = [mark] { mark.clear(); };
    for_clients.end_node = [on_end](std::string_view why) { on_end({node_end::reason::failed, std::string{why}}); };
  }
  for_clients.promised = stores.promised();
  auto opened = resp::spawn_gateway(system, node.peer(), for_clients);
  if (!opened)
    throw listen_error{opened.error()};
  auto& listening = *opened;
  node.tell_founding_to(caf::actor_cast<founding_watcher>(listening.gateway));
  stores.report_to(listening.gateway);
  if (web)
    web->attach([gateway = listening.gateway](resp::report_order order) { caf::anon_send(gateway, std::move(order)); });
  print_ready(
      settings.logs_as,
      "id=" + std::to_string(settings.id.value()) + " client=" + to_string(listening.bound)
          + " peer=" + to_string(node.bound()) + (web ? " http=" + to_string(web->bound()) : "")
          + (settings.cluster_client.host.empty() ? "" : " cluster_client=" + to_string(listening.cluster_bound))
          + (settings.sentinel_client.host.empty() ? "" : " sentinel_client=" + to_string(listening.sentinel_bound)));
  const auto signal = await_stop(settings, stop, changes, [&] {
    auto loaded = credentials_of(settings);
    if (loaded) {
      caf::anon_send(node.acceptor(), credentials_reloaded{loaded});
      caf::anon_send(listening.gateway, credentials_reloaded{loaded});
      if (web)
        web->renew(loaded);
    }
    return loaded;
  });
  const bool is_removed = signal.number == SIGUSR1 && signal.sender == static_cast<std::uint32_t>(::getpid());
  if (!is_removed)
    logs().info("event=stopping signal={} sender={}", signal.number, signal.sender);
  // An impatient second signal ends what may hold this up.
  stop.let_go();
  const auto gateway = caf::actor_cast<caf::actor>(listening.gateway);
  const auto peer = caf::actor_cast<caf::actor>(node.peer());
  handover_wait wait{options.peer.times.election_timeout_min};
  if (is_removed) {
    node.stop(); // No leader will come for the commands that wait: they are refused now.
  } else {
    hand_over_groups(system, shards_of(node), options.peer.times.election_timeout_max, wait);
    hand_over_leadership(system, node.peer(), options.peer.times.election_timeout_max, wait);
  }
  part_from_clients(system, listening.gateway, node.whole(), wait);
  caf::anon_send_exit(gateway, caf::exit_reason::user_shutdown);
  node.stop();
  await_end(system, {gateway, peer});
  if (write_training_profile != nullptr)
    write_training_profile();
  leave(is_removed, settings.logs_as);
}

} // namespace

exit_code run_node(node_settings settings, const configuration_reader& read_again) {
  resp::fit_allocator_to_limits();
  std::set_terminate(settings.logs_as == log_format::json ? end_for_exception<log_format::json>
                                                          : end_for_exception<log_format::text>);
  stop_signals stop{SIGHUP, SIGUSR1};
  reloader changes{settings, read_again};
  set_up_logging(settings);
  auto code = exit_code::failed;
  std::string words;
  try {
    // CAF would wait for ever for an actor whose thread has not started.
    if (const auto memory = resp::read_system_memory(); memory.stacks != 0
        && memory.left < further_threads * resp::thread_stack_bytes())
      throw std::runtime_error{"ulimit -d or -v allows " + std::to_string(memory.allowed >> 20)
                               + " MiB of memory, too little for the stacks of its threads; allow 256 MiB or more"};
    if (settings.is_pod && !prepare_pod(settings, stop))
      leave(false, settings.logs_as);
    const auto max_clients = make_room_for_clients(settings.max_clients, other_descriptors_of(settings));
    retry_while_disk_full(settings, stop, [&](auto& tries) { serve(settings, max_clients, stop, changes, tries); });
    leave(false, settings.logs_as);
  } catch (const storage_error& fault) {
    code = exit_code::bad_data;
    words = with_remedy(fault, settings);
  } catch (const io_error& fault) {
    words = with_remedy(fault, settings);
  } catch (const join_error& fault) {
    code = fault.code;
    words = fault.words;
  } catch (const tls::not_valid_yet& fault) {
    words = fault.what(); // The clock may be late at boot. So a supervisor is to try again.
  } catch (const tls_error& fault) {
    code = exit_code::usage;
    words = fault.what();
  } catch (const std::exception& fault) {
    words = fault.what();
  }
  spdlog::shutdown();
  write_message(settings.logs_as, "critical", "troupe node: " + with_memory_advice(words));
  return code;
}

} // namespace troupe
