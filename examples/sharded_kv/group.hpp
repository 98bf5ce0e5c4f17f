// Lab 4B: a group, which serves some shards of the key/value store.
//
// A shard moves by four log entries. Both groups adopt the new configuration, and the former one stops serving.
// The next group installs the shard, and serves it. Then the former group deletes its copy.
#pragma once

#include "caller.hpp"
#include "replica.hpp"

#include <algorithm>
#include <set>

namespace shards {

struct options {
  std::size_t snapshot_bytes = 1 << 20; ///< A snapshot follows so many bytes of commands. 0: never.
  bool moves_duplicates = true;         ///< The tests fail without this,
  bool checks_owner = true;             ///< and without this.
};

struct shard {
  group_number holder = 0; ///< Its last owner. While no group is left, the data stay there.
  bool is_moving = false;  ///< To or from this group.
  std::map<std::string, std::string> values;
  duplicate_table duplicates; ///< A retry may arrive behind a move. So this table is a part of the shard.
};
auto inspect(auto& f, shard& x) {
  return troupe::compat::fields(f, x, x.holder, x.is_moving, x.values, x.duplicates);
}

/// Every replica applies the same commands. Each command checks its own conditions, since it may be late or doubled.
struct group_state {
  group_number own = 0;
  options chosen;
  configuration present = {};
  std::vector<shard> shards{shard_count};

  [[nodiscard]] bool is_settled() const { return std::ranges::none_of(shards, &shard::is_moving); }

  result apply(char tag, std::string_view bytes) {
    switch (tag) {
    case 'o': return execute(decode<operation>(bytes));
    case 'c': return adopt(decode<configuration>(bytes));
    case 'i': return install(decode<hand_off>(bytes));
    default: return drop(decode<hand_off>(bytes));
    }
  }

  result execute(const operation& one) {
    auto& its = shards[shard_of(one.key)];
    const bool serves = present.owners[shard_of(one.key)] == own && !its.is_moving;
    if (!serves && (chosen.checks_owner || its.values.empty()))
      return {};
    if (one.what == verb::get)
      return {true, its.values.contains(one.key) ? its.values.at(one.key) : ""};
    if (record(its.duplicates, one.id))
      its.values[one.key] = (one.what == verb::append ? std::move(its.values[one.key]) : "") + one.value;
    return {true};
  }

  // Configurations come one by one, and only after all moves of the last one. Other shards serve on meanwhile.
  result adopt(configuration next) {
    if (next.number != present.number + 1 || !is_settled())
      return {};
    for (std::size_t i = 0; i < shard_count; ++i)
      if (const auto to = next.owners[i]; to != 0) {
        const auto from = std::exchange(shards[i].holder, to);
        shards[i].is_moving = from != 0 && from != to && (from == own || to == own);
      }
    present = std::move(next);
    return {true};
  }

  /// The sender deletes its copy after our reply. So that reply needs the right group, and the configuration.
  [[nodiscard]] bool can_take(const hand_off& one) const { return one.to == own && one.number <= present.number; }

  result install(hand_off arrived) {
    auto& its = shards[arrived.shard % shard_count];
    if (can_take(arrived) && arrived.number == present.number && its.is_moving)
      its = {own, false, std::move(arrived.values), std::move(arrived.duplicates)};
    return {can_take(arrived)};
  }

  result drop(const hand_off& done) {
    if (auto& its = shards[done.shard]; done.number == present.number)
      its = {its.holder, false, chosen.checks_owner ? decltype(its.values){} : its.values, {}};
    return {true};
  }
};
auto inspect(auto& f, group_state& x) {
  return troupe::compat::fields(f, x, x.present, x.shards);
}

class group : public replica<group_state, result> {
public:
  group(caf::actor_config& config, troupe::peer_handle peer, group_number own, server_names controllers, directory find,
        options chosen)
      : replica{config, std::move(peer), {own, chosen}, chosen.snapshot_bytes},
        controllers_{std::move(controllers)}, caller_{this, std::move(find)} {}

  caf::behavior make_behavior() override {
    send(this, caf::update_atom_v);
    return with_raft(
        [this](const operation& m) {
          return m.what == verb::get ? read([this, m] { return state_.execute(m); })
                                     : write('o', m, make_response_promise());
        },
        [this](const hand_off& m) {
          return state_.can_take(m) ? write('i', m, make_response_promise()) : read([] { return result{}; });
        },
        [this](caf::update_atom) {
          delayed_send(this, std::chrono::milliseconds{50}, caf::update_atom_v);
          if (is_leader_)
            fetch_configuration(), send_shards();
        });
  }

private:
  // During a move it fetches the latest one, because a later join may have corrected the names of the next group.
  void fetch_configuration() {
    if (std::exchange(is_fetching_, true))
      return;
    const auto wanted = state_.is_settled() ? query{state_.present.number + 1} : query{};
    caller_.call<configuration>(controllers_, wanted, [this](const auto& next) {
      is_fetching_ = false;
      fetched_ = next.value_or(fetched_);
      if (state_.is_settled() && fetched_.number == state_.present.number + 1)
        write('c', fetched_);
    });
  }

  // A new leader finds the unfinished moves in the state, and sends those shards again.
  void send_shards() {
    for (std::uint32_t i = 0; i < shard_count; ++i) {
      const auto& its = state_.shards[i];
      if (!its.is_moving || its.holder == state_.own || !sending_.insert(i).second)
        continue;
      const hand_off whole{state_.present.number, i, its.holder, its.values,
                           state_.chosen.moves_duplicates ? its.duplicates : duplicate_table{}};
      const bool is_newer = fetched_.number > state_.present.number && fetched_.groups.contains(its.holder);
      const auto& next_group = (is_newer ? fetched_ : state_.present).groups.at(its.holder);
      caller_.call<result>(next_group, whole, [this, i, number = whole.number](const auto& reply) {
        sending_.erase(i);
        if (reply && reply->is_done)
          write('d', hand_off{number, i, 0, {}, {}});
      });
    }
  }

  server_names controllers_;
  caller caller_;
  configuration fetched_;
  bool is_fetching_ = false;
  std::set<std::uint32_t> sending_; ///< The shards with an attempt under way.
};

} // namespace shards
