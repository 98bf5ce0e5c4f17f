#include "app/sim/resp_gateway.hpp"

#include "actors/peer/handover.hpp"
#include "app/commands/machine.hpp"
#include "app/resp/server.hpp"
#include "app/sim/resp_words.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace troupe {

namespace {

/// What app/resp/gateway.cpp is, without sockets: production's server, of which the simulator is told what goes in and
/// out.
class door final : public resp::outside {
public:
  door(simulated_gateway::pointer self, peer_actor peer, const gateway_parts& parts)
      : self_{self}, peer_{std::move(peer)}, parts_{parts},
        server_{{parts.limits, {}, parts.gather, resp::usual_batch_wait}, *this} {
    self_->send(caf::actor_cast<governed_peer>(peer_), keep_operations{});
  }

  void hear(const client_bytes& m) {
    if (!gone_.contains(m.client))
      server_.hear(welcome(m.client), m.bytes);
  }

  void hear(const client_took& m) {
    if (auto* one = server_.find(m.client))
      server_.hear_taken(*one, m.bytes);
  }

  void hear(const client_ended& m) {
    auto* one = server_.find(m.client);
    if (one == nullptr)
      return;
    if (!m.hangs_up)
      return server_.hear_end(*one);
    gone_.insert(m.client);
    server_.forget(*one);
  }

  void hear(door_submit_due) { server_.submit_gathered(); }

  void hear(door_look_due) { server_.look_at_waiting(); }

  void hear(door_wake_due) { server_.wake(); }

  void hear(const submission_accepted& m) { server_.hear_accepted(m); }

  void hear(const submission_answered& m) { server_.hear_answers(as_said(m)); }

  void hear(const submission_refused& m) {
    names_.erase(m.number);
    server_.hear_refusal(m);
  }

  void lose_peer() {
    peer_ = nullptr;
    names_.clear();
    server_.lose_peer();
  }

private:
  resp::client_connection& welcome(std::uint64_t client) {
    if (auto* there = server_.find(client))
      return *there;
    return server_.let_in({client, "client:" + std::to_string(client), "node", now()});
  }

  // -- connections ---------------------------------------------------------------------------------------------------

  [[nodiscard]] instant now() const override { return parts_.runtime.now(); }
  /// The judges of strings know the short forms of commands alone.
  [[nodiscard]] bool knows_all_commands() const override { return parts_.knows_all_commands; }
  std::int64_t unix_time() const override {
    constexpr auto beginning = std::chrono::seconds{1'700'000'000}; // 0 would be no time.
    return std::chrono::duration_cast<std::chrono::milliseconds>(beginning + now().time_since_epoch()).count();
  }

  void say(resp::client_connection& to) override {
    std::vector<char> wire;
    if (to.replies.hand_over(wire))
      parts_.says(to.id(), {wire.begin(), wire.end()});
  }

  void listen(const resp::client_connection& to, bool wanted) override { parts_.reads(to.id(), wanted); }

  bool has_unread_input(const resp::client_connection& of) override { return parts_.has_unread_input(of.id()); }

  void wake_at(instant when) override {
    self_->delayed_send(self_, std::max(when - now(), duration{0}), door_wake_due{});
  }

  void look_later() override { self_->delayed_send(self_, resp::patience_with_readers, door_look_due{}); }

  void last_word_said(const resp::client_connection& to) override { parts_.reads(to.id(), false); }

  /// There are no unread bytes here that could reset a connection.
  bool last_word_out(const resp::client_connection&) override { return false; }

  void part_from(const resp::client_connection& whom, std::string_view) override {
    gone_.insert(whom.id());
    parts_.closes(whom.id());
  }

  // -- the peer ------------------------------------------------------------------------------------------------------

  void hand_in(request_batcher::submission batch) override {
    self_->send(
        peer_,
        submit{caf::actor_cast<client_actor>(self_), batch.number, batch.what, as_submitted(batch), batch.reads});
  }

  void remind() override { self_->send(self_, door_submit_due{}); }

  void ask_state() override {
    self_->request(peer_, resp::status_deadline, troupe::ask_state{})
        .then(
            [this](const peer_state& state) {
              server_.hear_status({state, server_.size(), server_.size(), 0, {}, 1});
            },
            [this](const caf::error&) { server_.hear_no_status(); });
  }

  /// A batch as the simulator wants to see it: each operation with its number.
  entry_block as_submitted(const request_batcher::submission& batch) {
    entry_block_builder block;
    auto& names = names_[batch.number];
    for (entry_iterator at{batch.block.payload.view(), {}}; at != entry_iterator{}; ++at) {
      auto named = without_number((*at).content);
      if (!named) {
        parts_.watch.broken("something is submitted that no client has said");
      } else if (const auto query = parts_.query(named->first); !query.empty()) {
        set_time(named->second, query); // The one that its client has drawn, of the same clock a moment before.
        queries_[named->first] = (*at).content;
      }
      names.push_back(named ? named->first : operation_id{});
      block.add(entry_kind::command, named ? parts_.watch.leaves(named->first, batch.what, named->second) : "");
    }
    return block.take();
  }

  /// Answers as the state machine has given them.
  submission_answered as_said(const submission_answered& m) {
    const auto found = names_.find(m.number);
    if (found == names_.end())
      return m; // The book knows nothing of it either.
    auto said = std::make_shared<answer_list>();
    for (std::size_t i = 0; i < m.answers->count(); ++i)
      said->add(as_said(found->second.at(m.offset + i), m.answers->at(i)));
    if (m.offset + m.answers->count() == found->second.size())
      names_.erase(found);
    return {m.number, m.offset, std::move(said)};
  }

  /// A query that only the log can answer comes back with what it was submitted as.
  std::string as_said(operation_id id, std::string_view answer) {
    std::string words{parts_.watch.comes_back(id, answer)};
    const auto query = queries_.extract(id);
    if (words.starts_with(commands::ask_through_log) && query) {
      parts_.watch.goes_again(id);
      words.replace(commands::ask_through_log.size(), words.npos, query.mapped());
    }
    return words;
  }

  simulated_gateway::pointer self_;
  peer_actor peer_;
  const gateway_parts& parts_;
  resp::server server_;
  std::map<std::uint64_t, std::vector<operation_id>> names_; ///< By batch.
  std::map<operation_id, std::string> queries_;              ///< As they were submitted.
  std::set<std::uint64_t> gone_;
};

simulated_gateway::behavior_type play_door(simulated_gateway::pointer self, const peer_actor& peer,
                                           std::shared_ptr<const std::optional<gateway_parts>> parts) {
  const auto core = std::make_shared<door>(self, peer, **parts);
  const auto hears = [parts, core](const auto& m) {
    if (parts->has_value())
      core->hear(m);
  };
  self->monitor(peer);
  self->set_down_handler([parts, core](const caf::down_msg&) {
    if (parts->has_value())
      core->lose_peer();
  });
  return {
      [hears](const submission_accepted& m) { hears(m); }, [hears](const submission_answered& m) { hears(m); },
      [hears](const submission_refused& m) { hears(m); },  [hears](const client_bytes& m) { hears(m); },
      [hears](const client_took& m) { hears(m); },         [hears](const client_ended& m) { hears(m); },
      [hears](const door_submit_due& m) { hears(m); },     [hears](const door_look_due& m) { hears(m); },
      [hears](const door_wake_due& m) { hears(m); },
  };
}

} // namespace

simulated_gateway open_door(caf::actor_system& system, const peer_actor& peer,
                            std::shared_ptr<const std::optional<gateway_parts>> parts) {
  return system.spawn(play_door, peer, std::move(parts));
}

} // namespace troupe
