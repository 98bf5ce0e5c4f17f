/// \file
/// Batches that a follower has forwarded to the leader, and whose end it has not heard yet.
#pragma once

#include "messages/application.hpp"

#include <algorithm>
#include <list>

namespace troupe {

/// Operations that a client has submitted together.
struct client_batch {
  awaiting who;
  operation what = operation::command;
  entry_block block = {};
  read_policy reads = {};
  bool asks_for_index = false;    ///< A follower wants only the read index.
  term_number follower_term = {}; ///< See `forwarded::index_request`.
  bool is_barrier = false;        ///< A read that only this node's applier may answer. Its block is an index request.

  [[nodiscard]] std::size_t bytes() const { return block.payload.size(); }
  [[nodiscard]] bool reads_locally() const {
    return what == operation::query && reads.what != read_policy::kind::leader;
  }
};

using leader_term = std::pair<peer_id, term_number>;

/// Answers come in order, in parts: `who.offset` counts them.
struct forwarded_batch : client_batch {
  std::uint64_t number = 0;
  leader_term to = {};
  bool is_refused = false; ///< Its leader leads no more, and has certainly not taken it.
  /// A later query was answered. The next leader may know more than that answer did, and time would seem to go back.
  bool is_overtaken = false;
  instant heard_until = instant::max();       ///< A former leader's answer is awaited no longer than this.
  std::optional<instant> index_asked_at = {}; ///< When the leader was asked for the read index.
  std::optional<log_index> index = {};        ///< The leader has named this one,
  instant index_came_at = {};                 ///< at this time.
  bool is_read_here = false;                  ///< This node answers the batch, once it has applied that index.

  /// Returns whether one client may have operations in both batches. It never has a command and a query under way,
  /// nor queries of two policies.
  [[nodiscard]] bool is_ordered_with(const forwarded_batch& other) const {
    return what == other.what && (what == operation::command || reads.what == other.reads.what);
  }
  [[nodiscard]] bool can_go_again() const { return who.offset == 0 && !is_overtaken; }
  [[nodiscard]] refusal when_lost() const {
    return what == operation::command ? refusal::uncertain : refusal::no_leader;
  }
};

/// In the order of their numbers, which rise. A refused batch may go to the next leader, but not behind a later one
/// that was taken: a client's operations take effect in their order.
class forwarded_batches : private std::list<forwarded_batch> {
public:
  using batches = std::list<forwarded_batch>;
  using batches::begin, batches::empty, batches::end;

  void add(forwarded_batch batch) { bytes_ += emplace_back(std::move(batch)).bytes(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  /// The batch whose next part that is. Null: the reply is stale.
  [[nodiscard]] forwarded_batch* find(std::uint64_t number, std::uint32_t offset) {
    const auto found = std::ranges::find(*this, number, &forwarded_batch::number);
    return found != end() && found->who.offset == offset ? &*found : nullptr;
  }

  /// Asks `is_meant` of each batch once, in order.
  batches take_if(const auto& is_meant) {
    batches taken;
    for (auto next = begin(); next != end();)
      if (const auto at = next++; is_meant(*at)) {
        bytes_ -= at->bytes();
        taken.splice(taken.end(), *this, at);
      }
    return taken;
  }

  void erase(const forwarded_batch& batch) {
    take_if([&](const auto& each) { return &each == &batch; });
  }

  /// So many more of its operations are answered. It goes with the last.
  void note_answered(forwarded_batch& batch, std::uint32_t count) {
    for (auto before = begin(); batch.what == operation::query && &*before != &batch; ++before)
      before->is_overtaken = before->is_overtaken || before->is_ordered_with(batch);
    batch.who.offset += count;
    if (batch.who.offset >= batch.who.count)
      erase(batch);
  }

  /// The refused batches, once nothing behind the first of them may have been taken.
  [[nodiscard]] batches take_refused() {
    const auto is_refused = [](const forwarded_batch& each) { return each.is_refused; };
    return std::all_of(std::find_if(begin(), end(), is_refused), end(), is_refused) ? take_if(is_refused) : batches{};
  }

  /// That batch was taken, or may have been. So earlier ones that were refused can go nowhere.
  [[nodiscard]] std::vector<awaiting> take_refused_before(const forwarded_batch& taken) {
    const auto is_meant = [&](const auto& each) {
      return each.is_refused && taken.number > each.number && each.is_ordered_with(taken);
    };
    std::vector<awaiting> all;
    for (auto& each : take_if(is_meant))
      all.push_back(std::move(each.who));
    return all;
  }

  /// What went to other leaders is answered by `until`, or not at all.
  void note_leader(leader_term present, instant until) {
    for (auto& each : *this)
      each.heard_until = each.to == present ? instant::max() : std::min(each.heard_until, until);
  }

private:
  std::size_t bytes_ = 0;
};

} // namespace troupe
