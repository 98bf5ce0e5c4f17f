#include "actors/requests/node_session.hpp"

#include <algorithm>

namespace troupe {

namespace {

answer_list without_first_answers(const answer_list& answers, std::size_t count) {
  answer_list rest;
  for (auto i = count; i < answers.count(); ++i) {
    answers.append_whole(i, rest.bytes);
    rest.end_answer();
  }
  return rest;
}

} // namespace

node_session::node_session(peer_context& peer, client_requests& requests, const session_id& id)
    : peer_{peer}, requests_{requests}, id_{id}, forward_base_{requests.start_of(number_range::node_session)} {}

void node_session::submit(client_batch batch) {
  const auto refuse = [&](refusal why) { peer_.emit(client_reply{std::move(batch.who), why}); };
  batch.who.count = batch.block.count;
  batch.who.deadline = requests_.deadline_of_new_batch();
  if (peer_.core.is_stopped())
    return refuse(refusal::stopped);
  if (batch.bytes() > options_.limits.proposal_bytes)
    return refuse(refusal::too_large);
  if (batch.who.deadline <= peer_.now)
    return refuse(refusal::no_leader);
  const bool is_proposed_now = peer_.core.is_leader() && unsent_ == 0; // A leader has bounds of its own.
  if (!is_proposed_now && !batch.is_of_port
      && !batch_totals{open_.size(), open_bytes_}.has_room(batch.bytes(), options_.limits.forwarded_bytes))
    return refuse(refusal::busy);
  if (open_.empty() && looks_at_ <= peer_.now)
    looks_at_ = peer_.now + options_.times.heartbeat;
  // What has waited for the first leader may still be sent back, and must not be overtaken.
  keeps_ = requests_.keeps_new_batches() || (keeps_ && !open_.empty());
  // A port submits its next batch only after this reply. That batch's deadline must not begin when this one's ends.
  const bool is_accepted = batch.is_of_port && open_.size() < most_waiting_batches;
  if (is_accepted && !batch.is_accepted)
    peer_.emit(client_reply{batch.who});
  open_bytes_ += batch.bytes();
  port_batches_ += batch.is_of_port ? 1 : 0;
  open_.push_back(
      {std::move(batch.who), next_number_, std::move(batch.block.payload), 0, batch.is_of_port, is_accepted});
  next_number_ += batch.block.count;
  ++unsent_;
}

// -- sending ---------------------------------------------------------------------------------------------------------

void node_session::send() {
  follow_leader();
  while (unsent_ > 0 && leader_.first == nobody && !waits_for_leaders())
    give_up(std::ranges::find(open_, false, &open_batch::is_sent)->first, refusal::no_leader);
  if (unsent_ == 0 || leader_.first == nobody || phase_ == session_start::phase::unknown || !are_copies_back())
    return;
  while (unsent_ > 0 && !retry_.is_paused(peer_.now) && may_send(first_unsent())) {
    if (!has_room(*first_unsent())) {
      hindrance_ = refusal::busy;
      return;
    }
    if (const auto why = send_copy(*first_unsent()))
      handle_refusal(first_unsent(), *why);
  }
}

// A former leader still answers the plain batches that it took, or sends them back, if it can.
void node_session::follow_leader() {
  if (const leader_term present{peer_.state.leader, peer_.state.term()}; std::exchange(leader_, present) != present) {
    withdraw_copies();
    retry_.note_progress(peer_.now);
    hindrance_ = refusal::no_leader;
    is_leader_busy_ = false;
    const auto latest = std::min(heard_until_, peer_.now + options_.times.election_timeout_max);
    heard_until_ = forwarded_to_ == leader_ ? instant::max() : latest;
  }
  if (plain_forwards_ == 0 || forwarded_to_ == leader_
      || (waits_for_leaders() && peer_.now < heard_until_ && !requests_.is_silent(forwarded_to_.first)))
    return;
  std::vector<std::uint64_t> lost;
  for (const auto& each : open_)
    if (each.is_sent && is_plain(each) && !each.is_appended())
      lost.push_back(each.first);
  for (const auto first : lost) {
    note_taken(first);
    give_up(first, refusal::uncertain);
  }
}

// A numbered copy behind a refused one meets a gap. Sending again before it has come back would chase it for ever.
// A plain one may run, and the refused one must not run behind it.
bool node_session::are_copies_back() {
  while (sent_end_ > first_unsent()->first) {
    const auto last = std::prev(std::ranges::lower_bound(open_, sent_end_, {}, &open_batch::first));
    if (last->is_sent)
      return false;
    sent_end_ = last->first;
  }
  return true;
}

// Nothing overtakes a plain batch that may yet be sent back.
// A numbered batch that was given up leaves a gap. Only an `ack` passes it, so the batches before it must have run.
bool node_session::may_send(const position& batch) const {
  if (plain_forwards_ > 0)
    return forwarded_to_ == leader_ && phase_ == session_start::phase::unnumbered;
  if (batch == open_.begin())
    return true;
  const auto& before = *std::prev(batch);
  return is_plain(before) || before.end() == batch->first || before.end() <= run_end_;
}

// A batch may have run and still be open: a snapshot has replaced its answers. It must not hold up the others.
std::uint64_t node_session::ack_for(const open_batch& batch) const {
  const auto unproven = std::ranges::upper_bound(open_, run_end_, {}, &open_batch::end);
  return unproven == open_.end() ? batch.next() : std::min(batch.next(), std::max(unproven->next(), numbered_from_));
}

// Other clients are refused at `submit` instead. A leader's own port leaves half of the leader's room to the others.
bool node_session::has_room(const open_batch& batch) const {
  const auto& limits = options_.limits;
  const auto most_bytes = std::max(limits.forwarded_bytes, peer_.core.is_leader() ? limits.uncommitted_bytes / 2 : 0);
  return !batch.is_of_port || unsent_ == open_.size()
      || (!is_leader_busy_ && sent_bytes_ + batch.commands.size() <= most_bytes);
}

entry_block node_session::make_copy(open_batch& batch) {
  if (phase_ != session_start::phase::numbered)
    return {batch.who.count, batch.commands};
  numbered_from_ = std::min(numbered_from_, batch.first);
  const auto rest = without_first(batch.commands, batch.who.offset - batch.omitted);
  const session_header header{id_, batch.next(), batch.who.count - batch.who.offset, ack_for(batch),
                              batch.copies.may_have_run()};
  auto block = with_header(header, rest.view());
  open_bytes_ -= batch.commands.size() - rest.size();
  batch.commands = block.payload.part(block.payload.size() - rest.size(), rest.size());
  batch.omitted = batch.who.offset;
  return block;
}

std::optional<refusal> node_session::send_copy(open_batch& batch) {
  auto block = make_copy(batch);
  batch.copies.note_sent();
  if (leader_.first != peer_.state.self) {
    const envelope about{peer_.state.group, peer_.state.self, leader_.first, {}};
    peer_.emit(forward{about, forward_base_ + batch.next(), operation::command, std::move(block)});
    forwarded_to_ = leader_;
    heard_until_ = instant::max();
  } else if (const auto why = requests_.propose(block)) {
    return why;
  } else {
    batch.last = {peer_.state.term(), requests_.last_accepted()};
    if (is_plain(batch))
      line_.push({nullptr, batch.first, block.count, {}, 0, batch.last.index.next() - block.count, batch.last.term});
  }
  if (&batch == &open_.front())
    begin_wait();
  if (!std::exchange(batch.is_accepted, true))
    peer_.emit(client_reply{batch.who});
  batch.has_left = true;
  set_sent(batch, true);
  sent_end_ = batch.end();
  return std::nullopt;
}

void node_session::set_sent(open_batch& batch, bool is_sent) {
  if (std::exchange(batch.is_sent, is_sent) == is_sent)
    return;
  const std::size_t forwards = is_plain(batch) && !batch.is_appended() ? 1 : 0;
  unsent_ = is_sent ? unsent_ - 1 : unsent_ + 1;
  sent_bytes_ = is_sent ? sent_bytes_ + batch.commands.size() : sent_bytes_ - batch.commands.size();
  plain_forwards_ = is_sent ? plain_forwards_ + forwards : plain_forwards_ - forwards;
}

// Earlier batches make room when they end, so a port's batch waits for them.
void node_session::handle_refusal(const position& batch, refusal why) {
  const auto first = batch->first;
  batch->copies.note_refused(why);
  const bool awaits_room = why == refusal::busy && batch->is_of_port && batch != open_.begin();
  const bool may_go_again = !is_plain(*batch)
      || (!batch->copies.may_have_run() && first > last_taken_
          && (awaits_room || (why == refusal::no_leader && waits_for_leaders())));
  if (may_go_again && (awaits_room || !batch->copies.is_final(why))) {
    is_leader_busy_ = is_leader_busy_ || awaits_room;
    hindrance_ = why == refusal::busy ? why : refusal::no_leader;
    return retry_.pause(peer_.now);
  }
  if (is_plain(*batch) && batch->copies.may_have_run())
    note_taken(first);
  give_up(first, why);
}

// That plain batch has run, or may have. So earlier ones that were sent back can go nowhere.
void node_session::note_taken(std::uint64_t first) {
  while (last_taken_ < first) {
    const auto next = std::ranges::upper_bound(open_, last_taken_, {}, &open_batch::first);
    last_taken_ = next->first;
    if (last_taken_ < first && !next->is_sent)
      give_up(last_taken_, hindrance_);
  }
}

void node_session::withdraw_copies() {
  for (auto& each : open_)
    if (!is_plain(each) && !awaits_applier(each))
      set_sent(each, false);
  retry_.resume();
  begin_wait();
}

void node_session::end_leadership(log_index commit) {
  for (const auto& run : line_.take_behind(commit))
    if (const auto batch = find(run.number); batch != open_.end()) {
      if (TROUPE_MUTANT(uncertain_as_failed))
        batch->copies = {};
      give_up(run.number, refusal::no_leader);
    }
}

void node_session::begin_wait() {
  retry_.begin_wait(peer_.now);
  log_end_at_loss_.reset();
}

// A link that breaks loses what it carries, also while the leader stays. But a slow cluster must not get more work.
// A copy that has arrived is in the log by now, and the applier will answer it.
void node_session::resend_if_lost() {
  if (open_.size() == unsent_ || peer_.core.is_leader() || peer_.now < retry_.lost_at())
    return;
  const auto last = peer_.state.log.last_index();
  log_end_at_loss_ = std::min(log_end_at_loss_.value_or(last), last);
  if (applied_ < *log_end_at_loss_)
    return;
  withdraw_copies();
  retry_.note_loss();
}

bool node_session::awaits_applier(const open_batch& batch) const {
  return applied_ < batch.last.index && batch.last.index <= peer_.state.commit && peer_.state.log.has(batch.last);
}

// -- answers ---------------------------------------------------------------------------------------------------------

node_session::position node_session::find(std::uint64_t number) {
  const auto found = std::ranges::upper_bound(open_, number, {}, &open_batch::end);
  return found != open_.end() && found->first <= number ? found : open_.end();
}

bool node_session::handle(forward_reply& reply) {
  const auto number = reply.number - forward_base_;
  if (number >= next_number_)
    return false;
  if (reply.refused == 0) {
    handle({number + reply.offset, {std::move(reply.answers), std::move(reply.ends)}});
    return true;
  }
  // A leader may refuse a copy part by part. Only one of these replies must count for it.
  const auto why = static_cast<refusal>(reply.refused);
  const auto batch = find(number);
  if (batch != open_.end() && batch->is_sent && number == batch->first + batch->omitted
      && reply.about.from == (is_plain(*batch) ? forwarded_to_ : leader_).first
      && (reply.offset == 0 || why == refusal::uncertain)) {
    set_sent(*batch, false);
    handle_refusal(batch, why);
  }
  return true;
}

// Answers behind a missing one are dropped. The applier reports them again, unless a snapshot has replaced them.
void node_session::handle(session_answers part) {
  auto batch = find(part.first);
  const auto end = part.first + part.answers.count();
  if (batch == open_.end() || part.first > batch->next() || end <= batch->next() || end > batch->end())
    return;
  if (is_plain(*batch) && batch->first > last_taken_) {
    note_taken(batch->first);
    batch = find(part.first);
  }
  if (!is_plain(*batch))
    run_end_ = std::max(run_end_, end);
  if (part.first < batch->next())
    part.answers = without_first_answers(part.answers, batch->next() - part.first);
  peer_.emit(client_reply{batch->who, std::move(part.answers)});
  retry_.note_progress(peer_.now);
  overtime_.note_answer(batch->first, peer_.now);
  log_end_at_loss_.reset();
  batch->who.offset = static_cast<std::uint32_t>(end - batch->first);
  if (end == batch->end()) {
    retire(batch);
    open_.erase(batch);
  }
}

awaited_commands node_session::awaited() const {
  if (open_.empty() || is_plain(open_.back()))
    return {};
  return {id_, std::max(open_.front().next(), numbered_from_)};
}

// Answers come before that report. So a snapshot has replaced the plain commands that still lack theirs.
void node_session::note_applied(log_index index) {
  applied_ = index;
  while (!open_.empty() && is_plain(open_.front()) && open_.front().is_appended() && open_.front().last.index <= index)
    give_up(open_.front().first, refusal::uncertain);
  if (peer_.core.is_leader())
    retry_.resume(); // It may have waited for log time, or for room.
}

// -- time ------------------------------------------------------------------------------------------------------------

instant node_session::deadline() const {
  return open_.empty() ? instant::max() : retry_.deadline(looks_at_, peer_.now);
}

// Batches are committed in their order, so those that await the applier come first. Only a port's can be overdue.
void node_session::tick() {
  looks_at_ = peer_.now + options_.times.heartbeat;
  auto batch = end_overdue(open_.begin());
  while (port_batches_ > 0 && batch != open_.end() && awaits_applier(*batch) && !batch->is_of_port)
    batch = end_overdue(std::next(batch));
  if (!open_.empty() && awaits_applier(open_.front()))
    end_overdue(std::ranges::partition_point(open_, [this](const open_batch& each) { return awaits_applier(each); }));
  resend_if_lost();
}

// Gives a batch more time for the progress ahead of it, and returns when it ends.
// Once committed, only a port's batch has a deadline. That is longer, because another leader may take over.
instant node_session::update_deadline(open_batch& batch) {
  auto& who = batch.who;
  if (batch.copies.may_have_run())
    overtime_.extend(batch.first, who, peer_.own_progress(), peer_.now);
  if (batch.is_of_port) {
    const bool is_behind_applier = awaits_applier(batch.is_sent ? batch : open_.front());
    const auto later =
        overtime_.deadline_of(batch.first, who.deadline, is_behind_applier ? peer_.state.applied_at : instant{});
    who.overtime += later - std::exchange(who.deadline, later);
  }
  if (!awaits_applier(batch))
    return who.deadline;
  const bool has_deadline = batch.is_of_port && !TROUPE_MUTANT(operation_outlives_deadline);
  return has_deadline ? who.deadline + options_.times.election_timeout_min : instant::max();
}

// Deadlines rise from batch to batch. So those behind a batch that waits need no look. Returns that batch.
// A batch that has waited for room behind a lost one does not leave in its last moment, only to become uncertain.
node_session::position node_session::end_overdue(const position& first) {
  auto batch = first;
  bool is_behind_lost = false;
  for (; batch != open_.end(); ++batch) {
    const bool may_have_run = batch->copies.may_have_run();
    const bool ends_early = is_behind_lost && batch->is_of_port && !may_have_run;
    if (update_deadline(*batch) > peer_.now + (ends_early ? options_.times.election_timeout_min : duration::zero()))
      break;
    is_behind_lost = is_behind_lost || may_have_run;
    refuse(*batch, batch->is_of_port ? hindrance_ : refusal::no_leader);
    retire(batch);
  }
  return open_.erase(first, batch);
}

void node_session::postpone(duration by) {
  retry_.postpone(by);
  for (auto& each : open_)
    each.who.deadline += by;
}

void node_session::note_insertion(log_index at) {
  line_.note_insertion(at);
  for (auto& each : open_)
    if (each.last.term == peer_.state.term() && each.last.index >= at)
      each.last.index = each.last.index.next();
}

void node_session::close() {
  while (!open_.empty())
    give_up(open_.front().first, refusal::stopped);
}

void node_session::give_up(std::uint64_t number, refusal if_not_run) {
  const auto batch = std::ranges::lower_bound(open_, number, {}, &open_batch::first);
  refuse(*batch, if_not_run);
  retire(batch);
  open_.erase(batch);
}

void node_session::refuse(const open_batch& batch, refusal if_not_run) {
  peer_.emit(client_reply{batch.who, batch.copies.outcome(if_not_run)});
  if (!batch.has_left && batch.end() == next_number_)
    next_number_ = batch.first; // Nobody has seen these numbers, so they need not leave a gap.
}

// Precedes the batch's removal. The next batch inherits its overtime: what was ahead of it is ahead of that one, too.
void node_session::retire(const position& batch) {
  is_leader_busy_ = is_leader_busy_ && !batch->is_sent;
  set_sent(*batch, false);
  --unsent_;
  open_bytes_ -= batch->commands.size();
  port_batches_ -= batch->is_of_port ? 1 : 0;
  if (const auto next = std::next(batch);
      next != open_.end() && batch->who.overtime != duration::zero() && batch->who.deadline > next->who.deadline)
    next->who.overtime += batch->who.deadline - std::exchange(next->who.deadline, batch->who.deadline);
}

} // namespace troupe
