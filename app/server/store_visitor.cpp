#include "app/server/store_visitor.hpp"

#include "actors/shards/group/host.hpp"
#include "app/health/memory_holders.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

/// Adds the keys and skipped scripts of a moving shard's copy. Its other figures would double those of the shard
/// itself.
class copy_key_counter final : public machine_visitor {
public:
  explicit copy_key_counter(commands::store_statistics& to) : to_{to} {}

  void visit(state_machine& machine) override {
    commands::store_statistics own;
    if (auto* store = dynamic_cast<kv::store*>(&machine))
      store->add_statistics(own);
    else if (auto* composite = dynamic_cast<composite_machine*>(&machine))
      composite->visit_parts(*this);
    to_.skipped_scripts += own.skipped_scripts;
    for (std::size_t database = 0; database < own.keys.size(); ++database) {
      to_.keys.at(database) += own.keys.at(database);
      to_.expiring.at(database) += own.expiring.at(database);
      to_.deadline_sums.at(database) += own.deadline_sums.at(database);
    }
  }

private:
  commands::store_statistics& to_;
};

} // namespace

void store_visitor::visit(state_machine& machine) {
  found.dropped_parts = dropped_parts;
  if (auto* keeper = sheds_backups ? dynamic_cast<view_keeper*>(&machine) : nullptr)
    keeper->drop_views();
  if (auto* store = dynamic_cast<kv::store*>(&machine)) {
    store->set_options(options_, notify_keys_);
    store->add_statistics(found);
    if (sheds_caches)
      store->trim_scripts(least_cache_bytes);
  } else if (auto* group = dynamic_cast<sharding::host*>(&machine)) {
    visit_group(*group);
  } else if (auto* composite = dynamic_cast<composite_machine*>(&machine)) {
    composite->visit_parts(*this);
  }
}

void store_visitor::visit_group(sharding::host& group) {
  const auto& account = group.account();
  found.accounts.push_back(account);
  group.limit_replies(kept_reply_share(memory_limit));
  found.kept_reply_bytes += group.reply_bytes();
  found.shard_bytes.resize(group.shards().size());
  replica_size size{account.group, account.growth, applied_index};
  copy_key_counter copies{found};
  for (shard_id id = 0; id < group.shards().size(); ++id) {
    const auto& shard = group.shards()[id];
    if (const auto bytes = shard.arrived_bytes(); bytes >= std::uint64_t{1} << 20)
      found.arrived_bytes[id] = std::max(found.arrived_bytes[id], bytes);
    if (shard.is_owned()) {
      const auto before = found.live_bytes;
      visit(*shard.machine());
      const auto bytes = found.live_bytes - before;
      size.bytes += static_cast<std::int64_t>(bytes);
      // At the end of a move, two of the node's groups may own the shard. It counts once.
      found.live_bytes -= std::min(bytes, found.shard_bytes[id]);
      found.shard_bytes[id] = std::max(bytes, found.shard_bytes[id]);
    } else if (shard.machine()) {
      copies.visit(*shard.machine());
    }
  }
  if (account.is_set) // A new replica knows nothing of its growth yet.
    found.replicas.push_back(size);
}

} // namespace troupe::resp
