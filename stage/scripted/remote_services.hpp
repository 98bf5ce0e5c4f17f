/// \file
/// The network between the clusters of a world: handles by which actors reach the services of other clusters.
#pragma once

#include "stage/scripted/hosts.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// Each message arrives with a proxy as its sender. So its reply crosses the network in the same way.
class remote_services {
public:
  using cluster_list = std::vector<std::shared_ptr<scripted_hosts>>;

  remote_services(stage_runtime& runtime, const cluster_list& clusters) : runtime_{runtime}, clusters_{clusters} {}

  /// Returns the handle of a peer's service. Each message goes to the life that runs when it arrives.
  [[nodiscard]] caf::actor handle_of(const std::string& cluster, peer_id id);
  /// Returns the cluster of that name that has not ended, or null.
  [[nodiscard]] scripted_hosts* find(const std::string& cluster) const;

private:
  /// An actor with its process. Either may be missing.
  struct receiver {
    process_id process;
    caf::strong_actor_ptr actor;
    std::string why_missing = {};
  };
  using locator = std::function<receiver()>;

  [[nodiscard]] caf::strong_actor_ptr make_proxy(locator locate);
  [[nodiscard]] caf::strong_actor_ptr proxy_of(const receiver& sender);
  void carry(caf::mailbox_element& element, const locator& locate);
  [[nodiscard]] std::optional<instant> draw_arrival(process_id from, process_id to);
  [[nodiscard]] bool is_cut_off(process_id one) const;

  stage_runtime& runtime_;
  const cluster_list& clusters_;
  std::map<std::pair<std::string, peer_id>, caf::strong_actor_ptr> handles_;
  std::map<caf::actor_id, caf::strong_actor_ptr> proxies_of_senders_;
  std::map<std::pair<process_id, process_id>, instant> last_arrivals_;
};

} // namespace troupe
