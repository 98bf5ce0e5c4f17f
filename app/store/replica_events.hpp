/// \file
/// What a replica reports to its own node, beside its answers.
#pragma once

#include "app/kv/cluster_settings.hpp"
#include "app/kv/message_feed.hpp"
#include "app/protocol/slots.hpp"
#include "app/store/change_reports.hpp"
#include "app/store/key_changes.hpp"
#include "app/store/waiting_calls.hpp"
#include "app/users/user_table.hpp"
#include "messages/memory_account.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace troupe::commands {

struct marks_changed {
  bool is_full = false;       ///< Commands that may take more memory are refused.
  bool has_new_forms = false; ///< The log holds entries that release 0.1 cannot read.
  friend bool operator==(const marks_changed&, const marks_changed&) = default;
};

struct users_changed {
  users::shared_table table;
};

/// A snapshot has replaced the state. Any key may differ, and any blocked client may have been served.
struct state_replaced {};

/// Entries have read or changed keys. It comes alone, and only while `replica_options` ask for it.
struct keys_changed {
  std::shared_ptr<const key_changes> changes;
};

/// These blocked clients were served or left their queue. Their nodes have to ask for the reply.
struct waiters_changed {
  std::vector<waiter_id> waiters;
};

/// The store needs an entry from `unix_time` on, in milliseconds: keys expire, or elements go back. 0: it needs none.
/// It reports this when the time has come nearer or has passed, and after each `tick`.
struct entry_due {
  std::int64_t unix_time = 0;
};

/// A group's budget has fallen below a power of two. If it evicts: it has changed by a good part of its reserve.
struct account_changed {
  memory_account account;
};

struct settings_changed {
  kv::cluster_settings settings;
  std::uint64_t version = 0; ///< Rises with the log's time and index.
};

/// A record of a shard for the node `to`, or for all nodes if that is 0. Only the shard's leader sends it.
struct shard_reported {
  std::uint64_t to = 0;
  record_kind kind = record_kind::keys;
  std::string content = {};
};

/// The node delivers these messages to its subscribers.
struct messages_published {
  std::shared_ptr<const kv::message_feed> feed;
};

/// Group 0 of a sharded cluster reports each change. A store without shards reports only new counts.
struct scripts_changed {
  std::uint64_t libraries = 0;
  std::uint64_t functions = 0;
};

/// A limit has ended a script at this node, in any of its stores. It comes alone.
struct script_limit_hit {
  std::string user;
  std::string script; ///< Its digest, or the name of its function or library.
  std::string error;
};

using replica_event = std::variant<marks_changed, users_changed, state_replaced, keys_changed, waiters_changed,
                                   entry_due, settings_changed, messages_published, scripts_changed, script_limit_hit,
                                   account_changed, shard_reported>;

/// The events of the entries that one store has applied together, in the order of `replica_event`.
/// A shard reports only `waiters_changed`, `entry_due`, `account_changed` and `shard_reported`.
struct replica_events : std::vector<replica_event> {
  using vector::vector;
  store_id store = root_store;
};

using event_listener = std::function<void(const replica_events&)>;

/// Returns the event of that type; null if there is none.
template <class Event>
[[nodiscard]] const Event* find_event(const replica_events& events) {
  for (const auto& each : events)
    if (const auto* found = std::get_if<Event>(&each))
      return found;
  return nullptr;
}

} // namespace troupe::commands
