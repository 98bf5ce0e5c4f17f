/// \file
/// The commands of streams that have files of their own. Their rows are in streams.cpp.
#pragma once

#include "app/commands/call.hpp"
#include "app/kv/stream.hpp"

#include <cstddef>
#include <string_view>
#include <vector>

namespace troupe::commands {

/// Changes made while this object exists wake no client that waits for the stream. Clients wake only for new entries,
/// or when a stream or group is created or deleted.
class quiet_change {
public:
  explicit quiet_change(call& c) : touched_{c.all.shared().touched}, before_{touched_.size()} {}
  quiet_change(const quiet_change&) = delete;
  quiet_change& operator=(const quiet_change&) = delete;
  ~quiet_change() { touched_.erase(touched_.begin() + static_cast<std::ptrdiff_t>(before_), touched_.end()); }

private:
  std::vector<kv::shared_state::touched_key>& touched_;
  std::size_t before_;
};

/// A command that changes streams and wakes nobody.
template <void (*handler)(call&)>
void quietly(call& c) {
  const quiet_change quiet{c};
  handler(c);
}

/// Opens a stream that is there, to change its groups or its last id. As in Redis, WATCH ignores such a change.
/// A poll that `is_empty` only notes its consumer, and invalidates nothing.
inline kv::opened<kv::stream_value> open_bookkeeping(call& c, std::string_view key, bool is_empty = false) {
  return {c.db, key, is_empty ? kv::for_watchers::is_hidden : kv::for_watchers::is_ignored};
}

void xread(call& c);
void xreadgroup(call& c);

void xack(call& c);

void xpending(call& c);
void xclaim(call& c);
void xautoclaim(call& c);

} // namespace troupe::commands
