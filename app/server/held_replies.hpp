/// \file
/// A shard's answer may bring entries for group 0: messages, and scripts that have completed for the first time.
/// The client gets its reply only once these have ended.
#pragma once

#include "app/connection/submissions.hpp"
#include "app/store/shard_scripts.hpp"
#include "app/store/shard_store.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace troupe::resp {

class held_replies {
public:
  /// An outcome of a shard, without what was meant for group 0.
  struct reply {
    operation_tag tag;
    store_id store = root_store;
    std::string answer;
  };

  /// `to` must outlive this object.
  explicit held_replies(submissions& to) : submissions_{to} {}

  /// Returns whether the answer brings entries for group 0.
  [[nodiscard]] static bool has_entries(std::string_view answer) {
    return answer.starts_with(kv::message_mark)
        || (answer.starts_with('?') && answer.starts_with(commands::completed_mark));
  }

  /// Submits the entries of such an answer as `own_follow_up`, and keeps the rest of it. `level` is the cluster's.
  void hold(const operation_outcome& ended, feature_level level);
  /// Takes the outcome of one of these entries. Returns the reply behind the last one.
  /// It is an error if a message may be lost.
  [[nodiscard]] std::optional<reply> receive(const operation_outcome& ended);

private:
  struct held {
    reply kept;
    std::size_t open_entries = 0;
    std::string_view error = {}; ///< Replaces the reply if an entry fails; empty without messages.
    bool has_failed = false;
  };

  submissions& submissions_;
  std::map<std::uint64_t, held> held_; ///< By the sequence number of their entries.
  std::uint64_t last_ = 0;
};

} // namespace troupe::resp
