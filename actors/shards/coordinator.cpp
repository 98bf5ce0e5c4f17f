#include "actors/shards/coordinator.hpp"

#include "actors/shards/group/shared_disk.hpp"
#include "messages/features.hpp"
#include "messages/forwards.hpp"
#include "messages/single_entry.hpp"
#include "messages/terms.hpp"
#include "messages/text.hpp"

#include <algorithm>
#include <random>

namespace troupe::sharding {

namespace {

/// A replica with more entries to apply counts as behind.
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

/// Returns the groups whose leader and majority are connected.
std::vector<group_id> answering_groups(const cluster_picture& picture, const shard_map& map) {
  std::vector<group_id> groups;
  for (const auto& [id, group] : map.groups) {
    std::size_t connected = 0;
    bool is_led = false;
    for (const auto& member : group.members)
      if (const auto* report = picture.report_of(member.id); report != nullptr) {
        ++connected;
        is_led = is_led || report->leads.contains(id);
      }
    if (is_led && 2 * connected > group.members.size())
      groups.push_back(id);
  }
  return groups;
}

router_options router_options_of(const coordinator_options& options) {
  const auto& limits = options.peer.limits;
  const auto operation_bytes = limits.proposal_bytes - std::min(limits.proposal_bytes, 2 * most_header_bytes);
  return {options.shards.shards,
          {options.self, options.start},
          std::mt19937_64{options.peer.seed ^ options.start}() << 24,
          {std::min(options.gather.lot_bytes, operation_bytes), options.gather.lot_answer_bytes,
           options.peer.times.election_timeout_min, options.peer.client_deadline},
          operation_bytes,
          options.gather.waiting_bytes};
}

} // namespace

coordinator::coordinator(const coordinator_options& options)
    : options_{options}, router_{router_options_of(options)}, map_{std::make_shared<shard_map>(
                                                                  controller{options.shards.shards}.map())},
      last_request_{mirrored(router_options_of(options).first_number, number_range::shard_control)} {}

std::uint64_t coordinator::first_relayed_number() const {
  return mirrored(router_options_of(options_).first_number, number_range::relayed);
}

// The answer to one step makes a mover submit the next.
coordinator::output coordinator::finish_step() {
  static_cast<router_output&>(out_) = router_.take_output();
  const auto own = std::exchange(out_.outcomes.at(static_cast<std::size_t>(origin::own)), {});
  for (std::size_t i = 0; i < own.items.size(); ++i)
    answer_mover(own.items[i].tag, own.items[i].refused ? std::nullopt : std::optional{own.answers.at(i)});
  for (auto& each : out_.sends)
    each.relay = relays_.relay_for_operations(each.to);
  out_.sends.insert(out_.sends.end(), root_sends_.begin(), root_sends_.end());
  root_sends_.clear();
  out_.news.unsure = picture_.take_unsure();
  if (picture_.take_change()) {
    auto view = std::make_shared<shard_view>();
    view->map = map_;
    picture_.describe(*view);
    view->zones = facts().zones;
    view->repair_obstacle = repair_obstacle_;
    if (options_.shards.places_groups && has_feature(levels_.in_force, feature::shard_plans))
      view->repair_after = options_.shards.repair_after;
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
  for (const auto& [node, bytes] : std::exchange(joined_notices_, {}))
    send_notice(node, bytes);
  submit_paced(now_);
  router_.flush(now_);
  wants_flush_ = false;
}

// -- leaders and moves -----------------------------------------------------------------------------------------------

void coordinator::step_leaders(const auto& event) {
  const auto orders = leaders_.step(event, {*map_, roster_, picture_, relays_}, now_);
  out_.hand_overs.insert(out_.hand_overs.end(), orders.hand_overs.begin(), orders.hand_overs.end());
  is_report_due_ = is_report_due_ || orders.needs_report;
}

void coordinator::handle(const transfer_order& order) {
  for (const auto& [node, member] : roster_.members)
    if (node != options_.self)
      send_frame(status_exchange::encode_transfer(node, order));
  step_leaders(order);
}

void coordinator::handle(event::leave) {
  step_leaders(leader_choice::leave{});
}

void coordinator::step_moves(const auto& event) {
  auto orders = moves_.step(event, {*map_, picture_, budget_.budget}, now_);
  for (auto& [tag, request] : orders.requests)
    submit_step(tag, std::move(request));
  out_.log.insert(out_.log.end(), orders.log.begin(), orders.log.end());
  is_report_due_ = is_report_due_ || orders.needs_report;
}

void coordinator::submit_step(operation_tag tag, mover::request step) {
  if (step.group == no_group)
    return send_to_controller(step.what, step.content, {0, tag});
  const operation_header header{step.kind, static_cast<shard_id>(tag.client)};
  router_.submit(step.group,
                 {origin::own,
                  step.what,
                  header,
                  tag,
                  shared_bytes{std::move(step.content)},
                  0,
                  {},
                  now_ + options_.moves.timeout});
  wants_flush_ = true;
}

void coordinator::answer_mover(operation_tag tag, std::optional<std::string_view> answer) {
  if (tag.batch == repair_driver::tag_mark)
    execute(repairs_.receive(tag, answer, now_));
  else
    step_moves(move_driver::answered{tag, answer});
}

// -- operations ------------------------------------------------------------------------------------------------------

void coordinator::submit(routed_operation next) {
  if (pacer_.delays(next)) [[unlikely]]
    pacer_.add(std::move(next), now_);
  else
    router_.submit(std::move(next));
}

void coordinator::submit_paced(instant until) {
  for (auto& each : pacer_.take_due(until))
    router_.submit(std::move(each));
}

// An operation for a group that is down waits long. It gets a copy, or it would keep its whole batch in memory.
void coordinator::handle(shard_batch&& batch) {
  constexpr std::size_t small_batch_bytes = 4096;
  const bool is_large = batch.contents.capacity() > small_batch_bytes;
  const auto answering = is_large ? answering_groups(picture_, *map_) : std::vector<group_id>{};
  const shared_bytes contents{std::move(batch.contents)};
  const auto deadline = now_ + options_.peer.client_deadline;
  std::size_t at = 0;
  for (const auto& each : batch.items) {
    auto content = contents.part(at, each.bytes);
    if (is_large && std::ranges::find(answering, router_.group_of(each.shard)) == answering.end()) [[unlikely]]
      content = shared_bytes{std::string{content.view()}};
    routed_operation next{origin::gateway,
                          each.what,
                          {operation_kind::client, each.shard},
                          each.tag,
                          std::move(content),
                          each.answer_bytes,
                          {},
                          deadline};
    if (each.reads.what == read_policy::kind::stale && has_readable_replica(router_.group_of(each.shard))) [[unlikely]]
      router_.submit_stale(std::move(next), each.reads.max_age);
    else
      submit(std::move(next));
    at += each.bytes;
  }
  router_.flush(now_);
}

void coordinator::handle(event::called&& call) {
  submit({origin::caller,
          call.what,
          {call.kind, call.shard},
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
    answer_asker(request.mapped(), reply.answers.at(0));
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

// A resend would only bring the same answer again, so the group sessions pause while pieces come.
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
    for (const auto& [node, member] : roster_.members)
      if (report.leader == options_.self && relays_.relay_for_frames(node) != nobody)
        send_frame(status_exchange::encode_evaluation(node, report));
  }
}

void coordinator::handle(event::stop) {
  moves_.stop();
  submit_paced(instant::max());
  repairs_.stop();
  router_.tick(instant::max());
}

// -- the controller --------------------------------------------------------------------------------------------------

void coordinator::send_to_controller(operation what, std::string_view content, const controller_request& by) {
  controller_requests_[++last_request_] = by;
  root_sends_.push_back({no_group, options_.self, last_request_, what, single_entry(entry_kind::command, content)});
}

// Shards would lose a copy at a node that is away.
std::string coordinator::why_not_now(const shard_change& change, const std::set<peer_id>& absent) const {
  std::vector<peer_id> targets;
  if (change.what == shard_change::kind::rebalance) {
    targets = change.nodes;
    if (targets.empty())
      for (const auto& [id, member] : roster_.members)
        if (!absent.contains(id))
          targets.push_back(id);
  }
  for (const auto id : change.groups)
    if (const auto to = map_->groups.find(id); change.what == shard_change::kind::move && to != map_->groups.end()) {
      if (picture_.is_full(*map_, id))
        return "group " + text(id) + " has a member whose memory or disk is full; " + terms().status + " names it";
      if (change.shard < map_->owners.size())
        if (auto why = picture_.why_no_memory(*map_, change.shard, {0, map_->owners[change.shard], id}); !why.empty())
          return why;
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
  if (asked.change->what == shard_change::kind::repair)
    return ask_for_repair(asked.asker, *asked.change);
  if (is_planned(*asked.change) || asked.change->is_dry_run) // This node's map may lag behind the asker's last change.
    return send_to_controller(operation::query, map_query(), {.asker = asked.asker, .change = asked.change});
  if (const auto command = command_for(*asked.change, *map_))
    send_to_controller(operation::command, *command, {asked.asker, {}});
  else
    out_.results.emplace_back(asked.asker, shard_result{change_result::kind::not_done, command.error()});
}

bool coordinator::is_planned(const shard_change& change) const {
  return has_feature(levels_.in_force, feature::shard_plans)
      && (change.what == shard_change::kind::rebalance || change.what == shard_change::kind::drain);
}

std::expected<std::string, std::string> coordinator::command_for(const shard_change& change,
                                                                 const shard_map& map) const {
  const bool drains = change.what == shard_change::kind::drain;
  if (drains && !is_planned(change))
    return std::unexpected{"a drain needs feature level 3; " + terms().finish_upgrade
                           + ", or rebalance on the other nodes"};
  if (const auto kept = check_keeps_drain(change, map, roster_); !kept)
    return std::unexpected{kept.error()};
  // A drained node may have lost its disk.
  auto command = resolve(drains ? shard_change{} : change, roster_, options_.shards.replicas);
  if (auto why = command ? why_not_now(change, map.notes.absent) : command.error(); !why.empty())
    return std::unexpected{std::move(why)};
  if (!is_planned(change)) {
    command->pins = change.what == shard_change::kind::move && has_feature(levels_.in_force, feature::shard_plans);
    return encode(*command);
  }
  return plan_change(change, map, picture_.facts(map, roster_), options_.shards.replicas)
      .transform([](const shard_plan& plan) { return encode(plan); });
}

// A change that is planned reads the map, and logs its plan. It begins anew if another change came in between.
void coordinator::answer_asker(controller_request request, std::string_view answer) {
  auto result = result_of(request, answer);
  if (request.logs_plan && result.why == map_has_changed) {
    request.logs_plan = false;
    return send_to_controller(operation::query, map_query(), request);
  }
  if (request.change && !request.logs_plan && result.what == change_result::kind::done) {
    auto command = command_for(*request.change, result.map);
    if (!command) {
      result = {change_result::kind::not_done, std::move(command.error())};
    } else if (request.change->is_dry_run) {
      result = read_result(controller{std::move(result.map)}.apply(*command));
      result.bytes = facts().bytes;
    } else {
      request.logs_plan = true;
      return send_to_controller(operation::command, *command, request);
    }
  }
  out_.results.emplace_back(request.asker, std::move(result));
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
  step_moves(move_driver::map_changed{});
  execute(repairs_.follow(facts_for_repairs(), own_replicas(), now_));
}

void coordinator::handle(const membership& roster) {
  is_report_due_ = is_report_due_ || roster != roster_;
  roster_ = roster;
}

void coordinator::handle(const level_state& levels) {
  levels_ = levels;
  router_.set_level(levels.both());
}

void coordinator::place_groups() {
  auto [command, log, blocked] = placer_.step(*map_, roster_, facts(), levels_, now_);
  repair_obstacle_ = std::move(blocked);
  if (command.empty() || !leads_root_ || roster_.members.empty())
    return;
  send_to_controller(operation::command, command, {});
  if (!log.empty())
    out_.log.push_back(std::move(log));
}

// -- this node's replicas --------------------------------------------------------------------------------------------

bool coordinator::leads(group_id group) const {
  const auto found = replicas_.find(group);
  return found != replicas_.end() && found->second.leading_term != term_number{};
}

bool coordinator::has_readable_replica(group_id group) const {
  return replicas_.contains(group) && !is_given_up(group);
}

bool coordinator::leads_data_groups() const {
  return std::ranges::any_of(replicas_, [this](const auto& each) { return leads(each.first); });
}

void coordinator::handle(event::role_changed change) {
  const bool is_leader = change.term != term_number{};
  step_leaders(leader_choice::role{change.group, is_leader});
  if (change.group == no_group) {
    leads_root_ = is_leader;
    return place_groups();
  }
  if (std::exchange(replicas_[change.group].leading_term, change.term) == change.term)
    return;
  replicas_[change.group].watch = {}; // A new leader does not know yet what its followers have.
  is_report_due_ = true;
  step_moves(move_driver::role{change.group, is_leader});
}

void coordinator::handle(const event::holdings_applied& applied) {
  auto& served = replicas_[applied.group].served;
  is_report_due_ = is_report_due_ || (leads(applied.group) && served != applied.held.served);
  served = applied.held.served;
  moves_.note_holdings(applied.group, applied.held);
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

void coordinator::handle(const event::replica_described& described) {
  const auto& [group, state] = described;
  const auto own = replicas_.find(group);
  if (own == replicas_.end())
    return;
  auto& record = own->second;
  const auto before = std::pair{record.health, record.lagging};
  const auto disks = [](const peer_state& of) { return std::tie(of.lacks_room, of.full_disks, of.full_disk_cause); };
  is_report_due_ = is_report_due_ || disks(record.state) != disks(state);
  record.state = state;
  router_.note_progress(group, {state.apply_wait, now_ - state.last_apply_ago}, now_);
  record.health = health_by(state);
  record.lagging = record.watch.step(state, now_);
  is_report_due_ = is_report_due_ || before != std::pair{record.health, record.lagging} || was_behind_ != is_behind();
  step_leaders(leader_choice::described{group, state});
  // The group can set its time back only once an entry has brought the level. A client's would see the wrong time.
  if (state.time_ahead > 0 && has_feature(levels_.in_force, feature::shard_time_set_back) && !record.served.empty()) {
    const auto [shard, epoch] = *record.served.begin();
    const operation_header header{operation_kind::receipt, shard, epoch, levels_.in_force};
    router_.submit(group, {origin::own, operation::command, header, {}, {}, 0, {}, now_ + status_exchange::interval});
    wants_flush_ = true;
  }
}

void coordinator::handle(const event::replica_measured& measured) {
  if (const auto own = replicas_.find(measured.group); own != replicas_.end())
    own->second.measured = measured.figures;
}

void coordinator::handle(event::replica_ended end) {
  handle(event::role_changed{end.group, {}});
  leaders_.forget(end.group);
  moves_.forget(end.group);
  router_.recall_stale();
  const auto ended = replicas_.extract(end.group);
  add_counts(ended_syncs_, ended.mapped().state.sync_times);
  add_counts(ended_commits_, ended.mapped().state.commit_times);
  ended_lease_reads_ += ended.mapped().state.lease_reads;
}

peer_state coordinator::node_state(peer_state root) const {
  for (const auto& [group, each] : replicas_) {
    // A leader remembers the last reply of a disk that has been replaced. That says nothing of its node's new disk.
    auto replica = each.state;
    if (const auto listed = map_->groups.find(group); listed != map_->groups.end())
      for (const auto& member : listed->second.members)
        if (!is_in_roster(roster_, member)) {
          std::erase(replica.full_disks, member.id);
          std::erase(replica.rolled_back, member.id);
        }
    add_disk_state(root, replica);
    root.lease_reads += each.state.lease_reads;
  }
  root.lease_reads += ended_lease_reads_;
  add_counts(root.sync_times, ended_syncs_);
  add_counts(root.commit_times, ended_commits_);
  return root;
}

// -- other nodes -----------------------------------------------------------------------------------------------------

void coordinator::report() {
  is_report_due_ = false;
  was_behind_ = is_behind();
  node_report own{budget_.is_full, false, was_behind_, {}, {}};
  for (const auto& [group, each] : replicas_) {
    own.is_disk_full = own.is_disk_full || lacks_disk_space(each.state);
    own.full_disk_cause = graver(own.full_disk_cause, each.state.full_disk_cause);
    if (each.state.lacks_room)
      own.refusing[group] = each.state.full_disks;
    own.replicas[group] = each.health;
    if (each.health != replica_health::not_open)
      own.log_ends[group] = {each.state.last_term, each.state.last};
    own.figures[group] = figures_of(each.state, each.measured.load);
    own.sizes[group] = each.measured.sizes;
    if (leads(group))
      own.leads[group] = {each.leading_term, each.served, each.state.time_ahead > 0, each.lagging};
  }
  own.budget = budget_.budget;
  own.evictable = budget_.evictable;
  own.reserved = budget_.reserved;
  own.senders = relays_.senders();
  leaders_.report(own);
  moves_.report(own, now_);
  pacer_.follow(options_.self, own.paces, now_);
  own.zone = options_.shards.zone;
  picture_.receive(options_.self, own, now_);
  auto others = roster_.ids().members();
  std::erase(others, options_.self);
  for (auto& each : exchange_.encode(own, others)) {
    if (relays_.relay_for_frames(each.to) != nobody)
      out_.frames.push_back(each); // It shows when the link is back.
    send_frame(std::move(each));
  }
}

void coordinator::send_frame(status_exchange::frame next) {
  const auto relay = relays_.relay_for_frames(next.to);
  out_.frames.push_back(relay == nobody ? std::move(next) : status_exchange::wrap(options_.self, next, relay));
}

void coordinator::follow_relays() {
  const auto changes = relays_.take_changes();
  is_report_due_ = is_report_due_ || changes.needs_report;
  for (const auto node : changes.rerouted) {
    picture_.reconnect(node);
    wants_flush_ = true;
    const auto relay = relays_.relay_for_operations(node);
    out_.log.push_back(relay != nobody ? "event=relay_begun peer=" + text(node) + " through=" + text(relay)
                                       : "event=relay_ended peer=" + text(node));
  }
}

void coordinator::handle(event::link_busy link) {
  relays_.note_direct(link.from, now_);
  follow_relays();
}

// A frame passes one relay at most.
void coordinator::handle(const event::frame_received& frame) {
  relays_.note_direct(frame.from, now_);
  if (const auto relayed = status_exchange::unwrap(frame.bytes); !relayed) {
    receive_frame(frame.from, frame.bytes);
  } else if (relayed->receiver == options_.self) {
    receive_frame(relayed->origin, relayed->bytes);
    relays_.note_relayed(relayed->origin, frame.from, now_);
  } else if (relayed->origin == frame.from) {
    out_.frames.push_back({relayed->receiver, std::string{frame.bytes}});
  }
  follow_relays();
}

void coordinator::receive_frame(peer_id origin, std::string_view bytes) {
  const auto received = exchange_.decode(origin, bytes);
  if (received.report) {
    picture_.receive(origin, *received.report, now_);
    relays_.note_senders(origin, received.report->senders);
    pacer_.follow(origin, received.report->paces, now_);
    for (const auto group : received.report->wants_to_lead)
      if (!moves_.is_moving_from(group))
        step_leaders(leader_choice::asked{group, origin});
    wants_flush_ = true;
  }
  if (received.transfer)
    step_leaders(*received.transfer);
  if (received.evaluation)
    handle(*received.evaluation);
  if (received.has_lost_notices)
    picture_.lose_notices(origin);
  if (received.notice)
    out_.news.notices.emplace_back(*received.notice);
}

void coordinator::handle(const shard_notice& notice) {
  if (notice.shard != shard_notice::from_node && !leads(router_.group_of(notice.shard)))
    return;
  if (!notice.may_join)
    return send_notice(notice.to, notice.bytes);
  constexpr std::size_t most_joined_bytes = std::size_t{256} << 10;
  const auto join = [&](peer_id node) {
    if ((joined_notices_[node] += notice.bytes).size() >= most_joined_bytes)
      send_notice(node, joined_notices_.extract(node).mapped());
  };
  if (notice.to != nobody)
    join(notice.to);
  else
    for (const auto& [node, member] : roster_.members)
      join(node);
  wants_flush_ = true;
}

void coordinator::send_notice(peer_id to, const std::string& bytes) {
  if (to == options_.self)
    out_.news.notices.push_back(bytes);
  else
    send_frame(exchange_.encode_notice(to, bytes));
}

void coordinator::handle(const link_sighting& seen) {
  if (seen.what == link_sight::inward_closed) {
    picture_.disconnect(seen.peer);
    relays_.disconnect(seen.peer);
    follow_relays();
  }
  if (seen.what == link_sight::inward_open || seen.what == link_sight::outward_open) {
    picture_.reconnect(seen.peer);
    is_report_due_ = true;
  }
}

void coordinator::handle(budget_changed change) {
  is_report_due_ = is_report_due_ || budget_.is_full != change.is_full || budget_.reserved != change.reserved;
  budget_ = std::move(change);
}

// -- repairs ---------------------------------------------------------------------------------------------------------

repair_facts coordinator::facts_for_repairs() const {
  return {*map_, roster_, levels_.in_force, [this](peer_id node) { return picture_.report_of(node); },
          [this](peer_id node, duration span) {
            return !picture_.is_connected(node) && placer_.has_been(node, false, span);
          }};
}

repair_driver::own_replicas coordinator::own_replicas() const {
  return {[this](group_id group) { return group == no_group ? leads_root_ : leads(group); },
          [this](group_id group) { return replicas_.contains(group) ? &replicas_.at(group).state : nullptr; }};
}

// The request for a repair that is under way is done already.
void coordinator::ask_for_repair(std::uint64_t asker, const shard_change& change) {
  std::expected<give_up_command, std::string> plan{std::unexpect, "a repair takes one group"};
  if (change.groups.size() == 1) {
    if (is_repair_under_way(change.groups.front(), facts_for_repairs()))
      return send_to_controller(operation::query, map_query(), {asker});
    plan = plan_repair(change.groups.front(), change.accepts_loss && !change.is_dry_run, facts_for_repairs());
  }
  if (plan)
    send_to_controller(operation::command, encode(*plan), {asker});
  else
    out_.results.emplace_back(asker, shard_result{change_result::kind::not_done, plan.error()});
}

void coordinator::execute(repair_driver::output orders) {
  for (auto& [tag, request] : orders.requests) {
    if (request.kind == operation_kind::read_remains) {
      auto& query = out_.local_queries.emplace_back(local_query{request.group, tag, {}}).content;
      put_query_header(query, {request.kind, static_cast<shard_id>(tag.client)});
      query += request.content;
    } else {
      submit_step(tag, std::move(request));
    }
  }
  out_.whole_logs.insert(out_.whole_logs.end(), orders.whole_logs.begin(), orders.whole_logs.end());
  out_.log.insert(out_.log.end(), orders.log.begin(), orders.log.end());
  if (orders.removal)
    out_.removal = orders.removal;
}

// -- time ------------------------------------------------------------------------------------------------------------

void coordinator::handle(event::tick) {
  submit_paced(now_);
  router_.tick(now_);
  wants_flush_ = true;
  step_moves(move_driver::tick{});
  execute(repairs_.tick(now_));
  if (now_ < round_due_)
    return;
  round_due_ = now_ + status_exchange::interval;
  is_report_due_ = out_.wants_descriptions = true;
  picture_.tick(now_);
  relays_.tick(now_);
  follow_relays();
  step_leaders(leader_choice::round{});
  step_moves(move_driver::round{});
  place_groups();
  execute(repairs_.round(facts_for_repairs(), own_replicas(), now_));
}

instant coordinator::deadline() const {
  return std::min({round_due_, router_.deadline(now_), pacer_.deadline(), repairs_.deadline(), moves_.deadline()});
}

} // namespace troupe::sharding
