#include "app/server/shard_watch.hpp"

#include "app/health/group_health.hpp"
#include "app/store/memory_entry.hpp"
#include "messages/features.hpp"
#include "messages/numbers.hpp"

#include <algorithm>
#include <map>

namespace troupe::resp {

namespace {

bool has_full_member(const sharding::shard_view& view, group_id id) {
  const auto group = view.map->groups.find(id);
  return group != view.map->groups.end()
      && std::ranges::any_of(group->second.members, [&](const auto& each) { return view.full.contains(each.id); });
}

} // namespace

void shard_watch::receive(const sharding::shard_news& news) {
  auto& view = node_.shards->view;
  if (news.view) {
    view = news.view;
    update_slots();
  }
  if (!view || (!news.view && news.unsure.empty()))
    return;
  std::map<group_id, bool> led; // The groups that this node leads, and whether each needs a mark.
  for (const auto& [group, known] : view->leaders)
    if (known.leader.value() == node_.home.node)
      led[group] = !has_feature(node_.level, feature::memory_budget) && has_full_member(*view, group);
  for (store_id shard = 0; shard < shard_count; ++shard) {
    const auto group = led.find(view->groups[shard]);
    const bool leads = group != led.end();
    if (leads != upkeep_.leads(shard))
      upkeep_.set_leading(shard, leads);
    if (!leads)
      continue;
    if (news.unsure.contains(shard))
      upkeep_.doubt(shard);
    upkeep_.set_full(shard, group->second);
  }
}

void shard_watch::update_slots() {
  const peer_id self{node_.home.node};
  auto nodes = node_.sentinel.cluster_nodes(node_.members);
  if (!node_.shards) {
    node_.slots.note_down(root_.leader == nobody ? shard_count : 0, node_.now);
    return node_.slots.update(self, root_.leader, root_.term, std::move(nodes));
  }
  node_.slots.note_down(node_.shards->view ? down_shards(*node_.shards->view) : shard_count, node_.now);
  sharding::shard_view none;
  none.groups.resize(shard_count);
  node_.slots.update(self, node_.shards->view ? *node_.shards->view : none, std::move(nodes));
}

bool shard_watch::pass_on(store_id store, const commands::waiters_changed& change) {
  if (store == root_store)
    return false;
  for (const auto& each : change.waiters) {
    sharding::shard_notice notice{store, peer_id{each.home.node}, {}};
    put_numbers(notice.bytes, each.home.node, each.home.start, each.client, each.number);
    out_.add(std::move(notice));
  }
  return true;
}

std::optional<commands::waiter_id> shard_watch::waiter_in(std::string_view notice) {
  number_reader in{notice};
  commands::waiter_id waiter;
  in.take(waiter.home.node, waiter.home.start, waiter.client, waiter.number);
  return in.complete() && waiter.home.node != 0 ? std::optional{waiter} : std::nullopt;
}

} // namespace troupe::resp
