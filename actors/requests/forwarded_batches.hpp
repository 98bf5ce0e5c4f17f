/// \file
/// Reads for which a follower has asked the leader, and which have not ended yet.
#pragma once

#include "actors/requests/client_batch.hpp"

#include <algorithm>
#include <array>
#include <list>
#include <map>
#include <set>

namespace troupe {

/// Answers come in order, in parts: `who.offset` counts them. Only `forwarded_batches` changes its flags.
struct forwarded_batch : client_batch {
  std::uint64_t number = 0;
  leader_term to = {};
  std::uint32_t asked_from = 0;               ///< The offset at which `block` begins.
  std::uint32_t asked_count = 0;              ///< The leader was asked for so many of its reads.
  std::uint64_t answers_before = 0;           ///< So many replies with answers had come by then.
  bool is_refused = false;                    ///< Its leader leads no more, and has certainly not taken it.
  instant heard_until = instant::max();       ///< A former leader's answer is awaited no longer than this.
  std::optional<instant> index_asked_at = {}; ///< When the leader was asked for the read index.
  std::optional<log_index> index = {};        ///< The leader has named this one,
  instant index_came_at = {};                 ///< at this time.
  bool is_read_here = false;                  ///< This node answers the batch, once it has applied that index.

  /// Returns whether this is a read that the leader `present` may still answer.
  [[nodiscard]] bool is_read_at(const leader_term& present) const { return !is_refused && to == present; }
};

/// In the order of their numbers, which rise. A refused batch may go to the next leader, but not behind a later one
/// that was taken: a client's operations take effect in their order.
///
/// A new batch, or a reply, never walks the other batches. Only a timer and a change of leader or link do.
class forwarded_batches : private std::list<forwarded_batch> {
public:
  using batches = std::list<forwarded_batch>;
  using batches::begin, batches::empty, batches::end;

  void add(forwarded_batch batch) {
    const auto at = insert(end(), std::move(batch));
    totals_.add(*at);
    places_.emplace(at->number, at);
    unrefused_.insert(at->number);
    if (at->is_read_here)
      read_here_.insert(at->number);
  }

  [[nodiscard]] const batch_totals& totals() const { return totals_; }
  [[nodiscard]] bool has_refused() const { return unrefused_.size() < size(); }
  /// Returns whether the leader answers a batch that its client would have had read locally.
  [[nodiscard]] bool has_reads_at_leader() const { return totals_.of_local_reads > read_here_.size(); }

  /// The batch whose next part that is. Null: the reply is stale.
  [[nodiscard]] forwarded_batch* find(std::uint64_t number, std::uint32_t offset) {
    const auto found = places_.find(number);
    return found != places_.end() && found->second->who.offset == found->second->asked_from + offset ? &*found->second : nullptr;
  }
  /// Returns the oldest batch that this node answers, or null.
  [[nodiscard]] forwarded_batch* first_read_here() {
    return read_here_.empty() ? nullptr : &*places_.at(*read_here_.begin());
  }

  /// Returns whether a later batch was answered. If this one went again, time would seem to go back.
  [[nodiscard]] bool is_overtaken(const forwarded_batch& batch) const {
    return batch.number < lanes_.at(lane_of(batch)).last_answered;
  }
  [[nodiscard]] bool can_go_again(const forwarded_batch& batch) const {
    return batch.who.offset == batch.asked_from && !is_overtaken(batch);
  }

  void note_refused(forwarded_batch& batch) {
    batch.is_refused = true;
    unrefused_.erase(batch.number);
    lanes_.at(lane_of(batch)).refused.insert(batch.number);
  }

  /// Returns whether this node was to answer the batch.
  bool leave_to_leader(forwarded_batch& batch) {
    read_here_.erase(batch.number);
    return std::exchange(batch.is_read_here, false);
  }

  forwarded_batch take(std::uint64_t number) {
    const auto at = places_.extract(number).mapped();
    totals_.remove(*at);
    for (auto* numbers : {&unrefused_, &read_here_, &lanes_.at(lane_of(*at)).refused})
      numbers->erase(number);
    auto taken = std::move(*at);
    erase(at);
    return taken;
  }

  /// Asks `is_meant` of each batch once, in order.
  batches take_if(const auto& is_meant) {
    batches taken;
    for (auto next = begin(); next != end();)
      if (const auto at = next++; is_meant(*at))
        taken.push_back(take(at->number));
    return taken;
  }

  /// So many more of its operations are answered. It goes with the last.
  void note_answered(forwarded_batch& batch, std::uint32_t count) {
    auto& last = lanes_.at(lane_of(batch)).last_answered;
    last = std::max(last, batch.number);
    batch.who.offset += count;
    if (batch.who.offset >= batch.who.count)
      take(batch.number);
  }

  /// The refused batches, once nothing behind the first of them may have been taken.
  [[nodiscard]] batches take_refused() {
    const auto must_wait = [this](const lane& each) {
      return !each.refused.empty() && !unrefused_.empty() && *each.refused.begin() < *unrefused_.rbegin();
    };
    batches taken;
    while (has_refused() && std::ranges::none_of(lanes_, must_wait))
      taken.push_front(take(back().number));
    return taken;
  }

  /// That batch was taken, or may have been. So earlier ones that were refused can go nowhere.
  [[nodiscard]] std::vector<awaiting> take_refused_before(const forwarded_batch& taken) {
    const auto& refused = lanes_.at(lane_of(taken)).refused;
    std::vector<awaiting> all;
    while (!refused.empty() && *refused.begin() < taken.number)
      all.push_back(take(*refused.begin()).who);
    return all;
  }

  /// What went to other leaders is answered by `until`, or not at all.
  void note_leader(leader_term present, instant until) {
    for (auto& each : *this)
      each.heard_until = each.to == present ? instant::max() : std::min(each.heard_until, until);
  }

private:
  /// Batches whose order matters. A client never has queries of two policies under way.
  struct lane {
    std::set<std::uint64_t> refused;
    std::uint64_t last_answered = 0;
  };
  [[nodiscard]] static std::size_t lane_of(const client_batch& batch) {
    return static_cast<std::size_t>(batch.reads.what);
  }

  batch_totals totals_;
  std::map<std::uint64_t, iterator> places_;
  std::set<std::uint64_t> unrefused_;
  std::set<std::uint64_t> read_here_;
  std::array<lane, 3> lanes_;
};

} // namespace troupe
