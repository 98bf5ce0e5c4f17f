// Disks are copied while nodes crash and leaders change: what `troupe recover` promises of the best copy is there.
#include "app/cli/recover/judgement.hpp"
#include "stage/cluster/register_workload.hpp"
#include "stage/cluster/world.hpp"
#include "tests/support/seeds.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// The last entry that some node knew to be committed.
struct committed {
  log_index index;
  term_number term;
};

struct taken_copy {
  peer_id node;
  durable_model disk;
  instant at;
  committed before;
};

/// A cluster with faults that no disk suffers from, and copies of its disks.
class copied_cluster {
public:
  copied_cluster(std::uint64_t seed, std::uint64_t nodes) : chance_{seed}, world_{seed, options(nodes), clients()} {
    const auto kinds = std::get<std::set<fault_kind>>(parse_fault_kinds("network,crash,kill,pause,stall"));
    world_.start_all();
    world_.faults().follow(draw_plan(chance_, nodes, 20s, 3, kinds));
    while (world_.runtime().now() - world_.runtime().started_at() < 20s) {
      world_.runtime().run_for(std::chrono::milliseconds{chance_.below(200)});
      look();
      const peer_id node{1 + chance_.below(nodes)};
      copies_.push_back({node, world_.disk(node), world_.runtime().now(), committed_});
      copies_.back().disk.on_durable = copies_.back().disk.on_written = nullptr;
      copies_.back().disk.on_recovered = nullptr;
    }
  }

  /// One copy each of some members, drawn.
  [[nodiscard]] std::vector<const taken_copy*> draw(std::size_t members) {
    std::map<peer_id, const taken_copy*> drawn;
    while (drawn.size() < members) {
      const auto& one = copies_[chance_.below(copies_.size())];
      drawn.emplace(one.node, &one);
    }
    std::vector<const taken_copy*> all;
    std::ranges::transform(drawn, std::back_inserter(all), [](const auto& each) { return each.second; });
    return all;
  }

  [[nodiscard]] judgement judged(const std::vector<const taken_copy*>& copies) {
    std::vector<disk_copy> facts;
    for (const auto* each : copies) {
      disk_copy copy;
      copy.owner = {uuid_of_name("c"), uuid_of_name(std::to_string(each->node.value())), each->node};
      for (std::uint64_t id = 1; id <= world_.nodes(); ++id)
        copy.members.emplace_back(id);
      copy.is_sound = true;
      const auto last = each->disk.last();
      const auto* entry = each->disk.durable_at(last);
      copy.last = log_position{entry == nullptr ? term_number{} : entry->term, last};
      // No later than it was copied.
      copy.last_time = std::chrono::duration_cast<std::chrono::microseconds>(each->at.time_since_epoch()).count()
          - static_cast<std::int64_t>(chance_.below(3'000'000));
      facts.push_back(std::move(copy));
    }
    return judge(facts);
  }

private:
  static world_options options(std::uint64_t nodes) {
    world_options all;
    all.knobs = plain_knobs(nodes);
    all.knobs.operations_per_second = 100;
    return all;
  }
  static std::unique_ptr<workload> clients() { return make_register_workload(5, 30, 16); }

  void look() {
    for (std::uint64_t id = 1; id <= world_.nodes(); ++id) {
      const auto state = world_.is_alive(peer_id{id}) ? world_.state(peer_id{id}) : std::nullopt;
      if (!state || state->commit <= committed_.index)
        continue;
      const auto* entry = world_.disk(peer_id{id}).written_at(state->commit);
      if (entry != nullptr) // Its power may have gone while it answered.
        committed_ = {state->commit, entry->term};
    }
  }

  dice chance_;
  stage_world world_;
  committed committed_;
  std::vector<taken_copy> copies_;
};

bool has(const taken_copy& copy, const committed& what) {
  const auto* entry = copy.disk.durable_at(what.index);
  return what.index == log_index{} || (entry != nullptr && entry->term == what.term);
}

} // namespace

TEST_CASE("The best of enough copies, taken at any times, has all that was committed before the first was taken") {
  std::size_t complete = 0;
  std::size_t lacking = 0;
  over_seeds(12, [&](std::uint64_t seed) {
    const auto nodes = 3 + seed % 3;
    copied_cluster cluster{seed, nodes};
    for (int i = 0; i < 500; ++i) {
      const auto copies = cluster.draw(nodes - nodes / 2);
      const auto result = cluster.judged(copies);
      REQUIRE_FALSE(result.vouching.empty());
      const auto* first = copies[result.vouching.front()];
      for (const auto at : result.vouching)
        first = copies[at]->at < first->at ? copies[at] : first;
      CHECK((result.best ? has(*copies[*result.best], first->before) : first->before.index == log_index{}));
      ++complete;
      // With one less it would be no wonder.
      const auto fewer = cluster.draw(nodes - nodes / 2 - 1);
      const auto best = cluster.judged(fewer).best;
      lacking += best && !has(*fewer[*best], fewer[*best]->before) ? 1 : 0;
    }
  });
  MESSAGE(complete << " sets of copies, and " << lacking << " sets of one less that lack something");
  CHECK(complete > 0);
}
