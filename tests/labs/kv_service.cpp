#include "tests/labs/kv_service.hpp"

#include "actors/peer/handles.hpp"
#include "app/cli/sim/resp_gateway.hpp"
#include "app/server/server.hpp"
#include "app/store/store.hpp"
#include "stage/checkers/linearizability.hpp"
#include "tests/app/resp_text.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace troupe::labs {

namespace {

using std::chrono::milliseconds;

/// A call fails if it has no reply by then.
constexpr milliseconds call_timeout{400};

using output_handler = std::function<void(std::uint64_t line, std::string_view bytes)>;

/// The production server without sockets. Each `client_bytes` opens a connection.
class lab_gateway final : public resp::gauges {
public:
  lab_gateway(simulated_gateway::pointer self, peer_actor peer, kv_service& service, output_handler write)
      : self_{self}, peer_{std::move(peer)}, service_{service}, write_{std::move(write)},
        server_{{{}, {}, {}, resp::usual_batch_wait, false}, *this} {
    self_->send(caf::actor_cast<governed_peer>(peer_), keep_operations{});
  }

  void handle(const client_bytes& m) {
    handle(resp::event::connected{{m.client, "clerk", "server", service_.runtime().now()}, m.client});
    handle(resp::event::received{m.client, m.bytes});
  }
  void handle(const client_took& m) { handle(resp::event::written{m.client, m.bytes}); }
  void handle(const client_ended& m) { handle(resp::event::hung_up{m.client}); }

  template <class Event>
  void handle(const Event& event) {
    const auto& out = server_.step(event, service_.runtime().now());
    for (const auto& each : out.actions)
      if (const auto* part = std::get_if<resp::action::write>(&each))
        write_(part->line, out.bytes_of(*part));
      else
        std::visit([this](const auto& one) { execute(one); }, each);
  }

private:
  [[nodiscard]] std::int64_t unix_microseconds() const override { return service_.wall_time(); }
  [[nodiscard]] bool has_unread_input(std::uint64_t /*line*/) const override { return false; }

  static void execute(const auto&) {}
  void execute(resp::action::set_timer timer) {
    timer.due.what == resp::server_due::submit ? self_->send(self_, timer.due)
                                               : self_->delayed_send(self_, timer.after, timer.due);
  }
  void execute(const request_batcher::submission& batch) {
    self_->send(peer_,
                submit{caf::actor_cast<client_actor>(self_), batch.number, batch.what, batch.block, batch.reads});
  }
  void execute(resp::action::raise_level order) {
    const auto end = [this, order](const level_outcome& outcome) {
      handle(resp::event::level_decided{order.client, outcome});
    };
    self_->request(caf::actor_cast<level_actor>(peer_), caf::infinite, want_level{order.level})
        .then(end, [](const caf::error&) {});
  }

  simulated_gateway::pointer self_;
  peer_actor peer_;
  kv_service& service_;
  output_handler write_;
  resp::server server_;
};

simulated_gateway::behavior_type run_lab_gateway(simulated_gateway::pointer self, const peer_actor& peer,
                                                 kv_service* service, const output_handler& write) {
  const auto core = std::make_shared<lab_gateway>(self, peer, *service, write);
  return {
      [core](const submission_accepted& m) { core->handle(m); },
      [core](const submission_answered& m) { core->handle(m); },
      [core](const submission_refused& m) { core->handle(m); },
      [core](const client_bytes& m) { core->handle(m); },
      [core](const client_took& m) { core->handle(m); },
      [core](const client_ended& m) { core->handle(m); },
      [core](const resp::server_due& m) { core->handle(m); },
  };
}

std::vector<peer_id> ids_of(int servers) {
  std::vector<peer_id> ids;
  for (std::uint64_t id = 1; id <= static_cast<std::uint64_t>(servers); ++id)
    ids.emplace_back(id);
  return ids;
}

/// Clerks get lines and bulk strings, and their values hold no line end.
bool is_whole_reply(std::string_view bytes) {
  return std::count(bytes.begin(), bytes.end(), '\n') == (bytes.starts_with('$') && !bytes.starts_with("$-") ? 2 : 1);
}

} // namespace

kv_service::kv_service(std::uint64_t seed, service_options options)
    : options_{options}, chance_{seed}, runtime_{chance_.roll()}, network_{runtime_, chance_.fork()},
      checker_{runtime_.judge(), ids_of(options.servers)} {
  network_.set_reliable(options.is_reliable);
  network_.watch([this](const peer_message& message) { checker_.leaves(message); });
  peer_options peers;
  peers.wall_clock = [this] { return wall_time(); };
  peers.state_hash_entries = 50;
  if (options.log_limit > 0)
    peers.snapshots = {.log_bytes = options.log_limit, .ratio_percent = 0, .trailing_entries = 0, .kept = 1};
  const auto ids = ids_of(options.servers);
  for (const auto id : ids)
    nodes_.push_back(std::make_unique<stage_node>(stage_node_parts{
        .runtime = runtime_,
        .network = network_,
        .checker = checker_,
        .self = id,
        .group = {},
        .members = configuration::of(ids),
        .options = peers,
        .disk = make_log_disk(chance_.roll(), 64 << 10),
        .latency = {},
        .chance = chance_.fork(),
        .on_command = {},
        .machine = [](const auto&) { return std::make_shared<kv::store>(); },
    }));
  start_all();
}

kv_service::~kv_service() {
  crash_all();
  runtime_.strike();
}

std::vector<int> kv_service::all_servers() const {
  std::vector<int> all(nodes_.size());
  std::iota(all.begin(), all.end(), 0);
  return all;
}

std::int64_t kv_service::wall_time() const {
  return 1'700'000'000'000'000 + (runtime_.now() - runtime_.started_at()) / std::chrono::microseconds{1};
}

void kv_service::partition(const std::vector<int>& side) {
  for (const auto from : all_servers())
    for (const auto to : all_servers())
      if (from != to)
        network_.enable(node(from).id(), node(to).id(), std::ranges::count(side, from) == std::ranges::count(side, to));
}

void kv_service::crash_all() {
  for (const auto& [server, gateway] : std::exchange(gateways_, {})) {
    runtime_.kill(gateway);
    node(server).crash();
  }
}

// All servers have promised the level of sessions, as after the founding of a cluster.
void kv_service::start_all() {
  constexpr node_levels levels{highest_feature_level, highest_feature_level};
  const output_handler write = [this](auto line, auto bytes) { receive(line, bytes); };
  for (const auto server : all_servers()) {
    auto& own = node(server);
    own.start({}, {.options = {.own = levels}});
    for (const auto& other : nodes_)
      if (other->id() != own.id())
        runtime_.tell(own.peer(), level_report{other->id(), {}, levels, true});
    gateways_[server] =
        caf::actor_cast<caf::strong_actor_ptr>(runtime_.system().spawn(run_lab_gateway, own.peer(), this, write));
    runtime_.adopt(gateways_[server], own.id());
  }
  connect_all();
}

peer_state kv_service::state(int server) {
  const auto found = node(server).state();
  expect(found.has_value(), "server " + std::to_string(server) + " does not report its state");
  return found.value_or(peer_state{});
}

int kv_service::leader() {
  std::map<term_number, int> leaders;
  for (const auto server : all_servers())
    if (const auto its = state(server); its.is_leader)
      leaders[its.term] = server;
  expect(!leaders.empty(), "no server leads");
  return leaders.rbegin()->second;
}

void kv_service::call(int server, const std::vector<std::string>& words, reply_handler on_reply) {
  const auto line = ++last_line_;
  calls_.emplace(line, open_call{server, std::move(on_reply)});
  const bool fails = !gateways_.contains(server) || loses();
  runtime_.after(fails ? milliseconds{chance_.below(100)} : call_timeout, [this, line] { end_call(line, {}); });
  if (fails)
    return;
  runtime_.after(milliseconds{options_.is_reliable ? 0 : chance_.below(27)},
                 [this, server, request = client_bytes{line, resp::resp_text::request(words)}] {
                   if (gateways_.contains(server))
                     runtime_.tell(gateways_.at(server), request);
                 });
}

void kv_service::receive(std::uint64_t line, std::string_view bytes) {
  const auto found = calls_.find(line);
  if (found == calls_.end() || !is_whole_reply(found->second.received += bytes))
    return;
  const auto reply = loses() ? std::nullopt : std::optional{found->second.received};
  runtime_.after({}, [this, line, reply] { end_call(line, reply); });
}

void kv_service::end_call(std::uint64_t line, const std::optional<std::string>& reply) {
  const auto call = calls_.extract(line);
  if (!call)
    return;
  if (const auto gateway = gateways_.find(call.mapped().server); gateway != gateways_.end())
    runtime_.tell(gateway->second, client_ended{line, true});
  call.mapped().on_reply(reply);
}

void kv_service::record(const std::string& key, client_call<register_operation> call) {
  history_[key].push_back(std::move(call));
}

void kv_service::check_logs() {
  if (options_.log_limit == 0)
    return expect(largest_snapshot_bytes() == 0, "a snapshot was taken");
  for (const auto& each : nodes_)
    expect(each->disk().size_bytes() <= 8 * options_.log_limit,
           "a log of " + std::to_string(each->disk().size_bytes()) + " bytes was not trimmed");
}

std::uint64_t kv_service::largest_snapshot_bytes() {
  std::uint64_t most = 0;
  for (const auto server : all_servers())
    most = std::max(most, state(server).snapshot_bytes);
  return most;
}

void kv_service::end() {
  runtime_.judge().demand();
  expect(runtime_.milliseconds() <= 120'000, "the test took longer than 120 s");
  for (auto& [key, calls] : history_) {
    std::ranges::sort(calls, {}, &client_call<register_operation>::invoked);
    const auto found = linearize<register_model>(calls);
    expect(found.verdict == linearizable::yes, "key " + key + " is not linearizable: " + found.explanation);
  }
}

void kv_service::expect(bool holds, const std::string& otherwise) const {
  if (!holds)
    throw story_failed{"at " + std::to_string(runtime_.milliseconds()) + " ms: " + otherwise};
}

} // namespace troupe::labs
