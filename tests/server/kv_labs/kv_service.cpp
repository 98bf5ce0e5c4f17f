#include "tests/server/kv_labs/kv_service.hpp"

#include "tests/server/app/resp_text.hpp"
#include "troupe/linearizability.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace troupe::labs {

namespace {

using std::chrono::milliseconds;

/// A call fails if it has no reply by then.
constexpr milliseconds call_timeout{400};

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
        .machine = [this, id](const auto&) { return gateways_.make_stores(id, false).root(); },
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
  for (const auto& each : nodes_)
    if (each->alive()) {
      each->crash();
      gateways_.close(each->id());
    }
}

// All servers have promised the level of sessions, as after the founding of a cluster.
void kv_service::start_all() {
  constexpr node_levels levels{highest_feature_level, highest_feature_level};
  for (const auto server : all_servers()) {
    auto& own = node(server);
    own.start({}, {.options = {.own = levels}});
    for (const auto& other : nodes_)
      if (other->id() != own.id())
        runtime_.tell(own.peer(), level_report{other->id(), {}, levels, true});
    resp::gateway_options options;
    options.home = {own.id().value(), chance_.roll()};
    gateways_.open(own.id(), own.peer(), std::move(options), [this] { return wall_time(); });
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
  const bool fails = !node(server).alive() || loses();
  runtime_.after(fails ? milliseconds{chance_.below(100)} : call_timeout, [this, line] { end_call(line, {}); });
  if (fails)
    return;
  runtime_.after(milliseconds{options_.is_reliable ? 0 : chance_.below(27)},
                 [this, id = node(server).id(), line, request = resp::resp_text::request(words)] {
                   gateways_.notify(id, {served::line_event::connected, line});
                   gateways_.notify(id, {served::line_event::received, line, request});
                 });
}

void kv_service::write(std::uint64_t line, std::string_view bytes) {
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
  gateways_.notify(node(call.mapped().server).id(), {served::line_event::hung_up, line});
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
