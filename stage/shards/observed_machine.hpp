/// \file
/// A group's whole state machine, with a call behind each of its entries.
#pragma once

#include "actors/applier/fork_source.hpp"
#include "actors/applier/part_builder.hpp"
#include "messages/machine_visit.hpp"
#include "troupe/state_machine.hpp"

#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace troupe {

class observed_machine final : public state_machine, public fork_source, public part_builder, public composite_machine {
public:
  /// `apply_one` must pass each command and timer on to `inner`.
  observed_machine(std::shared_ptr<state_machine> inner, std::function<void(const command&, answer_list&)> apply_one)
      : inner_{std::move(inner)}, apply_one_{std::move(apply_one)} {}

  /// `announce` is called ahead of an entry, and `observe` behind it. Neither is called for timers.
  observed_machine(const std::shared_ptr<state_machine>& inner, const std::function<void(const command&)>& observe,
                   const std::function<void(const command&)>& announce = {})
      : observed_machine{inner, [inner, observe, announce](const command& one, answer_list& answers) {
                           if (announce && !one.is_timer)
                             announce(one);
                           static_cast<void>(inner->apply({&one, 1}, answers));
                           if (!one.is_timer)
                             observe(one);
                         }} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    std::size_t done = 0;
    for (; done < commands.size() && (done == 0 || !answers.is_full()); ++done)
      apply_one_(commands[done], answers);
    return done;
  }

  void query(std::string_view content, answer_list& answers) override { inner_->query(content, answers); }
  std::unique_ptr<state_view> save() override { return inner_->save(); }
  void load(chunk_source& chunks) override { inner_->load(chunks); }
  std::unique_ptr<built_state> build(chunk_source& chunks) override { return inner_->build(chunks); }
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return inner_->state_hash(); }
  [[nodiscard]] std::optional<std::int64_t> time_offset() const override { return inner_->time_offset(); }
  void set_time_back(const command& at, std::int64_t offset) override { inner_->set_time_back(at, offset); }
  [[nodiscard]] bool needs_evaluation(std::string_view content) const override {
    return inner_->needs_evaluation(content);
  }
  std::unique_ptr<state_machine> fork() override { return inner_->fork(); }
  agenda* effects_and_timers() override { return inner_->effects_and_timers(); }
  [[nodiscard]] unknown_tags find_unknown_tags() const override { return inner_->find_unknown_tags(); }
  [[nodiscard]] bool is_fork_outdated() const override {
    const auto* source = dynamic_cast<const fork_source*>(inner_.get());
    return source != nullptr && source->is_fork_outdated();
  }
  [[nodiscard]] std::size_t count_ready(std::span<const command> commands) const override {
    const auto* builder = dynamic_cast<const part_builder*>(inner_.get());
    return builder != nullptr ? builder->count_ready(commands) : commands.size();
  }
  void visit_parts(machine_visitor& by) override { by.visit(*inner_); }
  [[nodiscard]] state_size measure_state() const override { return inner_->measure_state(); }
  std::optional<state_checkpoint> stored_checkpoint() override { return inner_->stored_checkpoint(); }
  void store_checkpoint(const state_checkpoint& at, bool must_sync) override {
    inner_->store_checkpoint(at, must_sync);
  }
  [[nodiscard]] program_version highest_program_version() const override { return inner_->highest_program_version(); }
  void switch_program_version(const command& at) override { inner_->switch_program_version(at); }
  [[nodiscard]] std::vector<std::uint64_t> saved_layout(program_version version) const override {
    return inner_->saved_layout(version);
  }

private:
  std::shared_ptr<state_machine> inner_;
  std::function<void(const command&, answer_list&)> apply_one_;
};

} // namespace troupe
