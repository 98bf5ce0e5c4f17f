/// \file
/// Clients, an operator and faults act on `simulated_hosts`. In the end each group must be whole.
#pragma once

#include "tests/simulated/scripted_cluster/simulated_hosts.hpp"

namespace troupe {

class group_story : public simulated_hosts {
public:
  explicit group_story(std::uint64_t seed, std::size_t names = 6) : simulated_hosts{seed}, names_{names} {}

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

private:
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
      expect(segments <= most_segments || segments <= most_segments + segments_of_long_logs(id),
             "the log of host " + text(id) + " has " + std::to_string(segments) + " segments");
    }
    runtime_.judge().demand();
  }

  /// A replica keeps the entries since the older of its two snapshots. After a full disk, those may be many.
  std::ptrdiff_t segments_of_long_logs(peer_id id) {
    constexpr std::uint64_t usual_entries = 200;
    constexpr std::uint64_t entries_in_segment = 30;
    std::uint64_t excess = 0;
    for (const auto& [group, each] : at(id).made) {
      const auto state = await<peer_state>(each.peer, ask_state{});
      excess += std::max(state.last.value() - state.log_start.value(), usual_entries) - usual_entries;
    }
    return static_cast<std::ptrdiff_t>(excess / entries_in_segment);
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

  static constexpr int most_segments = 40;

  std::size_t names_;
  std::uint64_t commands_ = 0;
  std::uint64_t tickets_ = 0;
};

} // namespace troupe
