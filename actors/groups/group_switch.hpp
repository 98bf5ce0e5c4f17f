/// \file
/// The switch of a node with many groups. It stands between the links and the peers, and routes frames by their group.
#pragma once

#include "actors/loop/loop_actor.hpp"
#include "actors/peer/handles.hpp"
#include "messages/forwards.hpp"

#include <map>
#include <utility>

namespace troupe::groups {

/// A part of the actor `Base`. A `Replica` has its `peer`.
template <class Base, class Replica>
class group_switch : public on_loop<Base> {
public:
  using on_loop<Base>::on_loop;

protected:
  /// Returns whether what comes from `node` comes from the disk that is a member of the replica's group.
  [[nodiscard]] virtual bool is_member(const Replica& replica, peer_id node) const = 0;
  /// Returns whether that group's frames are dropped.
  [[nodiscard]] virtual bool is_closed(group_id /*group*/) const { return false; }
  /// A large message from `node` is arriving. Returns whether all groups are to learn of that now.
  [[nodiscard]] virtual bool note_busy_link(peer_id node) = 0;

  /// Returns the handler of a frame that needs nothing but its way.
  template <class Message>
  auto from_link() {
    return [this](Message& m) { deliver(std::move(m)); };
  }

  void deliver(auto message) {
    const auto [group, from, to, term] = message.about;
    if (group == group_id{})
      this->send(root_, std::move(message));
    else if (const auto found = replicas_.find(group);
             found != replicas_.end() && is_member(found->second, from) && !is_closed(group))
      this->send(found->second.peer, std::move(message));
  }

  void deliver_entries(append_entries request) {
    if (request.number == 0)
      keep_alive(request.about);
    deliver(std::move(request));
  }

  /// A link generates a heartbeat while a large message arrives. The other groups need one too, since theirs wait.
  void keep_alive(envelope about) {
    const auto large = about.group;
    const auto notify = [&](group_id group) {
      about.group = group;
      if (group == large)
        return;
      deliver(make_forward(about, forwarded::keep_alive{}));
      deliver(keep_alive_reply(about));
    };
    if (!note_busy_link(about.from))
      return;
    notify(group_id{});
    for (const auto& [group, replica] : replicas_)
      notify(group);
  }

  void deliver_sighting(const link_sighting& seen) {
    this->send(root_, seen);
    for (const auto& [group, replica] : replicas_)
      if (is_member(replica, seen.peer))
        this->send(replica.peer, seen);
  }

  void stop_replicas() {
    for (const auto& [group, replica] : replicas_)
      this->send(replica.peer, stop_peer{});
  }

  /// Drops all handles, at the actor's end.
  void unplug() {
    replicas_.clear();
    links_.clear();
    root_ = nullptr;
  }

  peer_actor root_; ///< The peer of group 0.
  std::map<group_id, Replica> replicas_;
  std::map<peer_id, raft_actor> links_;
};

} // namespace troupe::groups
