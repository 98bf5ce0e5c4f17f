// Groups come and go on a shared disk, and one group's failure ends only its peer. The clock is virtual.
#include "actors/node.hpp"
#include "actors/peer/peer.hpp"
#include "actors/seam/seam.hpp"
#include "messages/group_forgetter.hpp"
#include "messages/snapshot_content.hpp"

#include <doctest/doctest.h>

namespace troupe::shared_disk_test {

namespace {

constexpr group_id first{1};
constexpr group_id second{2};

/// Holds each submit until `finish`. No read works.
struct held_store final : storage, group_forgetter {
  struct sink final : snapshot_sink {
    explicit sink(held_store& of) : store{of} { store.most_sinks = std::max(store.most_sinks, ++store.sinks); }
    sink(const sink&) = delete;
    sink& operator=(const sink&) = delete;
    ~sink() override { --store.sinks; }
    void append(std::string_view) override {}
    void finish() override {}
    held_store& store;
  };

  recovered_group recover(group_id group, std::size_t) override {
    if (group == damaged)
      throw std::runtime_error{"no whole snapshot"};
    recovered_group found;
    found.vote = votes[group];
    return found;
  }
  void submit(std::vector<log_write> writes, std::function<void()> done) override {
    finish = [this, writes = std::move(writes), done = std::move(done)] {
      for (const auto& each : writes)
        votes[each.group] = each.vote.value();
      done();
    };
  }
  read_plan plan_read(const log_range& range) override {
    if (range.group == first)
      throw std::runtime_error{"no plan"};
    return []() -> std::vector<entry_batch> { throw std::runtime_error{"no read"}; };
  }
  [[nodiscard]] bool keeps_snapshots() const override { return true; }
  snapshot_write_plan plan_snapshot(group_id, const snapshot_mark&) override {
    return [this] { return std::make_unique<sink>(*this); };
  }
  snapshot_read_plan plan_snapshot_read(group_id, log_index) override { throw std::runtime_error{"no plan"}; }
  void forget(group_id group) override { forgotten.push_back(group); }

  std::map<group_id, hard_state> votes;
  std::optional<group_id> damaged;
  std::vector<group_id> forgotten;
  std::function<void()> finish;
  int sinks = 0;
  int most_sinks = 0;
};

struct laid_out_machine final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list&) override { return commands.size(); }
  void query(std::string_view, answer_list&) override {}
  std::unique_ptr<state_view> save() override { return view_of(""); }
  void load(chunk_source&) override {}
  [[nodiscard]] std::vector<std::uint64_t> saved_layout(program_version) const override { return {7}; }
};

/// One actor stands in for the host, and for the peers.
struct host {
  host() = default;
  host(const host&) = delete;
  host& operator=(const host&) = delete;
  ~host() {
    close_disk(disk);
    caf::anon_send_exit(self, caf::exit_reason::user_shutdown);
    settle();
    store->finish = nullptr;
    stage.cancel_timers();
  }

  void settle() {
    while (!stage.ready_actors().empty())
      stage.deliver_one_message();
  }

  void send(auto message) {
    caf::anon_send(disk.persister, std::move(message));
    settle();
  }

  void open(group_id group) {
    caf::anon_send(self, open_replica{group, 0});
    settle();
  }

  void vote(group_id group, std::uint64_t term) {
    send(persist_request{caf::actor_cast<log_writer_actor>(self),
                         {write_id{term}, {group, hard_state{term_number{term}, nobody}, {}, {}}}});
  }

  void finish() {
    std::exchange(store->finish, nullptr)();
    settle();
  }

  peer_troupe make_opened() {
    peer_parts parts;
    parts.self = peer_id{1};
    parts.group = opened.back().group;
    parts.members = configuration::of({parts.self});
    parts.disk = disk;
    parts.machine = std::make_shared<laid_out_machine>();
    parts.where = placements::all_scheduled();
    parts.on_fatal = [this](const std::string& why) { failures.push_back("peer: " + why); };
    level_parts levels;
    levels.recovered = opened.back().found;
    return make_peer(system, std::move(parts), {}, levels);
  }

  std::shared_ptr<held_store> store = std::make_shared<held_store>();
  std::vector<replica_opened> opened;
  std::vector<std::string> failures;
  int snapshots = 0;
  seam::virtual_system stage;
  caf::actor_system& system = stage.system();
  shared_disk disk = open_disk(system, store, placement::scheduled, placement::scheduled,
                               [](const std::string& why) { FAIL_CHECK(why); });
  caf::actor self = system.spawn([this](caf::event_based_actor* me) -> caf::behavior {
    return {[this, me](const open_replica& m) { me->send(disk.persister, m); },
            [this](const replica_opened& m) { opened.push_back(m); },
            [this](const log_failed& m) { failures.push_back(m.why); },
            [this](const state_built& m) { failures.push_back(m.trouble); },
            [this](const snapshot_written&) { ++snapshots; },
            [](const piece_stored&) {},
            [](const persisted&) {}};
  });
};

} // namespace

TEST_CASE("A replica opens once its earlier writes are durable, and is taken until its release") {
  host it;
  it.vote(first, 4);
  it.open(first);
  it.open(second);
  REQUIRE(it.opened.size() == 1);
  CHECK(it.opened[0].group == second);
  it.finish();
  REQUIRE(it.opened.size() == 2);
  CHECK(it.opened[1].found->log.vote.current_term == term_number{4});
  it.open(first);
  CHECK(it.opened.back().trouble.contains("belongs to a peer that lives"));
  it.send(release_log{first});
  it.store->damaged = first;
  it.open(first);
  CHECK(it.opened.back().trouble == "no whole snapshot");
  it.store->damaged.reset();
  it.open(first);
  CHECK(it.opened.back().found);
}

TEST_CASE("A replica is forgotten after its last writes, and its peer may write no more") {
  host it;
  it.open(first);
  it.send(snapshot_job{caf::actor_cast<snapshot_listener>(it.self), first, snapshot_piece{first, {{}, 0, 100}, 0, {}}});
  REQUIRE(it.store->sinks == 1);
  it.vote(first, 1);
  it.send(forget_replica{first});
  CHECK(it.store->forgotten.empty());
  it.vote(first, 2);
  it.finish();
  CHECK(it.store->forgotten == std::vector{first});
  CHECK_FALSE(it.store->finish);
  CHECK(it.failures == std::vector<std::string>{"group 1 was deleted from this disk"});
  CHECK(it.store->sinks == 0);
}

TEST_CASE("A read or a plan that fails ends one peer, and not the shared disk") {
  host it;
  it.open(second);
  const auto made = it.make_opened();
  it.send(read_log_request{caf::actor_cast<log_reader_actor>(it.self), {1, {first, {}, {}, 0}}});
  it.send(snapshot_job{caf::actor_cast<snapshot_listener>(it.self), first, check_snapshot{first, {}}});
  it.send(build_job{caf::actor_cast<state_listener>(it.self), {first, {}, nullptr}});
  it.send(read_log_request{made.peer, {1, {second, {}, {}, 0}}});
  CHECK(it.failures == std::vector<std::string>{"no plan", "no plan", "no plan", "peer: no read"});
  it.open(second);
  CHECK(it.opened.back().found);
}

TEST_CASE("A peer is not made from a replica whose snapshot has another layout") {
  host it;
  it.open(first);
  it.opened.back().found->saved_version = 1;
  it.opened.back().found->saved_layout = {8};
  CHECK_THROWS_WITH_AS((void)it.make_opened(), doctest::Contains("layout has changed"), std::runtime_error);
}

TEST_CASE("A shared disk writes few snapshots at a time") {
  host it;
  for (std::uint32_t number = 0; number < 50; ++number) {
    const group_id group{number};
    caf::anon_send(it.disk.persister,
                   snapshot_job{caf::actor_cast<snapshot_listener>(it.self), group,
                                write_snapshot{group, {}, "head", view_of("state")}});
  }
  it.settle();
  CHECK(it.snapshots == 50);
  CHECK(it.store->most_sinks <= 8);
}

} // namespace troupe::shared_disk_test
