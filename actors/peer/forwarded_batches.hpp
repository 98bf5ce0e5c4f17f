/// \file
/// Operations a follower has passed on to the leader and not heard the end of.
#pragma once

#include "troupe/raft_messages.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace troupe {

/// A batch on its way. `Client` names who submitted it.
template <class Client>
struct forwarded_batch {
  Client client{};
  std::uint64_t client_number = 0; ///< As its submitter calls it.
  operation what = operation::command;
  std::uint32_t count = 0;
  std::uint32_t answered = 0; ///< Answers come in order, in parts.
  std::size_t bytes = 0;
  entry_block block;       ///< It may have to go to another leader.
  bool is_refused = false; ///< Its leader leads no more, and has certainly not taken it.
  /// A query behind it was answered. The next leader may know more than that answer did, and clients would see time go
  /// back.
  bool is_overtaken = false;
  peer_id leader;
  term_number term;
  instant deadline{};                    ///< Its submitter waits no longer.
  instant heard_until = instant::max();  ///< Of a leader that leads no more: its word is not waited for any longer.
  bool reads_locally = false;            ///< This node's own state machine may answer these queries.
  std::optional<instant> index_asked_at; ///< The leader was asked only for the index,
  std::optional<log_index> index;        ///< and has named this one.

  /// Whether nobody will say any more what became of it.
  [[nodiscard]] bool is_overdue(instant now) const { return now >= deadline || now >= heard_until; }

  /// What the submitter hears when the end of the batch is lost: a command may have been carried out, a query is merely
  /// not answered.
  [[nodiscard]] refusal when_lost() const {
    return what == operation::command ? refusal::uncertain : refusal::no_leader;
  }
};

/// The batches of one peer, by the number they were forwarded under, which rises. What a leader may have taken is never
/// sent again: it could be carried out twice. What it has refused may go to the next one, but not behind a later batch
/// that was taken: operations of one client are carried out in their order.
template <class Client>
class forwarded_batches {
public:
  using batch = forwarded_batch<Client>;

  void add(std::uint64_t number, batch entry) {
    bytes_ += entry.bytes;
    batches_.emplace(number, std::move(entry));
  }

  /// The batch an answer belongs to, if its part is the one that is next; else nothing: the answer is stale.
  [[nodiscard]] batch* find(std::uint64_t number, std::uint32_t offset) {
    const auto found = batches_.find(number);
    return found != batches_.end() && found->second.answered == offset ? &found->second : nullptr;
  }

  /// Part of that batch was answered.
  void note_answered(std::uint64_t number) {
    const auto answered = batches_.find(number);
    if (answered->second.what == operation::query)
      for (auto before = batches_.begin(); before != answered; ++before)
        before->second.is_overtaken = before->second.is_overtaken || before->second.what == operation::query;
  }

  void erase(std::uint64_t number) {
    const auto found = batches_.find(number);
    refused_ -= found->second.is_refused ? 1 : 0;
    bytes_ -= found->second.bytes;
    batches_.erase(found);
  }

  /// The leader that the batch was sent to has not taken it.
  void note_refused(std::uint64_t number) {
    auto& refused = batches_.at(number).is_refused;
    refused_ += refused ? 0 : 1;
    refused = true;
  }
  [[nodiscard]] bool has_refused() const { return refused_ > 0; }

  /// The refused batches, in order, once nothing behind the first of them may have been taken.
  [[nodiscard]] std::vector<batch> take_refused() {
    const auto first =
        std::find_if(batches_.begin(), batches_.end(), [](const auto& each) { return each.second.is_refused; });
    if (!std::all_of(first, batches_.end(), [](const auto& each) { return each.second.is_refused; }))
      return {};
    return take_if([](const batch& each) { return each.is_refused; });
  }

  /// A later batch was taken, or may have been: these can be carried out no more.
  [[nodiscard]] std::vector<batch> take_refused_before(std::uint64_t number, std::optional<operation> only = {}) {
    std::vector<batch> taken;
    for (auto next = batches_.begin(); refused_ > 0 && next != batches_.end() && next->first < number;) {
      const auto& [its_number, each] = *next++;
      if (each.is_refused && only.value_or(each.what) == each.what) {
        taken.push_back(each);
        erase(its_number);
      }
    }
    return taken;
  }

  /// Takes out the batches for which `is_lost` holds.
  template <class F>
  [[nodiscard]] std::vector<batch> take_if(F&& is_lost) {
    std::vector<batch> taken;
    for (auto it = batches_.begin(); it != batches_.end();) {
      if (!is_lost(it->second)) {
        ++it;
        continue;
      }
      bytes_ -= it->second.bytes;
      refused_ -= it->second.is_refused ? 1 : 0;
      taken.push_back(std::move(it->second));
      it = batches_.erase(it);
    }
    return taken;
  }

  /// That peer leads now, in that term: what went to others is answered by `until`, or not at all.
  void note_leader(std::pair<peer_id, term_number> led_by, instant until) {
    for (auto& [number, each] : batches_)
      each.heard_until =
          std::pair{each.leader, each.term} == led_by ? instant::max() : std::min(each.heard_until, until);
  }

  template <class F>
  [[nodiscard]] bool any(F&& is_meant) const {
    return std::any_of(batches_.begin(), batches_.end(), [&](const auto& each) { return is_meant(each.second); });
  }

  template <class F>
  [[nodiscard]] std::vector<std::uint64_t> numbers_if(F&& is_meant) const {
    std::vector<std::uint64_t> found;
    for (const auto& [number, each] : batches_)
      if (is_meant(each))
        found.push_back(number);
    return found;
  }

  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] bool empty() const { return batches_.empty(); }

private:
  std::map<std::uint64_t, batch> batches_;
  std::size_t bytes_ = 0;
  std::size_t refused_ = 0;
};

} // namespace troupe
