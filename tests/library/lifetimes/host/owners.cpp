#include "tests/library/lifetimes/host/owners.hpp"

#include "tests/support/patience.hpp"
#include "troupe/client.hpp"
#include "troupe/durable_log.hpp"
#include "troupe/durable_peer.hpp"
#include "troupe/http.hpp"
#include "troupe/peer.hpp"
#include "troupe/scripted_cluster.hpp"
#include "troupe/shards.hpp"

#include <cstdio>
#include <cstdlib>
#include <optional>
#include <thread>

namespace troupe::lifetimes {

namespace {

using namespace std::chrono_literals;
constexpr auto patience = testing::longest_wait;

class plain_machine final : public state_machine {
public:
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    query(commands.front().content, answers);
    return 1;
  }
  void query(std::string_view content, answer_list& answers) override {
    if (content == "throw")
      throw std::runtime_error{"on purpose"};
    answers.add("ok");
  }
  std::unique_ptr<state_view> save() override { return view_of("state"); }
  void load(chunk_source& /*chunks*/) override {}
};

struct plain_factory final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return new_machine(); }
};

struct sum {
  using messages = tags<tag<"add", int>>;
  int handle(int amount) { return value += amount; }
  int value = 0;
  friend auto inspect(auto& f, sum& x) { return f(x.value); }
};

service_actor::behavior_type serve() {
  return {[](const applied_command&) {}, [](const installed_snapshot&) {}};
}

/// The program's own uses of CAF leave a reference to its logger on their thread. So they run on one that ends.
void on_passing_thread(const std::function<void()>& work) {
  std::thread{work}.join();
}

/// Its destructor returns only if Troupe has left nothing on any thread.
struct programs_system {
  programs_system() {
    troupe::compat::set_policy(config, "sharing");
    troupe::compat::set(config, "scheduler.max-threads", 2);
    if (variable("STORAGE") == "static, with its actor system made by main")
      system.emplace(config);
    else
      on_passing_thread([this] { system.emplace(config); });
  }

  caf::actor_system_config config;
  std::optional<caf::actor_system> system;
};

tls_files certificates() {
  const auto stem = variable("CERTIFICATES");
  return {stem + ".crt", stem + ".key", stem + ".ca", stem + ".crl"};
}

node_config full_config() {
  auto config = lone_config();
  config.tls = tls_mode::require;
  config.certificates = certificates();
  config.http = serve_http(variable("HTTP_ADDRESS"));
  return config;
}

/// The calls that `node` and `durable_peer` share.
call_list calls_of_member(auto& member) {
  const member_change invite{member_change::kind::add, peer_id{2}, variable("UNUSED_ADDRESS")};
  return {[&] { require(member.wait_for_leader(patience) == peer_id{1}, "wait_for_leader"); },
          [&] { require(member.transfer().what == change_result::kind::not_done, "transfer"); },
          [&, invite] { require(member.change_members(invite).why.starts_with("config.peers"), "change_members"); },
          [&] { member.reload_certificates(); }};
}

call_list calls_of_node(node& one) {
  auto all = calls_of_member(one);
  all.emplace_back([&] { require(one.state().is_leader, "state"); });
  all.emplace_back([&] { require(one.snapshot() > log_index{}, "snapshot"); });
  all.emplace_back([&] {
    const auto path = variable("DIRECTORY") + ".backup";
    require(one.backup(path) > log_index{} && std::remove(path.c_str()) == 0, "backup");
  });
  return all;
}

class node_owner final : public owner {
public:
  explicit node_owner(bool has_own_system) {
    if (has_own_system)
      node_.emplace(full_config(), new_machine());
    else
      node_.emplace(*programs_.emplace().system, full_config(), new_machine());
  }

  call_list calls() override {
    auto all = calls_of_node(*node_);
    all.emplace_back([this] { require(node_->submit("x").get().answer == "ok", "submit"); });
    all.emplace_back([this] { require(node_->read("x").get().answer == "ok", "read"); });
    return all;
  }
  call_list last_calls() override {
    return {[this] { node_->stop(); }, [this] { require(node_->state().role == "stopped", "stop"); }};
  }

private:
  std::optional<programs_system> programs_;
  std::optional<node> node_;
};

class sharded_owner final : public owner {
public:
  call_list calls() override {
    const auto submit = [this] {
      const auto end = std::chrono::steady_clock::now() + patience;
      while (node_.submit(0, "x").get().refused)
        require(std::chrono::steady_clock::now() < end, "submit");
    };
    return {submit, [this] { require(node_.read_map().what == change_result::kind::done, "read_map"); },
            [this] { require(node_.state().is_leader, "state"); }};
  }

private:
  sharded_node node_{lone_config(), {.shards = 1, .replicas = 1}, std::make_shared<plain_factory>()};
};

class replicated_owner final : public owner {
public:
  call_list calls() override {
    auto all = calls_of_node(replica_);
    all.emplace_back([this] {
      on_passing_thread([this] { require(static_cast<bool>(caf::make_function_view(replica_.actor())(1)), "add"); });
    });
    return all;
  }

private:
  programs_system programs_;
  replicated<sum> replica_{*programs_.system, full_config()};
};

class durable_owner final : public owner {
public:
  call_list calls() override {
    auto all = calls_of_member(peer_);
    all.emplace_back([this] { require(peer_.start("x").is_leader, "start"); });
    all.emplace_back([this] { require(peer_.state().is_leader, "state"); });
    all.emplace_back([this] { peer_.snapshot(peer_.state().applied, "x"); });
    return all;
  }

private:
  programs_system programs_;
  durable_peer peer_ = make(*programs_.system, full_config(),
                            [](caf::actor_system& system, peer_id, const peer_handle&) { return system.spawn(serve); });
};

/// Has a store, a shared disk, a peer and its ports.
class bare_owner final : public owner {
public:
  bare_owner() {
    const peer_id self{1};
    disk_ = open_disk(*programs_.system, open_durable_log(variable("DIRECTORY"), {"troupe", self, {self}}, 64 << 10));
  }
  ~bare_owner() override {
    caf::anon_send(peer_, stop_peer{});
    on_passing_thread([this] {
      const caf::scoped_actor self{*programs_.system};
      self->wait_for(peer_);
    });
    close_disk(disk_);
  }

  call_list calls() override {
    const auto submit = [this] {
      const auto end = std::chrono::steady_clock::now() + patience;
      for (auto call = caf::make_function_view(port_); call(carry_out{shared_bytes{"x"}})->refused;)
        require(std::chrono::steady_clock::now() < end, "carry_out");
    };
    return {[this] { make_once(); }, [this] { port_ = open_port(*programs_.system, peer_, placement::io); },
            [submit] { on_passing_thread(submit); }};
  }

private:
  void make_once() {
    if (peer_)
      return;
    peer_parts parts;
    parts.self = peer_id{1};
    parts.members = configuration::of({parts.self});
    testing::be_patient(parts.options);
    parts.disk = disk_;
    parts.machine = new_machine();
    peer_ = make(*programs_.system, std::move(parts));
    caf::anon_send(peer_, begin{});
  }

  programs_system programs_;
  shared_disk disk_;
  peer_handle peer_;
  port_actor port_;
};

class cluster_owner final : public owner {
public:
  call_list calls() override {
    return {[this] { cluster_.restart(cluster_.leader()); }, [this] { cluster_.advance(10s); },
            [this] { require(static_cast<bool>(cluster_.request(1)), "request"); }};
  }

private:
  replicated_cluster<sum> cluster_;
};

class client_owner final : public owner {
public:
  call_list calls() override {
    return {[this] { require(client_.read({"PING"}, 10ms).is_error("CLUSTERDOWN"), "read"); },
            [this] {
              require(client_.write({"INCR", "x"}, 10ms).is_error(), "write");
            }};
  }

private:
  client client_{{.addresses = {variable("UNUSED_ADDRESS")}, .certificates = certificates()}};
};

} // namespace

std::unique_ptr<owner> make_owner() {
  const auto name = variable("OWNER");
  if (name == "node" || name == "node in the program's system")
    return std::make_unique<node_owner>(name == "node");
  if (name == "sharded_node")
    return std::make_unique<sharded_owner>();
  if (name == "replicated")
    return std::make_unique<replicated_owner>();
  if (name == "durable_peer")
    return std::make_unique<durable_owner>();
  if (name == "bare peer")
    return std::make_unique<bare_owner>();
  if (name == "scripted_cluster")
    return std::make_unique<cluster_owner>();
  require(name == "client", "OWNER");
  return std::make_unique<client_owner>();
}

std::string variable(const char* name) {
  const char* value = std::getenv(name);
  require(value != nullptr, name);
  return value != nullptr ? value : "";
}

void require(bool holds, const char* what) {
  if (holds)
    return;
  std::printf("host: wrong result of %s\n", what);
  std::fflush(stdout);
  std::_Exit(3);
}

node_config lone_config() {
  node_config config{
      .id = peer_id{1}, .peers = {{peer_id{1}, variable("ADDRESS")}}, .data_directory = variable("DIRECTORY")};
  config.segment_bytes = 64 << 10;
  testing::be_patient(config.options);
  return config;
}

std::shared_ptr<state_machine> new_machine() {
  return std::make_shared<plain_machine>();
}

} // namespace troupe::lifetimes
