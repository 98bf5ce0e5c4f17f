/// \file
/// What a leader does for its state machine's effects and timers (docs/decisions/0027-effects-and-timers.md).
#pragma once

#include "actors/peer/peer_context.hpp"
#include "actors/peer/policies/client_silences.hpp"
#include "actors/peer/policies/silence_watch.hpp"
#include "messages/forwards.hpp"

namespace troupe {

/// From now on a courier takes `effects_due`.
struct courier_ready {};

/// Hands effects to the courier, and decides when an entry must acknowledge them, fire a timer or end monitors.
/// One block of such entries is under way at a time.
class agenda_driver {
public:
  explicit agenda_driver(peer_context& peer) : peer_{peer} {}

  void handle(const applied& report);
  void handle(courier_ready) { has_courier_ = true; }
  void handle(effect_done done) { done_ = std::max(done_, done.id); }
  void handle(const signs_of_life& signs);
  void handle(forwarded::live_sessions live);

  /// Called at the end of each step. Returns entries to propose. The caller then calls `note_proposed`.
  [[nodiscard]] std::optional<entry_block> advance() { return report_ ? advance_with_report() : std::nullopt; }
  void note_proposed(bool is_accepted);
  [[nodiscard]] instant deadline() const { return report_ ? deadline_with_report() : instant::max(); }

private:
  [[nodiscard]] std::optional<entry_block> advance_with_report();
  [[nodiscard]] instant deadline_with_report() const;
  [[nodiscard]] instant next_entry_at() const;
  [[nodiscard]] instant awake_time() const { return peer_.now - peer_.state.paused; }
  void follow_leadership();
  void hand_out_effects();
  [[nodiscard]] bool may_propose() const { return term_ != term_number{} && proposed_ <= peer_.state.applied; }
  [[nodiscard]] bool wants_entry() const;
  [[nodiscard]] std::optional<std::int64_t> next_due() const;

  peer_context& peer_;
  std::shared_ptr<const agenda_report> report_; ///< Null if the state machine has no agenda.
  term_number term_; ///< The term that this peer leads, once earlier terms are applied. Or 0.
  bool has_courier_ = false;
  std::uint64_t handed_ = 0; ///< The courier has the effects up to here.
  std::uint64_t done_ = 0;   ///< Its receiver has acknowledged them up to here.
  log_index proposed_;       ///< The last entry of this class in this term.
  instant retries_at_{};
  silence_watch silences_;
  client_silences clients_{peer_.state.options};
  std::vector<down_notice> silent_; ///< As of this step.
};

} // namespace troupe
