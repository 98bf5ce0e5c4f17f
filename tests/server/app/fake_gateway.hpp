/// \file
/// A server between connections that are strings and a peer that is a list of batches.
#pragma once

#include "app/server/server.hpp"
#include "app/store/shard_store.hpp"
#include "tests/server/app/fake_node.hpp"

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

/// Defines two test cases with one body. In the second, each `fake_gateway` is sharded.
#define TEST_IN_BOTH_MODES(name) TROUPE_TEST_IN_BOTH_MODES(name, DOCTEST_ANONYMOUS(in_both_modes))
#define TROUPE_TEST_IN_BOTH_MODES(name, body)                                                                          \
  static void body();                                                                                                  \
  TEST_CASE(name) { body(); }                                                                                          \
  TEST_CASE(name ", with shards") {                                                                                    \
    const troupe::resp::sharded_mode mode;                                                                             \
    body();                                                                                                            \
  }                                                                                                                    \
  static void body()

namespace troupe::resp {

struct sharded_mode {
  sharded_mode() { is_on = true; }
  ~sharded_mode() { is_on = false; }
  static inline bool is_on = false;
};

class fake_gateway : public gauges {
public:
  struct connection {
    std::string wire; ///< Out, and not taken yet.
    bool is_read = true;
    bool has_unread_input = false;
    bool is_told_all = false;         ///< `action::last_reply`
    bool is_shut = false;             ///< `action::end_output`
    int pieces = 0;                   ///< How often it was handed something.
    std::optional<std::string> ended; ///< Why; empty if nothing is wrong.
  };

  explicit fake_gateway(server_limits limits = {}, feature_level level = highest_feature_level)
      : core{(limits.is_sharded |= sharded_mode::is_on, limits), *this} {
    core.node().least_memory_limit = 0;
    core.node().level = level;
  }

  // -- clients -------------------------------------------------------------------------------------------------------

  std::uint64_t client_comes() {
    const auto id = ++last_client;
    connections.try_emplace(id);
    step(resp::event::connected{{id, "127.0.0.1:9", "127.0.0.1:7001", now()}, id});
    return id;
  }

  [[nodiscard]] bool is_there(std::uint64_t id) { return core.find(id) != nullptr; }

  void says(std::uint64_t id, std::string_view bytes) { step(event::received{id, bytes}); }
  void ends_input(std::uint64_t id) { step(event::input_ended{id}); }
  void hangs_up(std::uint64_t id) { step(event::hung_up{id}); }

  /// What has come to a client since it last took something; it takes it all.
  std::string hears(std::uint64_t id) {
    auto text = std::string{};
    auto& at = connections.at(id);
    while (!at.wire.empty()) {
      const auto piece = std::exchange(at.wire, {});
      text += piece;
      step(event::written{id, piece.size()});
    }
    return text;
  }

  // -- the peer ------------------------------------------------------------------------------------------------------

  /// Everything that had arrived is heard.
  void turn_ends() {
    if (std::exchange(is_reminded, false))
      step(server_due{server_due::submit});
  }

  /// Clients that take no replies are looked at, if that is due.
  void looks() {
    if (std::exchange(looks_due, 0) > 0)
      step(server_due{server_due::slow_readers});
  }

  void accepts(std::uint64_t batch) {
    if (!lists.contains(batch))
      step(submission_accepted{root_numbers.at(batch)});
  }
  /// Executes operations of a batch at their stores. The server gets no answer yet.
  std::shared_ptr<const answer_list> executes(std::uint64_t batch, std::uint32_t from = 0,
                                              std::uint32_t count = 0xffffffff) {
    const auto store_at = [&](std::uint32_t i) -> state_machine& {
      return lists.contains(batch) ? shard(lists.at(batch).at(i).shard) : store;
    };
    return carried_out(batches.at(batch), store_at, from, count, std::max(core.node().level, 1U),
                       has_log_time ? unix_microseconds() : 0);
  }
  /// The server receives what the store has done with keys. That precedes the store's own answers.
  void reports_keys() {
    for (const auto& each : std::exchange(key_news, {}))
      step(each);
  }
  void delivers(std::uint64_t batch, const std::shared_ptr<const answer_list>& answers, std::uint32_t from = 0) {
    reports_keys();
    if (!lists.contains(batch))
      return step(submission_answered{root_numbers.at(batch), from, answers});
    const auto items = std::span{lists.at(batch)}.subspan(from, answers->count());
    step(sharding::shard_outcomes{{items.begin(), items.end()}, *answers});
  }
  void answers(std::uint64_t batch, std::uint32_t from = 0, std::uint32_t count = 0xffffffff) {
    delivers(batch, executes(batch, from, count), from);
  }
  void refuses(std::uint64_t batch, refusal why) {
    if (!lists.contains(batch))
      return step(submission_refused{root_numbers.at(batch), 0, why});
    sharding::shard_outcomes all{lists.at(batch), {}};
    for (auto& each : all.items) {
      each.refused = why;
      all.answers.add({});
    }
    step(all);
  }

  /// This node leads group 0 from now on, or another does.
  void leads(bool is_leader = true) {
    core.node().home.node = std::max<std::uint64_t>(core.node().home.node, 1);
    step(event::leader_changed{peer_id{core.node().home.node + (is_leader ? 0 : 1)}});
  }

  state_machine& shard(shard_id id) {
    auto& machine = shards[id];
    return *(machine ? machine : machine = factory->make(id));
  }
  commands::store_statistics figures() {
    commands::store_statistics sums;
    sums.live_bytes = more_data;
    store.add_statistics(sums);
    for (const auto& [id, each] : shards)
      kv::store_of(*each).add_statistics(sums);
    return sums;
  }
  /// Marks reach the server at once. A test says when the other events do.
  void note_events(commands::replica_events events) {
    if (!events.empty() && std::holds_alternative<commands::marks_changed>(events.front())) {
      step(commands::replica_events{events.front()});
      events.erase(events.begin());
    }
    if (!events.empty())
      news.push_back(std::move(events));
  }

  /// Says something, has the peer answer all there is, and hears the replies.
  std::string asks(std::uint64_t id, std::string_view bytes) {
    says(id, bytes);
    turn_ends();
    for (auto next = batches.upper_bound(answered); next != batches.end(); next = batches.upper_bound(answered))
      answers(answered = next->first);
    return hears(id);
  }

  /// The batches that were handed in, as words: `command 3` is one of three commands.
  [[nodiscard]] words handed_in() const {
    auto all = words{};
    for (const auto& [number, batch] : batches)
      all.push_back((batch.what == operation::command ? "command " : "query ") + std::to_string(batch.block.count));
    return all;
  }

  /// As another client's CLIENT UNBLOCK does it.
  bool unblocks(std::uint64_t id, bool with_error) {
    const auto other = client_comes();
    says(other, "CLIENT UNBLOCK " + std::to_string(id) + (with_error ? " ERROR\r\n" : "\r\n"));
    const auto reply = hears(other);
    hangs_up(other);
    return reply == ":1\r\n";
  }

  // -- the server's gauges and output --------------------------------------------------------------------------------

  [[nodiscard]] instant now() const { return instant{} + std::chrono::seconds{7} + passed; }
  [[nodiscard]] std::int64_t unix_time() const { return now().time_since_epoch() / std::chrono::milliseconds{1}; }
  std::int64_t unix_microseconds() const override { return 1000 * unix_time(); }
  bool has_unread_input(std::uint64_t line) const override { return connections.at(line).has_unread_input; }
  system_memory measure_memory() const override { return {allowed, allowed - memory, memory}; }

  template <class Event>
  void step(const Event& what) {
    if constexpr (std::is_same_v<Event, node_status>)
      step(figures());
    const auto& out = core.step(what, now());
    for (const auto& each : out.actions)
      if (const auto* part = std::get_if<action::write>(&each)) {
        connections.at(part->line).wire += out.bytes_of(*part);
        ++connections.at(part->line).pieces;
      } else {
        std::visit([this](const auto& one) { note(one); }, each);
      }
  }
  void wakes() { step(server_due{server_due::alarm}); }

  static void note(const auto&) {}
  void note(action::read order) { connections.at(order.line).is_read = order.is_wanted; }
  void note(action::last_reply to) { connections.at(to.line).is_told_all = true; }
  void note(action::end_output of) { connections.at(of.line).is_shut = true; }
  void note(action::close order) { connections.at(order.line).ended = order.why; }
  void note(request_batcher::submission batch) {
    root_numbers[++last_batch] = batch.number;
    batch.number = last_batch;
    batches.emplace(last_batch, std::move(batch));
  }
  void note(const sharding::shard_batch& list) {
    entry_block_builder block;
    std::size_t at = 0;
    for (const auto& each : list.items) {
      auto& kept = lists[last_batch + 1].emplace_back(
          sharding::shard_outcomes::item{each.tag, {}, each.shard, each.answer_bytes, {}});
      kept.content = shared_bytes{list.contents.substr(std::exchange(at, at + each.bytes), each.bytes)};
      block.add(entry_kind::command, kept.content.view());
    }
    ++last_batch;
    batches.emplace(last_batch, request_batcher::submission{last_batch, list.items.front().what, block.take()});
  }
  void note(action::configure_stores) {
    store.set_options(options = core.node().replica_options(), [this](const auto& each) { key_news.push_back(each); });
  }
  void note(action::raise_level order) { wanted_levels.push_back(order.level); }
  void note(action::ask_state) { ++questions; }
  virtual void note(const action::log&) {}
  void note(action::set_timer timer) {
    is_reminded = is_reminded || timer.due.what == server_due::submit;
    looks_due += timer.due.what == server_due::slow_readers ? 1 : 0;
    if (timer.due.what == server_due::alarm)
      wake_ups.insert(wakes_at.emplace(now() + timer.after));
  }

  server core;
  duration passed{};               ///< Since the beginning.
  std::multiset<instant> wake_ups; ///< All that were asked for.
  commands::replica_options options; ///< As the store has them.
  std::vector<commands::replica_events> news; ///< Of the store, and not heard yet.
  std::vector<commands::replica_events> key_news; ///< Likewise, for `reports_keys`.
  std::shared_ptr<kv::promised_level> promised = std::make_shared<kv::promised_level>();
  kv::store store{kv::store_listeners{[this](const auto& each) { note_events(each); }, true, nullptr,
                                      sharded_mode::is_on ? kv::store_listeners::root : kv::store_listeners::whole,
                                      {}, promised}};
  std::shared_ptr<shard_factory> factory = kv::make_shard_factory({[this](const auto& each) { note_events(each); }});
  std::map<std::uint64_t, connection> connections; ///< Those that have ended included.
  std::map<std::uint64_t, request_batcher::submission> batches; ///< For all stores, in one sequence.
  std::map<std::uint64_t, std::uint64_t> root_numbers;          ///< What the server calls those for group 0.
  std::map<std::uint64_t, std::vector<sharding::shard_outcomes::item>> lists; ///< Those for shards.
  std::uint64_t last_batch = 0;
  std::uint64_t answered = 0; ///< By `asks`, the last batch.
  std::vector<feature_level> wanted_levels;
  std::uint64_t last_client = 0;
  std::int64_t memory = 0;         ///< That the process takes up, in bytes.
  std::int64_t allowed = 0;        ///< By the system. 0: there is no guard.
  std::uint64_t more_data = 0;     ///< The stores report so many more live bytes than they have.
  int questions = 0;               ///< How often the peer was asked for its state.
  std::optional<instant> wakes_at; ///< The last alarm that was asked for.
  int looks_due = 0;               ///< How often it is still to look at those who wait.
  bool is_reminded = false;
  bool has_log_time = false; ///< Entries have the time of `now`, and not 0.
  std::map<shard_id, std::shared_ptr<state_machine>> shards;
};

} // namespace troupe::resp
