#include "actors/shards/map/capacity_search.hpp"

#include "actors/shards/map/plan_draft.hpp"
#include "messages/membership.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <deque>
#include <numeric>

namespace troupe::sharding {

namespace {

/// Has a bit for each node of the facts, in their order.
using node_bits = std::uint32_t;
static_assert(most_members <= std::numeric_limits<node_bits>::digits);

constexpr node_bits bit_of(int node) {
  return node_bits{1} << node;
}

constexpr node_bits without_lowest(node_bits nodes) {
  return nodes & (nodes - 1);
}

/// Finds an order of moves. Each replaces one member of a shard, or all that it has lost.
///
/// `next_move` is a greedy rule, which looks at nothing but the placement. Where following it fails, a breadth-first
/// search finds the nearest placement from which it succeeds. So each move shortens the way that a later search finds.
class capacity_search {
public:
  struct move {
    std::size_t shard = 0; ///< An index into `shards_`.
    node_bits to = 0;      ///< All its members afterwards.
  };

  capacity_search(const shard_map& map, const cluster_facts& facts, const std::set<group_member>& leaving,
                  std::uint64_t steps)
      : steps_{steps} {
    for (const auto& [id, node] : facts.nodes)
      if (disks_.size() < most_members && !leaving.contains(node.disk))
        disks_.push_back(node.disk);
    for (std::size_t node = 0; node < disks_.size(); ++node) {
      constexpr std::uint64_t unlimited = std::uint64_t{1} << 58; // Sums of it do not overflow.
      start_.budget.at(node) = std::min(facts.nodes.at(disks_[node].id).budget, unlimited);
      connected_ |= facts.is_connected(disks_[node]) ? bits_of({disks_[node]}) : 0;
      for (const auto& other : disks_)
        zones_.at(node) |= share_zone(facts.zones, disks_[node].id, other.id) ? bits_of({other}) : 0;
    }
    add_shards(map, facts, leaving);
  }

  [[nodiscard]] capacity_plan plan(const shard_map& map, const cluster_facts& facts) {
    auto best = follow_rule({});
    auto verdict = best.waiting == 0 ? capacity_verdict::fits : capacity_verdict::nothing_fits;
    if (best.waiting > 0 && may_fit())
      verdict = search(best);
    plan_draft draft{map, facts};
    const auto kept = draft.empty_groups();
    for (const auto& each : first_moves(best)) {
      const auto shard = shards_[each.shard].id;
      draft.assign(shard, draft.index_of(successor(draft.holders(shard), each.to)));
    }
    return {draft.finish(kept, map.replicas), verdict};
  }

private:
  struct shard_facts {
    shard_id id = 0;
    std::uint64_t bytes = 0;
    int copies = 0;
    int zone_limit = 0;
    bool may_move = false; ///< Once it has its copies.
  };

  struct placement {
    std::vector<node_bits> members; ///< Without the leaving ones.
    std::array<std::uint64_t, most_members> budget = {};
    std::uint64_t hash = 0; ///< Of `members`.
  };

  struct way {
    std::vector<move> moves; ///< The last one restores a copy.
    std::size_t waiting = 0; ///< The shards that then still lack one.
  };

  // -- the cluster ---------------------------------------------------------------------------------------------------

  void add_shards(const shard_map& map, const cluster_facts& facts, const std::set<group_member>& leaving) {
    const plan_draft draft{map, facts};
    const auto least_limit = zone_limit(facts, map.replicas);
    const auto bytes_of = [&](shard_id shard) { return shard < facts.bytes.size() ? facts.bytes[shard] : 0; };
    std::vector<shard_id> ids(map.owners.size());
    std::iota(ids.begin(), ids.end(), shard_id{});
    std::ranges::stable_sort(ids, std::greater{}, bytes_of);
    for (const auto id : ids) {
      const auto& holders = draft.holders(id);
      const auto staying = bits_of(holders);
      const auto silent = std::popcount(staying & ~connected_);
      const auto copies = static_cast<int>(holders.size());
      const bool waits = std::ranges::any_of(holders, [&](const auto& each) { return leaving.contains(each); });
      if (!waits && std::popcount(staying) < copies) // A removed member may be invited again.
        continue;
      // No node can join a group that would lack a connected majority.
      const auto limit = 2 * silent < copies ? std::max(least_limit, most_in_one_zone(facts.zones, holders)) : 0;
      shards_.push_back({id, bytes_of(id), copies, static_cast<int>(limit),
                         silent == 0 && bytes_of(id) > 0 && !map.notes.pinned.contains(id)});
      start_.members.push_back(staying);
    }
  }

  [[nodiscard]] node_bits bits_of(const member_list& members) const {
    node_bits nodes = 0;
    for (const auto& each : members)
      if (const auto found = std::ranges::find(disks_, each); found != disks_.end())
        nodes |= bit_of(static_cast<int>(found - disks_.begin()));
    return nodes;
  }

  /// The new members come last, so that they do not get the leader's work, too.
  [[nodiscard]] member_list successor(member_list members, node_bits to) const {
    std::erase_if(members, [&](const group_member& each) { return (bits_of({each}) & to) == 0; });
    for (auto added = to & ~bits_of(members); added != 0; added = without_lowest(added))
      members.push_back(disks_[std::countr_zero(added)]);
    return members;
  }

  // -- single moves --------------------------------------------------------------------------------------------------

  [[nodiscard]] bool waits(std::size_t shard, node_bits members) const {
    return std::popcount(members) < shards_[shard].copies;
  }

  /// Returns the nodes that may become a further member, whatever their budget.
  [[nodiscard]] node_bits candidates(std::size_t shard, node_bits members) const {
    const auto limit = shards_[shard].zone_limit;
    auto nodes = limit > 0 ? connected_ & ~members : 0;
    for (auto left = members; left != 0; left = without_lowest(left))
      if (const auto zone = zones_[std::countr_zero(left)]; limit == 1 || std::popcount(zone & members) >= limit)
        nodes &= ~zone;
    return nodes;
  }

  [[nodiscard]] node_bits with_room(const placement& at, std::size_t shard, node_bits nodes) const {
    const auto need = memory_for_move(shards_[shard].bytes);
    for (auto left = nodes; left != 0; left = without_lowest(left))
      if (const auto node = std::countr_zero(left); at.budget[node] <= need)
        nodes &= ~bit_of(node);
    return nodes;
  }

  void apply(placement& at, const move& next) const {
    const auto from = std::exchange(at.members[next.shard], next.to);
    for (auto left = from ^ next.to; left != 0; left = without_lowest(left)) {
      const auto node = std::countr_zero(left);
      const auto bytes = shards_[next.shard].bytes;
      at.budget[node] = (from & bit_of(node)) != 0 ? at.budget[node] + bytes : at.budget[node] - bytes;
      auto mixed = (next.shard * most_members + node + 1) * 0x9e3779b97f4a7c15;
      mixed = (mixed ^ (mixed >> 32)) * 0xd6e8feb86659fd93;
      at.hash ^= mixed ^ (mixed >> 32);
    }
  }

  [[nodiscard]] placement after(const std::vector<move>& moves) {
    spend_pass();
    auto at = start_;
    for (const auto& each : moves)
      apply(at, each);
    return at;
  }

  /// Adds the moves that fill the free places beside `members`, with nodes among `nodes`.
  void add_moves(const placement& at, std::size_t shard, node_bits members, node_bits nodes, std::vector<move>& moves) {
    if (!waits(shard, members))
      return moves.push_back({shard, members});
    for (auto left = with_room(at, shard, candidates(shard, members) & nodes); left != 0 && spend(1);
         left = without_lowest(left))
      add_moves(at, shard, members | bit_of(std::countr_zero(left)), without_lowest(left), moves);
  }

  [[nodiscard]] std::vector<move> all_moves(const placement& at) {
    std::vector<move> moves;
    for (std::size_t shard = 0; shard < shards_.size(); ++shard)
      if (const auto members = at.members[shard]; waits(shard, members))
        add_moves(at, shard, members, ~members, moves);
      else if (shards_[shard].may_move)
        for (auto left = members; left != 0; left = without_lowest(left))
          add_moves(at, shard, members & ~bit_of(std::countr_zero(left)), ~members, moves);
    return moves;
  }

  // -- the greedy rule -----------------------------------------------------------------------------------------------

  /// Restores the largest shard that fits. Otherwise it frees budget at the node that lacks the least for some shard.
  [[nodiscard]] std::optional<move> next_move(const placement& at) {
    std::array<std::uint64_t, most_members> lacks = {};
    for (std::size_t shard = 0; shard < shards_.size(); ++shard) {
      auto members = at.members[shard];
      if (!waits(shard, members))
        continue;
      while (const auto fitting = with_room(at, shard, candidates(shard, members))) {
        members |=
            bit_of(std::countr_zero(fitting)); // One node takes all it can, since each further one needs a group.
        if (!waits(shard, members))
          return move{shard, members};
      }
      const auto need = memory_for_move(shards_[shard].bytes) + 1;
      for (auto left = candidates(shard, members); left != 0; left = without_lowest(left))
        lacks[std::countr_zero(left)] = need - at.budget[std::countr_zero(left)]; // The smallest shard comes last.
    }
    std::set<std::pair<std::uint64_t, int>> nodes;
    for (int node = 0; node < std::ssize(disks_); ++node)
      if (lacks[node] > 0)
        nodes.emplace(lacks[node], node);
    node_bits tried = 0;
    for (const auto& [lack, node] : nodes) {
      tried |= bit_of(node);
      if (const auto found = free_capacity(at, bit_of(node), tried, lack))
        return found;
    }
    return std::nullopt;
  }

  /// Returns a move from one of `sources` to a node that is not `reached`: of the smallest shard that frees `lack`, or
  /// else of the largest. If no target has budget, it frees budget at the targets in turn.
  [[nodiscard]] std::optional<move> free_capacity(const placement& at, node_bits sources, node_bits reached,
                                                  std::uint64_t lack) {
    if (sources == 0 || !spend_pass())
      return std::nullopt;
    std::optional<move> found;
    node_bits targets = 0;
    for (std::size_t shard = 0; shard < shards_.size() && (!found || shards_[shard].bytes >= lack); ++shard) {
      const auto members = at.members[shard];
      if ((members & sources) == 0 || !shards_[shard].may_move || waits(shard, members))
        continue;
      for (auto left = members & sources; left != 0; left = without_lowest(left)) {
        const auto others = members & ~bit_of(std::countr_zero(left));
        const auto nodes = candidates(shard, others) & ~reached;
        targets |= nodes;
        if (const auto fitting = with_room(at, shard, nodes))
          found = move{shard, others | bit_of(std::countr_zero(fitting))};
      }
    }
    return found ? found : free_capacity(at, targets, reached | targets, lack);
  }

  /// Follows the rule after `moves`, until it ends or comes to a placement in `followed_`.
  [[nodiscard]] way follow_rule(std::vector<move> moves) {
    auto at = after(moves);
    std::size_t waiting = 0;
    for (std::size_t shard = 0; shard < shards_.size(); ++shard)
      waiting += waits(shard, at.members[shard]) ? 1 : 0;
    auto useful = moves.size();
    while (waiting > 0 && followed_.insert(at.hash).second && spend_pass()) {
      const auto next = next_move(at);
      if (!next)
        break;
      moves.push_back(*next);
      if (waits(next->shard, at.members[next->shard])) {
        --waiting;
        useful = moves.size();
      }
      apply(at, *next);
    }
    moves.resize(useful);
    return {std::move(moves), waiting};
  }

  // -- the search ----------------------------------------------------------------------------------------------------

  /// Returns false if the missing copies exceed all budget that chains of moves can reach, or if one has no candidate.
  [[nodiscard]] bool may_fit() const {
    node_bits reached = 0;
    std::uint64_t need = 0;
    for (std::size_t shard = 0; shard < shards_.size(); ++shard)
      for (auto members = start_.members[shard]; waits(shard, members); need += shards_[shard].bytes) {
        const auto nodes = candidates(shard, members);
        if (nodes == 0)
          return false;
        reached |= nodes;
        members |= bit_of(std::countr_zero(nodes));
      }
    for (node_bits before = 0; std::exchange(before, reached) != reached;)
      for (std::size_t shard = 0; shard < shards_.size(); ++shard)
        for (auto left = start_.members[shard] & before; left != 0 && shards_[shard].may_move;
             left = without_lowest(left))
          reached |= candidates(shard, start_.members[shard] & ~bit_of(std::countr_zero(left)));
    std::uint64_t budget = 0;
    for (; reached != 0; reached = without_lowest(reached))
      budget += start_.budget[std::countr_zero(reached)];
    return need < budget;
  }

  /// Replaces `best` if it finds a way for all shards.
  [[nodiscard]] capacity_verdict search(way& best) {
    std::set<std::uint64_t> seen{start_.hash};
    for (std::deque<std::vector<move>> queue(1); !queue.empty() && steps_ > 0; queue.pop_front()) {
      const auto at = after(queue.front());
      for (const auto& next : all_moves(at)) {
        auto then = at;
        apply(then, next);
        if (!spend_pass())
          break;
        if (!seen.insert(then.hash).second)
          continue;
        queue.emplace_back(queue.front()).push_back(next);
        if (auto found = follow_rule(queue.back()); found.waiting == 0) {
          best = std::move(found);
          return capacity_verdict::fits;
        }
      }
    }
    return steps_ > 0 ? capacity_verdict::nothing_fits : capacity_verdict::unknown;
  }

  /// Returns the moves of `whole` that need no other one. Those after a skipped move count only if they shorten the
  /// way.
  [[nodiscard]] std::vector<move> first_moves(const way& whole) {
    auto at = start_; // A shard that leaves frees no budget, since it may move last.
    std::vector<move> moves;
    std::set<std::size_t> moved;
    std::size_t in_order = 0;
    for (const auto& each : whole.moves) {
      const auto added = each.to & ~start_.members[each.shard];
      if (!moved.insert(each.shard).second || with_room(at, each.shard, added) != added)
        continue;
      for (auto left = added; left != 0; left = without_lowest(left))
        at.budget[std::countr_zero(left)] -= memory_for_move(shards_[each.shard].bytes);
      in_order += &each == &whole.moves[in_order] ? 1 : 0;
      moves.push_back(each);
    }
    if (in_order == moves.size())
      return moves;
    followed_.clear();
    steps_ = all_steps_;
    const auto rest = follow_rule(moves);
    if (std::pair{rest.waiting, rest.moves.size() - moves.size()} >= std::pair{whole.waiting, whole.moves.size()})
      moves.resize(in_order);
    return moves;
  }

  /// Returns whether steps are left.
  bool spend(std::uint64_t steps) { return (steps_ -= std::min(steps_, steps)) > 0; }
  /// A pass over few shards costs more than their number.
  bool spend_pass() { return spend(shards_.size() + 16); }

  std::uint64_t steps_; ///< Those that are left.
  std::uint64_t all_steps_ = steps_;
  member_list disks_;
  node_bits connected_ = 0;
  std::array<node_bits, most_members> zones_ = {}; ///< By node: those of its zone.
  std::vector<shard_facts> shards_;                ///< The largest is first.
  placement start_;
  std::set<std::uint64_t> followed_; ///< The placements from which the rule has failed, or is being followed.
};

} // namespace

capacity_plan plan_capacity(const shard_map& map, const cluster_facts& facts, const std::set<group_member>& leaving,
                            std::uint64_t steps) {
  return capacity_search{map, facts, leaving, steps}.plan(map, facts);
}

shard_plan plan_without_blocked_moves(const shard_map& map, const cluster_facts& facts) {
  plan_draft draft{map, facts};
  const auto kept = draft.empty_groups();
  // The target would refuse the later shards, too, and each only after a pause.
  for (const auto cancelled : facts.cancelled)
    if (const auto target = draft.group_of(cancelled); !draft.fits(cancelled, target))
      for (const auto shard : draft.shards_of(target))
        if (map.owners[shard] != no_group && !map.is_given_up(map.owners[shard]) && !draft.fits(shard, target))
          draft.assign(shard, draft.index_of(draft.holders(shard)));
  return draft.finish(kept, map.replicas);
}

} // namespace troupe::sharding
