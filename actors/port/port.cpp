#include "actors/port/port.hpp"

#include "actors/log_quotes.hpp"
#include "actors/logging.hpp"
#include "actors/peer/handover.hpp"
#include "actors/placement.hpp"
#include "actors/port/request_batcher.hpp"

#include <exception>
#include <unordered_map>
#include <utility>
#include <variant>

namespace troupe {

namespace {

/// A user's exception must not end the port.
void call_back(const auto& then, auto&& argument) {
  try {
    then(std::forward<decltype(argument)>(argument));
  } catch (const std::exception& failure) {
    logs().error("event=callback_threw what={}", in_log_quotes(failure.what()));
  } catch (...) {
    logs().error("event=callback_threw what=\"no std::exception\"");
  }
}

class port_impl : public on_loop<node_port_actor::base> {
public:
  port_impl(caf::actor_config& config, peer_handle peer, const port_options& options)
      : on_loop{config}, peer_{std::move(peer)}, batcher_{options.limits} {
    monitor(peer_);
    set_down_handler([this](const caf::down_msg&) { lose_peer(); });
  }

  behavior_type make_behavior() override {
    return {
        [this](call& m) { take_in(m.what, m.content, std::move(m.then)); }, // First: CAF tries them in order.
        [this](const carry_out& m) { return promise(operation::command, m.command.view()); },
        [this](const look_up& m) { return promise(operation::query, m.query.view()); },
        [this](const submit_due&) {
          is_submit_armed_ = false;
          submit_gathered();
        },
        [this](const submission_accepted& m) {
          batcher_.accepted(m.number);
          submit_gathered();
        },
        [this](const submission_answered& m) { hear(m); },
        [this](const submission_refused& m) {
          batcher_.refused(m, [&](const operation_run& run) { refuse(run, m.why); });
          submit_gathered();
        },
        [this](leadership_callback& m) { add_watcher(std::move(m)); },
        [this](leadership_change& m) {
          leadership_ = std::move(m);
          for (const auto& each : watchers_)
            call_back(each.then, *leadership_);
        },
    };
  }

  void on_exit() override {
    lose_all();
    watchers_.clear();
    peer_ = nullptr;
  }

private:
  using response = caf::typed_response_promise<outcome>;
  /// Who awaits an operation: an actor that requested it, or a thread that called.
  using caller = std::variant<response, std::shared_ptr<awaited_outcome>>;
  struct operation_waiting {
    operation what = operation::command;
    caller who;
  };

  /// The batcher sees all operations as one client's. Each waits under its own number.
  static constexpr std::uint64_t everyone = 1;
  /// So many do not wait for the rest of the mailbox: disks and followers work on them meanwhile.
  static constexpr std::size_t enough_operations = 512;

  response promise(operation what, std::string_view content) {
    auto later = make_response_promise<outcome>();
    take_in(what, content, later);
    return later;
  }

  void take_in(operation what, std::string_view content, caller who) {
    const auto bytes = content.size() + entry_overhead_bytes;
    if (is_lost_)
      return tell(who, {refusal::stopped, {}});
    if (!batcher_.could_hold(bytes))
      return tell(who, {refusal::too_large, {}});
    if (!batcher_.has_room(bytes))
      return tell(who, {refusal::busy, {}});
    const auto answer_bytes = what == operation::query ? batcher_.value_bytes() : 0;
    batcher_.begin(what, bytes, answer_bytes) += content;
    batcher_.end(what, everyone, ++last_operation_);
    waiting_.emplace(last_operation_, operation_waiting{what, std::move(who)});
    if (++gathered_ == enough_operations)
      submit_gathered();
    // Runs behind everything that is in the mailbox by now: what arrives together travels together.
    if (!std::exchange(is_submit_armed_, true))
      send(this, submit_due{});
  }

  void submit_gathered() {
    if (is_lost_)
      return;
    gathered_ = 0;
    for (const auto what : {operation::command, operation::query})
      if (auto next = batcher_.next(what))
        send(peer_, submit{client_actor{node_port_actor{this}}, next->number, what, std::move(next->block)});
  }

  void hear(const submission_answered& m) {
    batcher_.answered(m, [this](const request_batcher::delivery& part) {
      for (std::uint32_t i = 0; i < part.run.count; ++i) {
        std::string answer;
        part.answers.append_whole(part.first + i, answer);
        batcher_.learn_value_bytes(answer.size());
        end(part.run.first_sequence + i, {std::nullopt, std::move(answer)});
      }
    });
    submit_gathered();
  }

  void refuse(const operation_run& run, refusal why) {
    for (std::uint32_t i = 0; i < run.count; ++i)
      end(run.first_sequence + i, {why, {}});
  }

  void end(std::uint64_t number, outcome how) {
    auto found = waiting_.extract(number);
    if (!found)
      return;
    // A read that was lost sight of has done nothing.
    if (how.refused == refusal::uncertain && found.mapped().what == operation::query)
      how.refused = is_lost_ ? refusal::stopped : refusal::no_leader;
    tell(found.mapped().who, std::move(how));
  }

  static void tell(caller& who, outcome how) {
    if (auto* actor = std::get_if<response>(&who))
      actor->deliver(std::move(how));
    else
      std::get<std::shared_ptr<awaited_outcome>>(who)->tell(std::move(how));
  }

  void add_watcher(leadership_callback watcher) {
    if (leadership_)
      call_back(watcher.then, *leadership_);
    if (watchers_.empty())
      send(caf::actor_cast<governed_peer>(peer_), add_leadership_listener{node_port_actor{this}});
    watchers_.push_back(std::move(watcher));
  }

  void lose_peer() {
    lose_all();
    quit(caf::exit_reason::user_shutdown);
  }

  /// What was submitted may have been carried out; what was not certainly was not.
  void lose_all() {
    is_lost_ = true;
    batcher_.abandon([this](const operation_run& run, bool is_submitted) {
      refuse(run, is_submitted ? refusal::uncertain : refusal::stopped);
    });
  }

  peer_handle peer_;
  request_batcher batcher_;
  std::unordered_map<std::uint64_t, operation_waiting> waiting_;
  std::uint64_t last_operation_ = 0;
  std::size_t gathered_ = 0; ///< Operations taken in since the last try to submit.
  bool is_submit_armed_ = false;
  bool is_lost_ = false;
  std::vector<leadership_callback> watchers_;
  std::optional<leadership_change> leadership_; ///< The last one that they have received.
};

} // namespace

void awaited_outcome::tell(outcome how) {
  if (const auto then = std::exchange(then_, nullptr))
    call_back(then, std::move(how));
}

node_port_actor spawn_port(caf::actor_system& system, placement where, const peer_handle& peer,
                           const port_options& options) {
  return spawn_at<port_impl, node_port_actor>(system, where, peer, options);
}

port_actor open_port(caf::actor_system& system, const peer_handle& peer, placement where, port_options options) {
  return spawn_port(system, where, peer, options);
}

} // namespace troupe
