#include "actors/replicator/progress.hpp"

#include "messages/disk_write.hpp"
#include "messages/mutant_names.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

constexpr std::size_t probe_bytes = std::size_t{64} << 10;
/// With no more than this on its way, what is sent arrives as soon as a heartbeat would, and stands for one.
constexpr std::size_t quick_bytes = std::size_t{256} << 10;
/// Unanswered heartbeats that are remembered, at most.
constexpr std::size_t max_remembered = 4096;
/// Nor is one remembered for more election timeouts than this. In a thin link, it may wait behind a whole window.
constexpr int timeouts_remembered = 30;
/// In a row. A network that is down may fail each call at once, and trying again as quickly would keep everybody busy:
/// then heartbeats feel for the follower, and nothing else goes until one is answered.
constexpr unsigned most_losses = 1;

} // namespace

progress::progress(envelope about, std::uint32_t incarnation, log_position probe_from, peer_options options,
                   troupe::repair repair)
    : about_{about}, incarnation_{incarnation}, options_{options}, repair_{repair}, last_{probe_from.index},
      next_{probe_from.index.next()}, previous_{probe_from} {
  if (TROUPE_MUTANT(R7))
    match_ = probe_from.index;
}

// -- events ----------------------------------------------------------------------------------------------------------

void progress::handle(const leader_news& news) {
  lease_until_ = news.lease_until;
  commit_ = std::max(commit_, news.commit);
  last_ = std::max(last_, news.last);
  read_round_ = std::max(read_round_, news.read_round);
  read_lease_ = news.read_lease;
  spare_ = news.spare;
  is_idle_ = news.is_idle;
  time_base_ = news.time_base;
  times_ = news.times;
  paused_ = news.paused;
  take_in(news.appended);
}

std::optional<progress::sent_request> progress::take_sent(std::uint64_t number) {
  const auto found = std::find_if(in_flight_.begin(), in_flight_.end(),
                                  [&](const sent_request& sent) { return sent.number == number; });
  if (found == in_flight_.end())
    return std::nullopt;
  const auto sent = *found;
  forget(*found);
  in_flight_.erase(found);
  // Heartbeats that left much earlier are lost, unless they wait behind entries.
  while (!in_flight_.empty() && in_flight_.front().entries == 0 && given_up_at(in_flight_.front()) <= sent.sent_at)
    in_flight_.pop_front();
  return sent;
}

void progress::handle(const lost_request& lost) {
  const auto found = std::find_if(in_flight_.begin(), in_flight_.end(),
                                  [&](const sent_request& sent) { return sent.number == lost.number; });
  if (found == in_flight_.end() || std::exchange(found->is_lost, true))
    return; // Answered all the same, given up, or said before.
  const auto sent = *found;
  forget(*found);
  if (transfer()) {
    transfer()->lost(sent.number, ++losses_ > most_losses);
  } else if (sent.entries > 0 || !is_streaming()) {
    ++losses_;
    const bool streamed = is_streaming();
    give_up_in_flight();
    if (streamed)
      move_to(std::max(match_, sent.previous.index).next()); // A probe stays where it is.
  }
}

// Any answer in this term acknowledges the leader, as of when the question was sent.
void progress::hear(const std::optional<sent_request>& sent, std::uint64_t read_round, const follower_times& times) {
  replied_at_ = now_;
  if (sent)
    losses_ = 0;
  if (sent && transfer())
    transfer()->note_round_trip(now_ - sent->sent_at);
  out_.heard = follower_heard{about_.to,        about_.term,           incarnation_,
                              match_,           sent ? read_round : 0, sent ? sent->sent_at : instant{},
                              is_follower_full_};
  if (sent) {
    out_.heard->times = times;
    out_.heard->paused = sent->paused;
  }
  out_.heard->is_rolled_back = is_rolled_back_;
}

void progress::handle(const append_reply& reply) {
  const auto sent = take_sent(reply.number);
  if (sent)
    is_follower_full_ = reply.is_full;
  // The logs agree where the request began, and there was no room for what it brought.
  const bool lacks_room = sent && reply.is_full && !reply.success && reply.conflict.index == log_index{}
      && reply.last >= sent->previous.index;
  is_held_back_ = is_held_back_ || lacks_room;
  if (sent && shows_rollback(reply, *sent)) {
    is_rolled_back_ = true;
    give_up_transfer();
    give_up_in_flight();
  } else if (lacks_room && !transfer()) {
    give_up_in_flight();
    move_to(std::max(match_, sent->previous.index).next());
  } else if (reply.success && reply.match <= last_) {
    note_success(reply, sent ? &*sent : nullptr);
  } else if (!sent) {
    ++stale_replies_;
    return;
  } else if (!reply.success) {
    note_refusal(reply, *sent);
  }
  hear(sent, reply.read_round, reply.times);
  out_.heard->applied = reply.applied;
}

// A follower never loses an entry that it has acknowledged, unless it declares the loss. Then it gets a new replicator.
// For example, it acknowledges entry 90, and then heartbeat 7 leaves. The follower refuses it: its log ends at 70.
// So its machine was reverted. Heartbeat 6 left before the acknowledgement came, and its refusal may just be late.
// A refusal of entries proves nothing either: a follower whose disk hangs names only its durable entries in it.
bool progress::shows_rollback(const append_reply& reply, const sent_request& sent) {
  if (reply.success || sent.last != sent.previous || TROUPE_MUTANT(rollback_unnoticed))
    return false;
  return reply.last < sent.match || (reply.conflict.index != log_index{} && sent.previous.index <= sent.match);
}

// What a success proves holds for the rest of the term, however late it comes.
void progress::note_success(const append_reply& reply, const sent_request* sent) {
  match_ = std::max(match_, reply.match);
  for (auto& request : in_flight_)
    if (request.last.index <= match_)
      forget(request); // The proof is cumulative.
  if (sent) {
    // The follower has the request's previous entry at least, perhaps not yet durably.
    const auto known = reply.match >= sent->last.index ? sent->last : sent->previous;
    if (known.index > anchor_.index)
      anchor_ = known;
  }
  if (match_ >= next_)
    move_to(match_.next()); // What a probe brought along, or late proof of more than was asked for since.
  if (!is_streaming() && !transfer() && sent && sent->last.index.next() == next_) {
    mode_ = streaming{};
    given_up_ = number_;
  }
}

// A refusal says something only about the request it answers, and nothing against what is proven. Within a term a
// follower's log only comes closer to the leader's, so however late it is, a refusal never leads back up: late ones of
// earlier requests must not undo what one probe after the other has found out.
void progress::note_refusal(const append_reply& reply, const sent_request& sent) {
  if ((sent.number <= given_up_ || sent.previous.index <= match_) && !TROUPE_MUTANT(R5))
    return;
  ++refusals_;
  auto hint = reply.conflict.index != log_index{} ? reply.conflict.index : reply.last.next();
  if (TROUPE_MUTANT(R16))
    hint = sent.previous.index;
  const auto place = std::max(TROUPE_MUTANT(R5) ? log_index{1} : match_.next(), std::min(hint, sent.previous.index));
  if (!is_streaming() && place >= next_)
    return;
  if (sent.previous.index <= anchor_.index)
    anchor_ = {}; // It had the entry, not yet durably, and lost it.
  give_up_in_flight();
  move_to(place);
}

void progress::handle(const entries_fetched& fetched) {
  fetching_ = false;
  if (fetched.snapshot && !transfer()) {
    give_up_in_flight();
    mode_.emplace<snapshot_transfer>(*fetched.snapshot, options_.limits, options_.times.heartbeat);
    outbox_.clear();
    outbox_bytes_ = 0;
    previous_.reset();
  }
  // Asked for before the follower's answer moved us elsewhere: of no use now.
  if (!fetched.snapshot && !transfer() && fetched.previous.index.next() == next_) {
    previous_ = fetched.previous;
    take_in(fetched.batches);
    const bool lacks_room = outbox_.empty() && !fetched.batches.empty();
    fetch_bytes_ = std::max(options_.limits.request_bytes, lacks_room ? fetched.batches.front().size_bytes() : 0);
  }
}

// -- time ------------------------------------------------------------------------------------------------------------

progress_output& progress::finish_step() {
  send_what_may_go();
  send_notice();
  if (share_ != nullptr)
    settle_budget();
  if (!std::exchange(is_beat_timer_set_, true))
    out_.beat_at = next_beat();
  if (batch_due_ && (batch_timers_.empty() || *batch_due_ < batch_timers_.back()))
    out_.batch_at = batch_timers_.emplace_back(*batch_due_);
  return out_;
}

void progress::handle(budget_turn) {
  send_what_may_go();
  share_->end_turn();
}

void progress::handle(beat_due) {
  is_beat_timer_set_ = false;
  tick();
}

void progress::handle(troupe::batch_due) {
  batch_timers_.pop_back();
  tick();
}

void progress::tick() {
  expire();
  const bool tries_again = now_ >= try_again_at_;
  if (tries_again) {
    try_again_at_ = now_ + options_.times.heartbeat;
    is_held_back_ = false;
    if (transfer() && transfer()->is_gone())
      give_up_transfer();
    else if (transfer())
      transfer()->beat(now_);
  }
  send_what_may_go();
  const bool beats = now_ >= next_beat();
  if (may_speak() && beats) {
    send_heartbeat();
  } else if (beats) {
    last_told_at_ = now_; // Silenced: look again one interval later.
    owes_beat_ = true;
  }
  // This one stays behind the entries on the link: a refusal or a success tells which of the request and the answer
  // was lost. It also leaves while steady reads keep the next heartbeat from falling due.
  if (may_speak() && (beats || tries_again) && are_entries_overdue())
    send({}, *previous_);
}

// -- what to send ----------------------------------------------------------------------------------------------------

void progress::take_in(const std::vector<entry_batch>& batches) {
  for (const auto& batch : batches) {
    // What does not follow on, or does not fit, is fetched when its turn comes.
    if (transfer() || !previous_ || outbox_end() != batch.first() || outbox_bytes_ >= options_.limits.in_flight_bytes)
      return;
    if (share_ != nullptr && (is_absent() || !share_->may_hold(held_bytes() + batch.size_bytes())))
      return;
    outbox_bytes_ += batch.size_bytes();
    outbox_.push_back(batch);
  }
}

std::size_t progress::held_bytes() const {
  const auto* snapshot = std::get_if<snapshot_transfer>(&mode_);
  return outbox_bytes_ + in_flight_bytes_ + (fetching_ ? fetch_bytes_ : 0) + (snapshot ? snapshot->held_bytes() : 0);
}

bool progress::is_absent() const {
  return now_ - replied_at_ > options_.times.election_timeout_min;
}

// A replica that does not run answers nothing, and would keep its share from the other groups for good.
// So an absent follower gets only heartbeats. One whose disk hangs still answers those, and its share counts.
void progress::settle_budget() {
  if (!is_absent())
    return share_->set(held_bytes());
  outbox_.clear();
  outbox_bytes_ = 0;
  share_->set(0);
}

bool progress::window_is_open() const {
  const auto& limits = options_.limits;
  return TROUPE_MUTANT(Z5) || in_flight_entries_ == 0
      || (in_flight_bytes_ < limits.in_flight_bytes && in_flight_entries_ < limits.in_flight_entries
          && in_flight_requests_ < limits.in_flight_requests);
}

std::vector<entry_batch> progress::take_request(std::size_t max_bytes) {
  std::vector<entry_batch> batches;
  std::size_t bytes = 0;
  std::size_t entries = 0;
  while (!outbox_.empty()) {
    const auto& front = outbox_.front();
    if (!batches.empty()
        && (bytes + front.size_bytes() > max_bytes || entries + front.count() > options_.limits.request_entries))
      break;
    auto part = front.front_within(max_bytes);
    if (part.count() > options_.limits.request_entries)
      part = part.slice(part.first(), part.first() + (options_.limits.request_entries - 1));
    bytes += part.size_bytes();
    entries += part.count();
    outbox_bytes_ -= part.size_bytes();
    if (part.count() == front.count() || TROUPE_MUTANT(R6))
      outbox_.pop_front();
    else
      outbox_.front() = front.slice(part.last().next(), front.last());
    batches.push_back(std::move(part));
  }
  return batches;
}

/// What a probe brings along stays in the outbox: if the guess is wrong it was for nothing.
std::vector<entry_batch> progress::copy_request(std::size_t max_bytes) {
  const auto outbox = outbox_;
  const auto bytes = outbox_bytes_;
  auto batches = take_request(max_bytes);
  outbox_ = outbox;
  outbox_bytes_ = bytes;
  return batches;
}

void progress::send_what_may_go() {
  batch_due_.reset();
  send_entries();
  if (owes_beat_ && may_speak()) // After a pause, the leader's news may come behind the timer.
    send_heartbeat();
  // A read waits for a round trip: it does not wait for the next heartbeat as well.
  if (read_round_ > round_told_ && may_speak() && !(spare_.reads && gathers(last_told_at_)))
    send_heartbeat();
}

/// Whether it is too soon behind `since` for a spare follower's next request. If so, that request is due later.
bool progress::gathers(instant since) {
  const auto due = since + std::min(options_.times.spare_interval, options_.times.heartbeat / 2);
  if (now_ >= due)
    return false;
  batch_due_ = std::min(due, batch_due_.value_or(due));
  return true;
}

void progress::send_entries() {
  if (is_rolled_back_)
    return;
  if (transfer())
    return advance_transfer();
  fetch_if_needed();
  if (!may_speak() || is_held_back_ || losses_ > most_losses)
    return;
  if (is_streaming()) {
    // Who catches up, or has much coming, gains nothing by waiting.
    const bool has_little = !outbox_.empty() && outbox_end() > last_ && outbox_bytes_ < quick_bytes;
    if (spare_.writes && has_little && gathers(entries_sent_at_))
      return;
    while (!outbox_.empty() && window_is_open())
      send(take_request(options_.limits.request_bytes), *previous_);
    fetch_if_needed();
  } else if (previous_ && !fetching_ && !std::exchange(std::get<probing>(mode_).is_sent, true)) {
    // Where the logs agree is a guess: little goes along with it.
    send(copy_request(std::min(options_.limits.request_bytes, probe_bytes)), *previous_);
  }
}

void progress::send(std::vector<entry_batch> batches, log_position previous) {
  TROUPE_ASSERT(batches.empty() || previous.index >= match_, "what a follower is known to have is not sent again",
                "what lies behind entry " + std::to_string(previous.index.value())
                    + " is to be, and it is known to have all up to " + std::to_string(match_.value()));
  sent_request sent;
  sent.number = ++number_;
  sent.previous = sent.last = previous;
  sent.match = match_;
  sent.sent_at = now_;
  sent.paused = paused_;
  for (const auto& batch : batches) {
    sent.bytes += batch.size_bytes();
    sent.entries += batch.count();
    sent.last = batch.last_position();
  }
  if (is_streaming() && sent.entries > 0) {
    next_ = sent.last.index.next();
    previous_ = sent.last;
    entries_sent_at_ = now_;
  }
  in_flight_bytes_ += sent.bytes;
  in_flight_entries_ += sent.entries;
  in_flight_requests_ += sent.entries > 0 ? 1 : 0;
  const bool is_new_round = read_round_ > round_told_;
  remember(sent);
  // A follower commits no further than the request proves.
  commit_sent_ = std::max(commit_sent_, std::min(commit_, sent.last.index));

  append_entries request;
  request.about = about_;
  request.incarnation = incarnation_;
  request.number = sent.number;
  request.previous = previous;
  request.commit = commit_;
  request.read_round = read_round_;
  request.repair = repair_;
  request.times = times_;
  request.times.log_time = time_base_ ? *time_base_ + now_.time_since_epoch() / std::chrono::microseconds{1} : 0;
  request.times.lease = is_new_round ? read_lease_ : duration::zero(); // So promises end when reads do.
  request.batches = std::move(batches);
  out_.send.push_back(std::move(request));
}

void progress::remember(const sent_request& sent) {
  in_flight_.push_back(sent);
  if (in_flight_.size() > max_remembered)
    if (const auto oldest = std::ranges::find(in_flight_, 0U, &sent_request::entries); oldest != in_flight_.end())
      in_flight_.erase(oldest);
  if (!transfer() && in_flight_bytes_ <= quick_bytes)
    note_told();
}

/// The follower hears soon that its leader lives, and of the present read round.
void progress::note_told() {
  last_told_at_ = now_;
  round_told_ = read_round_;
  owes_beat_ = false;
}

// Where a heartbeat feels. While entries are on their way it stands on what the follower is known to have: it overtakes
// them.
log_position progress::heartbeat_position() const {
  if (!previous_)
    return anchor_;
  return is_streaming() && in_flight_entries_ > 0 ? anchor_ : *previous_;
}

bool progress::are_entries_overdue() const {
  const auto oldest =
      std::find_if(in_flight_.begin(), in_flight_.end(), [](const sent_request& sent) { return sent.entries > 0; });
  return is_streaming() && previous_ && oldest != in_flight_.end()
      && now_ - oldest->sent_at >= options_.times.heartbeat;
}

void progress::send_heartbeat() {
  send({}, heartbeat_position());
  note_told();
}

// -- what was sent ---------------------------------------------------------------------------------------------------

/// Takes a request out of the window; its answer still shows contact.
void progress::forget(sent_request& sent) {
  if (sent.entries == 0)
    return;
  in_flight_bytes_ -= sent.bytes;
  in_flight_entries_ -= sent.entries;
  --in_flight_requests_;
  sent.bytes = sent.entries = 0;
}

/// A large entry takes its time on the wire and on the follower's disk: sent again, it would take that twice.
instant progress::given_up_at(const sent_request& sent) const {
  const auto usual_writes = static_cast<int>(sent.bytes / disk_write_bytes);
  return sent.sent_at + options_.times.election_timeout_max * (1 + usual_writes);
}

// Time alone resends nothing: only a refusal or a `lost_request` does. For example, 8 MB wait in a link of 1 MB/s.
// The last of them arrive after 8 s. Resent after one election timeout, they would only wait behind themselves.
// A probe does leave the window by time, or a lost one would block it. Its entries are still in the outbox.
void progress::expire() {
  for (auto& request : in_flight_) {
    if (request.entries == 0 || now_ < given_up_at(request))
      continue;
    if (TROUPE_MUTANT(resends_by_time)) {
      move_to(is_streaming() ? match_.next() : next_);
      give_up_in_flight();
    } else if (!is_streaming() || request.number <= given_up_) {
      forget(request);
    }
  }
  const auto long_ago = now_ - timeouts_remembered * options_.times.election_timeout_max;
  if (!in_flight_.empty() && in_flight_.front().sent_at < long_ago)
    in_flight_.erase_if([&](const sent_request& sent) { return sent.entries == 0 && sent.sent_at < long_ago; });
}

/// What is on its way will not arrive in order: feel anew for where the logs agree.
void progress::give_up_in_flight() {
  for (auto& request : in_flight_)
    forget(request);
  if (!transfer())
    mode_ = probing{};
}

void progress::move_to(log_index next) {
  if (next == next_)
    return;
  auto before = position_in_outbox(next.before());
  if (next.before() == anchor_.index)
    before = anchor_;
  if (next > next_ && before)
    drop_from_outbox(next);
  else
    outbox_.clear(); // What nothing is known to stand before cannot be sent.
  outbox_bytes_ = 0;
  for (const auto& batch : outbox_)
    outbox_bytes_ += batch.size_bytes();
  next_ = next;
  previous_ = before;
  fetching_ = false;
}

std::optional<log_position> progress::position_in_outbox(log_index index) const {
  for (const auto& batch : outbox_)
    if (batch.first() <= index && index <= batch.last())
      return log_position{batch.term(), index};
  return std::nullopt;
}

/// Entries before `next` need no sending any more.
void progress::drop_from_outbox(log_index next) {
  while (!outbox_.empty() && outbox_.front().last() < next)
    outbox_.pop_front();
  if (!outbox_.empty() && outbox_.front().first() < next)
    outbox_.front() = outbox_.front().slice(next, outbox_.front().last());
}

void progress::fetch_if_needed() {
  const bool lacks_entries = outbox_.empty() && next_ <= last_;
  if (fetching_ || (previous_ && !lacks_entries))
    return;
  if ((is_streaming() && !window_is_open()) || !claim(fetch_bytes_))
    return;
  fetching_ = true;
  out_.fetch = fetch_entries{about_.to, about_.term, incarnation_, next_, options_.limits.request_bytes};
}

// The leader decides when a commit is news: see `commit_notices`. Entries that are about to go carry the index anyway.
// No heartbeat tells more than the position proves that it stands on.
void progress::send_notice() {
  if (outbox_.empty() && commit_sent_ < std::min({commit_, match_, heartbeat_position().index}) && may_speak())
    send_heartbeat();
}

} // namespace troupe
