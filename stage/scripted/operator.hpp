/// \file
/// The operator of a scripted cluster, who changes its members and transfers its leadership.
#pragma once

#include "stage/scripted/hosts.hpp"

#include <cstdint>
#include <memory>
#include <string>

namespace troupe {

/// Each call gets exactly one reply, which holds a `change_outcome`.
class scripted_operator {
public:
  explicit scripted_operator(scripted_hosts& hosts) : hosts_{hosts} {}

  /// Requests a change at the peer `at`. Once an invitation is done, its peer starts with an empty disk.
  [[nodiscard]] std::shared_ptr<const scripted_call> change(const member_change& what, peer_id at);
  /// Asks `at` to hand over, and waits until that peer knows its successor.
  [[nodiscard]] std::shared_ptr<const scripted_call> transfer(peer_id to, peer_id at);

private:
  struct request {
    peer_id at;
    std::shared_ptr<scripted_call> call;
  };

  [[nodiscard]] request begin_request(peer_id at, const std::string& words);
  /// Only the first result of a request counts.
  void end_request(const request& open, change_result result);
  void finish_change(const request& open, peer_id id, const std::string& secret, const change_outcome& outcome);
  void await_successor(const request& open, peer_id to);

  scripted_hosts& hosts_;
  std::uint64_t tickets_ = 0;
};

} // namespace troupe
