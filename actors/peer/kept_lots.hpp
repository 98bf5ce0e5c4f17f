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

/// A lot that was certainly not carried out. `Client` names who submitted it.
template <class Client>
struct kept_lot {
  Client client;
  std::uint64_t number = 0; ///< As its submitter calls it.
  operation what = operation::command;
  entry_block block;
  instant deadline{};
  bool reads_locally = false;
};

/// The lots of one peer in the order of their arrival, which is the order in which they are carried out.
template <class Client>
class kept_lots {
public:
  using lot = kept_lot<Client>;

  void push_back(lot next) {
    bytes_ += next.block.payload.size();
    lots_.push_back(std::move(next));
  }

  /// Lots that came before all of these: a leader has sent them back.
  void push_front(std::vector<lot> earlier) {
    for (const auto& each : earlier)
      bytes_ += each.block.payload.size();
    lots_.insert(lots_.begin(), std::make_move_iterator(earlier.begin()), std::make_move_iterator(earlier.end()));
  }

  [[nodiscard]] std::deque<lot> take_all() {
    bytes_ = 0;
    return std::exchange(lots_, {});
  }

  [[nodiscard]] std::vector<lot> take_overdue(instant now) {
    std::vector<lot> overdue;
    for (auto& each : take_all())
      if (each.deadline <= now)
        overdue.push_back(std::move(each));
      else
        push_back(std::move(each));
    return overdue;
  }

  [[nodiscard]] bool empty() const { return lots_.empty(); }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

private:
  std::deque<lot> lots_;
  std::size_t bytes_ = 0;
};

} // namespace troupe
