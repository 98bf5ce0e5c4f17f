#include "app/cli/sim/resp_gateway.hpp"

#include "actors/peer/handles.hpp"
#include "app/cli/sim/resp_words.hpp"
#include "app/server/server.hpp"
#include "app/store/execute.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace troupe {

namespace {

/// What app/server/gateway.cpp is, without sockets: production's server, of which the simulator is told what goes in
/// and out.
class socketless_gateway final : public resp::gauges {
public:
  socketless_gateway(simulated_gateway::pointer self, peer_actor peer, const gateway_parts& parts)
      : self_{self}, peer_{std::move(peer)}, parts_{parts},
        server_{{parts.limits, {}, parts.gather, resp::usual_batch_wait, false}, *this} {
    self_->send(caf::actor_cast<governed_peer>(peer_), keep_operations{});
    server_.node().level = parts.knows_all_commands ? 1 : 0; // The judges of strings know only short entries.
  }

  void hear(const client_bytes& m) {
    if (seen_.insert(m.client).second)
      hear(resp::event::connected{{m.client, "client:" + std::to_string(m.client), "node", now()}, m.client});
    hear(resp::event::received{m.client, m.bytes});
  }

  void hear(const client_took& m) { hear(resp::event::written{m.client, m.bytes}); }

  void hear(const client_ended& m) {
    m.hangs_up ? hear(resp::event::hung_up{m.client}) : hear(resp::event::input_ended{m.client});
  }

  void hear(const submission_answered& m) { carry_out_all(server_.step(as_said(m), now())); }

  void hear(const submission_refused& m) {
    names_.erase(m.number);
    carry_out_all(server_.step(m, now()));
  }

  template <class Event>
  void hear(const Event& what) {
    carry_out_all(server_.step(what, now()));
  }

  void lose_peer() {
    peer_ = nullptr;
    names_.clear();
    hear(resp::event::peer_lost{});
  }

private:
  [[nodiscard]] instant now() const { return parts_.runtime.now(); }
  [[nodiscard]] bool has_unread_input(std::uint64_t line) const override { return parts_.has_unread_input(line); }
  [[nodiscard]] std::int64_t unix_microseconds() const override {
    constexpr auto beginning = std::chrono::seconds{1'700'000'000}; // 0 would be no time.
    return (beginning + now().time_since_epoch()) / std::chrono::microseconds{1};
  }

  void carry_out_all(const resp::server_output& out) {
    for (const auto& each : out.actions)
      if (const auto* part = std::get_if<resp::action::write>(&each))
        parts_.says(part->line, std::string{out.bytes_of(*part)});
      else
        std::visit([this](const auto& one) { carry_out(one); }, each);
  }

  /// Simulated clients administer nothing, and nobody reads this log.
  static void carry_out(const auto&) {}
  void carry_out(resp::action::read order) { parts_.reads(order.line, order.is_wanted); }
  void carry_out(resp::action::last_reply to) { parts_.reads(to.line, false); }
  void carry_out(resp::action::close order) { parts_.closes(order.line); }

  void carry_out(resp::action::set_timer timer) {
    timer.due.what == resp::server_due::submit ? self_->send(self_, timer.due)
                                               : self_->delayed_send(self_, timer.after, timer.due);
  }

  void carry_out(const request_batcher::submission& batch) {
    self_->send(
        peer_,
        submit{caf::actor_cast<client_actor>(self_), batch.number, batch.what, as_submitted(batch), batch.reads});
  }

  void carry_out(resp::action::ask_state) {
    self_->request(peer_, resp::status_deadline, troupe::ask_state{})
        .then(
            [this](const peer_state& state) {
              hear(resp::node_status{state, server_.size(), server_.size(), 0, {}, 1});
            },
            [this](const caf::error&) { hear(resp::event::no_status{}); });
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
      return m; // The batcher knows nothing of it either.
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
  std::set<std::uint64_t> seen_;
};

simulated_gateway::behavior_type run_gateway(simulated_gateway::pointer self, const peer_actor& peer,
                                             const std::shared_ptr<const std::optional<gateway_parts>>& parts) {
  const auto core = std::make_shared<socketless_gateway>(self, peer, **parts);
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
      [hears](const resp::server_due& m) { hears(m); },
  };
}

} // namespace

simulated_gateway spawn_simulated_gateway(caf::actor_system& system, const peer_actor& peer,
                                          std::shared_ptr<const std::optional<gateway_parts>> parts) {
  return system.spawn(run_gateway, peer, std::move(parts));
}

} // namespace troupe
