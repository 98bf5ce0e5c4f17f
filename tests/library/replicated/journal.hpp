/// \file
/// A state machine that keeps its state on a disk of its own.
#pragma once

#include "troupe/agenda.hpp"
#include "troupe/entry.hpp"
#include "troupe/state_machine.hpp"

#include <atomic>

namespace troupe::library::on_disk_test {

/// Outlives the state machines that use it.
struct model_disk {
  struct transaction {
    std::string text;
    state_checkpoint checkpoint;
  };
  void lose_power() { written = synced; }

  transaction written;
  transaction synced;
  std::atomic<int> applies = 0;
  std::atomic<int> saves = 0;
  std::atomic<int> loads = 0;
  std::atomic<int> checkpoints = 0;
};

/// Appends each command to a text, so a repeated one shows. A `!` emits an effect, and a `t` sets a timer.
class journal : public state_machine {
public:
  explicit journal(model_disk& disk) : disk_{disk}, text_{disk.written.text} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& each : commands) {
      text_ += each.content;
      ++disk_.applies;
      if (each.content.starts_with('!'))
        plans_.emit(std::string{each.content});
      if (each.content == "t")
        plans_.set_timer("t", plans_.now() + 5, "T");
      answers.add(std::to_string(text_.size()));
    }
    return commands.size();
  }
  void query(std::string_view, answer_list& answers) override { answers.add(text_); }
  std::unique_ptr<state_view> save() override { return ++disk_.saves, view_of(text_); }
  void load(chunk_source& chunks) override { ++disk_.loads, text_ = read_all(chunks); }
  std::optional<std::uint64_t> state_hash() const override { return crc32c(text_); }
  agenda* effects_and_timers() override { return &plans_; }
  std::optional<state_checkpoint> stored_checkpoint() override { return disk_.written.checkpoint; }
  void store_checkpoint(const state_checkpoint& checkpoint, bool must_sync) override {
    ++disk_.checkpoints;
    disk_.written = {text_, checkpoint};
    if (must_sync)
      disk_.synced = disk_.written;
  }

private:
  model_disk& disk_;
  std::string text_;
  agenda plans_;
};

} // namespace troupe::library::on_disk_test
