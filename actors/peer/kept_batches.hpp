/// \file
/// Operations that came while there was nobody to take them: the next leader gets them.
#pragma once

#include "troupe/raft_messages.hpp"
#include "troupe/types.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <utility>
#include <vector>

namespace troupe {

/// A batch that was certainly not carried out. `Client` names who submitted it.
template <class Client>
struct kept_batch {
  Client client;
  std::uint64_t number = 0; ///< As its submitter calls it.
  operation what = operation::command;
  entry_block block;
  instant deadline{};
  bool reads_locally = false;
};

/// The batches of one peer in the order of their arrival, which is the order in which they are carried out.
template <class Client>
class kept_batches {
public:
  using batch = kept_batch<Client>;

  void push_back(batch next) {
    bytes_ += next.block.payload.size();
    batches_.push_back(std::move(next));
  }

  /// Batches that came before all of these: a leader has sent them back.
  void push_front(std::vector<batch> earlier) {
    for (const auto& each : earlier)
      bytes_ += each.block.payload.size();
    batches_.insert(batches_.begin(), std::make_move_iterator(earlier.begin()), std::make_move_iterator(earlier.end()));
  }

  [[nodiscard]] std::deque<batch> take_all() {
    bytes_ = 0;
    return std::exchange(batches_, {});
  }

  [[nodiscard]] std::vector<batch> take_overdue(instant now) {
    std::vector<batch> overdue;
    for (auto& each : take_all())
      if (each.deadline <= now)
        overdue.push_back(std::move(each));
      else
        push_back(std::move(each));
    return overdue;
  }

  [[nodiscard]] bool empty() const { return batches_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

private:
  std::deque<batch> batches_;
  std::size_t bytes_ = 0;
};

} // namespace troupe
