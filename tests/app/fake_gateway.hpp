/// \file
/// A server between connections that are strings and a peer that is a list of batches.
#pragma once

#include "app/resp/server.hpp"
#include "tests/app/fake_node.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::resp {

class fake_gateway : public outside {
public:
  struct connection {
    std::string wire; ///< Out, and not taken yet.
    bool is_read = true;
    bool has_unread_input = false;
    bool is_told_all = false;         ///< `last_word_said`
    bool is_shut = false;             ///< `last_word_out`
    int pieces = 0;                   ///< How often it was handed something.
    std::optional<std::string> ended; ///< Why; empty if nothing is wrong.
  };

  explicit fake_gateway(const server_limits& limits = {}) : core{limits, *this} { core.records().figures = figures; }

  // -- clients -------------------------------------------------------------------------------------------------------

  std::uint64_t client_comes() {
    const auto id = ++last_client;
    connections.try_emplace(id);
    core.let_in({id, "127.0.0.1:9", "127.0.0.1:7001", now()}, static_cast<std::int64_t>(id));
    return id;
  }

  [[nodiscard]] bool is_there(std::uint64_t id) { return core.find(id) != nullptr; }

  void says(std::uint64_t id, std::string_view bytes) { core.hear(*core.find(id), bytes); }
  void ends_input(std::uint64_t id) { core.hear_end(*core.find(id)); }
  void hangs_up(std::uint64_t id) { core.forget(*core.find(id)); }

  /// What has come to a client since it last took something; it takes it all.
  std::string hears(std::uint64_t id) {
    auto text = std::string{};
    auto& at = connections.at(id);
    while (!at.wire.empty()) {
      const auto piece = std::exchange(at.wire, {});
      text += piece;
      if (auto* one = core.find(id))
        core.hear_taken(*one, piece.size());
    }
    return text;
  }

  // -- the peer ------------------------------------------------------------------------------------------------------

  /// Everything that had arrived is heard.
  void turn_ends() {
    if (std::exchange(is_reminded, false))
      core.submit_gathered();
  }

  /// Clients that take no replies are looked at, if that is due.
  void looks() {
    if (std::exchange(looks_due, 0) > 0)
      core.look_at_waiting();
  }

  void accepts(std::uint64_t batch) { core.hear_accepted({batch}); }
  void answers(std::uint64_t batch, std::uint32_t from = 0, std::uint32_t count = 0xffffffff) {
    core.hear_answers({batch, from, carried_out(batches.at(batch), store, from, count)});
  }
  void refuses(std::uint64_t batch, refusal why) { core.hear_refusal({batch, 0, why}); }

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

  // -- outside -------------------------------------------------------------------------------------------------------

  instant now() const override { return instant{} + std::chrono::seconds{7} + passed; }
  std::int64_t unix_time() const override {
    return std::chrono::duration_cast<std::chrono::milliseconds>(now().time_since_epoch()).count();
  }
  void say(client_connection& to) override {
    auto piece = std::vector<char>{};
    if (!to.replies.hand_over(piece))
      return;
    auto& at = connections.at(to.id());
    at.wire.append(piece.begin(), piece.end());
    ++at.pieces;
  }
  void listen(const client_connection& to, bool wanted) override { connections.at(to.id()).is_read = wanted; }
  bool has_unread_input(const client_connection& of) override { return connections.at(of.id()).has_unread_input; }
  void look_later() override { ++looks_due; }
  void wake_at(instant when) override {
    wakes_at = when;
    wake_ups.insert(when);
  }
  void last_word_said(const client_connection& to) override { connections.at(to.id()).is_told_all = true; }
  bool last_word_out(const client_connection& to) override { return connections.at(to.id()).is_shut = true; }
  void part_from(const client_connection& whom, std::string_view why) override {
    connections.at(whom.id()).ended = why;
  }
  void hand_in(request_batcher::submission batch) override {
    const auto number = batch.number;
    batches.emplace(number, std::move(batch));
  }
  void remind() override { is_reminded = true; }
  void ask_state() override { ++questions; }
  std::uint64_t memory_in_use(std::uint64_t /*bound*/) override { return memory; }

  server core;
  duration passed{};               ///< Since the beginning.
  std::multiset<instant> wake_ups; ///< All that were asked for.
  std::shared_ptr<commands::store_figures> figures = std::make_shared<commands::store_figures>();
  std::vector<commands::waiting_news> news; ///< Of the store, and not heard yet.
  kv::store store{kv::store_listeners{{}, figures, [this](const auto& each) { news.push_back(each); }}};
  std::map<std::uint64_t, connection> connections; ///< Those that have ended included.
  std::map<std::uint64_t, request_batcher::submission> batches;
  std::uint64_t answered = 0; ///< By `asks`, the last batch.
  std::uint64_t last_client = 0;
  std::uint64_t memory = 0;        ///< That the process takes up, in bytes.
  int questions = 0;               ///< How often the peer was asked for its state.
  std::optional<instant> wakes_at; ///< The last alarm that was asked for.
  int looks_due = 0;               ///< How often it is still to look at those who wait.
  bool is_reminded = false;
};

} // namespace troupe::resp
