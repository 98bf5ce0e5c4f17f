/// \file
/// MGET, DEL, UNLINK, EXISTS and TOUCH with keys of several slots.
#pragma once

#include "app/connection/pending_command.hpp"
#include "app/connection/pipeline.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe::resp {

struct connection_call;

/// The split commands of one connection. Each has one reply slot, and one part for each shard of its keys.
/// A part follows the pipeline's rules of order and flow, as a whole command does.
class split_commands {
public:
  /// `requests` must outlive this object.
  explicit split_commands(pipeline& requests) : requests_{requests} {}

  /// Splits a command, reserves its slot, and submits the parts that may go now.
  [[nodiscard]] dispatch_result begin(const connection_call& c);
  /// Returns whether the last command has parts that are not submitted. Later commands must wait for that.
  [[nodiscard]] bool has_unsent_parts() const { return !open_.empty() && open_.rbegin()->second.has_unsent_parts(); }
  /// Submits those of them that may go now.
  void submit_parts();

  /// Returns whether the slot belongs to a split command.
  [[nodiscard]] bool owns(std::uint64_t sequence) const { return !open_.empty() && open_.contains(sequence); }
  /// Takes the outcome of a part. `answer` is its whole answer, or the error for its refusal.
  void receive(const operation_outcome& ended, std::string answer);

  /// Returns an estimate of the commands' memory. The reply queue counts their answers.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

private:
  struct part {
    store_id shard = 0;
    operation way = operation::query;
    std::size_t values = 0;
    std::string content; ///< Until it is submitted.
    std::string answer;
  };
  struct command {
    operation_plan plan;
    std::vector<part> parts;        ///< Ordered by shard.
    std::vector<store_id> value_at; ///< For MGET, the shard of each key.
    std::size_t sent = 0;
    std::size_t under_way = 0;
    std::size_t answer_bytes = 0;
    bool may_have_written = false;
    std::string error; ///< The first one. No part is submitted after it.

    [[nodiscard]] bool has_unsent_parts() const { return sent < parts.size() && error.empty(); }
    [[nodiscard]] std::size_t own_bytes() const;
    [[nodiscard]] std::string reply() const;
  };

  [[nodiscard]] static command split(const connection_call& c);
  void keep_answer(command& whole, part& one, std::string answer);
  void complete(std::uint64_t sequence);

  pipeline& requests_;
  std::map<std::uint64_t, command> open_; ///< By the sequence number of the slot.
  std::size_t parts_ = 0;                 ///< Of all open commands.
  std::size_t bytes_ = 0;
};

} // namespace troupe::resp
