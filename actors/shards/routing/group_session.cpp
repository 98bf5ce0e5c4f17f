#include "actors/shards/routing/group_session.hpp"

#include "messages/mutant_names.hpp"

#include <algorithm>

namespace troupe::sharding {

namespace {

/// From this size on, the operations cost more than their batch's messages and sync.
constexpr std::size_t worthwhile_batch_bytes = std::size_t{128} << 10;
constexpr std::size_t most_batches_under_way = 4;
/// A gateway submits a small batch every 2 ms at most. So these cover a round trip of 250 ms.
constexpr std::size_t most_small_batches = 128;
constexpr std::size_t most_batch_operations = 4096;

} // namespace

void group_session::add(routed_operation next) {
  bytes_ += next.cost_bytes();
  unsent_bytes_ += next.cost_bytes();
  answer_bytes_ += next.answer_bytes;
  next.deadline -= postponed_;
  open_.push_back(std::move(next));
}

bool group_session::fits_one_batch() const {
  return open_.size() <= most_batch_operations && bytes_ <= limits_.batch_bytes
      && answer_bytes_ + open_.size() * usual_answer_bytes_ <= limits_.batch_answer_bytes;
}

// Small batches share the limits of one batch, so they need no more memory at the leader. Only commands go beyond that.
bool group_session::may_send() const {
  if (unsent_bytes_ == 0 || first_unsent_ == first_)
    return unsent_bytes_ != 0;
  if (lacks_leader_)
    return false;
  std::size_t small = 0;
  std::size_t large = 0;
  for (const auto& [number, batch] : batches_)
    (batch.is_small ? small : large) += batch.is_withdrawn ? 0 : 1;
  if (fits_one_batch() && !is_resending())
    return small < most_small_batches;
  return what_ == operation::command && unsent_bytes_ >= worthwhile_batch_bytes
      && large + (small > 0 ? 1 : 0) < most_batches_under_way;
}

std::optional<entry_block> group_session::next_batch(std::uint64_t number, instant now) {
  if (retry_.is_paused(now) || !may_send())
    return std::nullopt;
  if (first_unsent_ == first_)
    retry_.begin_wait(now);
  const auto most_bytes = lacks_leader_ ? std::min(limits_.batch_bytes, worthwhile_batch_bytes) : limits_.batch_bytes;
  entry_block_builder block;
  block.payload().reserve(std::min(unsent_bytes_, most_bytes));
  std::size_t answer_bytes = 0;
  auto by = sender_;
  by.oldest = first_;
  by.number = first_unsent_;
  for (auto next = open_.begin() + static_cast<std::ptrdiff_t>(first_unsent_ - first_); next != open_.end(); ++next) {
    answer_bytes += std::max<std::size_t>(next->answer_bytes, usual_answer_bytes_);
    if (block.count() > 0
        && (block.size_bytes() + next->cost_bytes() > most_bytes || answer_bytes > limits_.batch_answer_bytes
            || block.count() == most_batch_operations))
      break;
    block.begin_entry(entry_kind::command);
    by.is_resent = next->copies.may_have_run();
    next->copies.note_sent();
    if (what_ == operation::command)
      put_entry_header(block.payload(), next->header, by);
    else
      put_query_header(block.payload(), next->header);
    block.payload() += next->content.view();
    block.end_entry();
    unsent_bytes_ -= next->cost_bytes();
    ++by.number;
  }
  batches_[number] = {.first = first_unsent_, .end = by.number, .is_small = fits_one_batch(), .sent_at = now};
  first_unsent_ = by.number;
  return block.take();
}

routed_operation group_session::pop() {
  auto done = std::move(open_.front());
  open_.pop_front();
  done.deadline += postponed_;
  bytes_ -= done.cost_bytes();
  answer_bytes_ -= done.answer_bytes;
  if (first_unsent_ == first_++) {
    unsent_bytes_ -= done.cost_bytes();
    ++first_unsent_;
  }
  return done;
}

// Another copy of these queries may have read an older state, so its answers must not follow.
void group_session::keep_only(std::uint64_t number) {
  std::erase_if(batches_, [number](const auto& each) { return each.first != number; });
  auto& batch = batches_.at(number);
  batch.is_withdrawn = false;
  first_unsent_ = batch.end;
  unsent_bytes_ = 0;
  for (auto at = first_unsent_ - first_; at < open_.size(); ++at)
    unsent_bytes_ += open_[at].cost_bytes();
}

// The first copy that answers counts.
void group_session::receive(std::uint64_t number, std::uint32_t offset, const answer_list& answers, listener& to,
                            instant now) {
  lacks_leader_ = false;
  const auto& sent = batches_.at(number);
  auto at = sent.first + offset;
  if (what_ == operation::query && is_resending() && at <= first_ && first_ < at + answers.count()
      && !TROUPE_MUTANT(mixes_query_copies))
    keep_only(number);
  const auto batch = sent;
  // The group keeps a batch's answers, and no sender can foresee those of a script. Nor can a caller foresee any.
  if (answers.count() > 0 && (what_ == operation::command || has_callers_query()))
    usual_answer_bytes_ = std::max(answers.bytes.size() / answers.count(), usual_answer_bytes_ / 2);
  if (at + answers.count() >= batch.end)
    batches_.erase(number);
  for (std::size_t i = 0; i < answers.count() && at < batch.end; ++i, ++at) {
    if (at < first_)
      continue;
    const auto answer = answers.at(i);
    const auto what = answer.empty() ? verdict::out_of_sequence : static_cast<verdict>(answer.front());
    if (at > first_ || what == verdict::out_of_sequence) {
      if (batch.is_withdrawn)
        break;
      go_back();
      if (at == first_)
        retry_.pause(now);
      break;
    }
    retry_.note_progress(now);
    overtime_.note_answer(first_, now - postponed_);
    if (what == verdict::reply_dropped)
      to.refused(pop(), refusal::uncertain);
    else
      to.answered(pop(), what, answer.substr(1), answers.shared.empty() ? shared_parts{} : answers.shared_of(i));
  }
  forget_ended_batches();
}

void group_session::receive(std::uint64_t number, std::uint32_t offset, refusal why, listener& to, instant now,
                            instant answered_at) {
  const auto batch = batches_.extract(number).mapped();
  for (auto at = std::max(batch.first + offset, first_); at < batch.end; ++at)
    open_[at - first_].copies.note_refused(why);
  if (batch.is_withdrawn)
    return;
  lacks_leader_ = why == refusal::no_leader;
  if (what_ == operation::query && why == refusal::uncertain && first_ == batch.first + offset && first_ < batch.end) {
    give_up_front(why, to); // It has thrown. Those behind it go again at once.
    go_back();
    return forget_ended_batches();
  }
  const bool awaits_room = why == refusal::busy && has_callers_query() && answered_at >= batch.sent_at;
  while (!awaits_room && first_ >= batch.first + offset && first_ < batch.end && open_.front().copies.is_final(why))
    give_up_front(why, to);
  go_back();
  retry_.pause(now);
  forget_ended_batches();
}

void group_session::go_back() {
  for (auto& [number, batch] : batches_)
    batch.is_withdrawn = true;
  resent_end_ = std::max(resent_end_, first_unsent_);
  first_unsent_ = first_;
  unsent_bytes_ = bytes_;
  retry_.resume();
}

void group_session::note_overtaken(std::uint64_t number) {
  if (std::ranges::any_of(batches_,
                          [number](const auto& each) { return each.first < number && !each.second.is_withdrawn; }))
    go_back();
}

void group_session::give_up_front(refusal if_not_run, listener& to) {
  const auto why = what_ == operation::command ? open_.front().copies.outcome(if_not_run) : if_not_run;
  to.refused(pop(), why);
}

void group_session::forget_ended_batches() {
  std::erase_if(batches_, [this](const auto& each) { return each.second.end <= first_; });
}

void group_session::postpone(duration by) {
  postponed_ += by;
  retry_.postpone(by);
}

// A command may be sent only after answers to earlier ones. So commits until a deadline after those count, too.
void group_session::note_progress(const apply_progress& replica, instant now) {
  if (open_.empty() || !open_.front().copies.may_have_run())
    return;
  const auto by_answers = overtime_.deadline_of(first_, open_.front().deadline, {});
  if (const auto at = replica.before(by_answers + postponed_, now); at != instant{})
    progressed_at_ = std::max(progressed_at_, at - postponed_);
}

// Operations end in their order, so each answer is ahead of all open ones. The steps of moves have their own timeout.
instant group_session::first_deadline() const {
  const auto& first = open_.front();
  const bool gets_overtime = what_ == operation::command ? first.from != origin::own : has_callers_query();
  return (gets_overtime ? overtime_.deadline_of(first_, first.deadline, progressed_at_) : first.deadline) + postponed_;
}

void group_session::tick(listener& to, bool may_lose, instant now, refusal if_not_run) {
  while (!open_.empty() && first_deadline() <= now)
    give_up_front(if_not_run, to);
  forget_ended_batches();
  if (may_lose && has_resend_timer() && now >= retry_.lost_at()) {
    retry_.note_loss();
    go_back();
  }
}

instant group_session::deadline(bool may_lose, instant now) const {
  if (open_.empty())
    return instant::max();
  auto due = first_deadline();
  if (may_lose && has_resend_timer())
    due = std::min(due, retry_.lost_at());
  return retry_.deadline(due, now);
}

} // namespace troupe::sharding
