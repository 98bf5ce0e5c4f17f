#include "actors/peer/peer_core.hpp"

#include "actors/loop/pause_meter.hpp"
#include "actors/peer/quorum.hpp"
#include "messages/features.hpp"
#include "messages/forwards.hpp"
#include "messages/single_entry.hpp"

namespace troupe {

peer_core::peer_core(const peer_core_parts& parts, instant now)
    : raft_{parts.self, parts.group, parts.members, parts.recovered, parts.options}, peer_{raft_, state_, now},
      session_{peer_, requests_, parts.session}, snapshots_{peer_, parts.recovered, parts.has_state_views,
                                                            parts.snapshots_shorten_replay},
      hashes_{parts.options, parts.is_state_hashed}, is_named_alone_{parts.is_named_alone},
      levels_{parts.self, parts.levels}, session_start_{session_.can_number() ? parts.levels.own.promised : 1,
                                                        parts.recovered, parts.options.times.election_timeout_max},
      is_lagging_{parts.is_paced} {
  session_.set_phase(session_start_.present());
  peer_.machine = parts.machine;
  peer_.are_commands_resent = parts.are_commands_resent;
  peer_.is_service_busy = parts.is_service_busy;
  peer_.finished = parts.finished;
  peer_.copies.is_state_on_disk = parts.is_state_on_disk;
  raft_.note_apply_progress(now);
  raft_.set_levels(levels_.state());
  if (has_feature(parts.levels.own.promised, feature::time_set_back))
    raft_.expect_time_offset();
  if (parts.keeps_elapsed_time)
    raft_.keep_elapsed_time();
  if (parts.is_paced)
    raft_.pace_campaigns();
  if (parts.host)
    raft_.join_host(parts.host);
  if (parts.host && parts.group != group_id{})
    peer_.unapplied.join(parts.host->unapplied);
}

void peer_core::leave_host() {
  raft_.leave_host();
  peer_.unapplied.leave();
}

// Without the entry that opens a term, a leader may never commit in its term. Its followers then only need to know it.
void peer_core::check_caught_up() {
  const bool has_commit =
      state_.options.term_start_no_op ? raft_.up_to_date_at(peer_.now).has_value() : state_.leader != nobody;
  if (!caught_up_at_ && has_commit)
    caught_up_at_ = state_.commit;
  is_lagging_ = !caught_up_at_ || std::min(feed_.applied_index(), state_.disk.durable_last()) < *caught_up_at_;
}

// Whatever may step Raft again comes last, and reads nothing of `out`.
peer_core::raft_result peer_core::pass_on(raft_output& out) {
  const auto emit_all = [this](auto& actions) {
    for (auto& each : actions)
      peer_.emit(std::move(each));
  };
  emit_all(out.send);
  emit_all(out.writes);
  for (auto& each : out.pieces)
    each.keeps_margin = peer_.copies.is_state_on_disk;
  emit_all(out.pieces);
  emit_all(out.facts);
  if (out.campaign)
    peer_.emit(*out.campaign);
  if (out.followers_changed)
    match_replicators();
  if (out.news)
    pass_on(*out.news);
  const raft_result result{out.refused, out.is_for_replicator};
  const auto ended = out.leadership_ended;
  const auto install = out.install;
  const bool has_committed = out.commit_advanced;
  requests_.handle(out);
  if (ended)
    session_.end_leadership(*ended);
  if (install) {
    snapshots_.note_installed(*install);
    feed_.install(*install);
  }
  if (has_committed)
    feed_.feed();
  if (const auto& members = state_.history.committed();
      std::exchange(reported_version_, members.version) != members.version) {
    peer_.emit(members);
    ++members_reported_;
  }
  return result;
}

void peer_core::pass_on(leader_news& news) {
  const auto confirmed_at = raft_.leadership()->confirmed_at(peer_.now);
  auto left = raft_.leadership()->followers().size();
  for (const auto& [id, one] : raft_.leadership()->followers()) {
    news.spare = one.spare; // NOLINT(bugprone-use-after-move): only the last follower gets the original.
    news.times = one.clock.times(confirmed_at);
    peer_.emit(--left > 0 ? to_replicator{id, news} : to_replicator{id, std::move(news)});
  }
}

bool peer_core::is_only_passed_on() const {
  const auto& actions = peer_.out.actions;
  const auto* passed = actions.size() == 1 ? std::get_if<to_replicator>(actions.data()) : nullptr;
  return passed != nullptr && std::holds_alternative<append_reply>(passed->message);
}

// A timer cannot be cancelled. A sooner one gets a new epoch, and a later one is set when the present one fires.
peer_output peer_core::finish_step() {
  if (session_.can_number() && session_start_.present() != session_start::phase::numbered)
    start_session();
  if (state_.leader != nobody && !raft_.is_leader() && applier_watch_.is_due())
    watch_applier(peer_.now - std::min(timer_due_, peer_.now));
  raft_.trim_unneeded_log(feed_.applied_index());
  session_.send();
  if (const auto entry = agenda_.advance())
    agenda_.note_proposed(!run_raft(raft_event::propose{*entry}).refused);
  if (!evaluations_.is_unused())
    advance_evaluations();
  applier_watch_.admit_requests();
  feed_.note_reads();
  feed_.report_up_to_date();
  peer_.unapplied.set(feed_.backlog_bytes());
  if (is_lagging_)
    check_caught_up();
  if (raft_.is_leader() && raft_.leadership()->wants_flush() && !std::exchange(is_flush_due_, true))
    peer_.emit(raft_event::flush{});
  latencies_.note_log(raft_.is_leader(), state_.log.last_index(), state_.commit, peer_.now);
  const auto due = std::min({raft_.next_deadline(), requests_.deadline(), session_.deadline(), levels_.deadline(),
                             agenda_.deadline(), evaluations_.deadline(), snapshots_.deadline(),
                             changes_.is_empty() ? instant::max() : changes_due_});
  if (due < timer_due_) {
    timer_due_ = due;
    const auto after = std::max(due - peer_.now, duration::zero());
    peer_.emit(set_timer{after, ++timer_epoch_, slack_of_timer(after)});
  }
  return std::exchange(peer_.out, {});
}

// An idle peer wakes for heartbeats anyway. A leader's tick waits a little for the next one. An election timer is never
// late: it fires with one of the last heartbeats before it, finds nothing due, and is set again.
timer_slack peer_core::slack_of_timer(duration after) const {
  const auto heartbeat = state_.options.times.heartbeat;
  if (raft_.is_leader()) // A shorter timer is that of a commit notice or of a deadline.
    return {.late = after > heartbeat / 2 ? after / 8 : duration::zero()};
  return {.early = after > 3 * heartbeat ? 2 * heartbeat : duration::zero()};
}

void peer_core::handle(raft_event::flush event) {
  is_flush_due_ = false;
  run_raft(event);
}

void peer_core::handle(const persisted& report) {
  snapshots_.handle(report);
  if (const auto since = state_.disk.busy_since())
    latencies_.note_sync(*since, peer_.now);
  run_raft(report);
}

void peer_core::handle(const deadline_due& timer) {
  if (timer.epoch != timer_epoch_)
    return;
  const auto due = std::exchange(timer_due_, instant::max());
  const auto late = std::max(peer_.now - due, duration::zero());
  if (measures_pauses_ && late > pause_meter::tolerance)
    run_raft(raft_event::paused{late - pause_meter::tolerance});
  run_raft(raft_event::tick{});
  watch_evaluations(late);
  watch_applier(late);
  report_evaluation(); // It may postpone the deadlines below.
  requests_.tick();
  session_.tick();
  compact(snapshots_.release_log());
  if (snapshots_.take_due_no_op() && raft_.is_leader() && !peer_.has_too_many_effects)
    run_raft(raft_event::propose{single_entry(entry_kind::no_op)});
  if (hashes_.is_postponed())
    propose_due_hash();
  ask_for_changes();
  tick_levels();
  for (auto& line : clock_warnings_.step(state_, peer_.now))
    peer_.emit(std::move(line));
}

void peer_core::handle(raft_event::begin event) {
  requests_.begin();
  run_raft(event);
  tick_levels();
}

void peer_core::handle(raft_event::stop event) {
  run_raft(event);
  requests_.close();
  session_.close();
  snapshots_.serve_orders();
  ask_for_changes();
  tick_levels();
}

void peer_core::start_session() {
  const bool is_loading = state_.snapshot && feed_.applied_index() < state_.snapshot->at.index;
  session_start_.step(levels().in_force, state_.leader != nobody && !is_loading, peer_.now);
  session_.set_phase(session_start_.present());
}

// Where commands are numbered, reads wait for the next leader as commands do.
void peer_core::handle(client_batch&& batch) {
  if (session_start_.present() != session_start::phase::unnumbered)
    requests_.handle(keep_operations{});
  if (requests_.awaits_first_leader() && !is_stopped() && !batch.is_accepted)
    peer_.emit(client_reply{batch.who}); // Otherwise the next batch would begin its wait when this one's ends.
  if (batch.what == operation::command)
    session_.submit(std::move(batch));
  else
    requests_.handle(std::move(batch));
}

// A follower forwards this block as it is, and the leader takes it for a `forwarded::index_request`.
void peer_core::handle(const ask_read_index& request) {
  const awaiting who{request.from, 1};
  client_batch batch{who, operation::query, single_entry(entry_kind::no_op)};
  batch.asks_for_index = true;
  handle(std::move(batch));
}

void peer_core::handle(barrier_asked asked) {
  handle(client_batch{.who = std::move(asked.who),
                      .what = operation::query,
                      .block = single_entry(entry_kind::no_op),
                      .is_barrier = true});
}

// -- links and replicators -------------------------------------------------------------------------------------------

void peer_core::handle(const member_introduced& member) {
  others_[member.id] = member.address;
  run_raft(raft_event::restart_replicator{member.id});
}

void peer_core::handle(const link_sighting& seen) {
  requests_.handle(seen);
  run_raft(seen);
}

void peer_core::match_replicators() {
  const auto* leading = raft_.leadership();
  for (const auto& [id, running] : std::exchange(replicators_, {}))
    if (leading != nullptr && leading->is_current(id, running.first, running.second))
      replicators_[id] = running;
    else
      peer_.emit(stop_replicator{id});
  if (leading != nullptr)
    for (const auto& [id, one] : leading->followers())
      if (others_.contains(id) && replicators_.try_emplace(id, state_.term(), one.incarnation).second)
        peer_.emit(start_replicator{state_.to(id), one.incarnation, one.probe_from, one.repair});
}

void peer_core::handle(const append_reply& reply) {
  if (reply.number == 0 && reply.about.term == state_.term()) // It answers a heartbeat that its link has made up.
    note_contact(reply.about.from);
  else if (run_raft(reply).is_for_replicator)
    peer_.emit(to_replicator{reply.about.from, reply});
}

void peer_core::handle(const snapshot_reply& reply) {
  snapshots_.handle(reply);
  if (run_raft(reply).is_for_replicator)
    peer_.emit(to_replicator{reply.about.from, reply});
}

void peer_core::handle(const lost_request& lost) {
  if (lost.about.group == state_.group && lost.about.from == state_.self && lost.number != 0 && raft_.is_leader()
      && raft_.leadership()->is_current(lost.about.to, lost.about.term, lost.incarnation))
    peer_.emit(to_replicator{lost.about.to, lost});
}

/// Notes that a follower is alive while a large message delays its replies. This acknowledges no entry.
void peer_core::note_contact(peer_id follower) {
  if (!raft_.is_leader() || !raft_.leadership()->followers().contains(follower) || !state_.history.hears(follower))
    return;
  const auto& one = raft_.leadership()->followers().at(follower);
  run_raft(follower_heard{follower, state_.term(), one.incarnation, one.match, 0, peer_.now, one.is_disk_full});
}

// -- forwarded requests. A link makes up an empty one while a large one comes in. ------------------------------------

void peer_core::handle(const forward& request) {
  const auto from = request.about.from;
  const auto meaning = meaning_of(request);
  if (std::holds_alternative<forwarded::keep_alive>(meaning))
    return note_contact(from);
  if (const auto* news = std::get_if<forwarded::about_evaluation>(&meaning))
    return receive_about_evaluation(request.about, news->content);
  if (const auto* live = std::get_if<forwarded::live_sessions>(&meaning))
    return agenda_.handle(*live);
  const awaiting who{others_.at(from), request.number, request.block.count, {state_.group, state_.self, from, {}}};
  if (const auto* change = std::get_if<forwarded::change_of_members>(&meaning))
    return answer_change(who, change->request);
  if (const auto* batch = std::get_if<forwarded::batch>(&meaning);
      batch != nullptr && batch->is_numbered && !has_feature(levels().own.promised, feature::node_sessions))
    return; // Level 2 cannot be in force, so the entry would stop every applier.
  // A bare peer may have any group id. To it, a `shard_status` is a batch of one command.
  const auto* index = std::get_if<forwarded::index_request>(&meaning);
  requests_.handle_forwarded(
      {who, request.what, request.block, {}, index != nullptr, index != nullptr ? index->term : term_number{}});
}

void peer_core::answer_change(const awaiting& who, std::string_view request) {
  if (const auto change = decode_change_request(request)) {
    answer_list answer;
    answer.add(encode(*ask_raft(*change).change));
    peer_.emit(client_reply{who, std::move(answer)});
  }
}

void peer_core::handle(forward_reply&& reply) {
  if (reply.refused == 0)
    requests_.note_answers();
  if (reply.number == answer_piece_number) {
    auto whole = long_answer_.add(reply.answers);
    if (!whole)
      return;
    auto& answers = whole->answers;
    const auto count = static_cast<std::uint32_t>(answers.count());
    reply = {reply.about, whole->number, whole->offset, 0, count, std::move(answers.bytes), std::move(answers.ends)};
  }
  if (is_keep_alive(reply)) {
    append_entries heartbeat; // It claims nothing. The real ones wait behind the large answer.
    heartbeat.about = {state_.group, state_.leader, state_.self, state_.term()};
    if (reply.about.from == state_.leader)
      run_raft(heartbeat);
  } else if (const auto asker = reply.number - change_numbers_; changes_.has(asker)) {
    const change_step unreached{.why = "the leader cannot be reached"};
    pass_on(changes_.step(asker, reply.refused != 0 ? unreached : decode_change_step(reply.answers)));
  } else if (reply.number != 0 && !session_.handle(reply)) { // A link refuses reports and kills with that number.
    if (const auto entry = requests_.handle(std::move(reply)))
      run_raft(*entry);
  }
}

// -- members ---------------------------------------------------------------------------------------------------------

void peer_core::handle(const linked_members& linked) {
  reported_version_.reset(); // The founders' disks become known without a new version.
  run_raft(linked);
  tick_levels();
}

// The joining node copies the promise from the reply to its hello, and shows its ticket again.
void peer_core::handle(const ticket_shown& joiner) {
  if (levels_.admits(joiner.promised))
    run_raft(joiner.request);
}

void peer_core::handle(change_asked&& asked) {
  if (const auto at_once = answer_without_leader(asked.request, state_.self, state_.history))
    return peer_.emit(change_ended{asked.asker, *at_once});
  if (const auto grows = check_may_grow(state_.self, state_.history.latest(), asked.request); is_named_alone_ && !grows)
    return peer_.emit(change_ended{asked.asker, {{change_result::kind::not_done, grows.error()}}});
  asked.request.index = state_.commit;
  // A caller that waits for members needs an early reply that names the lagging one.
  const bool only_waits = asked.request.what == change_request::kind::catch_up;
  const auto timeout = only_waits ? state_.options.times.election_timeout_min : state_.options.client_deadline;
  changes_.add(asked.asker, std::move(asked.request), peer_.now + timeout);
  ask_for_changes();
}

void peer_core::ask_for_changes() {
  changes_due_ = peer_.now + state_.options.times.heartbeat / 4;
  pass_on(changes_.step(state_.leader, state_.history.committed(), raft_.is_stopped() ? instant::max() : peer_.now));
}

// A requested transfer may have to wait, as a change of members does. Any other one begins now, or not at all.
void peer_core::handle(transfer_asked asked) {
  using result = change_result::kind;
  if (asked.request.reason == handover_reason::requested && raft_.is_leader() && asked.request.to != state_.self)
    return handle(change_asked{
        asked.asker,
        {.what = change_request::kind::transfer, .id = asked.request.to, .begun_with = state_.term().value()}});
  const auto why = ask_raft(asked.request).why_not;
  peer_.emit(change_ended{asked.asker, {{why.empty() ? result::done : result::not_done, why}}});
}

void peer_core::pass_on(const pending_changes::output& out) {
  for (const auto& [asker, outcome] : out.ended)
    peer_.emit(change_ended{asker, outcome});
  const envelope to_leader{state_.group, state_.self, state_.leader, {}};
  for (const auto& [asker, request] : out.ask)
    if (raft_.is_leader())
      pass_on(changes_.step(asker, *ask_raft(request).change));
    else
      peer_.emit(make_forward(to_leader, change_numbers_ + asker, forwarded::change_of_members{encode(request)}));
}

// -- the feature level -----------------------------------------------------------------------------------------------

void peer_core::handle(level_asked asked) {
  const auto deadline = peer_.now + state_.options.client_deadline;
  run_levels(level_event::request{asked.asker, asked.level, deadline, asked.only_waits});
}

void peer_core::tick_levels() {
  if (!levels_.is_settled())
    run_levels(level_event::tick{});
}

// A leader first applies the entries of earlier terms, which may hold the level already. Without the entry that opens
// a term it cannot wait for that. A second `level` entry does no harm.
level_agreement::context peer_core::level_context() const {
  using phase = level_agreement::context::phase;
  const bool has_term = !state_.options.term_start_no_op || state_.log.has({state_.term(), feed_.applied_index()});
  const bool is_ready = raft_.is_leader() && !raft_.leadership()->log().holds_configuration() && has_term;
  const auto running = raft_.has_begun() ? phase::running : phase::waiting;
  return {state_.history.latest(), raft_.is_stopped() ? phase::stopped : running, state_.leader,
          is_ready ? state_.term() : term_number{}, state_.leader != nobody && has_term};
}

void peer_core::pass_on(const level_agreement::output& out) {
  if (out.changed) {
    const auto& own = out.changed->own;
    raft_.set_levels(*out.changed);
    peer_.log(fact::weight::info, "event=feature_level level=", out.changed->in_force,
              " promised=", level_in(own.promised), " supported=", level_in(own.supported));
    if (version_in(own.supported) > 1)
      peer_.log(fact::weight::info, "event=program_version version=", unsigned{out.changed->version},
                " promised=", unsigned{version_in(own.promised)}, " supported=", unsigned{version_in(own.supported)});
  }
  for (const auto& reply : out.replies)
    peer_.emit(reply);
  if (out.promise)
    peer_.emit(make_promise{*out.promise});
  if (out.append && !run_raft(raft_event::propose{single_entry(entry_kind::level, encode_level(*out.append))}).refused)
    run_levels(level_event::appended{*out.append});
}

// -- the state machine and its snapshots -----------------------------------------------------------------------------

void peer_core::handle(applied report) {
  if (report.answers)
    session_.handle(std::move(*report.answers));
  if (report.up_to > state_.applied)
    raft_.note_apply_progress(peer_.now);
  const auto level = std::max(level_in(report.level), levels().in_force); // A data group's level is in no entry.
  raft_.set_applied(report.up_to, has_feature(level, feature::time_set_back) ? report.time_offset : std::nullopt);
  if (report.clock_offset)
    raft_.set_clock_offset(*report.clock_offset);
  id_floor_ = std::max(id_floor_, report.id_floor);
  agenda_.handle(report);
  feed_.handle(report);
  snapshots_.handle(report);
  if (!covers(levels().both(), report.level) || !levels_.is_settled())
    run_levels(level_event::applied{report.level});
  hashes_.handle(report, peer_.now);
  propose_due_hash();
}

// At the bound of effects the entry waits, because it would fire timers.
void peer_core::propose_due_hash() {
  if (!raft_.is_leader() || peer_.has_too_many_effects || !hashes_.check_due(state_.term(), peer_.now))
    return;
  const auto out = run_raft(raft_event::propose{single_entry(entry_kind::state_hash, encode(hashes_.newest()))});
  hashes_.note_proposal(out.refused ? std::nullopt
                                    : std::optional{log_position{state_.term(), requests_.last_accepted()}});
}

// Any node may have operations waiting in a data group, so all nodes get the reports.
void peer_core::report_evaluation() {
  if (const auto report = evaluations_.take_report()) {
    for (const auto& [id, address] : others_)
      peer_.emit(make_forward(*report, id));
    note_evaluation(*report);
  }
}

void peer_core::advance_evaluations() {
  report_evaluation();
  while (const auto entries = evaluations_.advance(feed_.fed_index())) {
    if (entries->is_inserted) {
      requests_.note_insertion(state_.log.last_index().next());
      session_.note_insertion(state_.log.last_index().next());
    }
    run_raft(*entries);
  }
}

void peer_core::receive_about_evaluation(const envelope& about, std::string_view content) {
  if (const auto order = decode_kill_evaluation(about, content))
    evaluations_.handle(*order);
  else if (const auto report = decode_evaluation_report(about, content); report && report->term == state_.term())
    note_evaluation(*report);
}

void peer_core::note_evaluation(const evaluation_report& report) {
  if (const auto paused = evaluation_.follow(report)) {
    ++evaluation_count_;
    requests_.postpone(*paused);
    session_.postpone(*paused);
  }
}

void peer_core::handle(const kill_evaluation& order) {
  if (order.of.leader == state_.self)
    evaluations_.handle(order);
  else
    peer_.emit(make_forward(state_.self, order));
}

// A node whose applier is stuck answers nobody.
void peer_core::watch_evaluations(duration late) {
  evaluations_.tick(late);
  if (evaluations_.is_stuck() && raft_.is_leader() && !raft_.is_handing_over())
    run_raft(hand_over{nobody, handover_reason::evaluation_stuck});
}

void peer_core::watch_applier(duration late) {
  const auto better = applier_watch_.tick(evaluations_.is_running(), late);
  if (better != nobody && ask_raft(hand_over{nobody, handover_reason::apply_behind}).why_not.empty())
    peer_.log(fact::weight::warn, "event=apply_behind follower=", better,
              " ms=", applier_watch_.waited() / std::chrono::milliseconds{1}, " applied=", state_.applied,
              " commit=", state_.commit);
}

// An early offer is never kept: it would pass later, and the log would then lose commands that the state lacks.
void peer_core::handle(const take_snapshot& offer) {
  if (offer.index <= feed_.delivered_index())
    return snapshots_.handle(offer);
  if (peer_.now < logs_offer_at_)
    return;
  logs_offer_at_ = peer_.now + std::chrono::seconds{1};
  peer_.log(fact::weight::warn, "event=snapshot_offer_ignored index=", offer.index,
            " delivered=", feed_.delivered_index(), " remedy=\"offer the index of the last handled command\"");
}

void peer_core::handle(const snapshot_written& report) {
  const auto index = report.what.at.index;
  const bool is_replacement = report.trouble.empty() && snapshots_.is_damaged(index);
  if (report.trouble.empty())
    run_raft(report);
  const auto plan = snapshots_.handle(report);
  feed_.retry_waiting_for_copy();
  compact(plan);
  if (is_replacement && raft_.is_leader()) // A transfer that has begun has the size of the damaged snapshot.
    for (const auto& [id, one] : raft_.leadership()->followers())
      if (one.match < index)
        run_raft(raft_event::restart_replicator{id});
}

void peer_core::handle(const piece_read& read) {
  snapshots_.handle(read);
  if (snapshots_.needs_other_leader(read))
    run_raft(hand_over{nobody, handover_reason::snapshot_damaged});
}

void peer_core::compact(snapshot_schedule::compaction plan) {
  if (plan)
    run_raft(*plan);
  snapshots_.look();
}

const char* peer_core::role_name() const {
  if (raft_.is_stopped())
    return "stopped";
  return raft_.is_leader() ? "leader" : raft_.is_candidate() ? "candidate" : "follower";
}

peer_core::news_key peer_core::key_of_news(instant now) const {
  return {.leader = state_.leader,
          .term = state_.leader != nobody ? state_.term() : term_number{},
          .role = role_name(),
          .reports = members_reported_ + evaluation_count_,
          .cluster_id = state_.history.committed().cluster_id,
          .id_floor = id_floor_,
          .levels = levels(),
          .fault = state_.room.fault(),
          .lacks_room = raft_.is_leader() && lacks_room(now),
          .is_lagging = is_lagging_,
          .is_hung = state_.is_paced && state_.is_applier_hung};
}

peer_news peer_core::news(instant now) const {
  const auto key = key_of_news(now);
  const auto& members = state_.history.committed();
  return {{key.leader, key.term, key.role, raft_.is_leader(), members.listed()},
          members,
          key.levels,
          key.lacks_room,
          evaluation_,
          key.fault,
          key.id_floor,
          key.is_lagging,
          key.is_hung};
}

bool peer_core::lacks_room(instant now) const {
  if (!raft_.is_leader())
    return false;
  const auto& followers = raft_.leadership()->followers();
  const auto has_room = [&](peer_id id) {
    const auto found = followers.find(id);
    return found == followers.end()
        || (!found->second.is_disk_full && now - found->second.sent_at < state_.options.times.election_timeout_max);
  };
  const bool is_any_full = std::ranges::any_of(followers, [](const auto& each) { return each.second.is_disk_full; });
  return state_.room.is_full || (is_any_full && !is_quorum(state_.members(), has_room));
}

peer_state peer_core::describe(instant now) const {
  const auto& members = state_.history.latest();
  const auto snapshot = state_.snapshot.value_or(snapshot_mark{});
  peer_state told;
  told.id = state_.self;
  told.is_leader = raft_.is_leader();
  told.role = role_name();
  told.term = state_.term();
  told.leader = state_.leader;
  told.commit = state_.commit;
  told.applied = feed_.applied_index();
  told.is_loading_snapshot = feed_.is_loading_snapshot();
  told.last = state_.log.last_index();
  told.last_term = state_.log.last_position().term;
  const auto& runs = state_.log.runs();
  for (const auto& each : std::span{runs}.last(std::min<std::size_t>(runs.size(), 16)))
    told.terms.emplace_back(each.first, each.term);
  told.log_window_bytes = state_.log.window_bytes();
  told.log_start = state_.log.base().index;
  told.snapshot = snapshot.at.index;
  told.snapshot_bytes = snapshot.size_bytes;
  told.is_disk_full = state_.room.is_full;
  told.has_say = state_.can_vote();
  told.waits_for = waits_for_;
  told.members = members.listed();
  told.members_version = members.version;
  told.level = levels().in_force;
  told.supported_level = level_in(levels().own.supported);
  told.promised_level = level_in(levels().own.promised);
  told.version = levels().version;
  told.supported_version = version_in(levels().own.supported);
  told.machine_time = state_.clock.machine_time(now);
  told.time_ahead = told.is_leader ? state_.clock.ahead() : 0;
  for (const auto id : state_.members().members())
    if (const auto error = state_.clock.error_of(id, now); error != 0)
      told.clock_errors.emplace_back(id, error);
  if (const auto at = raft_.up_to_date_at(now))
    told.leader_heard_ago = now - *at;
  told.stale_replies_dropped = state_.counters.stale_replies_dropped + requests_.stale_replies();
  told.elections_started = state_.counters.elections_started;
  told.lease_reads = state_.counters.lease_reads;
  told.leader_changes = state_.counters.leader_changes;
  told.longest_leader_silence = told.is_leader ? duration{} : state_.counters.longest_leader_silence;
  told.longest_pause = state_.counters.longest_pause;
  if (told.is_leader)
    for (const auto& [id, one] : raft_.leadership()->followers())
      told.followers.push_back(
          {id, one.match, now - one.sent_at < state_.options.times.election_timeout_max, one.can_vote});
  told.durable = state_.disk.durable_last();
  latencies_.describe(told, now);
  told.sync_pending_for = now - state_.disk.busy_since().value_or(now);
  told.full_disk_cause =
      state_.room.is_full ? state_.room.cause : std::max(snapshots_.fault(), raft_.receiver().fault());
  told.missing_file = state_.room.missing_file;
  told.snapshot_lacks_memory = snapshots_.lacks_memory();
  if (told.full_disk_cause != disk_fault::none)
    told.full_disks.push_back(state_.self);
  if (told.is_leader)
    for (const auto& [id, one] : raft_.leadership()->followers())
      if (one.is_disk_full)
        told.full_disks.push_back(id);
  std::ranges::sort(told.full_disks);
  told.has_too_many_effects = told.is_leader && peer_.has_too_many_effects;
  told.lacks_room = lacks_room(now);
  told.apply_wait = state_.backlog.waited(now);
  told.last_apply_ago = applier_watch_.has_finished_more() ? duration::zero() : now - state_.applied_at;
  for (const auto& [id, noticed_at] : state_.rolled_back)
    told.rolled_back.push_back(id);
  return told;
}

} // namespace troupe
