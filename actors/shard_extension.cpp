#include "actors/shard_extension.hpp"

#include "actors/records/layout_file.hpp"
#include "actors/records/names_file.hpp"
#include "persistence/replica_directory.hpp"

#include <optional>
#include <utility>

namespace troupe {

namespace {

class shard_extension final : public node_extension {
public:
  explicit shard_extension(sharding::setup shards) : setup_{std::move(shards)} {}

  void check_machines(const machine_check& check) const override { check("shard-", *setup_.factory->make(0)); }

  void prepare_log(file_system& /*files*/, const std::string& directory, log_options& log) override {
    log.ample_bytes *= 1 + 2 * setup_.options.replicas; // In a rebalance, a node has twice its usual data groups.
    replica_log_ = log;
    log.needed_files.push_back(replica_list_path(directory));
  }

  void recover(file_system& files, const std::string& directory, program_version used) override {
    const auto open = [&files](group_id, const std::string& replica, const log_options& options) {
      auto store = std::make_shared<log_storage>(files, replica, options);
      log_damage(options.identity.node, store->report());
      return store;
    };
    replicas_ = std::make_shared<replica_directory>(files, directory, replica_log_, open);
    const auto shard = setup_.factory->make(0);
    check_and_record_layouts(files, directory + "/shard-layout", *shard, used,
                             setup_.factory->highest_program_version());
    record_message_layouts(files, directory + "/shard-message-layout", *shard);
    record_field_names(files, directory + "/shard-field-names", *shard);
    replicas_->open_all();
  }

  // Two nodes share group 0 and up to `replicas` data groups, and twice as many in a rebalance.
  void prepare_links(link_options& link) const override { link.queue_bytes *= 1 + setup_.options.replicas; }

  void prepare_peer(caf::actor_system& system, const membership& members, peer_parts& first,
                    level_parts& levels) override {
    const group_member self{first.self, members.find(first.self)->since};
    node_.emplace(
        system,
        sharding::shard_node_parts{self, levels.session.boot, setup_, first.options, first.where, first.on_fatal});
    first.machine = node_->root_machine(std::move(first.machine));
  }

  void attach(const peer_actor& first) override { node_->attach(first, std::exchange(replicas_, nullptr)); }

  [[nodiscard]] program_version highest_program_version(const state_machine& /*first*/) const override {
    return setup_.factory->highest_program_version();
  }
  [[nodiscard]] link_receiver inbox(const peer_actor& /*first*/) const override { return node_->inbox(); }
  [[nodiscard]] node_actor whole(const peer_actor& /*first*/) const override { return handle(); }
  [[nodiscard]] sharding::shard_handle handle() const { return node_ ? node_->handle() : sharding::shard_handle{}; }

  [[nodiscard]] std::vector<caf::actor> stop() override {
    auto ending = node_ ? node_->stop() : std::vector<caf::actor>{};
    node_.reset();
    replicas_.reset();
    setup_ = {};
    return ending;
  }

private:
  sharding::setup setup_;
  log_options replica_log_;
  std::shared_ptr<replica_directory> replicas_; ///< Until the node's actors have it.
  std::optional<sharding::shard_node> node_;
};

} // namespace

std::shared_ptr<node_extension> make_shard_extension(sharding::setup shards) {
  return std::make_shared<shard_extension>(std::move(shards));
}

sharding::shard_handle shards_of(const running_node& node) {
  const auto* shards = dynamic_cast<const shard_extension*>(&node.extension());
  return shards != nullptr ? shards->handle() : sharding::shard_handle{};
}

} // namespace troupe
