/// \file
/// Gathers and sizes the deliveries to a service, and knows how far the service has come.
#pragma once

#include "actors/applier/call_size.hpp"
#include "messages/mutant_names.hpp"
#include "troupe/batch_messages.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/state_machine.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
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

  /// Sizes the deliveries so that the service takes about `goal` for each. Without a goal, none is ever full.
  void set_goal(duration goal) { size_.emplace(goal); }

  [[nodiscard]] bool has_commands() const { return !gathered_.empty(); }
  /// Returns whether the gathered commands fill a delivery.
  [[nodiscard]] bool is_full(instant now) { return gathered_.size() >= most_commands(now); }
  /// Returns how many more commands fit into the next delivery, and at least 1.
  [[nodiscard]] std::size_t room(instant now) {
    const auto most = most_commands(now);
    return most > gathered_.size() ? most - gathered_.size() : 1;
  }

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

  /// Notes that the service has handled the delivery under way.
  void note_handled(instant now) {
    handled_ = under_way_.last;
    if (size_ && under_way_.commands > 0)
      size_->note_call(under_way_.commands, under_way_.began, now);
  }
  /// Returns the last command or snapshot that the service has handled.
  [[nodiscard]] log_index handled() const { return handled_; }

private:
  struct delivery {
    log_index last;
    std::size_t commands = 0; ///< 0 for a snapshot.
    instant began;
  };

  [[nodiscard]] std::size_t most_commands(instant now) {
    if (TROUPE_MUTANT(calls_ignore_cost))
      return SIZE_MAX;
    return size_ ? size_->next(now) : SIZE_MAX;
  }

  peer_id self_;
  std::optional<call_size> size_;
  std::vector<applied_commands::entry> gathered_;
  shared_bytes loaded_;
  delivery under_way_;
  log_index handled_;
};

} // namespace troupe
