/// \file
/// Inspects a node now and then: what it would be if it crashed now, its snapshots, and what it believes of others.
#pragma once

#include "stage/checkers/durable_model.hpp"

#include <cstdint>

namespace troupe {

class stage_world;

class stage_inspector {
public:
  explicit stage_inspector(stage_world& world) : world_{world} {}

  /// From now on, inspects some node after every so many messages.
  void inspect_every(std::uint64_t messages);
  /// Returns whose crash image is being judged, or has broken a promise.
  [[nodiscard]] peer_id looked_at() const { return looked_at_; }

private:
  void inspect(peer_id id);
  /// Returns whether the log would come back with nothing wrong about it.
  [[nodiscard]] bool check_crash_image(peer_id id, group_id group, durable_model log);
  void check_snapshots(peer_id id, group_id group);
  void check_bookkeeping(peer_id id);

  stage_world& world_;
  peer_id looked_at_;
  std::uint64_t image_due_ = 0; ///< In messages. Later where logs are long, for each look reads a whole one.
};

} // namespace troupe
