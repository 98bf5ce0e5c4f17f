#include "actors/requests/node_session.hpp"

#include <algorithm>

namespace troupe {

namespace {

/// Returns the encoded entries without the first `count`.
shared_bytes without_first_entries(const shared_bytes& entries, std::uint32_t count) {
  std::size_t bytes = 0;
  for (entry_iterator next{entries.view(), {}}; count > 0; --count, ++next)
    bytes += entry_overhead_bytes + (*next).content.size();
  return entries.part(bytes, entries.size() - bytes);
}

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

void node_session::submit(client_batch batch, instant deadline) {
  const auto refuse = [&](refusal why) { peer_.emit(client_reply{std::move(batch.who), why}); };
  batch.who.count = batch.block.count;
  batch.who.deadline = std::min(deadline, requests_.deadline_of_new_batch());
  if (peer_.core.is_stopped())
    return refuse(refusal::stopped);
  if (batch.bytes() > options_.limits.proposal_bytes)
    return refuse(refusal::too_large);
  if (batch.who.deadline <= peer_.now)
    return refuse(refusal::no_leader);
  const bool is_proposed_now = peer_.core.is_leader() && unsent_ == 0; // A leader has bounds of its own.
  if (!is_proposed_now && !batch_totals{open_.size(), open_bytes_}.has_room(batch, options_.limits.forwarded_bytes))
    return refuse(refusal::busy);
  if (open_.empty() && looks_at_ <= peer_.now)
    looks_at_ = peer_.now + options_.times.heartbeat;
  open_bytes_ += batch.bytes();
  open_.push_back({std::move(batch.who), next_number_, std::move(batch.block.payload)});
  next_number_ += batch.block.count;
  ++unsent_;
}

// -- sending ---------------------------------------------------------------------------------------------------------

void node_session::send() {
  if (const leader_term present{peer_.state.leader, peer_.state.term()}; std::exchange(leader_, present) != present) {
    withdraw_copies();
    retry_.note_progress(peer_.now);
  }
  if (unsent_ == 0 || leader_.first == nobody || retry_.is_paused(peer_.now) || requests_.holds_commands())
    return;
  // A copy behind a refused one meets a gap. Sending again before it has come back would chase it for ever.
  const auto first_unsent = [this] { return open_.end() - static_cast<std::ptrdiff_t>(unsent_); };
  while (sent_end_ > first_unsent()->first) {
    const auto last = std::prev(std::ranges::lower_bound(open_, sent_end_, {}, &open_batch::first));
    if (last->is_sent)
      return;
    sent_end_ = last->first;
  }
  while (unsent_ > 0 && !retry_.is_paused(peer_.now) && may_send(first_unsent()))
    if (const auto why = send_copy(*first_unsent()))
      handle_refusal(first_unsent(), *why);
}

// A batch that was given up leaves a gap. Only an `ack` passes it, so the batches before it must end first.
bool node_session::may_send(const position& batch) const {
  return batch == open_.begin() || std::prev(batch)->end() == batch->first;
}

std::optional<refusal> node_session::send_copy(open_batch& batch) {
  auto& who = batch.who;
  const auto rest = without_first_entries(batch.commands, who.offset - batch.omitted);
  const session_header header{id_, batch.next(), who.count - who.offset, open_.front().next(),
                              batch.copies.may_have_run()};
  auto block = with_header(header, rest.view());
  open_bytes_ -= batch.commands.size() - rest.size();
  batch.commands = block.payload.part(block.payload.size() - rest.size(), rest.size());
  batch.omitted = who.offset;
  batch.copies.note_sent();
  if (leader_.first != peer_.state.self) {
    const envelope about{peer_.state.group, peer_.state.self, leader_.first, {}};
    peer_.emit(forward{about, forward_base_ + batch.next(), operation::command, std::move(block)});
  } else if (const auto why = requests_.propose(block)) {
    return why;
  } else {
    batch.last = {peer_.state.term(), requests_.last_accepted()};
  }
  if (&batch == &open_.front())
    begin_wait();
  if (!std::exchange(batch.is_accepted, true))
    peer_.emit(client_reply{who});
  batch.is_sent = true;
  sent_end_ = batch.end();
  --unsent_;
  return std::nullopt;
}

void node_session::handle_refusal(const position& batch, refusal why) {
  batch->copies.note_refused(why);
  if (batch->copies.is_final(why))
    give_up(batch, why);
  else
    retry_.pause(peer_.now);
}

void node_session::withdraw_copies() {
  for (auto& each : open_)
    if (each.is_sent && !awaits_applier(each)) {
      each.is_sent = false;
      ++unsent_;
    }
  retry_.resume();
  begin_wait();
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

// A committed command has no deadline at its leader, however long the state machine takes.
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
      && reply.about.from == leader_.first && (reply.offset == 0 || why == refusal::uncertain)) {
    batch->is_sent = false;
    ++unsent_;
    handle_refusal(batch, why);
  }
  return true;
}

// Answers behind a missing one are dropped. The applier reports them again, unless a snapshot has replaced them.
void node_session::handle(session_answers part) {
  const auto batch = find(part.first);
  const auto end = part.first + part.answers.count();
  if (batch == open_.end() || part.first > batch->next() || end <= batch->next() || end > batch->end())
    return;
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
  return open_.empty() ? awaited_commands{} : awaited_commands{id_, open_.front().next()};
}

void node_session::note_applied(log_index index) {
  applied_ = index;
  if (peer_.core.is_leader())
    retry_.resume(); // It may have waited for log time, or for room.
}

// -- time ------------------------------------------------------------------------------------------------------------

instant node_session::deadline() const {
  return open_.empty() ? instant::max() : retry_.deadline(looks_at_, peer_.now);
}

// Batches are committed in their order, so those that await the applier come first.
void node_session::tick() {
  looks_at_ = peer_.now + options_.times.heartbeat;
  end_overdue(open_.begin());
  if (!open_.empty() && awaits_applier(open_.front()))
    end_overdue(std::ranges::partition_point(open_, [this](const open_batch& each) { return awaits_applier(each); }));
  resend_if_lost();
}

// Deadlines rise from batch to batch. So those behind a batch that waits need no look.
void node_session::end_overdue(const position& first) {
  auto batch = first;
  for (; batch != open_.end(); ++batch) {
    if (batch->copies.may_have_run())
      overtime_.extend(batch->first, batch->who, peer_.own_progress(), peer_.now);
    if (batch->who.deadline > peer_.now || awaits_applier(*batch))
      break;
    refuse(*batch, refusal::no_leader);
    retire(batch);
  }
  open_.erase(first, batch);
}

void node_session::postpone(duration by) {
  retry_.postpone(by);
  for (auto& each : open_)
    each.who.deadline += by;
}

void node_session::note_insertion(log_index at) {
  for (auto& each : open_)
    if (each.last.term == peer_.state.term() && each.last.index >= at)
      each.last.index = each.last.index.next();
}

void node_session::close() {
  while (!open_.empty())
    give_up(open_.begin(), refusal::stopped);
}

void node_session::give_up(const position& batch, refusal if_not_run) {
  refuse(*batch, if_not_run);
  retire(batch);
  open_.erase(batch);
}

void node_session::refuse(const open_batch& batch, refusal if_not_run) {
  peer_.emit(client_reply{batch.who, batch.copies.outcome(if_not_run)});
  if (!batch.is_accepted && batch.end() == next_number_)
    next_number_ = batch.first; // Nobody has seen these numbers, so they need not leave a gap.
}

// Precedes the batch's removal. The next batch inherits its overtime: what was ahead of it is ahead of that one, too.
void node_session::retire(const position& batch) {
  open_bytes_ -= batch->commands.size();
  unsent_ -= batch->is_sent ? 0 : 1;
  if (const auto next = std::next(batch);
      next != open_.end() && batch->who.overtime != duration::zero() && batch->who.deadline > next->who.deadline)
    next->who.overtime += batch->who.deadline - std::exchange(next->who.deadline, batch->who.deadline);
}

} // namespace troupe
