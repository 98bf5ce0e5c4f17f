/// \file
/// Many Raft groups in one process, made and deleted while it runs. They share one port, one log and one set of
/// certificates. docs/develop/groups.md has an example.
///
///     troupe::group_host host{system, troupe::group_host_config::of(id, directory, addresses)};
///     const auto lobby = host.create({.kind = "room", .name = "lobby", .members = three_hosts});
///
/// At each member, `group_arrived` then asks the program for one of these:
///
///     troupe::replicated<room> replica{host, id};
///     auto raft = troupe::make(host, id, service);
///     troupe::node node{host, id, machine};
#pragma once

#include "troupe/durable_peer.hpp"
#include "troupe/groups.hpp"

#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace troupe {

/// A `node_config` whose defaults suit many groups. Its `options` hold for each group.
/// Heartbeats come every 0.5 s, or 1 s when idle. Elections begin after 2.5 to 5 s, and `client_deadline` is 10 s.
/// A group keeps 128 KiB of its log in memory, and takes a snapshot after 1 MiB.
/// The limits on waiting bytes also give the host's own bounds for all groups together; the manual lists them.
struct group_host_config : node_config {
  group_host_config();

  /// As `node_config::of`.
  [[nodiscard]] static group_host_config of(int argc, const char* const* argv);
  [[nodiscard]] static group_host_config of(std::uint64_t id, std::string directory,
                                            const std::vector<std::string>& addresses);
};

using group_listener = caf::typed_actor<reacts_to<group_arrived>, reacts_to<group_left>>;

/// One host of a cluster of up to 32. The hosts keep a catalog of all groups, in a Raft group of their own.
/// Any thread may call its members. An event-based actor must not call those that wait, which all but `watch_groups`
/// do. Making and destroying a host or a group's owner blocks, but needs no free worker of CAF.
class group_host {
public:
  /// Starts as a `node` does, and throws alike. `system` must outlive the host, and all that is made on it.
  group_host(caf::actor_system& system, const group_host_config& config);
  /// `stop`.
  ~group_host();
  group_host(const group_host&) = delete;
  group_host& operator=(const group_host&) = delete;

  /// Sends `listener` a `group_arrived` for each replica of this host, and then each change, until either ends.
  /// After a restart the replicas come from the disk, and need no majority of hosts.
  void watch_groups(group_listener listener);

  // These three need a majority of all hosts, and have their result within about `options.client_deadline`.

  /// Creates a group, or returns the one of that name and kind, whatever its members are by now. It serves once a
  /// majority of its members have made it. If this host is one, it can make the group when this returns.
  /// It refuses a name of another kind, an unknown host, and a group beyond `most_groups`.
  [[nodiscard]] group_result create(const group_spec& spec);
  /// Returns the group of that name. The result is `not_done` if there is none.
  [[nodiscard]] group_result find(const std::string& name);
  /// Deletes a group, also one that has no majority. It is `done` for a group that is deleted already.
  /// Its snapshots go at once. Its entries stay on the disk until their segments of the shared log are deleted.
  /// A host that is away deletes its replica when it returns. Until then a majority of such hosts may serve on.
  [[nodiscard]] group_result remove(group_id id);

  /// Changes the hosts, as `node::change_members` does. A group's own `change_members` then moves that group.
  /// A disk is replaced only if each group keeps its majority. Its groups then take the new disk by themselves.
  /// A host is removed only once no group has it as a member.
  [[nodiscard]] change_result change_members(const member_change& change);
  /// Hands over the catalog and each group that this host leads, unless it is that group's only voter.
  /// The result is `done` once all have new leaders. Otherwise it names one that has none.
  /// The others then prefer another host as a leader, until this one restarts or a minute has passed.
  [[nodiscard]] change_result transfer();

  /// Returns the state of this host's peer of the catalog. Its `groups` count the others.
  [[nodiscard]] peer_state state() const;
  /// These three are the calls of `node`. The leader is that of the catalog.
  [[nodiscard]] peer_id wait_for_leader(duration timeout) const;
  [[nodiscard]] std::string listening_at() const;
  void reload_certificates();
  /// Stops all groups, and closes everything; idempotent. What is made on this host then behaves as a stopped node.
  void stop();

  struct inside;
  [[nodiscard]] const inside& internals() const { return *inside_; }

private:
  std::unique_ptr<inside> inside_;
};

/// Makes this host's durable peer of a group. `service` is a service or a factory, as for the other `make`.
/// Destroying the result stops the peer, and keeps its data. A failure ends only this group; `group_left` reports it.
///
/// Throws `no_such_group` if this host has no replica. Throws another `std::runtime_error` if the group is made
/// already, if its data are damaged or another program's, or if the host has stopped.
template <class Service>
durable_peer make(group_host& host, group_id id, Service&& service) {
  using given = std::remove_cvref_t<Service>;
  if constexpr (std::is_invocable_v<given&, caf::actor_system&, peer_id, const peer_handle&>) {
    using factory =
        std::conditional_t<spawns_batch_service<given>, batch_service_factory, durable_peer::service_factory>;
    return durable_peer::on_host(host, id, typename factory::result_type{}, factory{std::forward<Service>(service)});
  } else if constexpr (std::is_same_v<given, caf::scoped_actor>) {
    return make(host, id, caf::actor_cast<service_actor>(service));
  } else if constexpr (takes_batches<given>) {
    return durable_peer::on_host(host, id, batch_service_actor{service}, batch_service_factory{});
  } else {
    return durable_peer::on_host(host, id, service_actor{service}, durable_peer::service_factory{});
  }
}

} // namespace troupe

TROUPE_LOCAL_MESSAGE(group_arrived)
TROUPE_LOCAL_MESSAGE(group_left)
