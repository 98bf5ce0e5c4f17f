/// \file
/// Follows the clients' requests, and the values that they leave in the nodes.
#pragma once

#include "stage/engine/trace.hpp"
#include "troupe/entry.hpp"

#include <nlohmann/json.hpp>

#include <map>

namespace troupe::playing {

/// It knows the commands of `make_register_workload`.
class client_view {
public:
  /// Takes every event of the run. Returns a caption, which may be empty.
  [[nodiscard]] std::string note(const trace_event& event);

  /// Returns the newest requests, each as [node, words, result]. An open request has an empty result.
  [[nodiscard]] nlohmann::json newest_requests() const;
  /// Returns what a node's state machine holds, such as "k0=s1 k1=s2".
  [[nodiscard]] std::string values_at(peer_id node);
  /// Returns the value that an entry writes. Empty if it is no client's write.
  [[nodiscard]] std::string value_in(const entry_view& entry) const;

private:
  struct request {
    peer_id node;
    std::string words;
    std::string key;
    std::string value; ///< Empty for a read.
    std::string result;
  };

  void note_applied(const trace_event& event, std::string_view result);

  std::map<std::uint64_t, request> requests_;  ///< By operation.
  std::map<log_index, const request*> writes_; ///< Those that have taken effect.
  std::map<peer_id, std::map<std::string, std::string>> values_;
};

} // namespace troupe::playing
