/// \file
/// Peers whose services idle, work long, are busy, and hang in handlers of their own. tests/deep/mutants plays it too.
#pragma once

#include "actors/members/messages.hpp"
#include "messages/single_entry.hpp"
#include "messages/text.hpp"
#include "stage/engine/log_listener.hpp"
#include "stage/network/packet_network.hpp"
#include "stage/scripted/group.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace troupe {

class slow_services : public scripted_group<packet_network> {
public:
  explicit slow_services(std::uint64_t seed)
      : scripted_group{seed, 2 + static_cast<int>(seed % 4)},
        takes_batches_{seed / 4 % 2 == 1}, patience_{(seed % 3 == 0 ? 10 : 20) * timeout} {
    for (int i = 0; i < servers(); ++i)
      add_node(make_memory_disk(), [this](stage_node_parts& parts) {
        parts.takes_batches = takes_batches_;
        parts.options.client_deadline = patience_;
        parts.options.limits.waiting_reads = most_reads;
        parts.on_command = [this](const applied_command& m) { runtime_.spend(m.command.empty() ? duration{} : cost_); };
      });
    connect_all();
    for (int i = 0; i < servers(); ++i)
      node(i).start();
  }
  ~slow_services() {
    runtime_.before_message = nullptr;
    shut_down();
  }

  void play() {
    sleep(20 * timeout);
    idle();
    import_costly_commands();
    warm_up();
    keep_mailboxes_busy();
    hang_at_leader();
    hang_at_follower();
    read_behind_hung_applier();
    keep_busy_server();
    stop_among_hung();
    remove_last_server();
  }

private:
  static constexpr duration timeout = timing{}.election_timeout_min;
  static constexpr std::size_t most_reads = 40;

  void idle() {
    const auto last = state(leader()).last;
    const auto count = count_messages([this](const caf::abstract_actor& to, caf::mailbox_element&) {
      return std::ranges::any_of(nodes_, [&](const auto& each) { return each->service()->id() == to.id(); });
    });
    runtime_.post<barrier_reply>(node(leader()).peer(), read_barrier{});
    sleep(40 * timeout);
    expect(*count == 0, "an idle service gets a message");
    expect(state(leader()).last == last, "an idle group writes");
  }

  // Quick commands come first, whose cost must not be taken for that of the import.
  void import_costly_commands() {
    const auto first = leader();
    for (const auto cost : {duration::zero(), timeout / static_cast<int>(1 + chance_.below(5))}) {
      cost_ = cost;
      for (int i = 0; i < 400; ++i)
        runtime_.post<start_reply>(node(first).peer(), start{});
      for (int i = 0; i < 120; ++i)
        runtime_.post<start_reply>(node(first).peer(), start{shared_bytes{"row"}});
      sleep(120 * cost + 2 * timeout);
    }
    cost_ = {};
    expect(stalls_ == 0, "a service that works is logged as stalled");
    expect(leader() == first && state(first).applied == state(first).last, "an import does not end at its leader");
  }

  // The leader's service has a long handler of its own, which ends within the deadline.
  void warm_up() {
    const auto first = leader();
    hang(first);
    sleep(patience_ - 2 * timeout);
    release_all();
    expect(leader() == first && stalls_ == 0, "L32: a slow handler is taken for a hang");
  }

  // Each message waits three timeouts behind others. So an import ends soon only if its commands wait together.
  // The player of batches would queue anew for each command.
  void keep_mailboxes_busy() {
    if (takes_batches_)
      return;
    const auto add_work = [this] {
      for (int i = 0; i < servers(); ++i)
        runtime_.tell(node(i).service(), timeout / 4);
    };
    const auto stay_busy_for = [&](duration span) {
      for (const auto until = runtime_.now() + span; runtime_.now() < until; sleep(timeout / 4))
        add_work();
    };
    for (int i = 0; i < 12; ++i)
      add_work();
    const auto first = leader();
    stay_busy_for(2 * patience_);
    for (int i = 0; i < 400; ++i)
      runtime_.post<start_reply>(node(first).peer(), start{shared_bytes{"row"}});
    stay_busy_for(12 * timeout);
    expect(leader() == first && stalls_ == 0, "L32: a busy service is taken for one that hangs");
    expect(state(first).applied == state(first).last, "each command waits for the whole mailbox of a busy service");
    const auto heir = (first + 1) % servers();
    runtime_.post<std::string>(node(first).peer(), hand_over{ids_[heir]});
    stay_busy_for(2 * timeout);
    expect(leader() == heir, "L33: a busy service cannot take over");
    sleep(4 * timeout);
  }

  void hang_at_leader() {
    const auto hung = leader();
    const auto last = state(hung).last;
    hang(hung);
    sleep(patience_ + 6 * timeout);
    expect(leader() != hung, "L24: a peer leads on while its service hangs");
    expect(state(hung).last == last + 1, "a handover writes more than the new term's entry");
    expect(stalls_ == 1, "a service that hangs is not logged once");
    demand_no_transfer_to(hung);
  }

  void hang_at_follower() {
    const auto hung = (leader() + 1) % servers();
    hang(hung);
    await_hangs();
    demand_no_transfer_to(hung);
    expect(transfer(ids_[hung]).empty() && leader() == hung, "a service that works again cannot lead");
  }

  void demand_no_transfer_to(int hung) {
    expect(transfer(ids_[hung]).ends_with("hangs, or is far behind"), "L25: a transfer goes to a peer that hangs");
    expect(transfer(nobody).empty() == (servers() > 2) && leader() != hung, "L25: a peer that hangs is chosen");
    runtime_.release(node(hung).service());
    sleep(2 * timeout);
  }

  void read_behind_hung_applier() {
    const auto hung = leader();
    const auto applier = caf::actor_cast<caf::strong_actor_ptr>(node(hung).applier());
    const auto count = count_messages([](const caf::abstract_actor&, caf::mailbox_element& what) {
      return what.content().match_elements<answer_queries>();
    });
    const auto client = runtime_.system().spawn([]() -> client_actor::behavior_type {
      return {[](submission_accepted) {}, [](const submission_answered&) {}, [](submission_refused) {}};
    });
    runtime_.adopt(caf::actor_cast<caf::strong_actor_ptr>(client));
    const auto read = [&] {
      for (std::uint64_t number = 1; number <= 10 * most_reads; ++number, sleep(std::chrono::milliseconds{5}))
        runtime_.tell(node(hung).peer(), submit{client, number, operation::query, single_entry(entry_kind::command)});
      sleep(timeout);
    };
    runtime_.hold(applier);
    read();
    runtime_.release(applier);
    runtime_.settle();
    expect(*count <= most_reads * 5 / 4 + 1, "L28: " + text(*count) + " reads wait for an applier that hangs");
    *count = 0;
    read();
    expect(*count == 10 * most_reads, "reads are refused though the applier works");
  }

  // The leader works through an import, so its own lag is above the patience.
  void keep_busy_server() {
    const auto busy = leader();
    hang_all_but(busy);
    cost_ = timeout / 2;
    for (int i = 0; i < 100; ++i)
      runtime_.post<start_reply>(node(busy).peer(), start{shared_bytes{"row"}});
    sleep(patience_);
    const auto reply =
        runtime_.post<change_outcome>(node(busy).peer(), change_request{change_request::kind::remove, ids_[busy]});
    sleep(patience_ + timeout);
    expect(reply->value().result.what == change_result::kind::not_done, "L26: the last voter that works is removed");
    sleep(50 * timeout);
    cost_ = {};
    release_all();
  }

  void stop_among_hung() {
    const auto stopping = leader();
    const auto term = state(stopping).term;
    hang_all_but(stopping);
    const auto reply = runtime_.post<std::string>(node(stopping).peer(), hand_over{nobody, handover_reason::stopping});
    sleep(timeout); // The successor may hand back meanwhile, because this peer does not really stop.
    expect(*reply == "" && state(stopping).term > term, "a leader that stops keeps its role among voters that hang");
    release_all();
  }

  void release_all() {
    for (int i = 0; i < servers(); ++i)
      runtime_.release(node(i).service());
    sleep(4 * timeout);
  }

  void remove_last_server() {
    const auto last = static_cast<int>(chance_.below(ids_.size()));
    const auto is_removed = [&] {
      const change_request removal{change_request::kind::remove, ids_[last]};
      const auto reply = runtime_.post<change_outcome>(node((last + 1) % servers()).peer(), removal);
      sleep(patience_ + timeout);
      return reply->value().result.what == change_result::kind::done;
    };
    hang_all_but(last);
    expect(!is_removed(), "L26: the last voter that can serve is removed");
    way_quality far;
    far.least_delay = far.most_delay = timeout / 5; // So the next leader has a quorum before that voter has replied.
    for (const auto id : ids_)
      network_.set_quality(ids_[last], id, far);
    runtime_.post<std::string>(node(last).peer(), hand_over{nobody, handover_reason::stopping});
    expect(!is_removed(), "L26: a new leader removes the last voter that can serve");
    hang(last);
    expect(is_removed() || is_removed() || is_removed(), "L26: a voter that hangs cannot be removed");
  }

  /// The service stays in a handler for a message that is not the peer's.
  void hang(int server) {
    runtime_.hold(node(server).service());
    runtime_.post_raw(node(server).service(), caf::make_message(caf::sys_atom_v, caf::get_atom_v, std::string{"info"}),
                      [](caf::message&) {});
  }

  void hang_all_but(int spared) {
    for (int i = 0; i < servers(); ++i)
      if (i != spared)
        hang(i);
    await_hangs();
  }

  /// A hang counts only once it is older than the patience.
  void await_hangs() { sleep(patience_ + 4 * timeout); }

  std::string transfer(peer_id to) {
    const auto reply = runtime_.post<std::string>(node(leader()).peer(), hand_over{to});
    runtime_.run_until(runtime_.now() + patience_ + timeout, [&] { return reply->has_value(); });
    expect(reply->has_value(), "a transfer has no result");
    sleep(2 * timeout);
    return reply->value();
  }

  std::shared_ptr<std::size_t> count_messages(auto is_meant) {
    auto count = std::make_shared<std::size_t>();
    runtime_.before_message = [=](peer_id, const caf::abstract_actor& to, caf::mailbox_element& what) {
      *count += is_meant(to, what) ? 1 : 0;
    };
    return count;
  }

  peer_state state(int server) { return node(server).state().value(); }

  int leader() {
    for (int i = 0; i < servers(); ++i)
      if (state(i).is_leader)
        return i;
    throw story_failed{"nobody leads"};
  }

  static void expect(bool holds, const std::string& otherwise) {
    if (!holds)
      throw story_failed{otherwise};
  }

  bool takes_batches_;
  duration patience_; ///< The client deadline, too.
  duration cost_{};
  int stalls_ = 0;
  log_listener listener_{[this](std::string_view line) { stalls_ += line.find("apply_stalled") != line.npos ? 1 : 0; }};
};

/// Returns a violation, if there is one.
inline std::optional<std::string> play_slow_services(std::uint64_t seed) try {
  slow_services{seed}.play();
  return std::nullopt;
} catch (const story_failed& failure) {
  return failure.what();
}

} // namespace troupe
