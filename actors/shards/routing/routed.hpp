/// \file
/// What goes into a node's router, and what comes out.
#pragma once

#include "actors/requests/retry_rule.hpp"
#include "actors/shards/group/operations.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/peer_options.hpp"

#include <array>

namespace troupe::sharding {

/// Who has submitted an operation at this node.
enum class origin : std::uint8_t {
  own,     ///< The movers, and the router itself.
  caller,  ///< A thread of an embedding program.
  gateway, ///< Whoever sends `shard_batch`.
};

/// The submitter's own name for an operation.
struct operation_tag {
  std::uint64_t client = 0;
  std::uint64_t sequence = 0;
  std::uint32_t batch = 0;
};

/// Operations for any shards. Those of one shard and one `operation` take effect in their order.
struct shard_batch {
  struct item {
    operation_tag tag;
    shard_id shard = 0;
    operation what = operation::command;
    std::uint32_t bytes = 0;        ///< Of its content.
    std::uint32_t answer_bytes = 0; ///< What its answer is expected to bring.
    read_policy reads = {};         ///< A stale query goes to the node's own replica, if it has one.
  };
  std::vector<item> items;
  std::string contents; ///< The items' contents, concatenated.
};

/// Each operation ends exactly once. Those of different shards end in any order.
struct shard_outcomes {
  struct item {
    operation_tag tag;
    std::optional<refusal> refused;
    shard_id shard = 0;
    std::uint32_t answer_bytes = 0; ///< As it was submitted,
    shared_bytes content;           ///< and so is this.
  };
  std::vector<item> items;
  answer_list answers; ///< One for each item, and empty for a refusal. Those to queries may have shared parts.
};

struct routed_operation {
  origin from = origin::own;
  operation what = operation::command;
  operation_header header;
  operation_tag tag;
  shared_bytes content;
  std::uint32_t answer_bytes = 0;
  retry_rule::copies copies;
  instant deadline;

  [[nodiscard]] std::size_t cost_bytes() const { return content.size() + operation_cost_bytes; }
};

/// A batch for a group's leader: a `submit` if that is this node, and otherwise a `forward`.
struct transmission {
  group_id group;
  peer_id to;
  std::uint64_t number = 0;
  operation what = operation::command;
  entry_block block;
  peer_id relay = {};     ///< Carries the batch around a cut link, unless it is `nobody`.
  read_policy reads = {}; ///< A stale batch is for this node's replica, whoever leads.
};

} // namespace troupe::sharding
