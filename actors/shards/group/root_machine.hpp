/// \file
/// The state machine of a sharded cluster's group 0: the controller beside the program's own machine.
#pragma once

#include "actors/shards/map/controller.hpp"
#include "messages/machine_visit.hpp"
#include "troupe/state_machine.hpp"

#include <functional>

namespace troupe::sharding {

/// Its snapshot has two sections: the controller's, and the program's.
class root_machine final : public state_machine, public composite_machine {
public:
  /// Called like `apply`, after each command for the controller and after each loaded snapshot.
  using listener = std::function<void(const shard_map&)>;

  /// Without `program`, all other commands and queries get empty answers.
  root_machine(std::uint32_t shards, std::shared_ptr<state_machine> program, listener notify = {});

  [[nodiscard]] const shard_map& map() const { return controller_.map(); }

  [[nodiscard]] std::size_t apply(std::span<const command> commands, answer_list& answers) override;
  void query(std::string_view content, answer_list& answers) override;
  [[nodiscard]] std::unique_ptr<state_view> save() override;
  void load(chunk_source& chunks) override { build(chunks)->take_place(); }
  [[nodiscard]] std::unique_ptr<built_state> build(chunk_source& chunks) override;
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override;

  [[nodiscard]] std::optional<std::int64_t> time_offset() const override { return program_->time_offset(); }
  void set_time_back(const command& at, std::int64_t offset) override { program_->set_time_back(at, offset); }
  [[nodiscard]] bool needs_evaluation(std::string_view content) const override {
    return !content.starts_with(controller_prefix) && program_->needs_evaluation(content);
  }
  [[nodiscard]] std::unique_ptr<state_machine> fork() override;
  [[nodiscard]] evaluation evaluate(const command& request, const evaluation_limits& limits) override {
    return program_->evaluate(request, limits);
  }
  [[nodiscard]] state_size measure_state() const override { return program_->measure_state(); }
  [[nodiscard]] agenda* effects_and_timers() override { return program_->effects_and_timers(); }
  [[nodiscard]] unknown_tags find_unknown_tags() const override { return program_->find_unknown_tags(); }
  void switch_program_version(const command& at) override { program_->switch_program_version(at); }
  [[nodiscard]] std::vector<std::uint64_t> saved_layout(program_version version) const override {
    return program_->saved_layout(version);
  }
  void visit_parts(machine_visitor& by) override { by.visit(*program_); }

private:
  class built_root;

  controller controller_;
  std::shared_ptr<state_machine> program_;
  listener notify_;
};

} // namespace troupe::sharding
