/// \file
/// The links of a scripted cluster: who its members are, which disks may join, and what each has promised.
#pragma once

#include "stage/cluster/identities.hpp"
#include "stage/scripted/group.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe {

/// The links rest until a test changes members or programs. Until then all peers are founders with their first disks,
/// and have promised the levels that they support. So other tests pay nothing, and a seed keeps its run.
class scripted_links {
public:
  /// `on_removed` learns of a running peer whose disk the cluster refuses for good.
  scripted_links(scripted_group<packet_network>& group, std::function<void(peer_id)> on_removed);

  /// Adds the node with the next id.
  void add_node(const directory_disk& disk);
  /// All founders have started once.
  void found();
  /// From now on, the links judge hellos, dial, and report levels.
  void wake();
  /// The cluster has ended.
  void close() { is_awake_ = false; }

  /// Makes the actors of a peer whose program supports that level.
  /// Throws `std::runtime_error` if its disk has promised a higher one.
  void make_peer(peer_id id, versioned_level supported);
  /// The peer that was made has begun.
  void note_start(peer_id id);
  void note_crash(peer_id id) { identities_.ends(id); }
  /// The peer, which is down, has an empty disk and a ticket.
  void invite(peer_id id, const membership& members, std::string ticket);

  /// Returns the newest members that any peer has committed.
  [[nodiscard]] const membership& committed() const { return committed_; }
  void note_committed(const membership& members);

private:
  struct node_record {
    const directory_disk* disk = nullptr;
    std::uint64_t life = 0;
    node_levels levels = {};
  };

  [[nodiscard]] node_record& of(peer_id id) { return nodes_[id.value() - 1]; }
  [[nodiscard]] stage_node& node(peer_id id) { return group_.node(static_cast<int>(id.value()) - 1); }
  [[nodiscard]] promise_keeper spawn_keeper(peer_id id);
  void announce_levels();
  void dial();

  scripted_group<packet_network>& group_;
  std::vector<node_record> nodes_;
  membership committed_;
  stage_identities identities_;
  bool is_awake_ = false;
};

} // namespace troupe
