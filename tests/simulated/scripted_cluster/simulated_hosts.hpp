/// \file
/// Four hosts of groups in the simulator, each with its program. Catalog, keeper and switch are the real ones.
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
#include "tests/simulated/scripted_cluster/numbers_machine.hpp"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <map>
#include <ranges>
#include <set>
#include <string>

namespace troupe {

class simulated_hosts : public scripted_group<packet_network> {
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

  std::vector<std::string> pauses_logged;

protected:
  explicit simulated_hosts(std::uint64_t seed) : scripted_group{seed, 4}, hosts_(ids_.size()) {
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
  ~simulated_hosts() {
    runtime_.before_message = nullptr;
    links_.close();
    for (const auto id : ids_)
      crash(id, true);
    shut_down();
  }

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
      parts.host = {at(id).disk, std::bind_front(&simulated_hosts::model_of, this, id),
                    std::bind_front(&simulated_hosts::spawn_host, this, id)};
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

  // -- checkers ------------------------------------------------------------------------------------------------------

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

  static constexpr const char* kind = "numbers";

  const logger_guard guard_;
  log_listener log_{[this](std::string_view line) {
    if (line.contains("event=paused"))
      pauses_logged.emplace_back(line);
    if (std::getenv("TROUPE_LOG") != nullptr)
      std::cerr << runtime_.milliseconds() << " host " << runtime_.player().value() << ' ' << line << '\n';
  }};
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
  tally tally_;
};

} // namespace troupe
