/// \file
/// A server between connections that are strings and a peer that is a list of batches.
#pragma once

#include "app/server/server.hpp"
#include "tests/app/fake_node.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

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

  explicit fake_gateway(const server_limits& limits = {}) : core{limits, *this} { core.node().replica = figures; }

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

  void accepts(std::uint64_t batch) { step(submission_accepted{batch}); }
  void answers(std::uint64_t batch, std::uint32_t from = 0, std::uint32_t count = 0xffffffff) {
    step(submission_answered{batch, from, carried_out(batches.at(batch), store, from, count, std::max(core.node().level, 1U))});
  }
  void refuses(std::uint64_t batch, refusal why) { step(submission_refused{batch, 0, why}); }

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
  std::pair<std::uint64_t, duration> memory_in_use(std::uint64_t /*bound*/) const override { return {memory, {}}; }

  template <class Event>
  void step(const Event& what) {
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
  void note(const request_batcher::submission& batch) { batches.emplace(batch.number, batch); }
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
  std::shared_ptr<commands::store_statistics> figures = std::make_shared<commands::store_statistics>();
  std::vector<commands::replica_events> news; ///< Of the store, and not heard yet.
  kv::store store{kv::store_listeners{figures, [this](const auto& each) { news.push_back(each); }, true}};
  std::map<std::uint64_t, connection> connections; ///< Those that have ended included.
  std::map<std::uint64_t, request_batcher::submission> batches;
  std::uint64_t answered = 0; ///< By `asks`, the last batch.
  std::vector<feature_level> wanted_levels;
  std::uint64_t last_client = 0;
  std::uint64_t memory = 0;        ///< That the process takes up, in bytes.
  int questions = 0;               ///< How often the peer was asked for its state.
  std::optional<instant> wakes_at; ///< The last alarm that was asked for.
  int looks_due = 0;               ///< How often it is still to look at those who wait.
  bool is_reminded = false;
};

} // namespace troupe::resp
