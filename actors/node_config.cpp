#include "actors/node_config.hpp"

#include "actors/link/tickets.hpp"
#include "actors/link/url_password.hpp"
#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/peer/validate.hpp"
#include "actors/recovered_state.hpp"
#include "messages/features.hpp"
#include "messages/host_name.hpp"
#include "messages/log_offsets.hpp"
#include "messages/shard_map.hpp"
#include "persistence/file_system.hpp"
#include "troupe/replicated_machine.hpp"
#include "troupe/shards.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <random>
#include <tuple>
#include <utility>

namespace troupe {

namespace {

/// The default. No destructors: actors are running, and nothing that was promised needs them.
node_end_handler end_process(log_label label) {
  return [label = std::move(label)](const node_end& end) {
    print_fatal(end.words, label);
    std::_Exit(1);
  };
}

/// The code with which this thread has called `exit`. It is noted only once an `on_end` has been called.
thread_local std::optional<int> own_exit_code;
thread_local bool is_in_on_end = false;

endpoint parse_address(const std::string& name, const std::string& text) {
  if (auto parsed = parse_endpoint(text))
    return *std::move(parsed);
  throw std::invalid_argument{"node_config: " + name + ": \"" + without_password(text)
                              + "\" is no address; HOST:PORT or [V6]:PORT is"};
}

/// Refuses the ticket of a cluster other than the one that the program names. The default name counts as none.
/// A directory that has joined only gets a warning, since its data is that cluster's already.
void check_cluster_name(const node_config& config, const join_ticket& ticket) {
  const auto own = name_without_shards(config.cluster);
  const auto theirs = name_without_shards(ticket.cluster);
  if (own == theirs || own.empty() || own == node_config{}.cluster)
    return;
  const auto words = "ticket is for the cluster \"" + theirs + "\", but cluster is \"" + own + '"';
  const auto noted = data_directory::read_identity(*real_file_system(), config.data_directory);
  const bool has_joined = noted && noted->cluster == ticket.cluster && noted->ticket.empty();
  require_setting(has_joined, words + ". Get a ticket from a member of \"" + own + "\", or correct the name");
  const auto label = node_label(theirs, ticket.id);
  const log_scope scope{label};
  logs().warn("event=cluster_name_ignored why={} remedy={}", in_log_quotes(words),
              in_log_quotes("this directory has joined " + theirs + ". If that is right, correct config.cluster"));
}

/// Fills in what the ticket says.
node_config with_ticket(node_config config) {
  if (config.ticket.empty())
    return config;
  const auto ticket = parse_ticket(config.ticket);
  require_setting(ticket.has_value(), "ticket is damaged, or is none of change_members");
  require_setting(config.id == nobody || config.id == ticket->id, "ticket is for " + node_name(ticket->id));
  config.id = ticket->id;
  check_cluster_name(config, *ticket);
  require_setting(shards_in_name(ticket->cluster) == shards_in_name(config.cluster),
                  "ticket is for the cluster \"" + ticket->cluster + "\", which has another number of shards");
  require_setting(has_groups_in_name(ticket->cluster) == has_groups_in_name(config.cluster),
                  has_groups_in_name(ticket->cluster) ? "ticket is for a group_host"
                                                      : "ticket is for a node, and no group_host");
  config.cluster = ticket->cluster;
  return config;
}

/// Puts each limit into the range in which it works. `require_sound` refuses those that stay outside.
node_config with_working_limits(node_config config) {
  config.options = capped(std::move(config.options));
  config.reads.max_age = std::min(config.reads.max_age, longest_setting);
  auto& gather = config.gather;
  for (auto* bytes : {&gather.waiting_bytes, &gather.unanswered_bytes, &gather.lot_answer_bytes, &gather.answer_bytes})
    *bytes = std::min(*bytes, highest_setting);
  constexpr std::size_t short_operation_bytes = 64;
  if (gather.waiting_bytes > 0)
    gather.waiting_bytes = std::max(gather.waiting_bytes, short_operation_bytes);
  if (gather.unanswered_bytes > operation_cost_bytes)
    gather.unanswered_bytes = std::max(gather.unanswered_bytes, operation_cost_bytes + short_operation_bytes);
  return config;
}

void require_sound(const node_config& config) {
  require_setting(config.id != nobody, "id is 0, which is nobody; a node's id is from 1");
  require_setting(config.peers.contains(config.id) || !config.ticket.empty(),
                  "peers does not name this node, " + std::to_string(config.id.value()));
  require_setting(!config.peers.contains(nobody), "peers names 0, which is nobody");
  require_setting(!config.data_directory.empty(), "data_directory is empty");
  require_setting(!config.cluster.empty(), "cluster is empty");
  require_setting(config.tls != tls_mode::off || config.certificates.certificate.empty(),
                  "certificates are given, and tls is off; set it to tls_mode::require");
  require_setting(config.max_feature_level <= highest_feature_level,
                  "max_feature_level (" + std::to_string(config.max_feature_level) + ") must be at most "
                      + std::to_string(highest_feature_level));
  require_setting((config.reads.what == read_policy::kind::stale) == (config.reads.max_age > duration::zero()),
                  "reads.max_age must be positive for stale reads, and 0 for all others");
  constexpr auto least_segment = std::size_t{4} << 10;
  constexpr auto most_segment = std::size_t{1} << 30;
  require_setting(config.segment_bytes >= least_segment && config.segment_bytes <= most_segment,
                  "segment_bytes (" + std::to_string(config.segment_bytes) + ") must be from 4 KiB to 1 GiB");
  if (const auto sound = validate(config.options); !sound)
    throw std::invalid_argument{"node_config: options: " + sound.error()};
  const auto& limits = config.options.limits;
  require_setting(limits.request_bytes <= largest_message_bytes,
                  "options.limits.request_bytes must be from 1 to 32 MiB");
  require_setting(limits.proposal_bytes <= largest_message_bytes,
                  "options.limits.proposal_bytes must be from 1 to 32 MiB");
  const auto& gather = config.gather;
  for (const auto& [bytes, name, least] : {std::tuple{gather.lot_bytes, "lot_bytes", std::size_t{1}},
                                           {gather.waiting_bytes, "waiting_bytes", 1},
                                           {gather.unanswered_bytes, "unanswered_bytes", operation_cost_bytes + 1},
                                           {gather.lot_answer_bytes, "lot_answer_bytes", 1},
                                           {gather.answer_bytes, "answer_bytes", 1}})
    require_setting(bytes >= least,
                    std::string{"gather."} + name + " must be at least " + std::to_string(least)
                        + ": nothing could ever pass");
  require_setting(config.gather.lot_bytes <= limits.proposal_bytes,
                  "gather.lot_bytes (" + std::to_string(config.gather.lot_bytes)
                      + ") must be at most options.limits.proposal_bytes (" + std::to_string(limits.proposal_bytes)
                      + "): a full batch would always be refused");
}

tls::shared_credentials credentials_of(const node_config& config) {
  return load_credentials(config.certificates, config.tls, config.cluster, config.id);
}

void check_client_access(const node_config& config, bool is_replicated_actor) {
  const auto& [listen, certificates, max_connections] = config.clients;
  require_setting(!listen.empty() || certificates.empty(),
                  "clients.certificates are given, but clients.listen is empty");
  if (listen.empty())
    return;
  require_setting(is_replicated_actor, "clients is only for a replicated actor that is on no group_host");
  const auto where = parse_address("clients.listen", listen);
  require_setting(max_connections > 0, "clients.max_connections must be at least 1");
  require_setting(certificates.empty() || config.tls != tls_mode::off,
                  "clients.certificates need node_config::tls and node_config::certificates");
  require_setting(
      !certificates.empty() || config.tls != tls_mode::require,
      "clients.certificates is empty, so no client could connect. Name the client certificates that troupe cert makes");
  for (const auto& name : certificates)
    require_setting(!name.empty() && !name.contains('/'),
                    "clients.certificates has \"" + name
                        + "\"; give each certificate's NAME, as in troupe://CLUSTER/client/NAME");
  if (!is_loopback(where) && !config.insecure && config.tls != tls_mode::require)
    throw listen_error{"refusing to listen for clients on " + listen
                       + ": other machines can reach this address, and could run every command; listen on a loopback "
                         "address, require TLS, or set config.insecure if the network itself keeps strangers out"};
}

} // namespace

void require_setting(bool holds, const std::string& words) {
  if (!holds)
    throw std::invalid_argument{"node_config: " + words};
}

node_config node_config::of(int argc, const char* const* argv) {
  // Without its DIR, a host would found a cluster of the remaining addresses.
  const auto is_address = [](std::string_view word) { return !word.contains('/') && parse_endpoint(word); };
  for (int id = 1; id <= argc - 3; ++id)
    if (argv[1] == std::to_string(id) && !is_address(argv[2]))
      return of(static_cast<std::uint64_t>(id), argv[2], {argv + 3, argv + argc});
  const auto program = std::filesystem::path{argc > 0 ? argv[0] : "program"}.filename().string();
  throw std::invalid_argument{"usage: " + program
                              + " ID DIR ADDRESS-OF-1 [ADDRESS-OF-2 ...], where ID is the number of one address"};
}

node_config node_config::of(std::uint64_t id, std::string directory, const std::vector<std::string>& addresses) {
  node_config config{.id = peer_id{id}, .peers = {}, .data_directory = std::move(directory)};
  for (const auto& address : addresses)
    config.peers.emplace(peer_id{config.peers.size() + 1}, address);
  return config;
}

node_config for_start(node_config config) {
  config = with_working_limits(with_ticket(std::move(config)));
  auto& [certificate, key, ca, crl] = config.certificates;
  for (auto* path : {&config.data_directory, &certificate, &key, &ca, &crl})
    if (!path->empty())
      *path = std::filesystem::absolute(*path).string();
  return config;
}

log_label label_of(const node_config& config) {
  return node_label(name_without_shards(config.cluster), config.id);
}

void set_levels(node_options& options, const node_config& config, const node_program& program, feature_level least) {
  const auto* machine = program.machine;
  const auto of_machine = machine != nullptr ? machine->highest_program_version() : program_version{1};
  const auto known = program.shards != nullptr ? program.shards->highest_program_version() : of_machine;
  require_setting(known >= of_machine, "the shard_factory must know the state machine's highest program version");
  const auto version = std::min(known, config.max_program_version);
  require_setting(version >= 1, "max_program_version and highest_program_version must be at least 1");
  const bool has_monitors = machine != nullptr && version == known && typed_parts::has_monitors(*machine);
  const bool is_named = config.max_feature_level != node_config{}.max_feature_level;
  const auto most = is_named ? std::max(config.max_feature_level, least) : highest_feature_level;
  auto needed = least;
  const auto need = [&](feature_level level, const std::string& who_needs) {
    require_setting(most >= level,
                    who_needs + " feature level " + std::to_string(level)
                        + "; raise max_feature_level, or leave it out");
    needed = std::max(needed, level);
  };
  if (config.options.times.read_lease != duration::zero())
    need(feature::read_leases, "options.times.read_lease needs");
  if (version > 1 || has_monitors)
    need(feature::program_versions, "program versions and monitors need");
  options.holds_level = version < known;
  options.max_feature_level = with_version(most, version);
  options.wanted_feature_level = with_version(is_named && !options.holds_level ? most : needed, version);
}

// Chance enters here, and nowhere below.
node_options checked_options(const node_config& config, const node_program& program) {
  require_sound(config);
  check_client_access(config, program.is_replicated_actor);
  std::random_device dice;
  node_options options;
  options.cluster = config.cluster;
  options.self = config.id;
  for (const auto& [id, address] : config.peers)
    options.peers.emplace(id, parse_address("peers: " + std::to_string(id.value()), address));
  if (!config.listen.empty())
    options.listen = parse_address("listen", config.listen);
  options.ticket = parse_ticket(config.ticket);
  options.insecure = config.insecure;
  options.tls = config.tls;
  options.credentials = credentials_of(config);
  options.data_directory = config.data_directory;
  options.segment_bytes = config.segment_bytes;
  if (config.applier == applier_mode::thread)
    options.where.applier = placement::detached;
  options.peer = config.options;
  options.peer.seed = std::uint64_t{dice()} << 32 | dice();
  options.fresh_uuid = draw_uuid(dice);
  options.is_embedded = true;
  const bool is_plain = program.shards == nullptr && !program.is_replicated_actor;
  set_levels(options, config, program, is_plain ? 1 : feature::node_sessions);
  // A durable peer has no timers.
  if (!options.peer.wall_clock && (program.machine != nullptr || program.shards != nullptr)) {
    options.peer.wall_clock = system_time;
    options.keeps_elapsed_time = is_plain; // Before release 0.9, only the others had this default.
  }
  return options;
}

node_end_handler end_handler_of(const node_config& config) {
  return [then = config.on_end ? config.on_end : end_process(label_of(config))](const node_end& end) {
    ::on_exit([](int code, void*) { own_exit_code = code; }, nullptr); // It runs before the static destructors.
    is_in_on_end = true;
    then(end);
    is_in_on_end = false;
  };
}

void finish_exit_in_on_end() {
  if (!is_in_on_end || !own_exit_code)
    return;
  std::fflush(nullptr);
  std::_Exit(*own_exit_code);
}

void renew_certificates(const node_config& config, const acceptor_actor& acceptor, node_observer* observer,
                        const caf::actor& clients) {
  if (const auto loaded = credentials_of(config)) {
    caf::anon_send(acceptor, credentials_reloaded{loaded});
    if (clients)
      caf::anon_send(clients, credentials_reloaded{loaded});
    if (observer != nullptr)
      observer->renew(loaded);
  }
}

log_index node::adopt_state(const node_config& config, state_machine& machine) try {
  require_setting(config.peers.size() == 1 && config.ticket.empty(),
                  "adopt_state makes a cluster of one; name only this node in peers, and give no ticket");
  require_sound(with_working_limits(config));
  return found_on_state(*real_file_system(), config, machine);
} catch (...) {
  rethrow_naming_thread_limits();
}

} // namespace troupe
