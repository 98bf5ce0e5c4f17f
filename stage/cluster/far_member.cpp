#include "stage/cluster/far_member.hpp"

#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <utility>

namespace troupe {

namespace {

class far_member_story {
public:
  far_member_story(stage_world& world, const std::set<peer_id>& healed) : world_{world}, healed_{healed} {}

  void play() {
    world_.note(trace_event::kind::strikes, far_, [] { return std::string{"is cut off, and returns far away"}; });
    set_links(true, {});
    const bool needs_snapshot = outrun();
    const auto one_way = world_.knobs().options_of(leader_).times.heartbeat * 11 / 10;
    set_links(false, {one_way, one_way});
    await_catch_up(2 * one_way);
    if (needs_snapshot)
      world_.marks().hit(sometimes::far_member_catches_up);
    set_links(false, {});
    await_catch_up({}); // Timers may have appended entries meanwhile.
  }

private:
  [[nodiscard]] peer_state state_of(peer_id id) { return world_.state(id).value_or(peer_state{}); }

  void set_links(bool is_cut, const way_quality& quality) {
    for (const auto other : healed_)
      for (const auto& [from, to] : {std::pair{far_, other}, std::pair{other, far_}})
        if (from != to) {
          world_.network().cut(from, to, is_cut);
          world_.network().set_quality(from, to, quality);
        }
  }

  /// Writes until the leader lacks the follower's next entry. Returns false if its snapshots are too rare for that.
  bool outrun() {
    constexpr int most_turns = 1000;
    for (int turn = 0; turn < most_turns; ++turn) {
      if (state_of(leader_).log_start > world_.disk(far_).last_written())
        return true;
      world_.clients().ask_once(leader_);
      world_.runtime().run_for(world_.time_per_entry());
    }
    return false;
  }

  // The smallest limits allow one piece or entry per round trip. A newer snapshot may replace the first.
  void await_catch_up(duration round_trip) {
    const auto goal = state_of(leader_);
    const auto pieces = goal.snapshot_bytes / world_.knobs().peers.limits.snapshot_piece_bytes;
    const auto requests = static_cast<std::int64_t>(2 * pieces + (goal.commit - goal.log_start));
    const auto allowed = 20 * world_.slowest_timeout() + requests * (round_trip + world_.time_per_entry());
    auto& runtime = world_.runtime();
    if (!runtime.run_until(runtime.now() + allowed, [&] { return world_.disk(far_).last() >= goal.commit; }))
      throw story_failed{"L18: node " + text(far_) + " does not catch up over a round trip of " + to_text(round_trip)};
  }

  stage_world& world_;
  const std::set<peer_id>& healed_;
  peer_id leader_ = world_.leader();
  peer_id far_ = *healed_.begin() != leader_ ? *healed_.begin() : *healed_.rbegin();
};

} // namespace

void demand_far_member(stage_world& world, const std::set<peer_id>& healed) {
  far_member_story{world, healed}.play();
}

} // namespace troupe
