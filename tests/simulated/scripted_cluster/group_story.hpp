/// \file
/// Four hosts make, move and delete groups under faults. The catalog, the keeper and the switch are the real ones.
/// Each group has a safety checker, with a model of each of its replicas.
#pragma once

#include "actors/groups/host_node.hpp"
#include "actors/groups/kind_levels.hpp"
#include "actors/loop/calling_thread.hpp"
#include "actors/port/port.hpp"
#include "actors/tls/secrets.hpp"
#include "messages/numbers.hpp"
#include "messages/text.hpp"
#include "persistence/replica_directory.hpp"
#include "stage/cluster/service_player.hpp"
#include "stage/engine/log_listener.hpp"
#include "stage/network/links.hpp"
#include "stage/scripted/links.hpp"
#include "stage/shards/observed_machine.hpp"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <map>
#include <ranges>
#include <set>
#include <string>

namespace troupe {

/// Keeps the number of each command, and replies with it.
class numbers_machine final : public state_machine {
public:
  numbers_machine(program_version highest, std::function<void(const command&)> on_command)
      : highest_{highest}, on_command_{std::move(on_command)} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& each : commands) {
      if (is_broken)
        throw std::runtime_error{"a bug of the program"};
      on_command_(each);
      answers.add(text(numbers.emplace_back(number_reader{each.content}.next())));
      version = each.version;
    }
    return commands.size();
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add({}); }
  std::unique_ptr<state_view> save() override { return view_of(encode()); }
  void load(chunk_source& chunks) override { decode(read_all(chunks)); }
  [[nodiscard]] std::string encode() const {
    std::string bytes;
    for (const auto each : numbers)
      put_numbers(bytes, each);
    return bytes;
  }
  void decode(std::string_view bytes) {
    numbers.clear();
    for (number_reader in{bytes}; !in.complete();)
      numbers.push_back(in.next());
  }
  [[nodiscard]] program_version highest_program_version() const override { return highest_; }

  std::vector<std::uint64_t> numbers;
  program_version version = 1; ///< Of the last command.
  bool is_broken = false;

private:
  program_version highest_;
  std::function<void(const command&)> on_command_;
};

class group_story : public scripted_group<packet_network> {
public:
  /// What the run has come to.
  struct tally {
    std::size_t answered = 0;
    std::size_t deleted = 0;
    std::size_t moved = 0;
    std::size_t failed = 0;
    std::size_t new_disks = 0;
    std::size_t kept_hosts = 0; ///< Replacements that were refused for a group's majority.
    std::size_t older_programs = 0;
    std::size_t of_services = 0; ///< Commands that a service's group has answered.
    std::size_t damaged = 0;     ///< Starts that have declared a loss, or were refused, after a bit has flipped.
  };

  explicit group_story(std::uint64_t seed, std::size_t names = 6)
      : scripted_group{seed, 4}, names_{names}, hosts_(ids_.size()) {
    options_.snapshots = {.log_entries = 5 + chance_.below(40), .trailing_entries = 2};
    options_.client_deadline = std::chrono::seconds{2};
    if (seed % 2 == 0) // The groups then often wait for room in their host's budgets.
      options_.limits.in_flight_bytes = options_.limits.request_bytes = options_.limits.snapshot_piece_bytes = 256;
    runtime_.are_loops_busy = seed % 3 == 0; // Commit notices then wait for entries.
    for (const auto id : ids_)
      add_host(id);
    watch_frames();
    connect_all();
    links_.wake();
    for (const auto id : ids_)
      make_host(id);
    links_.found();
    for (const auto id : ids_)
      begin_host(id);
  }
  ~group_story() {
    runtime_.before_message = nullptr;
    links_.close();
    for (const auto id : ids_)
      crash(id, true);
    shut_down();
  }

  const tally& play() {
    for (int round = 0; round < 3; ++round) {
      for (int step = 0; step < 70; ++step) {
        chance_.chance(30) ? cause_fault() : operate();
        submit_some();
        sleep(std::chrono::microseconds{chance_.below(chance_.chance(60) ? 8'000 : 900'000)});
      }
      heal();
      replace_disk(any_host());
    }
    check_end();
    return tally_;
  }

  /// All groups need an election at once: after a start, and after a host's death. Returns the most at one host.
  std::size_t play_elections() {
    create_all();
    for (const auto id : ids_)
      crash(id, true);
    for (const auto id : ids_)
      start(id);
    await_leaders(std::chrono::seconds{3});
    std::map<peer_id, std::set<group_id>> campaigns;
    std::size_t most = 0;
    network_.on_sent = [&](std::uint64_t, const peer_message& message) {
      const auto& [group, from, to, term] = about(message);
      if (std::holds_alternative<request_vote>(message))
        campaigns[from].insert(group);
      else if (std::holds_alternative<append_entries>(message))
        for (auto& [id, open] : campaigns)
          open.erase(group);
      most = std::max(most, campaigns[from].size());
    };
    kill(peer_id{1});
    sleep(std::chrono::milliseconds{2});
    await_leaders(options_.times.election_timeout_min / 2);
    network_.on_sent = nullptr;
    return most;
  }

  /// Makes all groups on the hosts 1 to 3.
  void create_all() {
    for (std::size_t name = 0; name < names_; ++name)
      create(peer_id{1 + name % 4}, name, {peer_id{1}, peer_id{2}, peer_id{3}});
    await_leaders(std::chrono::seconds{10});
    sleep(std::chrono::seconds{2});
  }

  group_counts counts_at(peer_id id) { return await<peer_state>(node_of(id).handle(), ask_state{}).groups.value(); }

  /// No host runs for so long, unless it is `except`.
  void pause_hosts(duration span, peer_id except = nobody) {
    for (const auto id : ids_)
      if (id != except)
        runtime_.hold_all_of(id);
    sleep(span);
    for (const auto id : ids_)
      runtime_.release_all_of(id);
  }

  void hand_over(peer_id id) {
    const auto result = await<change_outcome>(node_of(id).handle(), groups::hand_over_all{}).result;
    expect(result.what == change_result::kind::done, "host " + text(id) + " has not handed over: " + result.why);
  }

  /// Kills a host, and starts it again.
  void restart(
      peer_id id, const std::function<void()>& meanwhile = [] {}) {
    kill(id);
    sleep(std::chrono::seconds{1});
    meanwhile();
    start(id);
    await_leaders(std::chrono::seconds{10});
  }

  /// Restarts a host whose keeper does not get to run.
  group_counts counts_at_start(peer_id id) {
    kill(id);
    start(id);
    const auto keeper = caf::actor_cast<caf::strong_actor_ptr>(at(id).keeper);
    runtime_.hold(keeper);
    const auto counts = counts_at(id);
    runtime_.release(keeper);
    return counts;
  }

  void submit_to_all(peer_id id) {
    for (const auto& [group, each] : at(id).made)
      submit(id, group);
  }

  std::vector<std::string> pauses_logged;

private:
  struct replica {
    peer_actor peer;
    node_port_actor port;
    std::shared_ptr<numbers_machine> machine;
  };
  struct host {
    directory_disk* disk = nullptr;
    std::shared_ptr<host_list> list;
    std::shared_ptr<host_state> shared;
    program_version version = 1; ///< Of its program.
    std::uint64_t life = 0;
    caf::actor keeper;
    std::set<group_id> listed;
    std::map<group_id, replica> made;
  };
  struct watched_group {
    std::unique_ptr<safety_checker> checker;
    std::map<peer_id, uuid> disks = {}; ///< That each model stands for.
    std::set<uuid> left = {};           ///< Disks that have unlisted their replica.
    std::set<std::uint64_t> answered = {};
    std::set<peer_id> members = {};  ///< All that the catalog has ever named.
    std::set<peer_id> removals = {}; ///< Members whose removal somebody has asked for.
    bool has_service = false;
  };

  void expect(bool holds, const std::string& otherwise) {
    if (!holds)
      judge_.fail(otherwise);
  }
  host& at(peer_id id) { return hosts_[id.value() - 1]; }
  stage_node& node_of(peer_id id) { return node(static_cast<int>(id.value()) - 1); }
  peer_id any_host() { return ids_[chance_.below(ids_.size())]; }
  static std::string name_of(group_id group, peer_id id) { return "group " + text(group) + " at host " + text(id); }

  /// Sends a request from outside. `then` runs when no actor plays.
  template <class Reply>
  void ask(const auto& whom, auto request, const std::function<void(const Reply&)>& then = {}) {
    runtime_.post_raw(caf::actor_cast<caf::strong_actor_ptr>(whom), caf::make_message(std::move(request)),
                      [this, then](const caf::message& reply) {
                        if (then && reply.match_elements<Reply>())
                          runtime_.after({}, [then, copy = reply.get_as<Reply>(0)] { then(copy); });
                      });
  }
  template <class Reply>
  Reply await(const auto& whom, auto request) {
    const auto reply = runtime_.post<Reply>(whom, std::move(request));
    if (!runtime_.run_until(runtime_.now() + std::chrono::minutes{1}, [&] { return reply->has_value(); }))
      throw story_failed{"a call has no reply after a minute"};
    return **reply;
  }

  // -- hosts ---------------------------------------------------------------------------------------------------------

  void add_host(peer_id id) {
    auto disk = std::make_unique<directory_disk>(chance_.fork(), id, ids_, 8 << 10);
    disk->list_groups = [this, id](file_system& files, const std::string& directory) {
      at(id).list = std::make_shared<host_list>(files, directory, files.exists(directory + "/log"));
      return at(id).list->content().groups();
    };
    at(id).disk = disk.get();
    links_.add_node(*disk);
    add_node(std::move(disk), [&](stage_node_parts& parts) {
      parts.options = options_;
      parts.host = {at(id).disk, std::bind_front(&group_story::model_of, this, id),
                    std::bind_front(&group_story::spawn_host, this, id)};
    });
  }

  stage_host_parts::actors spawn_host(peer_id id, peer_parts root, const membership& known, level_parts levels) {
    at(id).shared = std::make_shared<host_state>(options_.limits, gather_limits{});
    groups::host_node made{
        runtime_.system(),
        {id, levels.session, root.options, root.where, root.on_fatal, std::move(at(id).list), at(id).shared}};
    root.service = nullptr;
    made.prepare(root, levels);
    root.machine = std::make_shared<observed_machine>(
        root.machine, [this, id, own = root.machine](const command& what, answer_list& answers) {
          checker_.delivers(id, what.index, what.term, what.content);
          if (what.index.value() > catalog_.version())
            watch_catalog(what);
          static_cast<void>(own->apply({&what, 1}, answers));
        });
    const auto actors = make_peer(runtime_.system(), std::move(root), known, levels);
    made.attach(actors.peer);
    at(id).keeper = made.keeper();
    const auto listener = runtime_.system().spawn([this, id] {
      return group_listener::behavior_type{[this, id](const group_arrived& m) { note_arrival(id, m.id); },
                                           [this, id](const group_left& m) { note_leaving(id, m); }};
    });
    runtime_.tell(made.keeper(), groups::watch_groups{listener});
    return {actors, made.inbox(), made.whole()};
  }

  void make_host(peer_id id) {
    ++at(id).life;
    links_.make_peer(id, groups::first_host_level);
    node_of(id).begin_playing();
  }
  void begin_host(peer_id id) {
    links_.note_start(id);
    sights_.began(id);
  }
  void start(peer_id id) {
    if (node_of(id).alive())
      return;
    at(id).disk->limit_to(std::nullopt);
    make_host(id);
    begin_host(id);
  }
  void crash(peer_id id, bool loses_power) {
    if (!node_of(id).alive())
      return;
    node_of(id).crash(loses_power);
    links_.note_crash(id);
    at(id).keeper = nullptr;
    at(id).listed.clear();
    at(id).made.clear();
  }
  void kill(peer_id id) {
    if (!node_of(id).alive())
      return;
    crash(id, false);
    sights_.killed(id);
  }

  /// Runs `act` after a while, unless that host has ended by then.
  void later(peer_id id, duration most, const std::function<void()>& act) {
    runtime_.after(duration{chance_.below(static_cast<std::uint64_t>(most.count()))},
                   [this, id, life = at(id).life, act] {
                     if (node_of(id).alive() && at(id).life == life)
                       act();
                   });
  }

  // -- the program of each host --------------------------------------------------------------------------------------

  void note_arrival(peer_id id, group_id group) {
    if (!node_of(id).alive())
      return;
    const auto& disk = at(id).disk->disk();
    expect(!groups_.at(group).left.contains(disk), name_of(group, id) + " is made twice on one disk");
    const auto listed = host_list::read(at(id).disk->files(), "data").replicas;
    expect(!listed.contains(group) || listed.at(group).members.has(id, disk), name_of(group, id) + " is no member");
    at(id).listed.insert(group);
    later(id, std::chrono::milliseconds{chance_.chance(80) ? 1 : 700}, [this, id, group] { open(id, group); });
  }

  void note_leaving(peer_id id, const group_left& left) {
    if (!node_of(id).alive())
      return;
    const auto gone = at(id).made.extract(left.id);
    if (left.why != group_left::reason::failed) {
      ++(left.why == group_left::reason::deleted ? tally_.deleted : tally_.moved);
      groups_.at(left.id).left.insert(at(id).disk->disk());
      at(id).listed.erase(left.id);
    } else if (left.words.contains("needs program version 2") && at(id).version == 1) {
      ++tally_.older_programs;
    } else {
      ++tally_.failed;
      expect(left.words.contains("a bug of the program"), name_of(left.id, id) + " has failed: " + left.words);
      later(id, std::chrono::seconds{1}, [this, id, group = left.id] { open(id, group); });
    }
  }

  /// The service of a group keeps its numbers in `machine`, and offers a snapshot now and then.
  caf::actor spawn_service(peer_id id, group_id group, const std::shared_ptr<numbers_machine>& machine) {
    const auto on_command = [=, this](const applied_command& m) {
      answer_list unused;
      const command one{m.index, m.term, 0, m.command.view()};
      machine->is_broken = false;
      static_cast<void>(machine->apply({&one, 1}, unused));
      if (const auto own = at(id).made.find(group);
          machine->numbers.size() % 7 == 0 && own != at(id).made.end() && own->second.machine == machine)
        caf::anon_send(own->second.peer, take_snapshot{m.index, shared_bytes{machine->encode()}});
    };
    const auto on_snapshot = [machine](const installed_snapshot& m) { machine->decode(m.state.view()); };
    caf::actor service;
    runtime_.spawn_for(id, [&] {
      service = caf::actor_cast<caf::actor>(spawn_service_player(runtime_.system(), {on_command, on_snapshot, {}, {}}));
    });
    return service;
  }

  static bool is_made_already(const groups::group_opened& opened) {
    try {
      if (opened.failure)
        std::rethrow_exception(opened.failure);
    } catch (const std::exception& failure) {
      return std::string_view{failure.what()}.contains("is made already");
    }
    return false;
  }

  void open(peer_id id, group_id group) {
    auto& checker = *groups_.at(group).checker;
    // The story does not wait for a stopped replica's last commands. So each machine has its own order.
    const auto on_command = [this, &checker, id, group, last = log_index{}](const command& m) mutable {
      expect(std::exchange(last, m.index) < m.index, name_of(group, id) + " gets entry " + text(m.index) + " twice");
      checker.service_begins(id);
      checker.delivers(id, m.index, m.term, m.content);
      runtime_.spend(command_cost_);
    };
    const auto machine = std::make_shared<numbers_machine>(at(id).version, on_command);
    const bool has_service = groups_.at(group).has_service;
    const auto supported = with_version(groups::first_host_level, at(id).version);
    const auto promised = groups::promise_for(kind, host_list::read(at(id).disk->files(), "data").promises);
    const auto program = has_service
        ? groups::open_group{group, options_, nullptr, 1, spawn_service(id, group, machine)}
        : groups::open_group{group, options_, machine, supported};
    ask<groups::group_opened>(
        at(id).keeper, program, [=, this, life = at(id).life](const groups::group_opened& opened) {
          if (!node_of(id).alive() || at(id).life != life)
            return;
          // A program's destructor would wait for the former peer, which may be in a slow command.
          if (is_made_already(opened) && !at(id).made.contains(group))
            later(id, std::chrono::milliseconds{300}, [this, id, group] { open(id, group); });
          if (!opened.peer)
            return;
          expect(has_service || covers(supported, promised),
                 name_of(group, id) + " runs an older version than its host has promised");
          const port_program own{.options = options_, .budget = opened.unanswered};
          runtime_.spawn_for(id, [&] {
            at(id).made[group] = {opened.peer,
                                  spawn_port(runtime_.system(), placement::scheduled, opened.peer, {}, own), machine};
          });
        });
  }

  // -- checks --------------------------------------------------------------------------------------------------------

  std::shared_ptr<durable_model> model_of(peer_id id, group_id group) {
    if (group == group_id{})
      return checker_.disk_of(id);
    auto& watched = groups_.at(group);
    const auto model = watched.checker->disk_of(id);
    if (const auto& disk = at(id).disk->disk(); std::exchange(watched.disks[id], disk) != disk) {
      model->forgive();
      watched.checker->replace_disk(id, disk);
    }
    return model;
  }

  void watch_catalog(const command& what) {
    const auto before = catalog_;
    const auto [answer, published_kind] = catalog_.apply(what.index, what.content);
    const auto* entry = catalog_.find(answer.group);
    if (const auto* former = before.find(answer.group); former != nullptr && entry != nullptr) {
      expect(entry->members.version >= former->members.version, "the members of a group go back in the catalog");
    } else if (entry != nullptr) {
      expect(!groups_.contains(answer.group), "two groups have the id " + text(answer.group));
      add_group(answer.group, entry->members);
      groups_.at(answer.group).has_service = entry->kind != kind;
    }
    if (entry != nullptr)
      groups_.at(answer.group).members.insert_range(entry->members.members | std::views::keys);
    for (const auto& each : hosts_)
      if (const auto* published = catalog_.find(each.disk->disk(), published_kind))
        expect(covers(groups::promise_for(kind, host_list::read(each.disk->files(), "data").promises),
                      published->levels.promised),
               "a host has published a version that its disk has not promised");
  }

  void add_group(group_id group, const membership& founders) {
    const auto [added, is_new] = groups_.try_emplace(group, std::make_unique<safety_checker>(judge_, founders));
    for (const auto id : is_new ? ids_ : std::vector<peer_id>{})
      if (const auto* founder = founders.find(id))
        added->second.disks[id] = founder->disk;
      else
        added->second.checker->add_spare(id);
  }

  // A peer must get frames only from the disks that its switch has last named to it.
  void watch_frames() {
    network_.watch([this](const peer_message& message) {
      if (const auto group = about(message).group; group != group_id{})
        groups_.at(group).checker->leaves(message);
    });
    network_.on_delivered = [this](std::uint64_t, const peer_message& m) {
      sights_.carried(about(m).from, about(m).to);
    };
    runtime_.before_message = [this](peer_id owner, const caf::abstract_actor& to, caf::mailbox_element& what) {
      const auto check = [&](const envelope& about) {
        const auto known = members_at_peers_.find(to.id());
        if (about.group != group_id{} && known != members_at_peers_.end() && what.sender
            && what.sender->id() == node_of(owner).inbox().id())
          expect(known->second.has(about.from, at(about.from).disk->disk()),
                 name_of(about.group, owner) + " gets a frame from a disk that is no member");
      };
      const auto& content = what.content();
      if (content.match_elements<links_changed>())
        members_at_peers_[to.id()] = content.get_as<links_changed>(0).linked.members;
      else if (content.match_elements<append_entries>())
        check(content.get_as<append_entries>(0).about);
      else if (content.match_elements<append_reply>())
        check(content.get_as<append_reply>(0).about);
      else if (content.match_elements<request_vote>())
        check(content.get_as<request_vote>(0).about);
      else if (content.match_elements<vote_reply>())
        check(content.get_as<vote_reply>(0).about);
    };
  }

  void await_leaders(duration limit) {
    const auto are_led = [&] {
      return std::ranges::all_of(ids_, [&](peer_id id) {
        if (!node_of(id).alive())
          return true;
        const auto counts = counts_at(id);
        return counts.leaderless.count == 0 && counts.running == (id.value() <= 3 ? names_ : 0);
      });
    };
    for (const auto end = runtime_.now() + limit; !are_led(); sleep(std::chrono::milliseconds{20}))
      if (runtime_.now() >= end)
        throw story_failed{"some groups have no leader after " + std::to_string(limit.count() / 1'000'000) + " ms"};
  }

  void check_end() {
    for (const auto id : ids_)
      if (std::exchange(at(id).version, 2) != 2)
        kill(id);
    heal();
    flip_bit(any_host());
    for (const auto from : ids_) // Real hosts dial each other unasked.
      for (const auto to : ids_)
        if (from != to)
          sights_.carried(from, to);
    sleep(std::chrono::seconds{9});
    for (const auto& [group, entry] : catalog_.groups())
      check_group(group, entry.members);
    for (const auto id : ids_) {
      std::set<group_id> expected;
      for (const auto& [group, entry] : catalog_.groups())
        if (entry.members.has(id, at(id).disk->disk()))
          expected.insert(group);
      expect(at(id).listed == expected, "the list of host " + text(id) + " differs from the catalog");
      const auto counts = counts_at(id);
      expect(counts.running == expected.size()
                 && counts.stopped.count + counts.degraded.count + counts.lagging.count + counts.hanging.count == 0,
             "host " + text(id) + " counts groups as troubled that are whole");
      auto& shared = *at(id).shared;
      for (const auto other : ids_)
        for (const auto& each :
             {shared.unanswered, shared.uncommitted, shared.unwritten, shared.unapplied, shared.in_flight_to(other)})
          expect(each->used_bytes() == 0, "the idle host " + text(id) + " still counts bytes in a budget");
      auto& files = at(id).disk->files();
      const auto snapshots = files.exists("data/log/snapshots") ? files.list("data/log/snapshots").size() : 0;
      expect(snapshots <= 3 * (expected.size() + 1), "host " + text(id) + " keeps the snapshots of former groups");
      const auto segments =
          std::ranges::count_if(files.list("data/log"), [](const auto& m) { return m.ends_with(".log"); });
      expect(segments <= most_segments,
             "the log of host " + text(id) + " has " + std::to_string(segments) + " segments");
    }
    runtime_.judge().demand();
  }

  std::string states_of(group_id group) {
    auto words = "; the catalog has version " + text(catalog_.find(group)->members.version);
    for (const auto id : ids_) {
      if (!at(id).made.contains(group))
        continue;
      const auto state = await<peer_state>(at(id).made.at(group).peer, ask_state{});
      words += "; host " + text(id) + " has committed " + text(state.commit) + " of " + text(state.last)
          + ", and version " + text(state.members_version) + ':';
      for (const auto& each : state.members)
        words += ' ' + text(each.id) + '=' + std::string{troupe::name_of(each.role)}
            + (each.disk == at(each.id).disk->disk() ? "" : "(former disk)");
    }
    return words;
  }

  void check_group(group_id group, const membership& members) {
    const auto& answered = groups_.at(group).answered;
    for (const auto id : groups_.at(group).members)
      expect(members.find(id) != nullptr || groups_.at(group).removals.contains(id),
             name_of(group, id) + " has left, although nobody has asked for that");
    for (const auto id : members.ids().members()) {
      if (!at(id).made.contains(group))
        throw story_failed{name_of(group, id) + " does not run"};
      const auto before = answered.size();
      submit(id, group);
      if (!runtime_.run_until(runtime_.now() + std::chrono::seconds{5}, [&] { return answered.size() > before; }))
        throw story_failed{name_of(group, id) + " does not serve" + states_of(group)};
    }
    sleep(std::chrono::milliseconds{300});
    for (const auto id : members.ids().members()) {
      const auto& own = at(id).made.at(group);
      const std::set applied(own.machine->numbers.begin(), own.machine->numbers.end());
      expect(applied.size() == own.machine->numbers.size(), name_of(group, id) + " has run a command twice");
      expect(std::ranges::includes(applied, answered), name_of(group, id) + " lacks a command that was answered");
      const auto state = await<peer_state>(own.peer, ask_state{});
      expect(state.version == 2 || groups_.at(group).has_service,
             name_of(group, id) + " has not switched to the version that all hosts run");
      expect(state.members_version == members.version, "the catalog lacks the members of " + name_of(group, id));
    }
  }

  // -- clients, the operator, and faults -----------------------------------------------------------------------------

  void submit(peer_id id, group_id group) {
    std::string content;
    put_numbers(content, ++commands_);
    content.resize(1 + chance_.below(400) + content.size());
    const auto note = [this, id, group, number = commands_](const outcome& how) {
      if (how.refused)
        return;
      const bool has_service = groups_.at(group).has_service;
      expect(has_service || how.answer == text(number),
             name_of(group, id) + " has replied with another command's answer");
      tally_.of_services += has_service ? 1 : 0;
      groups_.at(group).answered.insert(number);
      ++tally_.answered;
    };
    runtime_.tell(at(id).made.at(group).port,
                  call{operation::command, content, std::make_shared<awaited_outcome>(note)});
  }

  /// Returns a group that runs at that host, or none.
  group_id any_group(peer_id id) {
    const auto& made = at(id).made;
    return made.empty() ? group_id{} : std::next(made.begin(), static_cast<int>(chance_.below(made.size())))->first;
  }

  void submit_some() {
    for (int i = 0; i < 6; ++i)
      if (const auto id = any_host(); !at(id).made.empty())
        submit(id, any_group(id));
  }

  void create(peer_id id, std::size_t name, std::vector<peer_id> members) {
    ask<group_result>(
        at(id).keeper,
        groups::ask_catalog{group_spec{name % 6 == 5 ? "service" : kind, text(name), std::move(members)}});
  }

  void change(peer_id id, group_id group, member_change::kind what, peer_id member) {
    if (what == member_change::kind::remove)
      groups_.at(group).removals.insert(member);
    ask<change_outcome>(at(id).keeper, groups::change_group{group, {what, member}});
  }

  void repair_groups() {
    for (const auto& [group, entry] : catalog_.groups())
      for (const auto& [member, record] : entry.members.members)
        for (const auto id : ids_)
          if (record.disk != at(member).disk->disk() && at(id).made.contains(group))
            change(id, group, member_change::kind::replace, member);
  }

  void operate() {
    const auto id = any_host();
    const auto group = any_group(id);
    if (!node_of(id).alive())
      return;
    auto members = ids_;
    while (members.size() > 3 || (members.size() > 1 && chance_.chance(7)))
      members.erase(members.begin() + static_cast<int>(chance_.below(members.size())));
    switch (group == group_id{} ? 0 : chance_.below(12)) {
    case 0:
    case 1:
    case 2: return create(id, chance_.below(names_), members);
    case 3: return ask<group_result>(at(id).keeper, groups::ask_catalog{group});
    case 4:
    case 5: return change(id, group, member_change::kind::add, any_host());
    case 6: return chance_.chance(60) ? change(id, group, member_change::kind::remove, any_host()) : void();
    case 7: return ask<change_outcome>(node_of(id).handle(), groups::hand_over_all{});
    case 8:
      runtime_.tell(at(id).made.extract(group).mapped().peer, stop_peer{});
      return later(id, std::chrono::milliseconds{300}, [this, id, group] { open(id, group); });
    default: return repair_groups();
    }
  }

  void cause_fault() {
    const auto id = any_host();
    switch (chance_.below(14)) {
    case 12: return void(command_cost_ = std::chrono::milliseconds{chance_.chance(50) ? 0 : chance_.below(80)});
    case 13: return pause_hosts(std::chrono::milliseconds{chance_.below(4000)}, chance_.chance(70) ? nobody : id);
    case 0: return crash(id, true);
    case 1: return kill(id);
    case 2:
      at(id).version = chance_.chance(75) ? 2 : 1;
      kill(id);
      return start(id);
    case 3: return partition({static_cast<int>(id.value()) - 1});
    case 4:
      return network_.set_quality({.most_delay = std::chrono::milliseconds{20}, .loss_percent = 10, .in_order = false});
    case 5: return at(id).disk->limit_to(0);
    case 6:
      if (!at(id).made.empty())
        at(id).made.at(any_group(id)).machine->is_broken = true;
      return;
    case 7:
    case 8:
      for (const auto each : ids_)
        start(each);
      return;
    default:
      partition({});
      network_.set_quality({});
      at(id).disk->limit_to(std::nullopt);
      start(id);
    }
  }

  /// A group of one or two voters could not be repaired, so those go first.
  void flip_bit(peer_id id) {
    for (const auto& [group, entry] : std::map{catalog_.groups()})
      if (entry.members.find(id) != nullptr && entry.members.ids().incoming.size() < 3)
        expect(await<group_result>(at(id).keeper, groups::ask_catalog{group}).is_done(), "a group is not removed");
    crash(id, true);
    static_cast<void>(at(id).disk->rot(chance_, /*in_segment=*/true));
    try {
      start(id);
      tally_.damaged += node_of(id).disk().vote().lost != 0 ? 1 : 0;
    } catch (const storage_error&) {
      ++tally_.damaged;
      replace_disk(id);
    }
    heal();
  }

  void heal() {
    command_cost_ = {};
    partition({});
    network_.set_quality({});
    for (const auto id : ids_) {
      at(id).disk->limit_to(std::nullopt);
      start(id);
      for (const auto& [group, each] : at(id).made)
        each.machine->is_broken = false;
    }
    sleep(std::chrono::seconds{6});
  }

  /// The groups then take the new disk under faults. After the last round, no operator helps them.
  void replace_disk(peer_id id) {
    const auto asked = ids_[id.value() % ids_.size()];
    const auto secret = text(++tickets_);
    const auto outcome =
        await<change_outcome>(node_of(asked).handle(),
                              change_request{change_request::kind::replace, id, text(id), false, tls::hash_of(secret)});
    if (outcome.result.why.contains("would lose the majority"))
      return void(++tally_.kept_hosts);
    if (outcome.result.what != change_result::kind::done)
      throw story_failed{"host " + text(id) + " is not replaced: " + outcome.result.why};
    ++tally_.new_disks;
    const auto former_disk = at(id).disk->disk();
    crash(id, true);
    at(id).disk->wipe();
    node_of(id).forgive();
    links_.note_committed(outcome.members);
    links_.invite(id, outcome.members, secret);
    start(id);
    checker_.replace_disk(id, at(id).disk->disk());
    runtime_.run_until(runtime_.now() + std::chrono::seconds{1}, [&] {
      return std::ranges::all_of(ids_, [&](peer_id each) {
        return each == id || members_at_peers_[node_of(each).inbox().id()].version >= outcome.members.version;
      });
    });
    // The former disk has replied a moment ago. No removal of another member may count on it.
    for (const auto& [group, replica] : at(asked).made)
      if (chance_.chance(20))
        change(asked, group, member_change::kind::remove, any_host());
    // A member that lags gets frames from the new disk. Chance seldom lets one lag so far.
    for (const auto& [group, replica] : at(asked).made) {
      vote_reply early;
      early.about = {group, id, asked, {}};
      runtime_.tell(node_of(asked).inbox(), early);
    }
    if (chance_.chance(50))
      return sleep(std::chrono::milliseconds{chance_.below(200)});
    // Whoever has asked a group to take the new disk may crash between the removal and the addition.
    const auto is_halfway = [&](const membership& m) { return m.has_removed(former_disk) && m.find(id) == nullptr; };
    const auto count = [&] { return std::ranges::count_if(members_at_peers_ | std::views::values, is_halfway); };
    runtime_.run_until(runtime_.now() + std::chrono::seconds{2}, [&, before = count()] { return count() > before; });
    crash(any_host(), false);
    sleep(std::chrono::seconds{1});
  }

  static constexpr const char* kind = "numbers";
  static constexpr int most_segments = 40;

  const logger_guard guard_;
  log_listener log_{[this](std::string_view line) {
    if (line.contains("event=paused"))
      pauses_logged.emplace_back(line);
    if (std::getenv("TROUPE_LOG") != nullptr)
      std::cerr << runtime_.milliseconds() << " host " << runtime_.player().value() << ' ' << line << '\n';
  }};
  std::size_t names_;
  peer_options options_;
  std::vector<host> hosts_;
  scripted_links links_{*this, [this](peer_id id) { crash(id, true); }};
  stage_links sights_{{runtime_, network_, [this](peer_id id) { return node_of(id).alive() ? at(id).disk->boot() : 0; },
                       [](peer_id) { return false; },
                       [this](peer_id id, const link_sighting& seen) {
                         if (node_of(id).alive())
                           runtime_.tell(node_of(id).inbox(), seen);
                       }}};
  groups::catalog catalog_; ///< The newest that any host has applied.
  std::map<group_id, watched_group> groups_;
  std::map<caf::actor_id, membership> members_at_peers_;
  duration command_cost_{}; ///< Of each command, in every group.
  std::uint64_t commands_ = 0;
  std::uint64_t tickets_ = 0;
  tally tally_;
};

} // namespace troupe
