#include "stage/shards/healing_story.hpp"

#include "stage/shards/lab_workload.hpp"

#include <algorithm>

namespace troupe {

namespace {

class healing_story {
public:
  static constexpr std::uint64_t zones = 4;
  static constexpr auto repair_after = std::chrono::seconds{4};

  explicit healing_story(stage_world& world) : world_{world} {}

  void play() {
    world_.start_all();
    await([this] { return !map().groups.empty(); }, "L12: the groups are not founded");
    world_.runtime().run_for(repair_after);
    change({shard_change::kind::move, {map().last_group}, {}, 0});
    change({});

    const peer_id first{1 + world_.chance().below(zones - 1)};
    const auto number = map().configuration.number;
    crash({first, first.next()}, 3 * repair_after);
    world_.runtime().run_for(5 * repair_after);
    if (map().configuration.number != number)
      throw story_failed{"I43: a repair has begun while nodes of several zones were silent, or just back"};

    const std::set lost{first, peer_id{first.value() + zones}};
    crash(lost, for_good);
    await([&] { return !holds_shards(lost); }, "L15: the shards of silent nodes get no new copies");
    world_.demand_liveness();
    for (const auto id : lost)
      if (!holds_shards({id}))
        throw story_failed{"L15: a node has returned, and holds no shards"};
  }

private:
  [[nodiscard]] const shard_map& map() const { return world_.shards().map(); }

  [[nodiscard]] bool holds_shards(const std::set<peer_id>& nodes) const {
    return std::ranges::any_of(map().owners, [&](group_id owner) {
      return std::ranges::any_of(map().groups.at(owner).members,
                                 [&](const group_member& each) { return nodes.contains(each.id); });
    });
  }

  /// Also waits until no shard is left to move.
  void await(const std::function<bool()>& is_so, const std::string& otherwise) {
    const auto until = world_.runtime().now() + shards_settle_within;
    while (map().shards_to_move() > 0 || !is_so()) {
      if (world_.runtime().now() >= until)
        throw story_failed{otherwise};
      world_.runtime().run_for(std::chrono::milliseconds{200});
    }
  }

  void change(const shard_change& wanted) {
    const auto number = map().configuration.number;
    world_.runtime().post<shard_result>(world_.node(peer_id{1}).shards()->handle(),
                                        sharding::ask_controller{.change = wanted});
    await([&] { return map().configuration.number > number; }, "L12: a healthy cluster does not change its shards");
  }

  void crash(const std::set<peer_id>& nodes, duration lasts) {
    for (const auto id : nodes) {
      fault f;
      f.what = fault_kind::crash;
      f.node = id;
      f.lasts = lasts;
      world_.strike(f);
    }
  }

  stage_world& world_;
};

} // namespace

run_result play_healing(std::uint64_t seed) {
  dice chance{seed};
  auto knobs = plain_knobs(2 * healing_story::zones);
  add_shard_knobs(chance, knobs);
  add_zone_knobs(knobs, healing_story::zones, healing_story::repair_after);
  knobs.shards->options.shards = 16;
  knobs.shards->options.replicas = 3;
  return play(seed, world_options{.knobs = knobs, .crash_image_every = 20'000}, make_lab_workload,
              [](stage_world& world) { healing_story{world}.play(); });
}

} // namespace troupe
