/// \file
/// How the nodes of a run changed, so that a page can show them at any moment.
#pragma once

#include "troupe/types.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

enum class shown_role : std::uint8_t { down, follower, pre_candidate, candidate, leader };

/// The entries from `first` on have this term, up to the next span.
struct term_span {
  log_index first;
  term_number term;
};

/// A node at one moment.
struct node_frame {
  shown_role role = shown_role::down;
  term_number term;
  log_index start; ///< A snapshot has replaced the entries up to here.
  log_index last;
  log_index durable;
  log_index commit;
  log_index applied;
  std::vector<peer_id> cut_from; ///< Nodes whose messages cannot reach it.
  /// Its log's terms. Frames share the list until it changes. Null stands for an empty list.
  std::shared_ptr<const std::vector<term_span>> terms;

  friend bool operator==(const node_frame&, const node_frame&) = default;
};

/// All changes of a run, in order.
struct timeline {
  struct moment {
    duration at{};
    std::size_t events = 0; ///< How many events of the trace came before.
  };
  struct node_change {
    moment when;
    peer_id node;
    node_frame frame;
  };
  struct fault_change {
    moment when;
    std::vector<std::string> faults; ///< All that are in effect, in words.
  };

  std::vector<node_change> nodes;
  std::vector<fault_change> faults;
};

} // namespace troupe
