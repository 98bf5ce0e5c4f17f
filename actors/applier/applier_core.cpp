#include "actors/applier/applier_core.hpp"

#include "actors/applier/fork_source.hpp"
#include "actors/applier/timers.hpp"
#include "messages/allocation_meter.hpp"
#include "messages/feature_level.hpp"
#include "messages/features.hpp"
#include "messages/long_answers.hpp"
#include "messages/mutant_names.hpp"
#include "messages/text.hpp"

#include <functional>
#include <iterator>
#include <stdexcept>

namespace troupe {

namespace {

constexpr auto time_slice = std::chrono::milliseconds{5};

} // namespace

applier_core::applier_core(peer_id self, group_id group, std::shared_ptr<state_machine> machine, std::size_t max_held,
                           versioned_level supported, std::optional<checkpoints> on_disk)
    : group_{group}, service_{machine ? nullptr : std::make_shared<service_feed>(self)},
      machine_{machine ? std::move(machine) : service_}, held_{max_held}, supported_{supported}, on_disk_{std::move(
                                                                                                     on_disk)} {
  if (!on_disk_)
    return;
  timed_ = resumed();
  level_ = on_disk_->start().level;
  sessions_ = on_disk_->start().sessions;
  offsets_ = on_disk_->start().offsets;
}

// A service gets all commands of a portion at once. The time of a delivery would include the wait in its mailbox.
void applier_core::report_progress(duration limit) {
  reports_progress_ = true;
  if (!service_)
    command_calls_ = query_calls_ = call_size{limit};
}

void applier_core::handle(apply_entries request) {
  tags_.set_goal(request.up_to_date);
  if (request.batches.empty())
    return static_cast<void>(work_.emplace_back(goal_known{}));
  if (!has_waiting<entries>())
    command_calls_.note_arrival(now_);
  own_ = request.own;
  work_.emplace_back(std::in_place_type<entries>, std::move(request.batches), std::move(request.waiting),
                     std::move(spare_room_));
}

// After 5 ms, or 4 MiB of answers, other actors get the thread. For one command that takes longer, see `compute`.
void applier_core::handle(work_on) try {
  drops_.advance(*machine_);
  const bool only_frees =
      work_.empty() || (drops_.is_freeing() && std::holds_alternative<load_snapshot>(work_.front()));
  out_.yields =
      only_frees || now_ - time_slice_.began >= time_slice || time_slice_.answer_bytes >= std::size_t{4} << 20;
  waits_for_ = out_.yields ? wait::time_slice : wait::nothing;
  if (!out_.yields)
    std::visit([this](auto& next) { advance(next); }, work_.front());
} catch (const std::exception& failure) {
  fail(std::string{"state machine: "} + failure.what());
} catch (...) {
  fail("state machine: threw something that is no std::exception");
}

void applier_core::note_end(applier_output& out, instant now) {
  if (called_with_ > 0)
    (was_applying_ ? command_calls_ : query_calls_).note_call(std::exchange(called_with_, 0), now_, now);
  unreported_work_ += now - now_;
  if (std::exchange(was_applying_, false))
    applying_ += now - now_;
  hashes_.note_step(now - now_);
  for (auto& each : out.to_peer)
    if (auto* report = std::get_if<applied>(&each)) {
      report->took = std::exchange(applying_, {});
      report->hashing_took = hashes_.take_time_spent();
      unreported_work_ = {};
    }
  if (reports_progress_ && unreported_work_ >= time_slice) {
    unreported_work_ = {};
    out.to_peer.emplace_back(applier_progress{});
  }
}

void applier_core::advance(applier_probe) {
  if (service_)
    out_.probes_service = true;
  else
    out_.to_peer.emplace_back(applier_progress{.answers_probe = true});
  work_.pop_front();
}

void applier_core::fail(std::string why) {
  out_.failure = std::move(why);
  waits_for_ = wait::shutdown;
}

void applier_core::fail_to_read(const entry_view& entry, const char* what) {
  fail("entry " + text(entry.index) + " holds " + what + " that this program cannot read. Run a newer release");
}

// A client gets its answer here: the entry is committed, and now applied.
// A session's node is a replica. It takes a very long answer from its own applier.
void applier_core::answer(answered_portion<awaiting> portion, bool is_of_replica) {
  time_slice_.answer_bytes += portion.answers.size_bytes();
  if (portion.who == nullptr)
    return;
  auto who = *portion.who;
  who.offset = portion.offset;
  if (!who.is_forwarded() || portion.answers.size_bytes() <= most_forwarded_answer_bytes)
    out_.replies.push_back({std::move(who), std::move(portion.answers)});
  else if (!is_of_replica)
    std::ranges::move(in_pieces(who, portion.answers), std::back_inserter(out_.replies));
}

// A service gets more entries only when it has handled the last ones. That bounds its mailbox.
void applier_core::advance(entries& batch) {
  was_applying_ = true;
  if (hashes_.is_due()) // Hashing has a step of its own, so that `note_end` times nothing else.
    return hashes_.execute_due(*machine_, sessions_, agenda_);
  if (!keeps_fork_)
    speculative_.reset();
  if (applied_ < resumed())
    skip_resumed(batch);
  do {
    if (!batch.is_done() && !check_tags(batch.next_index().before()))
      return;
    pass_time(batch);
  } while (!batch.is_done() && execute_next(batch));
  if (batch.is_done() && !hashes_.is_due() && out_.failure.empty()) {
    pass_time(batch);
    finish_front();
  } else if (!service_ && !batch.is_done()) { // A state machine need not use `end_answer`.
    finished_->raise(batch.next_index().before());
  }
}

// Returns whether the step goes on: a session's header calls no state machine, and shares the step with its commands.
bool applier_core::execute_next(entries& batch) {
  const auto place = batch.take_place();
  place ? execute(*place) : apply_commands(batch);
  return place && place->kind == entry_kind::session && out_.failure.empty();
}

bool applier_core::check_tags(log_index applied) {
  if (agenda_ == nullptr || applied < resumed())
    return true;
  auto found = tags_.step(*machine_, applied);
  out_.unknown_effects.merge(found.of_effects);
  if (found.of_timers.empty())
    return true;
  std::string names;
  for (const auto& each : found.of_timers)
    names += (names.empty() ? "\"" : ", \"") + each + '"';
  fail("state machine: a pending timer or monitor has the tag " + names
       + ", which this program does not know. It would stop every host with this program when it is due. Nothing is "
         "lost. Run a program that lists the tag, until none of them is pending");
  return false;
}

void applier_core::advance(goal_known) {
  work_.pop_front();
  check_tags(applied_);
}

// The checkpoint already includes these entries, with their changes to sessions, effects and timers.
void applier_core::skip_resumed(entries& batch) {
  const auto& at = on_disk_->start().at;
  if (batch.last() >= at.index && batch.batch_of(at.index).term() != at.term)
    throw std::runtime_error{"its state on disk is not of this log: entry " + text(at.index)
                             + " has another term. Start it with the state that belongs to this data directory"};
  while (!batch.is_done() && batch.next_index() <= at.index)
    if (const auto most = at.index.next() - batch.next_index(); !batch.take_place())
      static_cast<void>(batch.skip(most));
}

void applier_core::store_checkpoint(bool must_sync) {
  on_disk_->store(*machine_, {{applied_term_, applied_}, level_, sessions_, offsets_}, must_sync);
}

// Time rises only where a leader's batch begins. So timers fire at the same index, however the batches were cut.
// No timer fires before an id floor: its effects would get ids that the old cluster may have used.
void applier_core::pass_time(const entries& batch) {
  if (agenda_ == nullptr || (TROUPE_MUTANT(command_overtakes_timer) && !batch.is_done()))
    return;
  const auto next = batch.is_done() ? batch.last() : batch.next_index();
  for (timed_ = std::max(timed_, batch.batches().front().first().before()); timed_ < next;) {
    const auto& stamped = batch.batch_of(timed_.next());
    if ((*stamped.begin()).kind != entry_kind::id_floor)
      fire_timers(*machine_, *agenda_, at_level({timed_.next(), stamped.term(), stamped.leader_time(), {}}, level_));
    timed_ = stamped.last();
  }
}

// A repeated command gets no answer. Its node is a replica too, and has the answer of the copy that ran.
void applier_core::apply_commands(entries& batch) {
  using verdict = session_table::verdict;
  const auto next = sessions_.judge(batch.next_term());
  const bool runs = next.what == verdict::next || next.what == verdict::unnumbered;
  const bool is_own = next.what == verdict::next && next.id == own_.id && next.first + next.count > own_.first;
  std::size_t most = runs ? std::min<std::size_t>(next.count, command_calls_.next()) : next.count;
  if (agenda_ != nullptr && !TROUPE_MUTANT(command_overtakes_timer))
    most = std::min<std::size_t>(most, timed_.next() - batch.next_index());
  std::string whole;
  pieces_.enter(batch.next_term());
  if (!pieces_.empty()) [[unlikely]]
    pieces_.complete(batch.next_commands(most = 1).front(), whole);
  else if (builder_ != nullptr && runs)
    most = builder_->count_ready(batch.next_commands(most));
  if (most == 0) {
    waits_for_ = wait::part;
    return;
  }
  const auto note_allocated = [this](std::uint64_t bytes) {
    if (speculative_) {
      speculative_->add_cost_of_state(bytes);
      if (speculative_->is_costly())
        speculative_.reset();
    }
    drops_.note_allocated(*machine_, bytes);
    views_.note_allocated(*machine_, bytes);
  };
  const std::function<void(std::uint64_t)> listener = note_allocated;
  const allocation_watch allocated{listener};
  const progress_mark before{service_ ? nullptr : finished_, batch.next_index().before()};
  auto portion = runs ? batch.advance(*machine_, level_, most, is_own, before) : batch.skip(most);
  note_allocated(allocated.unreported_bytes());
  sessions_.pass(next, portion.commands);
  called_with_ = runs ? portion.commands : 0;
  if (is_own) {
    time_slice_.answer_bytes += portion.answers.size_bytes();
    out_.to_peer.emplace_back(session_answers{next.first, std::move(portion.answers)});
  } else if (runs) {
    answer(std::move(portion), next.what == verdict::next);
  } else if (next.what == verdict::gap && portion.who != nullptr) {
    out_.replies.emplace_back(client_reply{*portion.who, refusal::no_leader}).who.offset = portion.offset;
  }
}

// A node that skipped an unknown entry would diverge from those that know it.
void applier_core::execute(const entry_view& entry) {
  if (entry.kind == entry_kind::session && has_feature(level_, feature::node_sessions))
    open_header(entry);
  else if (entry.kind == entry_kind::no_op)
    acknowledge_effects(entry);
  else if (entry.kind == entry_kind::state_hash)
    hashes_.set_due(entry);
  else if (entry.kind == entry_kind::level)
    raise_level(entry);
  else if (entry.kind == entry_kind::time_offset)
    set_time_back(entry);
  else if (entry.kind == entry_kind::clock_offset || entry.kind == entry_kind::id_floor)
    set_offset(entry);
  else if (entry.kind == entry_kind::piece && service_) // A batch shares the log's bytes, so it cannot join pieces.
    fail("entry " + text(entry.index) + " is a piece of a command, which only a state machine can receive");
  else if (entry.kind == entry_kind::piece)
    pieces_.add(batch_of(entry), entry);
  else if (entry.kind == entry_kind::mark)
    note_mark(entry);
  else
    fail("entry " + text(entry.index) + " is of kind " + text(static_cast<std::uint64_t>(entry.kind))
         + ", which this program does not know. Run a newer release");
}

const entry_batch& applier_core::batch_of(const entry_view& entry) const {
  return std::get<entries>(work_.front()).batch_of(entry.index);
}

command applier_core::place_of(const entry_view& entry) const {
  const auto& batch = batch_of(entry);
  return at_level({entry.index, batch.term(), batch.leader_time(), {}}, level_);
}

void applier_core::note_mark(const entry_view& entry) {
  if (const auto last = decode_request_name(entry.content))
    sessions_.mark(*last, batch_of(entry).term());
  else
    fail_to_read(entry, "a mark");
}

void applier_core::open_header(const entry_view& entry) {
  if (const auto header = decode_session_header(entry.content))
    sessions_.open(*header, batch_of(entry).term());
  else
    fail_to_read(entry, "a session");
}

void applier_core::acknowledge_effects(const entry_view& entry) {
  // A follower may apply an effect and its acknowledgement together.
  if (watched_ && !TROUPE_MUTANT(watch_skips_acknowledged))
    watched_->add_new(*agenda_);
  if (agenda_ != nullptr)
    agenda_->acknowledge(decode_acknowledgement(entry.content));
}

void applier_core::handle(ask_effects request) {
  if (!watched_ && agenda_ != nullptr)
    watched_.emplace(request.most_bytes, agenda_->last_effect());
  are_effects_awaited_ = true;
  report_effects();
}

void applier_core::report_effects() {
  if (!watched_)
    return;
  watched_->add_new(*agenda_);
  if (!watched_->empty() && std::exchange(are_effects_awaited_, false))
    out_.effects = watched_->take_all();
}

void applier_core::raise_level(const entry_view& entry) {
  const auto level = decode_level(entry.content);
  if (!level)
    return fail_to_read(entry, "a feature level");
  if (!covers(supported_, *level))
    return fail("entry " + text(entry.index) + ' ' + unsupported_level(*level, supported_));
  const auto before = std::exchange(level_, higher_of(level_, *level));
  switch_versions(*machine_, version_in(before), place_of(entry));
}

void applier_core::set_time_back(const entry_view& entry) {
  const auto offset = decode_time_offset(entry.content);
  if (!offset)
    return fail_to_read(entry, "a time offset");
  if (*offset > machine_->time_offset().value_or(*offset))
    machine_->set_time_back(place_of(entry), *offset);
}

void applier_core::set_offset(const entry_view& entry) {
  const auto value = decode_offset(entry.content);
  if (!value) {
    fail_to_read(entry, "an offset");
  } else if (entry.kind == entry_kind::clock_offset) {
    offsets_.clock = offsets_.clock.value_or(*value);
  } else {
    const auto last_effect = agenda_ != nullptr ? agenda_->last_effect() : 0;
    offsets_.id_floor = raised_id_floor(std::max(offsets_.id_floor, last_effect), *value);
    if (agenda_ != nullptr)
      agenda_->set_id_floor(offsets_.id_floor);
  }
}

void applier_core::handle(service_done) {
  waits_for_ = wait::nothing;
  service_->note_handled();
  finished_->raise(service_->handled());
  finish_front();
}

void applier_core::deliver(service_delivery next) {
  waits_for_ = wait::service;
  out_.to_service = std::move(next);
}

void applier_core::finish_front() {
  if (service_ && service_->has_commands())
    return deliver(service_->take_commands(std::get<entries>(work_.front()).batches()));
  auto* batch = std::get_if<entries>(&work_.front());
  const auto at =
      batch != nullptr ? batch->batches().back().last_position() : std::get<load_snapshot>(work_.front()).what.at;
  applied_ = at.index;
  applied_term_ = at.term;
  pieces_.enter(applied_term_);
  report_effects();
  if (on_disk_ && applied_ > resumed() && (batch == nullptr || on_disk_->note_applied(batch->bytes()))
      && pieces_.empty())
    store_checkpoint(false);
  check_tags(applied_);
  auto report = report_applied(batch != nullptr ? batch->bytes() : 0);
  if (auto* answers = out_.to_peer.empty() ? nullptr : std::get_if<session_answers>(&out_.to_peer.back())) {
    report.answers = std::move(*answers);
    out_.to_peer.pop_back();
  }
  out_.to_peer.emplace_back(std::move(report));
  if (const auto* source = speculative_ ? dynamic_cast<const fork_source*>(machine_.get()) : nullptr;
      source != nullptr && source->is_fork_outdated())
    speculative_.reset();
  if (speculative_ && batch != nullptr) {
    speculative_->add(batch->batches());
    drop_old_fork();
  }
  if (batch != nullptr)
    spare_room_ = batch->take_room();
  work_.pop_front();
  while (auto request = held_.take_ready(applied_))
    handle(*std::move(request));
}

applied applier_core::report_applied(std::size_t bytes) const {
  applied report{group_, applied_, bytes, hashes_.newest(), level_, machine_->time_offset(), report_agenda()};
  report.clock_offset = offsets_.clock;
  report.id_floor = offsets_.id_floor;
  report.awaits_up_to_date = tags_.awaits_goal();
  return report;
}

std::shared_ptr<const agenda_report> applier_core::report_agenda() const {
  if (agenda_ == nullptr)
    return nullptr;
  const auto& all = agenda_->effects();
  const auto end = all.begin() + static_cast<std::ptrdiff_t>(std::min(all.size(), agenda_report::most_effects));
  return std::make_shared<agenda_report>(agenda_report{agenda_->next_due(),
                                                       agenda_->effect_bytes(),
                                                       {all.begin(), end},
                                                       agenda_->monitors().shortest_silences(),
                                                       agenda_->monitors().take_session_changes()});
}

// The commands are committed, but their clients will get no results.
void applier_core::abandon_front(refusal for_queries) {
  if (const auto* batch = std::get_if<entries>(&work_.front())) {
    for (const auto& who : batch->unanswered())
      out_.replies.push_back({who, refusal::uncertain});
    out_.to_peer.emplace_back(applied{group_, applied_, batch->bytes()});
  } else if (const auto* reads = std::get_if<queries>(&work_.front())) {
    out_.replies.push_back({reads->unanswered(), for_queries});
  } else if (const auto* request = std::get_if<answer_queries>(&work_.front())) {
    out_.replies.push_back({request->who, for_queries});
  } else if (std::holds_alternative<take_state_view>(work_.front())) {
    out_.to_peer.emplace_back(state_view_taken{group_, {}, nullptr});
  } else if (std::holds_alternative<evaluation_workload>(work_.front())) {
    out_.to_peer.emplace_back(entries_evaluated{});
  } else if (const auto* visit = std::get_if<visit_machines>(&work_.front())) {
    out_.visits.push_back(*visit);
  } else if (std::holds_alternative<applier_probe>(work_.front())) {
    out_.to_peer.emplace_back(applier_progress{.answers_probe = true});
  }
  work_.pop_front();
}

void applier_core::handle(stop_peer) {
  while (!work_.empty())
    abandon_front(refusal::stopped);
  held_.refuse_all(refusal::stopped, out_.replies);
  out_.to_peer.clear();
  speculative_.reset();
  watched_.reset();
  agenda_ = nullptr;
  builder_ = nullptr;
  machine_ = service_ = nullptr;
  built_ = {};
  drops_.queue().free_all();
}

} // namespace troupe
