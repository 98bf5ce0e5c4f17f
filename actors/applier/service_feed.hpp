/// \file
/// Gathers the deliveries to a service, and knows how far the service has come.
#pragma once

#include "troupe/batch_messages.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/state_machine.hpp"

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

  [[nodiscard]] bool has_commands() const { return !gathered_.empty(); }

  /// Returns the gathered commands. There must be some, and `batches` must hold their bytes.
  [[nodiscard]] applied_commands take_commands(const std::vector<entry_batch>& batches) {
    delivered_ = gathered_.back().index;
    return {self_, std::exchange(gathered_, {}), std::make_shared<const std::vector<entry_batch>>(batches)};
  }

  /// Returns the state of the last `load`.
  [[nodiscard]] installed_snapshot take_snapshot(log_position at) {
    delivered_ = at.index;
    return {self_, at.index, at.term, std::exchange(loaded_, {})};
  }

  /// Notes that the service has handled the delivery under way.
  void note_handled() { handled_ = delivered_; }
  /// Returns the last command or snapshot that the service has handled.
  [[nodiscard]] log_index handled() const { return handled_; }

private:
  peer_id self_;
  std::vector<applied_commands::entry> gathered_;
  shared_bytes loaded_;
  log_index delivered_;
  log_index handled_;
};

} // namespace troupe
