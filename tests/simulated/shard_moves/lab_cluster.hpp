/// \file
/// The course's setting for labs 4A and 4B: three controllers, and the groups 100, 101 and 102 of three nodes each.
/// Clerks use the controllers' nodes, which hold no replica of a data group.
#pragma once

#include "stage/cluster/world.hpp"
#include "stage/shards/lab_workload.hpp"
#include "tests/support/logs.hpp"

#include <doctest/doctest.h>

#include <list>

namespace troupe::lab {

using namespace std::chrono_literals;

inline constexpr shard_id shards = 10;

inline void require(bool holds, const std::string& why) {
  if (!holds)
    throw story_failed{why};
}

inline std::vector<group_id> groups(std::initializer_list<std::uint32_t> ids) {
  return std::vector<group_id>(ids.begin(), ids.end());
}

/// A sharded world whose only operations are those of `submit`.
class lab_world : public stage_world {
public:
  using outcome_handler = std::function<void(std::optional<std::string>)>;

  /// Starts all nodes.
  lab_world(std::uint64_t seed, const stage_knobs& knobs)
      : stage_world{seed, {.knobs = knobs, .crash_image_every = 20'000}, std::make_unique<clerks>(knobs)} {
    start_all();
    clients().let_ask(false);
  }

  static stage_knobs knobs_for(std::uint64_t nodes, std::uint64_t voters, const shard_options& options) {
    auto knobs = plain_knobs(nodes);
    knobs.voters = voters;
    knobs.shards = sharding::setup{options, nullptr};
    knobs.wanted_level = 2;
    knobs.wall_clocks = true;
    return knobs;
  }

  /// The node must be alive. `then` gets the answer; nothing for a refusal, or if the node crashes.
  void submit(peer_id at, const lab_operation& operation, outcome_handler then) {
    dynamic_cast<clerks&>(asked()).waiting[clients().ask_once(at, to_request(operation)).value()] = std::move(then);
  }

private:
  struct clerks final : lab_workload {
    using lab_workload::lab_workload;
    void answered(operation_id id, std::string_view answer) override { end(id, std::string{answer}); }
    void refused(operation_id id) override { end(id, std::nullopt); }
    void lost(operation_id id) override { end(id, std::nullopt); }
    void end(operation_id id, std::optional<std::string> answer) { waiting.extract(id).mapped()(std::move(answer)); }

    std::map<operation_id, outcome_handler> waiting;
  };

  story_logs logs_{runtime()};
};

class lab_cluster {
public:
  /// `log_limit` is the course's maxraftstate; nothing: no snapshots.
  lab_cluster(std::uint64_t seed, std::uint64_t nodes, std::optional<std::size_t> log_limit = {})
      : chance{seed}, log_limit_{log_limit}, cluster_{seed, knobs_for(nodes, log_limit)} {}

  void make_unreliable(bool is_unreliable = true) {
    cluster_.network().set_quality(is_unreliable ? way_quality{0ms, 27ms, 10, 0, false} : way_quality{});
  }
  void sleep(duration span) { runtime.run_for(span); }

  // -- the controller's clerk --

  /// Retries at any controller until it is done. A repeated join, leave or move changes no assignment.
  script send(sharding::ask_controller question, shard_map* answer = nullptr) {
    for (;;) {
      const auto result = runtime.post<shard_result>(cluster_.node(any_controller()).shards()->handle(), question);
      for (const auto until = runtime.now() + 6s; !*result && runtime.now() < until;)
        co_await runtime.sleep(2ms);
      if (*result && (*result)->what == change_result::kind::done) {
        if (answer != nullptr)
          *answer = (*result)->map;
        co_return;
      }
      co_await runtime.sleep(50ms);
    }
  }
  script send(shard_change::kind what, std::vector<group_id> named, shard_id shard = 0) {
    return send({.change = shard_change{what, std::move(named), {}, shard}});
  }

  shard_map ask(const sharding::ask_controller& question) {
    shard_map map;
    auto asking = send(question, &map);
    runtime.finish(asking);
    return map;
  }
  shard_map query(std::optional<std::uint64_t> number = {}) { return ask({.number = number}); }
  void create(std::uint32_t id, std::vector<peer_id> nodes) {
    ask({.change = shard_change{shard_change::kind::create, {group_id{id}}, std::move(nodes)}});
  }
  void join(std::initializer_list<std::uint32_t> ids) {
    ask({.change = shard_change{shard_change::kind::join, groups(ids)}});
  }
  void leave(std::initializer_list<std::uint32_t> ids) {
    ask({.change = shard_change{shard_change::kind::leave, groups(ids)}});
  }

  // -- the groups of lab 4B --

  static std::vector<peer_id> nodes_of(std::uint32_t group) {
    const std::uint64_t first = 4 + 3 * (group - 100);
    return {peer_id{first}, peer_id{first + 1}, peer_id{first + 2}};
  }
  void create_three_groups() {
    for (std::uint32_t group = 100; group <= 102; ++group)
      create(group, nodes_of(group));
  }
  void shut_down(std::initializer_list<std::uint32_t> ids) {
    for (const auto group : ids)
      for (const auto id : nodes_of(group))
        cluster_.crash(id);
  }
  void start(std::initializer_list<std::uint32_t> ids) {
    for (const auto group : ids)
      for (const auto id : nodes_of(group))
        cluster_.start(id);
  }

  /// Returns the state of each replica of a data group whose node is alive.
  std::vector<peer_state> replicas() {
    std::vector<peer_state> all;
    for (peer_id id{4}; id.value() <= 12; id = id.next())
      if (const auto view = cluster_.shards().view(id))
        for (const auto& [group, state] : view->replicas)
          all.push_back(state);
    return all;
  }

  void check_logs() {
    for (const auto& each : replicas())
      require(log_limit_ ? each.log_window_bytes <= 8 * *log_limit_ : each.snapshot == log_index{},
              "a log is too long, or there is a snapshot without a limit");
  }

  // -- the clerks of lab 4B --

  /// Retries until it has an answer. Writes carry the clerk's number, so each takes effect once.
  script perform(lab_operation asked, std::string* value = nullptr) {
    asked.shard = static_cast<shard_id>(static_cast<unsigned char>(asked.key.front())) % shards;
    asked.number = ++numbers_;
    for (;;) {
      const auto result = std::make_shared<std::optional<std::optional<std::string>>>();
      cluster_.submit(any_controller(), asked, [result](auto answer) { *result = std::move(answer); });
      while (!*result)
        co_await runtime.sleep(2ms);
      if (**result) {
        if (value != nullptr)
          *value = ***result;
        co_return;
      }
    }
  }

  void write(lab_operation::kind what, const std::string& key, const std::string& value) {
    auto writing = perform({what, 0, key, value, 1});
    runtime.finish(writing);
    expected[key] = (what == lab_operation::put ? "" : expected[key]) + value;
  }
  void put_keys(int count, std::size_t bytes = 5) {
    for (int i = 0; i < count; ++i)
      write(lab_operation::put, std::to_string(i), random_text(bytes));
  }
  void check(const std::string& key) {
    std::string value;
    auto reading = perform({lab_operation::get, 0, key}, &value);
    runtime.finish(reading);
    require(value == expected.at(key), "key " + key + " has a wrong value");
  }
  void check_all() {
    for (const auto& [key, value] : expected)
      check(key);
  }
  void check_and_append() {
    for (const auto& [key, value] : expected) {
      check(key);
      write(lab_operation::append, key, random_text(5));
    }
  }

  /// Starts ten clerks. Each appends to its own key, or with `is_random` does anything to any key.
  void begin_clerks(duration pause, bool is_random = false) {
    for (std::uint64_t i = 0; i < shards; ++i)
      clerks_.push_back(run_clerk(i, pause, is_random));
  }
  void end_clerks() {
    are_clerks_done_ = true;
    for (auto& each : clerks_)
      runtime.finish(each);
  }
  /// Keeps a script that may never end.
  script& keep(script running) { return clerks_.emplace_back(std::move(running)); }

  std::string random_text(std::size_t bytes) {
    std::string text;
    while (text.size() < bytes)
      text += static_cast<char>('a' + chance.below(26));
    return text;
  }

  [[nodiscard]] lab_world& cluster() { return cluster_; }

  dice chance;
  std::map<std::string, std::string> expected;

private:
  static stage_knobs knobs_for(std::uint64_t nodes, std::optional<std::size_t> log_limit) {
    auto knobs = lab_world::knobs_for(nodes, 3, {.shards = shards, .places_groups = false});
    if (log_limit)
      knobs.peers.snapshots = {.log_bytes = *log_limit, .ratio_percent = 0, .trailing_entries = 0, .kept = 1};
    return knobs;
  }

  peer_id any_controller() {
    for (;;)
      if (const peer_id id{1 + chance.below(3)}; cluster_.is_alive(id))
        return id;
  }

  script run_clerk(std::uint64_t i, duration pause, bool is_random) {
    while (!are_clerks_done_) {
      lab_operation asked{lab_operation::append, 0, std::to_string(is_random ? chance.below(shards) : i),
                          random_text(5), 2 + i};
      if (is_random && chance.chance(50))
        asked.what = chance.chance(10) ? lab_operation::put : lab_operation::get;
      co_await perform(asked);
      expected[asked.key] += asked.value;
      co_await runtime.sleep(pause);
    }
  }

  std::optional<std::size_t> log_limit_;
  std::list<script> clerks_;
  std::uint64_t numbers_ = 0;
  bool are_clerks_done_ = false;
  lab_world cluster_;

public:
  stage_runtime& runtime = cluster_.runtime();
};

} // namespace troupe::lab
