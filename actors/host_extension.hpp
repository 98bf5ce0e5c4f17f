/// \file
/// Makes a `running_node` a host of groups.
#pragma once

#include "actors/groups/host_node.hpp"
#include "actors/node_extension.hpp"
#include "actors/records/kind_files.hpp"
#include "persistence/replica_directory.hpp"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe {

/// The node has no state machine and no service. Its `cluster` must end with `groups_suffix`.
class host_extension final : public node_extension {
public:
  explicit host_extension(const node_config& config) {
    parts_.shared = std::make_shared<host_state>(config.options.limits, config.gather);
    parts_.max_program_version = config.max_program_version;
  }

  /// The node must run.
  [[nodiscard]] const caf::actor& keeper() const { return node_->keeper(); }

  void prepare_log(file_system& files, const std::string& directory, log_options& log) override {
    parts_.list = std::make_shared<host_list>(files, directory, log.must_exist);
    parts_.check_kind = kind_files{files, directory};
    log.needed_files.push_back(replica_list_path(directory));
    log.listed_groups = parts_.list->content().groups();
  }

  void prepare_links(link_options& link) const override {
    link.queue_bytes *= 4; // Each group has a window of its own, but few fill theirs at once.
    link.has_many_groups = true;
  }

  void prepare_peer(caf::actor_system& system, const membership& /*members*/, peer_parts& first,
                    level_parts& levels) override {
    node_.emplace(system,
                  groups::host_parts{first.self, levels.session, first.options, first.where, first.on_fatal,
                                     std::move(parts_.list), std::move(parts_.shared), parts_.max_program_version,
                                     std::move(parts_.check_kind)});
    node_->prepare(first, levels);
  }

  void attach(const peer_actor& first) override { node_->attach(first); }

  [[nodiscard]] link_receiver inbox(const peer_actor& /*first*/) const override { return node_->inbox(); }
  [[nodiscard]] node_actor whole(const peer_actor& first) const override {
    return node_ ? node_->whole() : node_actor{first};
  }

  [[nodiscard]] std::vector<caf::actor> stop() override {
    auto ending = node_ ? node_->stop() : std::vector<caf::actor>{};
    node_.reset();
    parts_ = {};
    return ending;
  }

private:
  groups::host_parts parts_; ///< Only its files and settings, until `node_` has them.
  std::optional<groups::host_node> node_;
};

} // namespace troupe
