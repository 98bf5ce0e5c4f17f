#include "actors/requests/client_requests.hpp"

#include "messages/mutant_names.hpp"
#include "messages/single_entry.hpp"
#include "messages/wire.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <random>
#include <span>

namespace troupe {

namespace {

/// Clients send commands, which their node may number. The other kinds of entries are Raft's own.
bool is_of_clients(const client_batch& batch) {
  entry_iterator next{batch.block.payload.view(), {}};
  if (batch.what == operation::command && has_header(batch.block)) {
    const auto header = decode_session_header((*next).content);
    if (!header || header->count != batch.block.count - 1)
      return false;
    ++next;
  }
  for (; next != entry_iterator{}; ++next)
    if ((*next).kind != entry_kind::command)
      return false;
  return true;
}

bool holds_requests(const state_machine& machine, const entry_block& block) {
  for (entry_iterator next{block.payload.view(), {}}; next != entry_iterator{}; ++next)
    if (const auto entry = *next; entry.kind == entry_kind::command && machine.needs_evaluation(entry.content))
      return true;
  return false;
}

/// Returns at most `most` commands that fit `most_bytes`, if each takes `overhead` more. The first always fits.
std::span<const shared_bytes> front_within(std::span<const shared_bytes> all, std::size_t most, std::size_t most_bytes,
                                           std::size_t overhead) {
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < std::min(all.size(), most); ++count) {
    bytes += overhead + all[count].size();
    if (count > 0 && bytes > most_bytes)
      break;
  }
  return all.first(count);
}

entry_block pack(std::span<const shared_bytes> commands) {
  std::size_t bytes = 0;
  for (const auto& each : commands)
    bytes += entry_overhead_bytes + each.size();
  entry_block_builder block;
  block.payload().reserve(bytes);
  for (const auto& each : commands)
    block.add(entry_kind::command, each.view());
  return block.take();
}

} // namespace

// Replies to an earlier start of this peer, whose seed may be the same, must not fit these numbers.
client_requests::client_requests(peer_context& peer)
    : peer_{peer}, last_number_{std::mt19937_64{options_.seed ^ peer.now.time_since_epoch().count()}() << 20} {}

// An inserted entry splits a batch's run. The refusal of the first part covers the second.
void client_requests::refuse(const std::vector<awaiting>& all, refusal why) {
  const awaiting* last = nullptr;
  for (const auto& who : all) {
    if (last == nullptr || who.offset == 0 || who.address != last->address || who.number != last->number)
      refuse(who, why);
    last = &who;
  }
}

void client_requests::postpone(duration by) {
  line_.postpone(by);
  for (auto& each : forwarded_)
    each.who.deadline += by;
  for (auto& each : kept_)
    each.who.deadline += by;
}

void client_requests::handle(keep_operations asked) {
  keeps_ = true;
  keeps_for_first_leader_ = keeps_for_first_leader_ || asked.for_first_leader;
  keeps_for_later_leaders_ = keeps_for_later_leaders_ || asked.for_later_leaders;
}

start_reply client_requests::handle(const start& request) {
  const auto command = request.command.view();
  const auto why = peer_.machine && peer_.machine->needs_evaluation(command)
      ? propose(single_entry(entry_kind::command, command))
      : propose(raft_event::gather{command}, block_size::of(command), /*is_numbered=*/false);
  return {why ? log_index{} : last_accepted(), peer_.state.term(), !why, why};
}

// All happens within one step, so no other entry comes between. After a refused block, single commands find the prefix.
start_all_reply client_requests::handle(const start_all& request) {
  const auto& limits = options_.limits;
  auto rest = front_within(request.commands, start_all::most_commands, start_all::most_bytes, 0);
  // A block that is alone always fits `uncommitted_bytes`. So no block may be larger than that.
  auto block_bytes = std::min({limits.request_bytes, limits.proposal_bytes, limits.uncommitted_bytes / 2});
  if (!peer_.core.is_leader())
    block_bytes = 0;
  start_all_reply reply{{}, peer_.state.term()};
  while (!rest.empty() && !reply.refused) {
    const auto next = front_within(rest, limits.request_entries, block_bytes, entry_overhead_bytes);
    const auto why = next.size() == 1 ? handle(start{next.front()}).refused : propose(pack(next));
    if (!why) {
      reply.count += next.size();
      reply.first = last_accepted().next() - reply.count;
      rest = rest.subspan(next.size());
    } else if (next.size() > 1) {
      block_bytes = 0;
    } else {
      reply.refused = why;
    }
  }
  if (!reply.refused && reply.count < request.commands.size())
    reply.refused = refusal::busy;
  return reply;
}

void client_requests::handle(client_batch batch) {
  if (peer_.core.is_stopped())
    return refuse(batch.who, refusal::stopped);
  // What has waited for the first leader may still be sent back, and must not be overtaken.
  if (!keeps_new_batches() && kept_.empty() && forwarded_.empty())
    keeps_ = false;
  batch.who.count = batch.block.count;
  batch.who.deadline = peer_.now + options_.client_deadline;
  if (batch.reads_locally() && batch.reads.what == read_policy::kind::stale) {
    peer_.emit(client_reply{batch.who}); // If this one has to wait, the next one may not have to.
    if (const auto at = peer_.core.confirmed_at(peer_.now);
        at && (peer_.now - *at <= batch.reads.max_age || TROUPE_MUTANT(stale_read_of_any_age)))
      return read_here({peer_.state.commit, batch.who, batch.block,
                        peer_.log_time() - batch.reads.max_age / std::chrono::microseconds{1}});
  }
  if (kept_.empty() && !awaits_earlier(batch))
    return offer(std::move(batch));
  keeps_ = true;
  keep(std::move(batch));
}

void client_requests::read_here(answer_queries reads) {
  lag_.note_reads();
  peer_.emit(std::move(reads));
}

void client_requests::handle_forwarded(client_batch batch) {
  const auto who = batch.who;
  if (batch.what == operation::query)
    batch.who.refused_if_full = static_cast<std::uint8_t>(refusal::busy);
  else if (!has_header(batch.block) && !peer_.are_commands_resent)
    batch.who.refused_if_full = static_cast<std::uint8_t>(refusal::uncertain);
  if (!peer_.core.is_stopped() && (batch.asks_for_index || is_of_clients(batch)))
    if (const auto why = take_as_leader(std::move(batch)))
      refuse(who, *why);
}

// -- as leader -------------------------------------------------------------------------------------------------------

// New entries and reads wait for the next flush. So such a step has no output but its refusal.
template <class Event>
std::optional<refusal> client_requests::ask_raft(const Event& event) {
  const auto& out = peer_.core.step(event, peer_.now);
  TROUPE_ASSERT(out.send.empty() && out.writes.empty() && out.facts.empty() && !out.news && !out.commit_advanced
                    && !out.leadership_ended && out.confirmed_reads.empty() && out.failed_reads.empty(),
                "taking an operation has no other effect");
  return out.refused;
}

// A refusal carries no cause. The sender's node learns of full disks from reports, which a refusal may overtake.
// So senders first try again for a moment. Meanwhile a leader whose own disk is full usually hands over, too.
bool client_requests::has_just_met_full_disk() {
  constexpr auto reports_take = std::chrono::milliseconds{250};
  if (!peer_.core.is_leader() || peer_.core.leadership()->has_disk_space_at_quorum()) {
    met_full_disk_at_.reset();
    return false;
  }
  met_full_disk_at_ = met_full_disk_at_.value_or(peer_.now);
  return peer_.now < *met_full_disk_at_ + reports_take;
}

std::optional<refusal> client_requests::propose(const entry_block& block) {
  const bool has_requests = peer_.core.is_leader() && peer_.machine && holds_requests(*peer_.machine, block);
  return propose(raft_event::propose{block, has_requests}, block_size::of(block), has_header(block));
}

// That this peer does not lead, or that the block never fits, is said rather than "busy".
template <class Event>
std::optional<refusal> client_requests::propose(const Event& event, block_size size, bool is_numbered) {
  const auto& limits = options_.limits;
  if (has_just_met_full_disk() && (peer_.are_commands_resent || is_numbered))
    return refusal::no_leader;
  if (peer_.core.is_leader() && size.proposed <= limits.proposal_bytes
      && (peer_.has_too_many_effects
          || !unapplied_.has_room(size.memory, limits.uncommitted_bytes + limits.apply_backlog_bytes)))
    return refusal::busy;
  const auto why = ask_raft(event);
  if (!why)
    unapplied_.accept(last_accepted(), size.memory);
  return why;
}

std::optional<refusal> client_requests::take_as_leader(client_batch batch) {
  auto& who = batch.who;
  who.deadline = peer_.now + options_.client_deadline;
  if (batch.what == operation::command) {
    if (const auto why = propose(batch.block))
      return why;
    who.count -= has_header(batch.block) ? 1 : 0; // A header gets no answer.
    who.first = last_accepted().next() - who.count;
    who.term = peer_.state.term();
    line_.push(std::move(who));
    return std::nullopt;
  }
  if (batch.bytes() > options_.limits.proposal_bytes)
    return refusal::too_large;
  if (!reads_.empty() && read_bytes_ + batch.bytes() > options_.limits.waiting_read_bytes)
    return refusal::busy;
  const raft_event::read read{++ticket_, batch.asks_for_index ? who.about.to : nobody, batch.follower_term};
  const auto why = ask_raft(read);
  if (!why)
    read_bytes_ += reads_.emplace(ticket_, std::move(batch)).first->second.bytes();
  return why;
}

client_batch client_requests::take_read(std::uint64_t ticket) {
  auto found = reads_.extract(ticket);
  TROUPE_ASSERT(!found.empty(), "each read ends once");
  read_bytes_ -= found.mapped().bytes();
  return std::move(found.mapped());
}

std::vector<awaiting> client_requests::take_up_to(log_index index) {
  auto waiting = line_.take_up_to(index);
  for (const auto& run : waiting)
    TROUPE_ASSERT(peer_.state.log.has({run.term, run.first}), "an answer belongs to the command it is given for");
  return waiting;
}

void client_requests::lose_to_snapshot(log_index index) {
  refuse(line_.take_up_to(index), refusal::uncertain);
  unapplied_.applied_up_to(index);
}

void client_requests::note_applied(log_index index, duration took) {
  lag_.note_applied(took);
  unapplied_.applied_up_to(applied_ = index);
  answer_applied_reads();
  offer_kept();
}

void client_requests::end_operations(const raft_output& out) {
  if (out.leadership_ended) { // The next leader may commit the entries behind that index, or not.
    refuse(line_.take_behind(*out.leadership_ended),
           TROUPE_MUTANT(uncertain_as_failed) ? refusal::no_leader : refusal::uncertain);
    unapplied_.forget_behind(*out.leadership_ended);
  }
  for (const auto& read : out.confirmed_reads) {
    if (auto batch = take_read(read.ticket); !batch.asks_for_index) {
      peer_.emit(
          answer_queries{read.at, std::move(batch.who), std::move(batch.block), peer_.log_time(), batch.is_barrier});
    } else {
      answer_list position;
      wire_writer{position.bytes}.put(peer_.state.term().value()).put(read.at.value());
      position.end_answer();
      peer_.emit(client_reply{batch.who, std::move(position)});
    }
  }
  // The next leader can answer failed reads as well. They go in front of what was kept since they came.
  if (out.failed_reads.empty())
    return;
  const auto later = static_cast<std::ptrdiff_t>(kept_.size());
  for (const auto& read : out.failed_reads) {
    auto batch = take_read(read.ticket);
    read.why == refusal::no_leader && !batch.who.is_forwarded() ? keep(std::move(batch)) : refuse(batch.who, read.why);
  }
  std::rotate(kept_.begin(), kept_.begin() + later, kept_.end());
}

void client_requests::follow_leader() {
  // A former leader still answers what it took, if it can.
  if (const leader_term present{peer_.state.leader, peer_.state.term()}; std::exchange(led_by_, present) != present) {
    retries_at_ = {};
    index_took_.reset();
    forwarded_.note_leader(present, peer_.now + options_.times.election_timeout_max);
    lose_forwards([&](const auto& each) { return each.to != led_by_ && (!keeps_ || silent_.contains(each.to.first)); });
  }
  if (peer_.state.leader != nobody)
    led_until_ = peer_.now;
  if (!kept_.empty())
    offer_kept();
}

// -- while nobody leads ----------------------------------------------------------------------------------------------

void client_requests::offer(client_batch batch) {
  if (!peer_.core.is_leader() && peer_.state.leader != nobody)
    return forward_to_leader(std::move(batch));
  const auto why = take_as_leader(batch);
  if (!why)
    return peer_.emit(client_reply{std::move(batch.who)});
  why == refusal::no_leader ? keep(std::move(batch)) : refuse(batch.who, *why);
}

// A client that comes when there has been no leader for a whole deadline hears so at once.
void client_requests::keep(client_batch batch) {
  if (!awaits_first_leader())
    batch.who.deadline = std::min(batch.who.deadline, led_until_ + options_.client_deadline);
  if (!keeps_ || batch.who.deadline <= peer_.now)
    return refuse(batch.who, refusal::no_leader);
  if (!batch.is_of_port && !kept_totals_.has_room(batch.bytes(), options_.limits.forwarded_bytes))
    return refuse(batch.who, refusal::busy);
  if (batch.is_of_port && kept_.size() < most_waiting_batches) // See `node_session::submit`.
    peer_.emit(client_reply{batch.who});
  look_later();
  kept_totals_.add(kept_.emplace_back(std::move(batch)));
}

void client_requests::offer_kept() {
  while (!kept_.empty() && peer_.state.leader != nobody && !peer_.core.is_handing_over() && peer_.now >= retries_at_
         && !awaits_earlier(kept_.front())) {
    auto batch = std::move(kept_.front());
    kept_.pop_front();
    kept_totals_.remove(batch);
    offer(std::move(batch));
  }
}

void client_requests::look_later() {
  if (deadline() == instant::max() && looks_at_ <= peer_.now)
    looks_at_ = peer_.now + options_.times.heartbeat;
}

void client_requests::tick() {
  looks_at_ = peer_.now + options_.times.heartbeat;
  refuse(line_.take_overdue(peer_.state.commit, peer_.now), refusal::uncertain); // They stay in the log.
  extend_deadlines();
  lose_forwards([&](const auto& each) { return peer_.now >= std::min(each.who.deadline, each.heard_until); });
  give_slow_reads_to_leader();
  const bool is_served = peer_.state.leader != nobody && !peer_.core.is_handing_over() && peer_.now >= retries_at_
      && !forwarded_.has_refused();
  std::erase_if(kept_, [&](const client_batch& each) {
    if (each.who.deadline > peer_.now)
      return false;
    kept_totals_.remove(each);
    refuse(each.who, is_served && each.is_of_port ? refusal::busy : refusal::no_leader);
    return true;
  });
  offer_kept();
}

void client_requests::close() {
  for (const auto& each : forwarded_.take_if([](const auto&) { return true; }))
    refuse(each.who, refusal::stopped);
  for (const auto& each : std::exchange(kept_, {}))
    refuse(each.who, refusal::stopped);
  refuse(line_.take_behind(log_index{}), refusal::uncertain);
}

} // namespace troupe
