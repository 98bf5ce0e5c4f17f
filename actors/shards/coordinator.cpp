#include "actors/shards/coordinator.hpp"

#include "actors/shards/shared_disk.hpp"
#include "messages/forwards.hpp"
#include "messages/single_entry.hpp"
#include "messages/text.hpp"

#include <algorithm>
#include <random>

namespace troupe::sharding {

namespace {

constexpr auto pause_for_room = std::chrono::seconds{3};

/// A preferred leader with more entries to apply would keep clients waiting.
constexpr std::uint64_t most_unapplied_entries = 20'000;

replica_health health_by(const peer_state& state) {
  if (!state.has_say)
    return replica_health::damaged;
  return state.is_disk_full ? replica_health::disk_full : replica_health::sound;
}

replica_figures figures_of(const peer_state& state, replica_load load) {
  const auto commit_sum_us = static_cast<std::uint64_t>(state.commit_times.sum / std::chrono::microseconds{1});
  return {
      state.term,    state.leader, state.commit,      state.applied, state.leader_changes, state.commit_times.count(),
      commit_sum_us, load,         longest_lag(state)};
}

router_options router_options_of(const coordinator_options& options) {
  const auto& limits = options.peer.limits;
  const auto operation_bytes = limits.proposal_bytes - std::min(limits.proposal_bytes, 2 * most_header_bytes);
  return {options.shards.shards,
          {options.self, options.start},
          std::mt19937_64{options.peer.seed ^ options.start}() << 24,
          {std::min(options.gather.lot_bytes, operation_bytes), options.gather.lot_answer_bytes,
           options.peer.times.election_timeout_min},
          operation_bytes,
          options.gather.waiting_bytes};
}

} // namespace

coordinator::coordinator(const coordinator_options& options)
    : options_{options}, router_{router_options_of(options)}, map_{std::make_shared<shard_map>(
                                                                  controller{options.shards.shards}.map())},
      last_request_{mirrored(router_options_of(options).first_number, number_range::shard_control)} {}

// The answer to one step makes a mover submit the next.
coordinator::output coordinator::finish_step() {
  static_cast<router_output&>(out_) = router_.take_output();
  const auto own = std::exchange(out_.outcomes.at(static_cast<std::size_t>(origin::own)), {});
  for (std::size_t i = 0; i < own.items.size(); ++i)
    answer_mover(own.items[i].tag, own.items[i].refused ? std::nullopt : std::optional{own.answers.at(i)});
  out_.sends.insert(out_.sends.end(), root_sends_.begin(), root_sends_.end());
  root_sends_.clear();
  out_.news.unsure = picture_.take_unsure();
  if (picture_.take_change()) {
    auto view = std::make_shared<shard_view>();
    view->map = map_;
    picture_.describe(*view);
    for (const auto& [group, each] : replicas_)
      view->replicas[group] = each.state;
    out_.news.view = std::move(view);
  }
  wants_flush_ = wants_flush_ || is_report_due_;
  return std::exchange(out_, {});
}

void coordinator::handle(event::flush) {
  if (is_report_due_)
    report();
  router_.flush(now_);
  wants_flush_ = false;
}

// -- operations ------------------------------------------------------------------------------------------------------

void coordinator::handle(shard_batch&& batch) {
  const shared_bytes contents{std::move(batch.contents)};
  const auto deadline = now_ + options_.peer.client_deadline;
  std::size_t at = 0;
  for (const auto& each : batch.items) {
    router_.submit({origin::gateway,
                    each.what,
                    {operation_kind::client, each.shard},
                    each.tag,
                    contents.part(at, each.bytes),
                    each.answer_bytes,
                    {},
                    deadline});
    at += each.bytes;
  }
  router_.flush(now_);
}

void coordinator::handle(event::called&& call) {
  router_.submit({origin::caller,
                  call.what,
                  {operation_kind::client, call.shard},
                  call.tag,
                  std::move(call.content),
                  0,
                  {},
                  now_ + options_.peer.client_deadline});
  wants_flush_ = true;
}

void coordinator::handle(const event::batch_answered& reply) {
  const auto request = controller_requests_.extract(reply.number);
  if (!request)
    out_.is_unknown_batch = !router_.receive(reply.number, reply.offset, reply.answers, now_);
  else if (request.mapped().asker != 0)
    out_.results.emplace_back(request.mapped().asker, result_of(request.mapped(), reply.answers.at(0)));
  else
    answer_mover(request.mapped().mover_tag, std::string_view{});
  wants_flush_ = true;
}

void coordinator::handle(const event::batch_refused& reply) {
  using kind = change_result::kind;
  const auto request = controller_requests_.extract(reply.number);
  if (!request)
    out_.is_unknown_batch = !router_.receive(reply.number, reply.offset, reply.why, now_);
  else if (request.mapped().asker != 0)
    out_.results.emplace_back(request.mapped().asker,
                              shard_result{reply.why == refusal::uncertain ? kind::unknown : kind::not_done,
                                           std::string{in_words(reply.why)}});
  else
    answer_mover(request.mapped().mover_tag, std::nullopt);
  wants_flush_ = true;
}

// A resend would only bring the same answer again, so the lanes pause while pieces come.
void coordinator::handle(const event::answer_piece& piece) {
  auto& own = delays_[piece.group];
  const auto silence = now_ - std::exchange(own.piece_at, now_);
  router_.postpone(piece.group, std::min(silence, options_.peer.times.election_timeout_min));
  if (const auto whole = own.long_answer.add(piece.bytes))
    router_.receive(whole->number, whole->offset, whole->answers, now_);
  wants_flush_ = true;
}

void coordinator::handle(const evaluation_report& report) {
  if (const auto paused = delays_[report.group].evaluation.follow(report)) {
    std::set<shard_id> moving; // Their moves wait for that group.
    if (map_)
      for (const auto& [shard, move] : map_->moves)
        if (move.from == report.group || move.to == report.group)
          moving.insert(shard);
    router_.postpone(report.group, *paused, moving);
    out_.news.evaluation = report;
  }
}

void coordinator::handle(event::stop) {
  movers_.clear();
  router_.tick(instant::max());
}

// -- the controller --------------------------------------------------------------------------------------------------

void coordinator::send_to_controller(operation what, std::string_view content, const controller_request& by) {
  controller_requests_[++last_request_] = by;
  root_sends_.push_back({no_group, options_.self, last_request_, what, single_entry(entry_kind::command, content)});
}

// Shards would lose a copy at a node that is away.
std::string coordinator::why_not_now(const shard_change& change) const {
  std::vector<peer_id> targets;
  if (change.what == shard_change::kind::rebalance) {
    targets = change.nodes;
    if (targets.empty())
      for (const auto& [id, member] : roster_.members)
        targets.push_back(id);
  }
  for (const auto id : change.groups)
    if (const auto to = map_->groups.find(id); change.what == shard_change::kind::move && to != map_->groups.end()) {
      if (picture_.is_full(to->second))
        return "group " + text(id) + " has a member whose memory or disk is full; troupe status names it";
      for (const auto& member : to->second.members)
        targets.push_back(member.id);
    }
  for (const auto id : targets)
    if (!picture_.is_connected(id))
      return "node " + text(id) + " would get shards, but is not connected; start it, or remove it";
  return {};
}

void coordinator::handle(const event::controller_asked& asked) {
  if (!asked.change)
    return send_to_controller(operation::query, map_query(asked.number), {asked.asker, {}, asked.member});
  auto resolved = resolve(*asked.change, roster_, options_.shards.replicas);
  if (auto why = why_not_now(*asked.change); !why.empty() && std::holds_alternative<change_command>(resolved))
    resolved = std::move(why);
  if (const auto* command = std::get_if<change_command>(&resolved))
    send_to_controller(operation::command, encode(*command), {asked.asker, {}});
  else
    out_.results.emplace_back(asked.asker,
                              shard_result{change_result::kind::not_done, std::get<std::string>(resolved)});
}

shard_result coordinator::result_of(const controller_request& request, std::string_view answer) const {
  auto result = read_result(answer);
  const auto health_of = [this](group_id group, peer_id node) { return picture_.health_of(group, node); };
  if (request.member)
    if (auto risk = why_unsafe(*request.member, result.map, roster_, health_of); !risk.empty())
      return {change_result::kind::not_done, std::move(risk)};
  return result;
}

void coordinator::handle(const event::map_applied& applied) {
  map_ = applied.map;
  picture_.follow(*map_);
  std::erase_if(delays_, [this](const auto& each) {
    return each.first <= map_->last_group && !map_->groups.contains(each.first);
  });
  match_movers();
}

void coordinator::handle(const membership& roster) {
  is_report_due_ = is_report_due_ || roster != roster_;
  roster_ = roster;
}

void coordinator::place_groups() {
  if (const auto change = placer_.step(*map_, roster_, now_); change && leads_root_ && !roster_.members.empty())
    send_to_controller(operation::command, encode(*change), {});
}

// -- this node's replicas --------------------------------------------------------------------------------------------

bool coordinator::leads(group_id group) const {
  const auto found = replicas_.find(group);
  return found != replicas_.end() && found->second.leading_term != term_number{};
}

bool coordinator::leads_data_groups() const {
  return std::ranges::any_of(replicas_, [this](const auto& each) { return leads(each.first); });
}

void coordinator::handle(event::role_changed change) {
  if (change.group == no_group) {
    leads_root_ = change.term != term_number{};
    return place_groups();
  }
  if (std::exchange(replicas_[change.group].leading_term, change.term) == change.term)
    return;
  replicas_[change.group].watch = {}; // A new leader does not know yet what its followers have.
  wanted_to_lead_.erase(change.group);
  is_report_due_ = true;
  std::erase_if(movers_, [&](const auto& each) { return each.second.core.move().from == change.group; });
  match_movers();
}

void coordinator::handle(const event::holdings_applied& applied) {
  auto& held = replicas_[applied.group].held;
  is_report_due_ = is_report_due_ || (leads(applied.group) && held.served != applied.held.served);
  held = applied.held;
}

bool coordinator::has_caught_up(const peer_state& state) const {
  return state.has_say && state.applied + most_unapplied_entries >= state.commit
      && state.leader_heard_ago.value_or(duration::max()) < options_.peer.times.election_timeout_max;
}

bool coordinator::is_behind() const {
  const auto is_self = [this](const group_member& each) {
    return each.id == options_.self && is_in_roster(roster_, each);
  };
  return map_->groups.empty() || std::ranges::any_of(map_->groups, [&](const auto& each) {
           const auto own = replicas_.find(each.first);
           return map_->is_in_use(each.first) && std::ranges::any_of(each.second.members, is_self)
               && (own == replicas_.end() || !has_caught_up(own->second.state));
         });
}

// The preferred leader asks for its group once it has caught up.
void coordinator::handle(const event::replica_described& described) {
  const auto& [group, state] = described;
  const auto own = replicas_.find(group);
  const auto known = map_->groups.find(group);
  if (own == replicas_.end())
    return;
  auto& record = own->second;
  const auto before = std::pair{record.health, record.lagging};
  record.state = state;
  record.health = health_by(state);
  record.lagging = record.watch.step(state, now_);
  is_report_due_ = is_report_due_ || before != std::pair{record.health, record.lagging} || was_behind_ != is_behind();
  if (known != map_->groups.end() && known->second.members.front().id == options_.self && !state.is_leader
      && !is_leaving_ && !state.is_disk_full && has_caught_up(state)) {
    wanted_to_lead_.insert(group);
    is_report_due_ = true;
  }
}

void coordinator::handle(const event::replica_measured& measured) {
  if (const auto own = replicas_.find(measured.group); own != replicas_.end())
    own->second.measured = measured.figures;
}

void coordinator::handle(event::replica_ended end) {
  handle(event::role_changed{end.group, {}});
  const auto ended = replicas_.extract(end.group);
  add_counts(ended_syncs_, ended.mapped().state.sync_times);
  add_counts(ended_commits_, ended.mapped().state.commit_times);
  ended_lease_reads_ += ended.mapped().state.lease_reads;
}

peer_state coordinator::node_state(peer_state root) const {
  for (const auto& [group, each] : replicas_) {
    add_disk_state(root, each.state);
    root.lease_reads += each.state.lease_reads;
  }
  root.lease_reads += ended_lease_reads_;
  add_counts(root.sync_times, ended_syncs_);
  add_counts(root.commit_times, ended_commits_);
  return root;
}

// A handover would cancel a move.
void coordinator::hand_over_to(peer_id node, const std::set<group_id>& wanted) {
  for (const auto group : wanted)
    if (leads(group) && std::ranges::none_of(movers_, [&](const auto& each) {
          return each.second.core.move().from == group && each.second.core.is_under_way();
        }))
      out_.hand_overs.emplace_back(group, node);
}

void coordinator::handle(event::leave) {
  is_leaving_ = true;
  wanted_to_lead_.clear();
  for (const auto& [group, each] : replicas_)
    if (leads(group))
      out_.hand_overs.emplace_back(group, nobody);
}

// -- other nodes -----------------------------------------------------------------------------------------------------

void coordinator::report() {
  is_report_due_ = false;
  was_behind_ = is_behind();
  node_report own{is_full_, false, was_behind_, std::exchange(wanted_to_lead_, {}), {}};
  for (const auto& [group, each] : replicas_) {
    own.is_disk_full = own.is_disk_full || each.state.is_disk_full;
    own.replicas[group] = each.health;
    own.figures[group] = figures_of(each.state, each.measured.load);
    own.sizes[group] = each.measured.sizes;
    if (leads(group))
      own.leads[group] = {each.leading_term, each.held.served, each.state.time_ahead > 0, each.lagging};
  }
  own.other_leaders = picture_.other_leaders();
  picture_.receive(options_.self, own, now_);
  auto others = roster_.ids().members();
  std::erase(others, options_.self);
  for (auto& each : exchange_.encode(own, others))
    out_.frames.push_back(std::move(each));
}

void coordinator::handle(const event::frame_received& frame) {
  const auto received = exchange_.decode(frame.from, frame.bytes);
  if (received.report) {
    picture_.receive(frame.from, *received.report, now_);
    hand_over_to(frame.from, received.report->wants_to_lead);
    wants_flush_ = true;
  }
  if (received.has_lost_notices)
    picture_.lose_notices(frame.from);
  if (received.notice)
    out_.news.notices.emplace_back(*received.notice);
}

void coordinator::handle(const shard_notice& notice) {
  if (!leads(router_.group_of(notice.shard)))
    return;
  if (notice.to == options_.self)
    out_.news.notices.push_back(notice.bytes);
  else
    out_.frames.push_back(exchange_.encode_notice(notice.to, notice.bytes));
}

void coordinator::handle(const link_sighting& seen) {
  if (seen.what == link_sight::inward_closed) {
    picture_.disconnect(seen.peer);
    is_report_due_ = true; // The others must not take that node for a leader that only they cannot reach.
  }
  if (seen.what == link_sight::inward_open || seen.what == link_sight::outward_open) {
    picture_.reconnect(seen.peer);
    is_report_due_ = true;
  }
}

void coordinator::handle(room_changed change) {
  is_report_due_ = std::exchange(is_full_, change.is_full) != change.is_full || is_report_due_;
}

// -- moves -----------------------------------------------------------------------------------------------------------

void coordinator::match_movers() {
  const auto is_own = [this](const shard_move& move) { return leads(move.from != no_group ? move.from : move.to); };
  std::erase_if(movers_, [&](const auto& each) {
    const auto open = map_->moves.find(each.first);
    return open == map_->moves.end() || open->second != each.second.core.move() || !is_own(open->second);
  });
  for (const auto& [shard, move] : map_->moves) {
    if (!is_own(move))
      continue;
    movers_.try_emplace(shard, running_move{{shard, move, ++last_request_, options_.moves}});
    if (map_->configuration.wanted[shard] != move.to)
      run_mover(shard, mover::called_off{"the shard is no longer wanted there"});
    else if (move.from != no_group && picture_.is_full(map_->groups.at(move.to), map_->groups.at(move.from)))
      run_mover(shard, mover::called_off{"the target has a member whose memory or disk is full", pause_for_room});
    run_mover(shard, mover::tick{});
  }
}

void coordinator::run_mover(shard_id shard, const auto& event) {
  auto& running = movers_.at(shard);
  auto [next, log] = running.core.step(event, now_);
  if (!log.empty())
    out_.log.push_back(std::move(log));
  if (!next)
    return;
  const operation_tag tag{shard, running.request = ++last_request_};
  if (next->group == no_group)
    send_to_controller(next->what, next->content, {0, tag});
  else
    submit_step(next->group, next->what, {next->kind, shard}, tag, std::move(next->content));
}

void coordinator::submit_step(group_id group, operation what, operation_header header, operation_tag tag,
                              std::string content) {
  router_.submit(
      group, {origin::own, what, header, tag, shared_bytes{std::move(content)}, 0, {}, now_ + options_.moves.patience});
  wants_flush_ = true;
}

void coordinator::answer_mover(operation_tag tag, std::optional<std::string_view> answer) {
  const auto shard = static_cast<shard_id>(tag.client);
  const auto found = movers_.find(shard);
  if (tag.sequence == 0 || found == movers_.end() || found->second.request != tag.sequence)
    return;
  if (answer)
    run_mover(shard, mover::answered{*answer});
  else
    run_mover(shard, mover::refused{});
}

// A move that was issued and is closed was cancelled, or its `activate` is in the log before this `discard`.
void coordinator::discard_copies() {
  for (const auto& [group, each] : replicas_)
    for (const auto& [shard, move] : each.held.copies) {
      const auto open = map_->moves.find(shard);
      if (!leads(group) || move > map_->last_move || (open != map_->moves.end() && open->second.number == move))
        continue;
      std::string content;
      put_step(content, {.move = move});
      submit_step(group, operation::command, {operation_kind::discard, shard}, {}, std::move(content));
    }
}

// -- time ------------------------------------------------------------------------------------------------------------

void coordinator::handle(event::tick) {
  router_.tick(now_);
  wants_flush_ = true;
  for (const auto& [shard, running] : movers_)
    run_mover(shard, mover::tick{});
  if (now_ < round_due_)
    return;
  round_due_ = now_ + status_exchange::interval;
  is_report_due_ = out_.wants_descriptions = true;
  picture_.tick(now_);
  match_movers();
  place_groups();
  discard_copies();
}

instant coordinator::deadline() const {
  auto due = std::min(round_due_, router_.deadline(now_));
  for (const auto& [shard, running] : movers_)
    due = std::min(due, running.core.deadline());
  return due;
}

} // namespace troupe::sharding
