#include "actors/peer/policies/agenda_driver.hpp"

#include "messages/monitor_commands.hpp"
#include "messages/mutant_names.hpp"
#include "messages/numbers.hpp"

namespace troupe {

void agenda_driver::handle(const applied& report) {
  if (!report.agenda)
    return;
  report_ = report.agenda;
  peer_.has_too_many_effects = report_->effect_bytes >= peer_.state.options.effect_bytes;
  clients_.handle(report_->sessions, awake_time());
}

void agenda_driver::handle(const signs_of_life& signs) {
  const auto& state = peer_.state;
  if (state.leader == nobody || state.leader == state.self)
    return clients_.handle(signs, awake_time());
  std::string ids;
  for (const auto each : signs.sessions)
    put_numbers(ids, each);
  peer_.emit(make_forward({state.group, state.self, state.leader, {}}, forwarded::live_sessions{ids}));
}

void agenda_driver::handle(forwarded::live_sessions live) {
  signs_of_life signs;
  for (number_reader in{live.ids}; !in.rest().empty();)
    signs.sessions.push_back(in.next());
  clients_.handle(signs, awake_time());
}

std::optional<entry_block> agenda_driver::advance_with_report() {
  follow_leadership();
  if (term_ != term_number{} && has_courier_)
    hand_out_effects();
  silent_.clear();
  const bool watches = term_ != term_number{} && !peer_.has_too_many_effects;
  if (watches)
    silent_ = silences_.step(report_->silences, peer_);
  if (!may_propose() || peer_.now < retries_at_)
    return std::nullopt;
  if (watches)
    silent_.append_range(clients_.take_overdue(awake_time()));
  if (!wants_entry())
    return std::nullopt;
  entry_block_builder entries;
  if (done_ > 0)
    entries.add(entry_kind::no_op, encode_acknowledgement(done_));
  if (const auto due = next_due(); due && *due <= peer_.log_time())
    entries.add(entry_kind::no_op, {}); // An acknowledgement alone does not move log time.
  for (const auto& each : silent_)
    entries.add(entry_kind::command, encode(each));
  return entries.take();
}

// A leader that still replays its log would hand out effects that were acknowledged long ago.
void agenda_driver::follow_leadership() {
  const auto& state = peer_.state;
  const bool leads = peer_.core.is_leader()
      && (term_ == state.term() || state.log.has({state.term(), state.applied})
          || (!state.options.term_start_no_op && state.applied >= state.commit));
  const auto term = leads ? state.term() : term_number{};
  if (std::exchange(term_, term) == term)
    return;
  if (handed_ > done_)
    peer_.emit(effects_due{});
  if (!TROUPE_MUTANT(skips_earlier_effects))
    handed_ = done_;
  proposed_ = {};
  retries_at_ = {};
  silences_ = {};
  clients_.restart(awake_time());
}

void agenda_driver::hand_out_effects() {
  const auto& oldest = report_->oldest;
  if (oldest.empty() || oldest.back().id <= handed_)
    return;
  peer_.emit(effects_due{{std::ranges::upper_bound(oldest, handed_, {}, &effect::id), oldest.end()}});
  handed_ = oldest.back().id;
  if (TROUPE_MUTANT(acknowledges_effects_early))
    done_ = handed_;
}

// A timer may emit effects and set itself again. So at the bound it waits, like any command.
std::optional<std::int64_t> agenda_driver::next_due() const {
  return peer_.has_too_many_effects || TROUPE_MUTANT(no_entry_for_timer) ? std::nullopt : report_->next_due;
}

bool agenda_driver::wants_entry() const {
  const auto due = next_due();
  return (!report_->oldest.empty() && report_->oldest.front().id <= done_) || (due && *due <= peer_.log_time())
      || !silent_.empty();
}

void agenda_driver::note_proposed(bool is_accepted) {
  if (is_accepted)
    proposed_ = peer_.core.leadership()->log().last_accepted();
  else
    retries_at_ = peer_.now + peer_.state.options.times.heartbeat / 4;
}

instant agenda_driver::deadline_with_report() const {
  const bool watches = term_ != term_number{} && (!report_->silences.empty() || !clients_.empty());
  return std::min(next_entry_at(), watches ? peer_.now + peer_.state.options.times.heartbeat : instant::max());
}

instant agenda_driver::next_entry_at() const {
  if (!may_propose())
    return instant::max();
  if (wants_entry())
    return retries_at_;
  const auto due = next_due();
  if (!due)
    return instant::max();
  constexpr std::int64_t least = 1'000;
  constexpr std::int64_t most = 60'000'000;
  return peer_.now + std::chrono::microseconds{std::clamp(*due - peer_.log_time(), least, most)};
}

} // namespace troupe
