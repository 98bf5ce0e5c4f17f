// What a follower does with its clients' reads. Either the leader answers them, or the follower asks only for the
// index (thesis 6.4), and answers them itself.
#include "actors/requests/client_requests.hpp"
#include "messages/mutant_names.hpp"
#include "messages/wire.hpp"

namespace troupe {

namespace {

/// Returns the entry that a leader names in its reply to an index request.
std::optional<log_position> decode_read_index(std::string_view answer) {
  wire_reader in{answer};
  const log_position entry{term_number{in.take<std::uint64_t>()}, log_index{in.take<std::uint64_t>()}};
  return in.complete() ? std::optional{entry} : std::nullopt;
}

} // namespace

void client_requests::forward_to_leader(client_batch batch) {
  if (batch.bytes() > options_.limits.proposal_bytes)
    return refuse(batch.who, refusal::too_large);
  if (!forwarded_.totals().has_room(batch.bytes(), options_.limits.forwarded_bytes))
    return refuse(batch.who, refusal::busy);
  forwarded_batch next{std::move(batch), ++last_number_, {peer_.state.leader, peer_.state.term()}};
  // Reads that are under way together go one way: the leader's state may be ahead of this node's, or behind it.
  next.is_read_here = next.reads_locally() && peer_.now >= leader_reads_until_ && !has_reads_at_leader();
  next.asked_from = next.who.offset;
  if (next.is_read_here)
    next.index_asked_at = peer_.now;
  send(next);
  peer_.emit(client_reply{next.who});
  look_later();
  forwarded_.add(std::move(next));
}

void client_requests::send(forwarded_batch& batch) {
  const envelope about{peer_.state.group, peer_.state.self, batch.to.first, {}};
  auto block = batch.block;
  // Only a batch that is alone is asked in parts. So no later one is answered before its rest.
  if (batch.is_of_port && !batch.is_read_here && block.count > most_open_reads_ && forwarded_.empty()) {
    block.count = static_cast<std::uint32_t>(most_open_reads_);
    block.payload = block.payload.part(0, bytes_of_first(block.payload, block.count));
  }
  batch.asked_count = block.count;
  batch.answers_before = answers_seen_;
  if (batch.reads_locally() && !batch.is_read_here)
    newest_at_leader_ = batch.number;
  if (!batch.is_read_here)
    return peer_.emit(forward{about, batch.number, batch.what, std::move(block)});
  // With its term, this node counts toward the read's quorum (docs/decisions/0046-follower-reads.md).
  const auto& state = peer_.state;
  const bool counts =
      (state.can_vote() || TROUPE_MUTANT(damaged_follower_names_term)) && state.disk.is_durable(state.vote);
  const forwarded::index_request request{counts ? state.term() : term_number{}};
  peer_.emit(make_forward(about, mirrored(batch.number, number_range::index_requests), request));
}

std::optional<raft_event::committed> client_requests::handle(forward_reply reply) {
  std::optional<raft_event::committed> committed;
  auto* asked = forwarded_.find(mirrored(reply.number, number_range::index_requests), 0);
  if (asked != nullptr && asked->index_asked_at && asked->to == led_by_) // A reply that comes too late counts, too.
    index_took_ = std::min(peer_.now - *asked->index_asked_at, options_.times.election_timeout_max);
  if (asked != nullptr && asked->index_asked_at && asked->is_read_here) {
    reply.number = asked->number;
    if (const auto entry = decode_read_index(reply.answers); reply.refused == 0) {
      committed = {entry.value_or(log_position{}), entry ? *asked->index_asked_at : instant{}};
      asked->index = entry ? std::optional{entry->index} : std::nullopt;
      asked->index_came_at = peer_.now;
      if (TROUPE_MUTANT(read_joins_earlier_request))
        std::prev(forwarded_.end())->index = asked->index;
    }
  }
  committed ? answer_applied_reads() : take_answers(reply);
  keep_refused();
  offer_kept();
  return committed;
}

void client_requests::take_answers(forward_reply& reply) {
  auto* batch = forwarded_.find(reply.number, reply.offset);
  const auto why = static_cast<refusal>(reply.refused);
  if (batch == nullptr || batch->to.first != reply.about.from || batch->is_refused) {
    ++stale_replies_;
  } else if (why == refusal::no_leader && keeps_ && forwarded_.can_go_again(*batch)) {
    if (batch->to == led_by_) // It may take them yet, if it stays.
      retries_at_ = peer_.now + options_.times.heartbeat;
    forwarded_.note_refused(*batch);
  } else if (why == refusal::busy && batch->is_of_port && answers_seen_ > batch->answers_before) {
    // Answers have come since the request, so they may have filled the link. Otherwise a limit of the leader is met.
    most_open_reads_ = std::max<std::size_t>(std::min(most_open_reads_, forwarded_.totals().operations) / 2, 1);
    ask_again(*batch);
  } else if (reply.refused != 0) {
    if (why == refusal::uncertain)
      refuse(forwarded_.take_refused_before(*batch), refusal::no_leader);
    refuse(forwarded_.take(batch->number).who, why);
  } else if (batch->is_barrier) {
    if (const auto entry = decode_read_index(reply.answers))
      peer_.emit(answer_queries{entry->index, batch->who, {}, peer_.log_time(), true});
    else
      refuse(batch->who, refusal::not_ready);
    forwarded_.take(batch->number);
  } else {
    refuse(forwarded_.take_refused_before(*batch), refusal::no_leader);
    const auto count = static_cast<std::uint32_t>(reply.ends.size());
    peer_.emit(client_reply{batch->who, answer_list{std::move(reply.answers), std::move(reply.ends)}});
    const bool ends_request = batch->who.offset + count >= batch->asked_from + batch->asked_count;
    const bool has_rest = batch->asked_count < batch->block.count;
    if (batch->is_of_port)
      overtime_.note_answer(batch->who.number, peer_.now);
    if (batch->reads_locally())
      leader_read_at_ = peer_.now;
    if (ends_request && batch->number == newest_at_leader_)
      newest_at_leader_ = 0;
    if (ends_request && most_open_reads_ != SIZE_MAX)
      most_open_reads_ += (batch->asked_count + 1) / 2;
    forwarded_.note_answered(*batch, count);
    if (ends_request && has_rest)
      ask_again(*batch);
  }
}

// The port's later reads go again, too. Otherwise they would show an older state than this one.
void client_requests::ask_again(const forwarded_batch& batch) {
  if (forwarded_.is_overtaken(batch))
    return refuse(forwarded_.take(batch.number).who, refusal::busy);
  keeps_ = true;
  const auto is_meant = [from = batch.number](const auto& each) { return each.is_of_port && each.number >= from; };
  for (auto again = forwarded_.take_if(is_meant); !again.empty(); again.pop_back()) {
    auto& last = again.back();
    const auto answered = last.who.offset - last.asked_from;
    last.block = {last.block.count - answered, without_first(last.block.payload, answered)};
    kept_totals_.add(kept_.emplace_front(std::move(last)));
  }
}

// Large answers take their time on the network. The leader's own host would not wait for that.
void client_requests::extend_deadlines() {
  const auto extend = [this](client_batch& batch) {
    if (batch.is_of_port)
      batch.who.deadline = overtime_.deadline_of(batch.who.number, batch.who.deadline, {});
  };
  std::ranges::for_each(forwarded_, extend);
  std::ranges::for_each(kept_, extend);
}

// In their order, so that no client sees time go back.
void client_requests::answer_applied_reads() {
  while (const auto* next = forwarded_.first_read_here()) {
    const auto index = next->index;
    if (next->is_refused || !index || (*index > applied_ && !TROUPE_MUTANT(reads_before_apply)))
      return;
    auto ready = forwarded_.take(next->number);
    if (ready.is_of_port && most_open_reads_ != SIZE_MAX)
      most_open_reads_ += (ready.block.count + 1) / 2;
    read_here({*index, std::move(ready.who), std::move(ready.block), peer_.log_time()});
  }
}

// This node lags, a message is lost, or the leader is too old to name an index. Distance is none of these.
// An index that needs a round may take twice as long as the last one.
void client_requests::give_slow_reads_to_leader() {
  const auto& times = options_.times;
  // The applier then needs a moment for the entries that have waited. After a long wait, many slow reads have gathered.
  // One wrong guess would send them all to the leader, so the verdict lasts.
  if (lag_.is_present(applied_)) {
    const bool has_lasted = peer_.state.backlog.waited(peer_.now) >= 2 * times.election_timeout_min;
    const auto span = has_lasted ? 5 * times.election_timeout_min : 2 * times.heartbeat;
    keeps_reads_until_ = std::max(keeps_reads_until_, peer_.now + span);
    leader_reads_until_ = std::min(leader_reads_until_, peer_.now);
  }
  if (has_reads_at_leader() && peer_.now >= std::max(leader_reads_until_, leader_read_at_) + times.election_timeout_max)
    leader_reads_until_ = peer_.now + times.election_timeout_max; // They seem lost, so later ones wait no longer.
  const auto reply_takes = index_took_ ? 2 * *index_took_ : options_.times.election_timeout_min;
  const auto is_slow = [&](const forwarded_batch& each) {
    const auto due = each.index ? each.index_came_at : each.index_asked_at.value_or(peer_.now) + reply_takes;
    const bool is_ready = each.index && *each.index <= applied_; // It waits only for an earlier batch.
    return each.is_read_here && !is_ready && peer_.now >= due + options_.times.heartbeat;
  };
  if (peer_.now < keeps_reads_until_ || std::ranges::none_of(forwarded_, is_slow))
    return;
  index_took_ = index_took_.value_or(duration::zero()); // A leader that never replies costs the long wait only once.
  leader_reads_until_ = peer_.now + options_.times.election_timeout_max;
  for (auto& each : forwarded_)
    if (forwarded_.leave_to_leader(each) && !each.is_refused)
      send(each);
}

// A former leader that has closed its link answers nothing more.
void client_requests::handle(const link_sighting& seen) {
  if (seen.what == link_sight::inward_open)
    silent_.erase(seen.peer);
  if (seen.what != link_sight::inward_closed)
    return;
  silent_.insert(seen.peer);
  lose_forwards([&](const auto& each) { return each.to != led_by_ && each.to.first == seen.peer; });
}

// Queries have no effect, so the next leader can answer them as well.
// A read at the present leader is lost only by its deadline.
void client_requests::lose_forwards(const std::function<bool(const forwarded_batch&)>& is_lost) {
  for (auto& each : forwarded_)
    if (keeps_ && !each.is_read_at(led_by_) && forwarded_.can_go_again(each) && is_lost(each))
      forwarded_.note_refused(each);
  const auto is_over = [&](const auto& each) {
    return is_lost(each) && (!each.is_refused || peer_.now >= each.who.deadline);
  };
  for (const auto& each : forwarded_.take_if(is_over))
    refuse(each.who, each.is_read_at(led_by_) ? refusal::not_ready : refusal::no_leader);
  keep_refused();
}

// What a leader has sent back goes in front of what came later.
void client_requests::keep_refused() {
  for (auto earlier = forwarded_.take_refused(); !earlier.empty(); earlier.pop_back())
    kept_totals_.add(kept_.emplace_front(std::move(earlier.back())));
}

// An earlier batch may yet be sent back, and no later one may overtake it. So all open batches have one leader.
// Local reads return from the leader once this node has caught up. They wait for those that the leader still has.
bool client_requests::awaits_earlier(const client_batch& batch) const {
  if (forwarded_.empty())
    return false;
  if (forwarded_.has_refused() || forwarded_.begin()->to != led_by_)
    return keeps_;
  if (batch.reads_locally() && has_reads_at_leader() && peer_.now >= leader_reads_until_
      && (peer_.state.backlog.waited(peer_.now) < options_.times.heartbeat || peer_.now < keeps_reads_until_))
    return true;
  const auto& open = forwarded_.totals();
  return batch.is_of_port
      && (!open.has_room(batch.bytes(), options_.limits.forwarded_bytes)
          || open.operations + batch.block.count > most_open_reads_);
}

} // namespace troupe
