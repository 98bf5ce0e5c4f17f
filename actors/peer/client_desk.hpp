/// \file
/// Where a peer meets its clients: operations are taken in, passed on to the leader, answered by others or refused.
#pragma once

#include "actors/answering.hpp"
#include "actors/link/sighting.hpp"
#include "actors/message_log.hpp"
#include "actors/peer/consensus.hpp"
#include "actors/peer/forwarded_batches.hpp"
#include "actors/peer/kept_batches.hpp"
#include "actors/peer/peer.hpp"
#include "actors/peer/unapplied.hpp"
#include "actors/peer/waiting_line.hpp"
#include "messages/mutant.hpp"
#include "messages/wire.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <utility>
#include <vector>

namespace troupe {

[[nodiscard]] inline entry_view first_entry(const entry_block& block) {
  return *entry_iterator{block.payload.view(), {}};
}

[[nodiscard]] inline forward_reply single_answer(const envelope& about, std::uint64_t number, std::string answer) {
  forward_reply reply;
  reply.about = about;
  reply.number = number;
  reply.count = 1;
  reply.ends = {static_cast<std::uint32_t>(answer.size())};
  reply.answers = std::move(answer);
  return reply;
}

/// The part of a peer's actor that knows who awaits what. `Self` is the actor. Whatever is proposed or asked here waits
/// in the core for its next flush, which the actor arms.
template <class Self>
class client_desk {
public:
  client_desk(Self* self, consensus& core, const peer_actor_parts& parts)
      : self_{self}, core_{core}, parts_{parts},
        // Numbers of an earlier life must not be taken for ours, whose seed may be the same.
        forward_number_{
            std::mt19937_64{parts.options.seed ^ static_cast<std::uint64_t>(now().time_since_epoch().count())}()
            << 20} {}

  // -- what comes in -------------------------------------------------------------------------------------------------

  [[nodiscard]] start_reply begin_agreement(const start& m) {
    entry_block_builder builder;
    builder.add(entry_kind::command, m.command.view());
    const auto result = propose(builder.take());
    if (!result.first)
      return {log_index{}, core_.current_term(), false, result.why};
    return {result.first->index, result.first->term, true, std::nullopt};
  }

  /// What a leader cannot take now waits behind what waits already.
  void accept(submit& m) {
    kept next{std::move(m.from), m.number, m.what, std::move(m.block), now() + parts_.options.client_deadline,
              m.what == operation::query && m.reads.what != read_policy::kind::leader};
    if (next.reads_locally && m.reads.what == read_policy::kind::stale) {
      self_->send(next.client, submission_accepted{next.number}); // If it has to wait, the next one may not have to.
      if (const auto heard = core_.leader_heard_at(now()); heard && now() - *heard <= m.reads.max_age)
        return answer_here(next, core_.commit());
    }
    if (kept_.empty() && !awaits_earlier())
      offer(std::move(next));
    else
      keep(std::move(next));
  }

  /// `via` is the peer that passes it on. One hop at most: who is no leader does not pass it on again.
  void accept_forward(forward& m, const raft_actor& via) {
    if (m.what == operation::query && asks_for_index(m.block))
      core_.note_reader(m.about.from, now());
    else if (!is_of_clients(m.block))
      return;
    awaiting who;
    who.via = via;
    who.about = {parts_.group, parts_.self, m.about.from, term_number{}};
    who.number = m.number;
    if (const auto why = take_in(who, m.what, std::move(m.block)))
      refuse_to(self_, who, *why);
  }

  /// Returns the entry that the answer names as committed, if any.
  std::optional<log_position> pass_on_answers(forward_reply& m) {
    std::optional<log_position> committed;
    if (auto* asked = forwarded_.find(m.number ^ index_question, 0); asked && asked->index_asked_at) {
      m.number ^= index_question;
      if (wire_reader in{m.answers}; m.refused == 0) {
        committed = {term_number{in.take<std::uint64_t>()}, log_index{in.take<std::uint64_t>()}};
        asked->index = in.complete() ? std::optional{committed->index} : std::nullopt;
      }
    }
    committed ? answer_applied_reads() : take_answers(m);
    keep_refused();
    offer_kept();
    return committed;
  }

  // -- what becomes of it --------------------------------------------------------------------------------------------

  void answer(const confirmed_read& read) {
    auto found = take_read(read.ticket);
    if (!found.who.via || !asks_for_index(found.block))
      return self_->send(parts_.applier, answer_queries{read.at, std::move(found.who), std::move(found.block)});
    answer_list position;
    wire_writer{position.bytes}.put(core_.current_term().value()).put(read.at.value());
    position.end_answer();
    answer_to(self_, found.who, 0, std::move(position));
  }

  /// The next leader can answer them as well. They stay in front of what was kept since they were taken in.
  void fail(const std::vector<failed_read>& reads) {
    if (reads.empty())
      return;
    auto later = kept_.take_all();
    for (const auto& read : reads) {
      auto found = take_read(read.ticket);
      if (keeps_ && read.why == refusal::no_leader && found.who.client)
        keep({found.who.client, found.who.number, operation::query, std::move(found.block), found.who.deadline, found.reads_locally});
      else
        refuse_to(self_, found.who, read.why);
    }
    for (auto& batch : later)
      kept_.push_back(std::move(batch));
  }

  /// Who awaits commands up to `index`, which are on their way to the applier.
  [[nodiscard]] std::vector<awaiting> take_up_to(log_index index) {
    auto waiting = line_.take_up_to(index);
    for (const auto& run : waiting)
      TROUPE_ASSERT(core_.entries().has({run.term, run.first}), "an answer belongs to the command it is given for");
    return waiting;
  }

  /// Commands up to `index` took effect by way of a snapshot: what their answers were, nobody can say.
  void lose_to_snapshot(log_index index) {
    for (const auto& run : line_.take_up_to(index))
      refuse_to(self_, run, refusal::uncertain);
    unapplied_.applied_up_to(index);
  }

  void applied_up_to(log_index index) {
    unapplied_.applied_up_to(applied_ = index);
    answer_applied_reads();
  }

  /// Leadership has ended with that commit index: what is behind it may never be committed.
  void lose_behind(log_index commit) {
    for (const auto& lost : line_.take_behind(commit))
      refuse_to(self_, lost, TROUPE_MUTANT(C2) ? refusal::no_leader : refusal::uncertain);
    unapplied_.forget_behind(commit);
  }

  /// What is overdue stays in the log, and may yet be committed.
  void refuse_overdue() {
    for (const auto& overdue : line_.take_overdue(core_.commit(), now()))
      refuse_to(self_, overdue, refusal::uncertain);
  }

  /// Operations that come while nobody leads wait for the next leader. Else they are refused at once.
  void keep_operations() { keeps_ = true; }

  /// The peer takes part from now on: a leader is to be expected.
  void begin() { led_until_ = now(); }

  /// A leader that leads no more still answers what it took, if it can. What it does not answer may or may not have
  /// been carried out. What waits for a leader goes to the next one.
  void notice_leader() {
    const std::pair now_led_by{core_.leader(), core_.current_term()};
    if (std::exchange(led_by_, now_led_by) != now_led_by) {
      retry_at_ = {};
      forwarded_.note_leader(now_led_by, now() + parts_.options.times.election_timeout_max);
      lose_forwards([&](const auto& batch) { return is_past(batch) && (!keeps_ || silent_.contains(batch.leader)); });
    }
    if (core_.leader() != nobody)
      led_until_ = now();
    offer_kept();
  }

  /// Whoever has closed the link that its answers come by gives none any more.
  void note(const link_sighting& seen) {
    if (seen.what == link_sight::inward_open)
      silent_.erase(seen.peer);
    if (seen.what != link_sight::inward_closed)
      return;
    silent_.insert(seen.peer);
    lose_forwards([&](const auto& batch) { return is_past(batch) && batch.leader == seen.peer; });
  }

  void expire_forwards() {
    is_forwards_armed_ = false;
    lose_forwards([&](const auto& batch) { return batch.is_overdue(now()); });
    pass_on_slow_reads();
    for (const auto& batch : kept_.take_overdue(now()))
      self_->send(batch.client, submission_refused{batch.number, 0, refusal::no_leader});
    offer_kept();
    arm_forwards();
  }

  /// The peer stops: committed or not, nobody will say so any more. Reads have been failed by the core.
  void close() {
    for (const auto& batch : forwarded_.take_if([](const auto&) { return true; }))
      self_->send(
          batch.client,
          submission_refused{batch.client_number, batch.answered, batch.is_refused ? refusal::stopped : batch.when_lost()});
    for (const auto& batch : kept_.take_all())
      self_->send(batch.client, submission_refused{batch.number, 0, refusal::stopped});
    for (const auto& run : line_.take_behind(log_index{}))
      refuse_to(self_, run, refusal::uncertain);
  }

  /// Lets go of every handle, saying nothing.
  void clear() {
    reads_.clear();
    read_bytes_ = 0;
    line_ = {};
    forwarded_ = {};
    kept_ = {};
  }

  /// From here on others may number their forwards: these never get so far.
  [[nodiscard]] std::uint64_t numbers_for_others() const { return forward_number_ ^ std::uint64_t{1} << 63; }

  /// Answers to batches that are not, or no more, on their way.
  [[nodiscard]] std::uint64_t stale_replies() const { return stale_replies_; }

private:
  using kept = kept_batch<client_actor>;

  struct pending_read {
    awaiting who;
    entry_block block;
    bool reads_locally = false;
  };

  // -- reads at a follower (thesis 6.4) --------------------------------------------------------------------------------

  /// The question for the index is a query of one empty entry. This bit of its number tells its answer from theirs.
  static constexpr std::uint64_t index_question = std::uint64_t{1} << 62;

  [[nodiscard]] static bool asks_for_index(const entry_block& block) { return first_entry(block).kind == entry_kind::no_op; }

  [[nodiscard]] std::vector<std::uint64_t> index_reads() const {
    return forwarded_.numbers_if([](const auto& batch) { return batch.index_asked_at.has_value(); });
  }

  void answer_here(const kept& batch, log_index at) {
    awaiting who;
    who.client = batch.client;
    who.number = batch.number;
    who.count = batch.block.count;
    who.deadline = batch.deadline;
    self_->send(parts_.applier, answer_queries{at, std::move(who), batch.block});
  }

  /// In their order, so that no client sees time go back.
  void answer_applied_reads() {
    for (const auto number : index_reads()) {
      const auto& batch = *forwarded_.find(number, 0);
      if (batch.is_refused || !batch.index || (*batch.index > applied_ && !TROUPE_MUTANT(Q5)))
        return;
      answer_here({batch.client, batch.client_number, batch.what, batch.block, batch.deadline}, *batch.index);
      forwarded_.erase(number);
    }
  }

  /// This node lags, or the leader is too old to name an index: for a while the leader answers.
  void pass_on_slow_reads() {
    const auto& times = parts_.options.times;
    const auto numbers = index_reads();
    if (numbers.empty() || now() - *forwarded_.find(numbers.front(), 0)->index_asked_at < times.heartbeat)
      return;
    leader_reads_until_ = now() + times.election_timeout_max;
    for (const auto number : numbers) {
      auto& batch = *forwarded_.find(number, 0);
      batch.index_asked_at.reset();
      if (!batch.is_refused)
        send_forward(number, batch);
    }
  }

  /// Reads that are under way together go one way: the leader's state may be ahead of this node's, or behind it.
  [[nodiscard]] bool reads_by_index() const {
    return now() >= leader_reads_until_
        && !forwarded_.any([](const auto& batch) { return batch.reads_locally && !batch.index_asked_at; });
  }

  void send_forward(std::uint64_t number, const forwarded_batch<client_actor>& batch) {
    forward message{{parts_.group, parts_.self, batch.leader, {}}, number, batch.what, batch.block};
    if (batch.index_asked_at) {
      entry_block_builder question;
      question.add(entry_kind::no_op, {});
      message.block = question.take();
      message.number ^= index_question;
    }
    log_said(message);
    self_->send(parts_.others.at(batch.leader), std::move(message));
  }

  /// Clients propose commands; the other kinds of entries are Raft's own.
  [[nodiscard]] static bool is_of_clients(const entry_block& block) {
    for (entry_iterator next{block.payload.view(), {}}; next != entry_iterator{}; ++next)
      if ((*next).kind != entry_kind::command)
        return false;
    return block.count > 0;
  }

  /// What fits waits for room. Who does not lead, or what never fits, is told that first.
  [[nodiscard]] proposal_result propose(entry_block block) {
    const auto& limits = parts_.options.limits;
    const auto bytes = block.payload.size();
    const bool is_admissible = core_.is_leader() && bytes <= limits.proposal_bytes;
    if (is_admissible && !unapplied_.has_room(bytes, limits.uncommitted_bytes + limits.apply_backlog_bytes))
      return {std::nullopt, refusal::busy};
    auto result = core_.propose(std::move(block), now());
    if (result.first)
      unapplied_.accept(core_.entries().last_index(), bytes);
    return result;
  }

  /// Takes operations in as leader; says why not, if not.
  std::optional<refusal> take_in(awaiting& who, operation what, entry_block block, bool reads_locally = false) {
    who.count = block.count;
    who.deadline = now() + parts_.options.client_deadline;
    const auto bytes = block.payload.size();
    if (what == operation::query) {
      if (bytes > parts_.options.limits.proposal_bytes)
        return refusal::too_large;
      if (!reads_.empty() && read_bytes_ + bytes > parts_.options.limits.waiting_read_bytes)
        return refusal::busy;
      const auto ticket = ++ticket_;
      const auto why = core_.begin_read(ticket, now());
      if (!why) {
        read_bytes_ += bytes;
        reads_.emplace(ticket, pending_read{who, std::move(block), reads_locally});
      }
      return why;
    }
    const auto result = propose(std::move(block));
    if (!result.first)
      return result.why;
    who.first = result.first->index;
    who.term = result.first->term;
    line_.push(who);
    return std::nullopt;
  }

  void take_answers(forward_reply& m) {
    auto* batch = forwarded_.find(m.number, m.offset);
    if (!batch || batch->leader != m.about.from || batch->is_refused) {
      ++stale_replies_;
      return;
    }
    if (static_cast<refusal>(m.refused) == refusal::no_leader && batch->answered == 0 && !batch->is_overtaken && keeps_) {
      if (std::pair{batch->leader, batch->term} == led_by_) // It may take them yet, if it stays.
        retry_at_ = now() + parts_.options.times.heartbeat;
      forwarded_.note_refused(m.number);
      return;
    }
    if (m.refused != 0) {
      if (static_cast<refusal>(m.refused) == refusal::uncertain)
        refuse_commands_before(m.number);
      self_->send(batch->client, submission_refused{batch->client_number, m.offset, static_cast<refusal>(m.refused)});
      forwarded_.erase(m.number);
      return;
    }
    for (const auto& overtaken : forwarded_.take_refused_before(m.number))
      self_->send(overtaken.client, submission_refused{overtaken.client_number, 0, refusal::no_leader});
    forwarded_.note_answered(m.number);
    answer_list answers{std::move(m.answers), std::move(m.ends)};
    batch->answered += static_cast<std::uint32_t>(answers.count());
    self_->send(
        batch->client,
        submission_answered{batch->client_number, m.offset, std::make_shared<const answer_list>(std::move(answers))});
    if (batch->answered >= batch->count)
      forwarded_.erase(m.number);
  }

  [[nodiscard]] pending_read take_read(std::uint64_t ticket) {
    auto node = reads_.extract(ticket);
    TROUPE_ASSERT(!node.empty(), "each read ends once");
    read_bytes_ -= node.mapped().block.payload.size();
    return std::move(node.mapped());
  }

  /// Takes a batch in, or passes it on to the leader; keeps it if there is none.
  void offer(kept batch) {
    awaiting who;
    who.client = batch.client;
    who.number = batch.number;
    who.deadline = batch.deadline;
    if (!core_.is_leader() && core_.leader() != nobody)
      return pass_on(std::move(who), batch.what, std::move(batch.block), batch.reads_locally);
    const auto why = take_in(who, batch.what, batch.block, batch.reads_locally);
    if (!why)
      self_->send(who.client, submission_accepted{batch.number});
    else if (*why == refusal::no_leader)
      keep(std::move(batch));
    else
      refuse_to(self_, who, *why);
  }

  /// For as long as a client waits for an answer. One that comes when there has been no leader for so long already
  /// hears that at once.
  void keep(kept batch) {
    batch.deadline = std::min(batch.deadline, led_until_ + parts_.options.client_deadline);
    const bool has_room =
        kept_.empty() || kept_.bytes() + batch.block.payload.size() <= parts_.options.limits.forwarded_bytes;
    if (!keeps_ || batch.deadline <= now() || core_.is_stopped()) {
      self_->send(batch.client,
                  submission_refused{batch.number, 0, core_.is_stopped() ? refusal::stopped : refusal::no_leader});
    } else if (!has_room) {
      self_->send(batch.client, submission_refused{batch.number, 0, refusal::busy});
    } else {
      kept_.push_back(std::move(batch));
      arm_forwards();
    }
  }

  /// What a leader has sent back is kept, in front of what came later.
  void keep_refused() {
    std::vector<kept> earlier;
    for (auto& batch : forwarded_.take_refused())
      earlier.push_back({batch.client, batch.client_number, batch.what, std::move(batch.block), batch.deadline, batch.reads_locally});
    if (earlier.empty())
      return;
    kept_.push_front(std::move(earlier));
    arm_forwards();
  }

  void offer_kept() {
    const bool is_led = core_.leader() != nobody && !core_.is_handing_over();
    if (kept_.empty() || !is_led || awaits_earlier() || now() < retry_at_)
      return;
    for (auto& batch : kept_.take_all())
      kept_.empty() ? offer(std::move(batch)) : kept_.push_back(std::move(batch));
  }

  void pass_on(awaiting who, operation what, entry_block block, bool reads_locally) {
    const auto& limits = parts_.options.limits;
    if (block.payload.size() > limits.proposal_bytes)
      return refuse_to(self_, who, refusal::too_large);
    if (!forwarded_.empty() && forwarded_.bytes() + block.payload.size() > limits.forwarded_bytes)
      return refuse_to(self_, who, refusal::busy);
    const auto number = ++forward_number_;
    forwarded_batch<client_actor> batch;
    batch.client = who.client;
    batch.client_number = who.number;
    batch.what = what;
    batch.count = block.count;
    batch.bytes = block.payload.size();
    batch.block = block;
    batch.leader = core_.leader();
    batch.term = core_.current_term();
    batch.deadline = who.deadline;
    batch.reads_locally = reads_locally;
    if (reads_locally && reads_by_index())
      batch.index_asked_at = now();
    send_forward(number, batch);
    forwarded_.add(number, std::move(batch));
    self_->send(who.client, submission_accepted{who.number});
    arm_forwards();
  }

  /// Something that came before may yet be sent back: nothing later may overtake it.
  [[nodiscard]] bool awaits_earlier() const {
    return keeps_ && forwarded_.any([&](const auto& batch) { return batch.is_refused || is_past(batch); });
  }

  /// It was passed to a leader that leads no more.
  [[nodiscard]] bool is_past(const forwarded_batch<client_actor>& batch) const {
    return std::pair{batch.leader, batch.term} != led_by_;
  }

  /// Commands that are lost may have been carried out. Queries have no effect: the next leader can answer them as well.
  template <class F>
  void lose_forwards(F&& is_lost) {
    for (const auto number : forwarded_.numbers_if([&](const auto& batch) {
           return keeps_ && batch.what == operation::query && batch.answered == 0 && !batch.is_overtaken
               && now() < batch.deadline && is_lost(batch);
         }))
      forwarded_.note_refused(number);
    const auto uncertain = forwarded_.numbers_if(
        [&](const auto& batch) { return batch.what == operation::command && !batch.is_refused && is_lost(batch); });
    if (!uncertain.empty())
      refuse_commands_before(uncertain.back());
    for (const auto& batch : forwarded_.take_if(
             [&](const auto& batch) { return is_lost(batch) && (!batch.is_refused || now() >= batch.deadline); }))
      self_->send(
          batch.client,
          submission_refused{batch.client_number, batch.answered, batch.is_refused ? refusal::no_leader : batch.when_lost()});
    keep_refused();
  }

  /// That batch may have been carried out. Earlier commands that were sent back must not be carried out behind it.
  void refuse_commands_before(std::uint64_t number) {
    for (const auto& overtaken : forwarded_.take_refused_before(number, operation::command))
      self_->send(overtaken.client, submission_refused{overtaken.client_number, 0, refusal::no_leader});
  }

  void arm_forwards() {
    const auto& times = parts_.options.times;
    if ((!forwarded_.empty() || !kept_.empty()) && !std::exchange(is_forwards_armed_, true))
      self_->delayed_send(self_, times.heartbeat, forwards_due{});
  }

  [[nodiscard]] instant now() const { return self_->clock().now(); }

  Self* self_;
  consensus& core_;
  const peer_actor_parts& parts_;

  std::uint64_t ticket_ = 0;
  std::map<std::uint64_t, pending_read> reads_;
  std::size_t read_bytes_ = 0; ///< Of those.
  waiting_line<awaiting> line_;
  unapplied unapplied_;

  std::pair<peer_id, term_number> led_by_; ///< As last looked at.
  forwarded_batches<client_actor> forwarded_;
  bool keeps_ = false;
  std::set<peer_id> silent_;     ///< Members whose links to this node are closed.
  kept_batches<client_actor> kept_; ///< They came while nobody led.
  instant led_until_{};          ///< When a leader was last known, or this peer began.
  instant retry_at_{};           ///< The present leader has refused something: it is offered nothing before.
  instant leader_reads_until_{};
  log_index applied_;
  std::uint64_t forward_number_;
  bool is_forwards_armed_ = false;
  std::uint64_t stale_replies_ = 0;
};

} // namespace troupe
