#include "stage/cluster/slow_disks.hpp"

#include "actors/answering.hpp"
#include "actors/peer/policies/handover_wait.hpp"
#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe {

namespace {

class slow_disks_phase {
public:
  slow_disks_phase(stage_world& world, std::vector<peer_id> nodes, dice chance)
      : world_{world}, nodes_{std::move(nodes)}, chance_{chance} {}

  void play() {
    world_.note(trace_event::kind::strikes, nobody,
                [&] { return "each sync of each write takes " + to_text(sync_) + " more"; });
    set_disks(sync_);
    ask_for(longest_write); // A leader may rightly step down while only its own disk is slow yet.
    settle();
    ask_for(4 * longest_write);
    demand_same_leader("under load");
    compact_while_idle();
    for (int round = 0; round < 3 && nodes_.size() > 1; ++round)
      transfer();
    if (nodes_.size() > world_.nodes() / 2 + 1)
      strike(fault_kind::kill, "while a follower restarts");
    const bool joins = nodes_.size() == world_.nodes() && nodes_.size() > 2 && !world_.is_sharded();
    if (joins)
      strike(fault_kind::replace, "while a follower is replaced");
    set_disks({});
    runtime_.run_for(longest_write * sync_);
    if (joins)
      world_.members().demand_all();
  }

private:
  /// In syncs: a vote, the five of a new segment, and one to spare.
  static constexpr int longest_write = 7;

  void set_disks(duration sync) {
    for (const auto id : world_.ids()) {
      world_.node(id).valve().fixed = sync;
      world_.node(id).valve().times_each_sync = sync > duration::zero();
    }
  }

  [[nodiscard]] peer_state state_of(peer_id id) { return world_.state(id).value_or(peer_state{}); }

  [[nodiscard]] peer_id any_follower() {
    auto others = nodes_;
    std::erase(others, leader_);
    return others[chance_.below(others.size())];
  }

  /// Asks the leader three times per sync, so that a write is nearly always under way.
  void ask_for(int syncs) {
    for (int turn = 0; turn < 3 * syncs; ++turn)
      ask_once();
  }

  void ask_once() {
    static_cast<void>(world_.clients().ask_one(world_.leader()));
    runtime_.run_for(sync_ / 3);
  }

  /// Waits until all nodes follow one leader, and have its whole log.
  void settle() {
    for (int syncs = 0; syncs < 100; ++syncs) {
      runtime_.run_for(sync_);
      leader_ = world_.leader();
      const auto leading = leader_ != nobody ? state_of(leader_) : peer_state{};
      term_ = leading.term;
      const auto follows = [&](peer_id id) {
        const auto one = state_of(id);
        return one.leader == leader_ && one.term == term_ && one.durable == leading.last;
      };
      if (leading.is_leader && std::ranges::all_of(nodes_, follows))
        return;
    }
    fail("L30: the nodes do not settle on a leader");
  }

  void compact_while_idle() {
    runtime_.run_for(2 * longest_write * sync_ + 15 * timeout_);
    runtime_.tell(world_.node(leader_).peer(), order_snapshot{address_of(caf::actor{})});
    runtime_.run_for(longest_write * sync_);
    demand_same_leader("at an idle compaction");
  }

  void strike(fault_kind what, const std::string& when) {
    fault one;
    one.what = what;
    one.node = any_follower();
    one.lasts = what == fault_kind::kill ? sync_ : duration::zero();
    world_.strike(one);
    ask_for(4 * longest_write);
    demand_same_leader(when);
  }

  // A transfer that waits behind a write of several syncs may outlast its bound.
  void transfer() {
    ask_for(2);
    const auto had_long_write = [this, began = runtime_.now()](peer_id id) {
      return world_.node(id).valve().long_write_ends > began;
    };
    if (!hands_over_as_at_sigterm() && !is_at_limit_ && std::ranges::none_of(nodes_, had_long_write))
      fail("L31: leader " + text(leader_) + " has no successor when its wait ends");
    runtime_.run_for(30 * timeout_ + 3 * world_.slowest_timeout());
    settle();
  }

  [[nodiscard]] bool hands_over_as_at_sigterm() {
    const auto times = world_.knobs().options_of(leader_).times;
    const auto heir = chance_.chance(50) ? any_follower() : nobody;
    const auto why_not =
        runtime_.post<std::string>(world_.node(leader_).peer(), hand_over{heir, handover_reason::stopping});
    runtime_.settle();
    for (int turn = 0; turn < 3 * longest_write && !*why_not; ++turn)
      ask_once();
    const auto usual_end = runtime_.now() + times.election_timeout_max;
    handover_wait wait{times.election_timeout_min};
    for (int turn = 0; runtime_.now() < usual_end + wait.extra(); ++turn) {
      const auto state = state_of(leader_);
      if (state.leader != leader_ && state.leader != nobody)
        return true;
      wait.note(state, runtime_.now());
      if (turn % 8 == 0)
        static_cast<void>(world_.clients().ask_one(leader_));
      runtime_.run_for(sync_ / 24);
    }
    return false;
  }

  void demand_same_leader(const std::string& when) {
    if (const auto state = state_of(leader_); !state.is_leader || state.term != term_)
      fail("L30: leader " + text(leader_) + " has stepped down " + when);
  }

  [[noreturn]] void fail(const std::string& what) const {
    throw story_failed{what + " (each sync takes " + to_text(sync_) + ")"};
  }

  stage_world& world_;
  std::vector<peer_id> nodes_;
  dice chance_;
  stage_runtime& runtime_ = world_.runtime();
  duration timeout_ = world_.knobs().peers.times.election_timeout_min;
  bool is_at_limit_ = chance_.chance(40); ///< Syncs take 2 s instead of 1.2 s, by the default timeout.
  duration sync_ = is_at_limit_ ? 4 * timeout_ : timeout_ * 12 / 5;
  peer_id leader_;
  term_number term_;
};

} // namespace

void play_slow_disks(stage_world& world, std::vector<peer_id> nodes, dice chance) {
  slow_disks_phase{world, std::move(nodes), chance}.play();
}

} // namespace troupe
