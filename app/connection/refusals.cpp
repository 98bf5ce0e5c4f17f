#include "app/connection/refusals.hpp"

#include "app/health/group_health.hpp"
#include "app/node/node_state.hpp"
#include "app/protocol/reply.hpp"
#include "messages/disk_space.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

const sharding::shard_view* shard_view_of(const node_state& node) {
  return node.shards ? node.shards->view.get() : nullptr;
}

/// Names the disks that stop the writes of a shard. Empty if none does.
std::string full_disks_of(const node_state& node, store_id store) {
  const auto* view = shard_view_of(node);
  if (view == nullptr || store == root_store)
    return {};
  const auto found = view->full_disks.find(awaited_group(*view, store));
  return found != view->full_disks.end() ? disks_in_words(found->second) : "";
}

std::string busy_because(const std::string& cause) {
  return "BUSY " + cause + "; nothing was done, try again later";
}

} // namespace

std::string gateway_busy_error(const node_state& node, store_id store) {
  if (const auto disks = full_disks_of(node, store); !disks.empty())
    return busy_because(disks);
  const auto obstacle = store != root_store ? obstacle_of_shard(shard_view_of(node), store) : "";
  return std::string{gateway_busy_text} + (obstacle.empty() ? "" : "; " + obstacle);
}

std::string_view refusal_text(refusal why, bool is_write) {
  switch (why) {
  case refusal::no_leader: return "CLUSTERDOWN no leader is known; nothing was done, try again in a moment";
  case refusal::busy: return "BUSY too many operations are waiting; nothing was done, try again later";
  case refusal::too_large: return "ERR command is larger than an entry may be; nothing was done";
  case refusal::uncertain:
    return is_write ? "UNCERTAIN the outcome is not known: the write may have been carried out, may yet be, or may be "
                      "lost; read before you write again"
                    : "CLUSTERDOWN the leader was lost before it answered; the read had no effect, try again";
  case refusal::not_ready:
    return "CLUSTERDOWN no quorum confirmed the read in time, or earlier work held it up; it had no effect, try again";
  case refusal::stopped: return "CLUSTERDOWN this node is stopping; nothing was done, try another node";
  }
  return "ERR refused; nothing was done";
}

std::string level_error(const commands::command& row) {
  auto name = row.runs_in_store() ? "this command" : upper_case(row.name);
  std::replace(name.begin(), name.end(), '|', ' ');
  return "ERR " + name
      + " is not served yet: not every node of the cluster runs a release that knows it; nothing was done";
}

std::string error_reply(std::string_view text) {
  std::string whole;
  reply::append_error(whole, text);
  return whole;
}

std::string refusal_text(refusal why, bool is_write, const node_state& node, store_id store) {
  if (node.is_removed && refusal_text(why, is_write).starts_with("CLUSTERDOWN")) // The cluster may be well.
    return std::string{refusal_text(refusal::stopped, is_write)};
  if (store != root_store && node.waits_for.empty()) {
    const auto disks = full_disks_of(node, store);
    if (why == refusal::busy)
      return busy_because(!disks.empty() ? disks + (is_write ? "" : reads_need_the_log)
                                         : why_shard_is_busy(shard_view_of(node), store, is_write));
    if (why != refusal::stopped && refusal_text(why, is_write).starts_with("CLUSTERDOWN"))
      return "CLUSTERDOWN " + why_shard_is_silent(shard_view_of(node), store) + (disks.empty() ? "" : ", and " + disks)
          + "; nothing was done, see troupe status";
  }
  const auto& why_busy = is_write ? node.why_writes_are_busy : node.why_reads_are_busy;
  if (why == refusal::busy && !why_busy.empty())
    return busy_because(why_busy);
  if (why == refusal::no_leader && !node.waits_for.empty())
    return "CLUSTERDOWN the cluster is not founded yet: " + node.waits_for + "; nothing was done";
  if (why == refusal::no_leader && node.sentinel.has_master())
    return "CLUSTERDOWN the leader has not accepted it in time; nothing was done, try again in a moment";
  return std::string{refusal_text(why, is_write)};
}

} // namespace troupe::resp
