/// \file
/// Gathers what a service is to receive, and knows how far it has come.
#pragma once

#include "troupe/batch_messages.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/state_machine.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

namespace troupe {

using service_delivery = std::variant<applied_commands, installed_snapshot>;

/// The state machine of a peer that has a service. It answers nothing. One delivery is under way at most.
class service_feed final : public state_machine {
public:
  explicit service_feed(peer_id self) : self_{self} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& each : commands)
      gathered_.push_back({each.index, each.term, each.content});
    answers.ends.resize(answers.count() + commands.size());
    return commands.size();
  }
  void query(std::string_view, answer_list& answers) override { answers.add({}); }
  std::unique_ptr<state_view> save() override { return view_of({}); } // The service offers snapshots by itself.
  void load(chunk_source& chunks) override { loaded_ = shared_bytes{read_all(chunks)}; }

  [[nodiscard]] std::size_t count_gathered() const { return gathered_.size(); }

  /// Returns the gathered commands. There must be some, and `batches` must hold their bytes.
  [[nodiscard]] applied_commands take_commands(const std::vector<entry_batch>& batches, instant now) {
    under_way_ = {gathered_.back().index, gathered_.size(), now};
    auto owner = std::make_shared<const std::vector<entry_batch>>(
        std::ranges::lower_bound(batches, gathered_.front().index, {}, &entry_batch::last),
        std::ranges::upper_bound(batches, gathered_.back().index, {}, &entry_batch::first));
    return {self_, std::exchange(gathered_, {}), std::move(owner)};
  }

  /// Returns the state of the last `load`.
  [[nodiscard]] installed_snapshot take_snapshot(log_position at, instant now) {
    under_way_ = {at.index, 0, now};
    return {self_, at.index, at.term, std::exchange(loaded_, {})};
  }

  struct delivery {
    log_index last;
    std::size_t commands = 0;
    instant began;
  };

  /// Notes that the service has handled the last delivery, and returns that.
  delivery note_handled() {
    handled_ = under_way_.last;
    return under_way_;
  }
  /// Returns the last command or snapshot that the service has handled.
  [[nodiscard]] log_index handled() const { return handled_; }

private:
  peer_id self_;
  std::vector<applied_commands::entry> gathered_;
  shared_bytes loaded_;
  delivery under_way_;
  log_index handled_;
};

} // namespace troupe
