// Several Raft groups in one process: whose each log line is, and what a group costs.
#include "tests/library/replicated/leases.hpp"
#include "tests/library/replicated/nodes.hpp"
#include "tests/support/http_get.hpp"
#include "troupe/durable_peer.hpp"
#include "troupe/http.hpp"
#include "troupe/logging.hpp"
#include "troupe/replicated.hpp"
#include "troupe/shards.hpp"

#include <fcntl.h>
#include <spdlog/logger.h>
#include <spdlog/sinks/base_sink.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <deque>
#include <fstream>
#include <mutex>

TROUPE_NUMBERED_MESSAGE(troupe::library::hold, 301)
TROUPE_NUMBERED_MESSAGE(troupe::library::is_held, 302)
TROUPE_NUMBERED_MESSAGE(troupe::library::lease_over, 303)
TROUPE_NUMBERED_MESSAGE(troupe::library::lease_taken, 304)

namespace troupe::library {

namespace {

/// Keeps every line. Its lock is spdlog's, which each logging thread takes.
class line_sink final : public spdlog::sinks::base_sink<std::mutex> {
public:
  std::vector<std::string> lines() {
    const std::lock_guard hold{mutex_};
    return lines_;
  }

private:
  void sink_it_(const spdlog::details::log_msg& line) override {
    lines_.emplace_back(line.payload.data(), line.payload.size());
  }
  void flush_() override {}

  std::vector<std::string> lines_;
};

/// Captures the log down to level trace. Make it after the actor system, and before the nodes.
struct captured_log {
  std::shared_ptr<line_sink> sink = std::make_shared<line_sink>();

  captured_log() {
    auto logger = std::make_shared<spdlog::logger>("", sink);
    logger->set_level(spdlog::level::trace);
    log_to(std::move(logger));
  }

  /// Waits for a line that has `text`, and ends with `label`.
  void expect(const std::string& text, const std::string& label) const {
    const auto matches = [&](const std::string& line) {
      return line.find(text) != std::string::npos && line.ends_with(label);
    };
    CHECK_MESSAGE(eventually([&] { return std::ranges::any_of(sink->lines(), matches); }), text, " ...", label);
  }
};

struct counters final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return std::make_shared<counter>(); }
};

struct thrower final : state_machine {
  std::size_t apply(std::span<const command> /*commands*/, answer_list& /*answers*/) override {
    throw std::range_error{"no command"};
  }
  void query(std::string_view /*content*/, answer_list& /*answers*/) override { throw std::range_error{"no query"}; }
  std::unique_ptr<state_view> save() override { return view_of(std::string{"-"}); }
  void load(chunk_source& chunks) override { static_cast<void>(read_all(chunks)); }
};

/// Returns the configurations of a cluster, whose ids count from `first`.
std::vector<node_config> cluster_of(const std::string& name, std::uint64_t first, std::size_t count,
                                    const scratch_directory& disk) {
  const auto addresses = free_addresses(count);
  std::vector<node_config> configs(count, config_of(0, addresses, disk));
  for (std::size_t i = 0; i < count; ++i) {
    auto& config = configs[i];
    config.id = peer_id{first + i};
    config.cluster = name;
    config.data_directory = disk / std::to_string(first + i);
    config.options.times.election_timeout_min = 1500ms;
    config.options.times.election_timeout_max = 2s;
    config.peers.clear();
    for (std::size_t k = 0; k < count; ++k)
      config.peers[peer_id{first + k}] = addresses[k];
  }
  return configs;
}

service_actor idle_service(caf::actor_system& system, peer_id /*self*/, const peer_handle& /*peer*/) {
  return system.spawn([]() -> service_actor::behavior_type {
    return {[](const applied_command&) {}, [](const installed_snapshot&) {}};
  });
}

/// Returns the parts of a bare peer that is alone in its group.
peer_parts lone_parts(std::uint32_t group, const shared_disk& disk, std::shared_ptr<state_machine> machine) {
  peer_parts parts;
  parts.self = peer_id{4};
  parts.group = group_id{group};
  parts.members = configuration::of({parts.self});
  testing::be_patient(parts.options);
  parts.disk = disk;
  parts.machine = std::move(machine);
  return parts;
}

shared_disk lone_disk(caf::actor_system& system, const scratch_directory& disk) {
  return open_disk(system, open_durable_log(disk / "bare", {"bare", peer_id{4}, {peer_id{4}}}, std::size_t{64} << 10));
}

/// Returns the first number behind `key`, or 0.
std::uint64_t number_after(const std::string& key, const std::string& line) {
  const auto at = line.find(key);
  return at == std::string::npos ? 0 : std::strtoull(line.c_str() + at + key.size(), nullptr, 10);
}

/// Returns what `work` writes to stderr in a child process, which it must end.
std::string last_words_of(const std::function<void(const scratch_directory&)>& work) {
  const scratch_directory disk;
  const auto path = disk / "stderr";
  const auto child = ::fork();
  if (child == 0) {
    static_cast<void>(std::signal(SIGABRT, [](int) { std::_Exit(1); }));
    ::dup2(::creat(path.c_str(), 0600), STDERR_FILENO);
    be_quiet();
    [&]() noexcept { work(disk); }();
    std::_Exit(0);
  }
  REQUIRE(::waitpid(child, nullptr, 0) == child);
  std::ifstream file{path};
  return {std::istreambuf_iterator<char>{file}, {}};
}

/// Checks a line's label. Node 12 belongs to `clusters[1]`, and so do the peers that its lines name.
void check_label(const std::string& line, const std::vector<std::string>& clusters) {
  CAPTURE(line);
  const auto at = line.rfind(" cluster=");
  REQUIRE(at != std::string::npos);
  const auto peer = number_after("peer=", line);
  const bool is_of_raft = line.starts_with("peer=" + std::to_string(peer) + " group=");
  const auto self = is_of_raft ? peer : number_after("self=", line.substr(line.rfind(" self=")));
  const auto label = ' ' + clusters.at(self / 10) + (is_of_raft ? "" : " self=" + std::to_string(self));
  CHECK(line.substr(at, line.find(" group=", at) - at) == label);
  CHECK((peer == 0 || peer / 10 == self / 10));
}

/// Sends a message that no actor of Troupe takes, which it logs.
void send_stray(const auto& to) {
  caf::anon_send(caf::actor_cast<caf::actor>(to), 1.5);
}

/// What the process holds, and how many segments are in `directory`.
struct usage {
  std::size_t threads = threads_now();
  std::size_t descriptors = open_files_now();
  std::size_t ports = 0;
  std::size_t segments = 0;

  explicit usage(const scratch_directory& directory) {
    for (const auto& each : std::filesystem::directory_iterator{"/proc/self/fd"}) {
      int listens = 0;
      socklen_t size = sizeof listens;
      ::getsockopt(std::stoi(each.path().filename()), SOL_SOCKET, SO_ACCEPTCONN, &listens, &size);
      ports += listens != 0 ? 1 : 0;
    }
    std::error_code gone;
    for (std::filesystem::recursive_directory_iterator at{directory / "", gone}, end; at != end; at.increment(gone))
      segments += at->file_size(gone) >= 64U << 10U && !gone ? 1 : 0;
  }
};

/// Checks what each of `count` new replicas has added. The division drops what they share, such as the event loop.
/// Descriptors only have a bound, because a kernel without io_uring needs fewer.
void check_cost(const usage& before, const scratch_directory& disk, std::size_t count, const std::string& wanted,
                std::size_t most_descriptors) {
  std::string cost;
  std::size_t descriptors = 0;
  static_cast<void>(eventually([&] {
    const usage now{disk};
    const auto each = [&](std::size_t usage::*what) {
      return (std::max(now.*what, before.*what) - before.*what) / count;
    };
    cost = "threads=" + std::to_string(each(&usage::threads)) + " ports=" + std::to_string(each(&usage::ports))
        + " segments=" + std::to_string(each(&usage::segments));
    descriptors = each(&usage::descriptors);
    return cost == wanted && descriptors <= most_descriptors;
  }));
  MESSAGE(cost, " descriptors=", descriptors);
  CHECK(cost == wanted);
  CHECK(descriptors <= most_descriptors);
}

} // namespace

TEST_CASE("Each log line names its cluster and node, from start to stop") {
  nodes_of<> world{0};
  const captured_log log;
  const std::string odd_label = R"(cluster="my \" self=9")";
  {
    std::vector<durable_peer> orders;
    for (const auto& config : cluster_of("orders", 1, 2, world.disk))
      orders.emplace_back(world.system, config, idle_service);
    std::deque<node> odd;
    for (const auto& config : cluster_of("my \" self=9", 11, 2, world.disk))
      odd.emplace_back(world.system, config, std::make_shared<thrower>());
    auto config = cluster_of("leases", 21, 1, world.disk).front();
    const auto address = free_addresses(1).front();
    config.http = serve_http(address, {.password = "pw"});
    const replicated<leases> lessor{world.system, config};
    const sharded_node banks{
        cluster_of("banks", 31, 1, world.disk).front(), {.shards = 2, .replicas = 1}, std::make_shared<counters>()};

    log.expect("peer=1 event=recovered", " cluster=orders self=1");
    log.expect("event=founded", " cluster=orders self=2");
    log.expect("event=link_up peer=2", " cluster=orders self=1");
    log.expect("peer=2 group=0 event=said", "\" cluster=orders");
    send_stray(orders[0].handle());
    log.expect("event=stray_message", " cluster=orders self=1");
    send_stray(open_port(world.system, orders[1].handle(), placement::io));
    log.expect("event=stray_message", " cluster=orders self=2");
    const member_change third{member_change::kind::add, peer_id{3}, free_addresses(1).front(), true};
    REQUIRE(eventually([&] { return !orders[0].change_members(third).ticket.empty(); }));
    log.expect("event=members", " cluster=orders self=2");

    odd[1].read("", [](const outcome&) { throw std::range_error{"no callback"}; });
    log.expect("event=callback_threw", odd_label + " self=12");
    log.expect("event=query_threw", " group=0");

    static_cast<void>(testing::http_get(address, "/metrics", "Authorization: Basic Om5v\r\n"));
    log.expect("event=login_failed", " cluster=leases self=21");
    caf::anon_send(lessor.actor(), hold{"a", 1000});
    log.expect("event=effect_not_acknowledged", " cluster=leases self=21");

    log.expect("event=replica_created group=1", " cluster=banks self=31");
    log.expect("peer=31 group=1 event=leader", " cluster=banks");
  }
  for (const auto& line : log.sink->lines())
    check_label(line, {"cluster=orders", odd_label, "cluster=leases", "cluster=banks"});
}

TEST_CASE("A bare peer's lines name its group, also if another node's callback has made it") {
  nodes_of<> world{0};
  const captured_log log;
  node maker{world.system, cluster_of("maker", 1, 1, world.disk).front(), std::make_shared<counter>()};
  std::promise<std::pair<shared_disk, peer_handle>> made;
  maker.read("", [&](const outcome&) {
    const auto shared = lone_disk(world.system, world.disk); // `make` waits for its persister, within this callback.
    made.set_value({shared, make(world.system, lone_parts(7, shared, std::make_shared<counter>()))});
  });
  const auto [disk, peer] = made.get_future().get();
  caf::anon_send(peer, begin{});
  log.expect("peer=4 group=7 event=leader", " term=1");
  send_stray(open_port(world.system, peer, placement::io));
  log.expect("event=stray_message", "\" self=4 group=7");
  send_stray(disk.persister);
  log.expect("event=stray_message", "here\"");
  caf::anon_send(peer, stop_peer{});
  world.test->wait_for(peer);
  close_disk(disk);
}

TEST_CASE("The line with which the process ends names the cluster, or a bare peer's group") {
  const auto of_node = last_words_of([](const scratch_directory& disk) {
    node one{cluster_of("orders", 2, 1, disk).front(), std::make_shared<thrower>()};
    one.submit("a").wait();
    std::this_thread::sleep_for(patience);
  });
  CHECK_MESSAGE(of_node.starts_with("troupe: "), of_node);
  CHECK_MESSAGE(of_node.ends_with(" (cluster=orders self=2)\n"), of_node);

  const auto of_peer = last_words_of([](const scratch_directory& disk) {
    nodes_of<> world{0};
    const auto peer = make(world.system, lone_parts(7, lone_disk(world.system, disk), std::make_shared<thrower>()));
    caf::anon_send(peer, begin{});
    static_cast<void>(eventually([&] {
      caf::anon_send(peer, start{shared_bytes{"a"}});
      return false;
    }));
    std::_Exit(0);
  });
  CHECK_MESSAGE(of_peer.ends_with(" (self=4 group=7)\n"), of_peer);
}

// The next three hold the table of "When to take something else" in docs/develop/groups.md.

TEST_CASE("The cost of a group: durable peers") {
  constexpr std::size_t groups = 8;
  nodes_of<> world{0};
  const usage before{world.disk};
  std::vector<durable_peer> peers;
  for (std::size_t group = 0; group < groups; ++group)
    for (const auto& config : cluster_of(std::to_string(group), 1 + 3 * group, 3, world.disk))
      peers.emplace_back(world.system, config, idle_service);
  for (const auto& each : peers)
    REQUIRE(each.wait_for_leader(patience) != nobody);
  check_cost(before, world.disk, peers.size(), "threads=5 ports=1 segments=2", 15);
}

TEST_CASE("The cost of a group: a sharded node") {
  constexpr std::uint32_t groups = 12;
  nodes_of<> world{0};
  sharded_node one{cluster_of("banks", 1, 1, world.disk).front(),
                   {.shards = groups, .replicas = 1, .places_groups = false},
                   std::make_shared<counters>()};
  REQUIRE(eventually([&] { return one.read_map().what == change_result::kind::done; }));
  const usage before{world.disk};
  for (std::uint32_t group = 1; group <= groups; ++group)
    REQUIRE(one.change_shards({.what = shard_change::kind::create, .nodes = {peer_id{1}}}).what
            == change_result::kind::done);
  check_cost(before, world.disk, groups, "threads=2 ports=0 segments=2", 9);
}

TEST_CASE("The cost of a group: bare peers on a shared disk") {
  constexpr std::uint32_t groups = 12;
  nodes_of<> world{0};
  const auto disk = lone_disk(world.system, world.disk);
  const usage before{world.disk};
  std::vector<peer_handle> peers;
  for (std::uint32_t group = 0; group < groups; ++group)
    caf::anon_send(peers.emplace_back(make(world.system, lone_parts(group, disk, std::make_shared<counter>()))),
                   begin{});
  const auto leads = [&](const peer_handle& peer) {
    bool is_leader = false;
    world.test->request(peer, patience, ask_state{})
        .receive([&](const peer_state& state) { is_leader = state.is_leader; }, [](const caf::error&) {});
    return is_leader;
  };
  CHECK(eventually([&] { return std::ranges::all_of(peers, leads); }));
  check_cost(before, world.disk, groups, "threads=0 ports=0 segments=0", 0);
  for (const auto& peer : peers) {
    caf::anon_send(peer, stop_peer{});
    world.test->wait_for(peer);
  }
  close_disk(disk);
}

} // namespace troupe::library
