/// \file
/// What entries do with keys, in their order. A node needs it for CLIENT TRACKING. Nothing of it is replicated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::kv {

/// An operation that reads more keys, or a longer one, is not tracked by key.
inline constexpr std::size_t most_tracked_keys = 16'384;
inline constexpr std::size_t most_tracked_key_bytes = std::size_t{16} << 10;

/// The client of this node for which the store acts.
struct key_user {
  std::uint64_t client = 0; ///< 0: none.
  std::uint64_t number = 0; ///< Of its operation, or of its blocking command.
  std::uint64_t start = 0;  ///< The start of the node, as the entry names it.
  bool is_served = false;   ///< The client is blocked, and another's entry serves it.
  std::uint64_t node = 0;   ///< Only a shard sets it.
  friend bool operator==(const key_user&, const key_user&) = default;
};

struct key_event {
  enum kind : std::uint8_t {
    begun,       ///< The entry of a caching client begins.
    read,        ///< That entry has read the key.
    read_others, ///< Its reply may show keys that no event names.
    changed,     ///< The key has changed, in any database.
    all_changed, ///< Whole databases have changed.
  };
  kind what = changed;
  key_user by = {};
  std::string key = {};
  std::size_t position = 0; ///< Of the reading command in its transaction.
};

class key_log {
public:
  static constexpr std::uint64_t any_node = ~std::uint64_t{};
  /// `node` is this replica's. Only its clients count as users. A shard takes `any_node`.
  void set_node(std::uint64_t node) { node_ = node; }

  /// All events until `end` belong to this client, if it is one of this node.
  void begin(std::uint64_t node, const key_user& by) {
    end();
    if (node != node_ && node_ != any_node)
      return;
    by_ = by;
    if (node_ == any_node)
      by_.node = node;
    else if (!by.is_served)
      events_.push_back({key_event::begun, by_});
  }
  void end() {
    by_ = {};
    position_ = reads_ = 0;
    has_whole_change_ = false;
  }
  void set_position(std::size_t position) { position_ = position; }

  [[nodiscard]] bool wants_reads() const { return by_.client != 0 && !by_.is_served && reads_ <= most_tracked_keys; }
  void note_read(std::string_view key) {
    if (reads_ >= most_tracked_keys || key.size() > most_tracked_key_bytes)
      return note_other_reads();
    if (!wants_reads())
      return;
    ++reads_;
    events_.push_back({key_event::read, by_, std::string{key}, position_});
  }
  /// The client may cache nothing of this reply, so the entry's further reads do not matter.
  void note_other_reads() {
    if (wants_reads())
      events_.push_back({key_event::read_others, by_});
    reads_ = most_tracked_keys + 1;
  }

  void note_change(std::string_view key) { events_.push_back({key_event::changed, by_, std::string{key}}); }
  /// The last change was an expiry, which is no client's own.
  void note_expiry() { events_.back().by = {}; }
  /// FLUSHALL calls this for each database, and makes one event.
  void note_whole_change() {
    if (!std::exchange(has_whole_change_, true) || events_.back().what != key_event::all_changed)
      events_.push_back({key_event::all_changed, by_});
  }

  [[nodiscard]] bool empty() const { return events_.empty(); }
  [[nodiscard]] std::vector<key_event> take() {
    has_whole_change_ = false;
    return std::exchange(events_, {});
  }

private:
  std::vector<key_event> events_;
  std::uint64_t node_ = 0;
  key_user by_;
  std::size_t position_ = 0;
  // Of the present entry:
  std::size_t reads_ = 0;
  bool has_whole_change_ = false;
};

} // namespace troupe::kv
