#include "stage/shards/repair_story.hpp"

#include "actors/shards/recovery/repair_rules.hpp"
#include "messages/features.hpp"
#include "messages/text.hpp"
#include "stage/shards/lab_workload.hpp"

#include <algorithm>
#include <array>

namespace troupe {

namespace {

class repair_story {
public:
  explicit repair_story(stage_world& world) : world_{world}, runtime_{world.runtime()}, chance_{world.chance()} {}

  void play() {
    world_.start_all();
    runtime_.run_for(std::chrono::seconds{4});
    await("the groups are not founded", [&] { return !map().groups.empty() && map().shards_to_move() == 0; });
    choose_victims();
    if (answer_to(ask_for_repair(true)).what == change_result::kind::done)
      throw story_failed{"I44: a group that has its majority is given up"};
    lose_during_move();
    repair();
    crash_until_repaired();
    bring_back_lost_nodes();
    demand_service();
  }

private:
  using pending_result = std::shared_ptr<std::optional<shard_result>>;

  [[nodiscard]] const shard_map& map() { return world_.shards().map(); }
  [[nodiscard]] bool is_lost(peer_id id) const { return std::ranges::count(lost_, id) > 0; }
  [[nodiscard]] duration up_to(std::uint64_t milliseconds) {
    return std::chrono::microseconds{1 + chance_.below(1000 * milliseconds)};
  }

  void await(const std::string& trouble, const std::function<bool()>& has_come) {
    if (!runtime_.run_until(runtime_.now() + shards_settle_within, has_come))
      throw story_failed{"L12: " + trouble};
  }

  [[nodiscard]] peer_id any_living_node() {
    for (;;)
      if (const peer_id id{1 + chance_.below(world_.nodes())}; world_.is_alive(id) && !is_lost(id))
        return id;
  }

  pending_result ask(const shard_change& change) {
    return runtime_.post<shard_result>(world_.node(any_living_node()).shards()->handle(),
                                       sharding::ask_controller{.change = change});
  }
  pending_result ask_for_repair(bool accepts_loss) {
    return ask({.what = shard_change::kind::repair, .groups = {group_}, .accepts_loss = accepts_loss});
  }
  shard_result answer_to(const pending_result& asked) {
    await("a repair gets no answer", [&] { return asked->has_value(); });
    return asked->value();
  }

  // Group 0 must keep its majority.
  void choose_victims() {
    shard_ = static_cast<shard_id>(chance_.below(map().owners.size()));
    group_ = map().owners[shard_];
    auto members = map().groups.at(group_).members;
    const auto first = static_cast<std::ptrdiff_t>(chance_.below(members.size()));
    std::rotate(members.begin(), members.begin() + first, members.end());
    const std::size_t count = world_.nodes() >= 7 && chance_.chance(30) ? 3 : 2;
    for (std::size_t i = 0; i < count; ++i) {
      lost_.push_back(members[i].id);
      lost_disks_[members[i].id] = world_.files(members[i].id).disk();
    }
    lagging_ = count == 2 && chance_.chance(60) ? members.back().id : nobody;
    keep_running_ = chance_.chance(35);
  }

  /// A survivor that is cut off lags. If it leads, its log ends in entries that are never committed.
  void cut_from_lost(peer_id node, bool is_cut) {
    if (node == nobody || is_lost(node))
      return;
    for (const auto id : lost_) {
      world_.network().cut(id, node, is_cut);
      world_.network().cut(node, id, is_cut);
    }
  }

  /// Moves a shard from or to the group, and loses the nodes soon behind one of the steps.
  void lose_during_move() {
    using kind = sharding::operation_kind;
    constexpr std::array steps{kind::add_part, kind::freeze, kind::seal, kind::seal, kind::release, kind::activate};
    cut_from_lost(lagging_, true);
    runtime_.run_for(up_to(1000));
    const auto other = static_cast<shard_id>(chance_.below(map().owners.size()));
    const auto step = steps.at(chance_.below(steps.size()));
    const auto before = world_.shards().ledger().steps(step);
    if (chance_.chance(65))
      ask({shard_change::kind::move, {map().owners[other]}, {}, shard_});
    else
      ask({shard_change::kind::move, {group_}, {}, other});
    static_cast<void>(runtime_.run_until(runtime_.now() + std::chrono::seconds{2},
                                         [&] { return world_.shards().ledger().steps(step) > before; }));
    runtime_.run_for(up_to(2));
    for (const auto id : world_.ids()) {
      cut_from_lost(id, keep_running_);
      if (is_lost(id) && !keep_running_)
        chance_.chance(50) ? world_.crash(id) : world_.kill(id);
    }
  }

  /// Two operators ask at once, until one of them succeeds.
  void repair() {
    runtime_.run_for(std::chrono::seconds{5});
    if (answer_to(ask_for_repair(true)).what == change_result::kind::done)
      throw story_failed{"I44: a group is given up while its members may be restarting"};
    runtime_.run_for(sharding::least_silence - std::chrono::seconds{2});
    if (answer_to(ask_for_repair(false)).what == change_result::kind::done || map().is_given_up(group_))
      throw story_failed{"I44: a group is given up without the operator's consent"};
    for (int tries = 1; !map().is_given_up(group_); ++tries) {
      const auto rival = ask_for_repair(true);
      const auto result = answer_to(ask_for_repair(true));
      static_cast<void>(answer_to(rival));
      if (tries == 20)
        throw story_failed{"L12: the repair is refused: " + result.why};
      runtime_.run_for(up_to(500));
    }
  }

  [[nodiscard]] bool is_repaired() { return map().shards_to_move() == 0 && !map().is_in_use(group_); }

  void crash_until_repaired() {
    for (auto left = chance_.below(6); left > 0 && !is_repaired(); --left) {
      runtime_.run_for(up_to(2000));
      fault f;
      f.what = chance_.chance(70) ? fault_kind::crash : fault_kind::kill;
      f.node = any_living_node();
      f.lasts = up_to(1000);
      world_.strike(f);
      runtime_.run_for(f.lasts);
    }
  }

  // They return once all other nodes refuse them. That is often before the shards have moved.
  void bring_back_lost_nodes() {
    const auto refuses_them = [&](peer_id id) {
      const auto& members = world_.identities().members_at(id);
      return is_lost(id)
          || std::ranges::none_of(lost_, [&](peer_id each) { return members.has(each, lost_disks_.at(each)); });
    };
    const auto all = world_.ids();
    if (!runtime_.run_until(runtime_.now() + shards_settle_within,
                            [&] { return std::ranges::all_of(all, refuses_them); }))
      throw story_failed{"I44: the lost nodes could still serve group " + text(group_) + " to the others"};
    runtime_.run_for(up_to(3000));
    for (const auto id : world_.ids())
      cut_from_lost(id, false);
    for (const auto id : lost_)
      world_.start(id);
    await("the shards have not left the given-up groups", [&] { return is_repaired(); });
  }

  void demand_service() {
    runtime_.run_for(std::chrono::seconds{2});
    for (shard_id shard = 0; shard < map().owners.size(); ++shard)
      for (int tries = 1;; ++tries) {
        const auto id = world_.clients().ask_once(any_living_node(), to_request({lab_operation::put, shard, "0"}));
        await("a write has no end", [&] { return world_.ledger().has_ended(id.value()); });
        if (world_.ledger().end_of(id.value()) == operation_ledger::fate::answered)
          break;
        if (tries == 3)
          throw story_failed{"L12: shard " + text(shard) + " does not serve behind its repair"};
      }
  }

  stage_world& world_;
  stage_runtime& runtime_;
  dice& chance_;
  shard_id shard_ = 0;
  group_id group_;
  std::vector<peer_id> lost_;
  std::map<peer_id, uuid> lost_disks_; ///< The operator adds a removed node again, with a new one.
  peer_id lagging_;
  bool keep_running_ = false; ///< The lost nodes are only cut off from all others, and serve their own clients.
};

} // namespace

run_result play_repair(std::uint64_t seed) {
  auto knobs = plain_knobs(seed % 2 == 0 ? 5 : 7);
  knobs.shards = sharding::setup{{.shards = 14}, nullptr};
  knobs.wanted_level = feature::unsafe_recovery;
  knobs.wall_clocks = true;
  return play(seed, {.knobs = knobs, .crash_image_every = 20'000}, make_lab_workload,
              [](stage_world& world) { repair_story{world}.play(); });
}

} // namespace troupe
