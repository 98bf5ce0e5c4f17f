#include "actors/peer/peer.hpp"

#include "actors/link/dialer.hpp"
#include "actors/logging.hpp"
#include "actors/members/messages.hpp"
#include "actors/message_log.hpp"
#include "actors/peer/client_desk.hpp"
#include "actors/peer/consensus.hpp"
#include "actors/peer/snapshot_desk.hpp"
#include "actors/peer/supply.hpp"
#include "actors/replicator/replicator.hpp"
#include "actors/peer/handover.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace troupe {

namespace {

spdlog::level::level_enum level_of(fact::weight how) {
  switch (how) {
  case fact::weight::debug: return spdlog::level::debug;
  case fact::weight::info: return spdlog::level::info;
  case fact::weight::warn: break;
  }
  return spdlog::level::warn;
}

template <class Base>
class peer_impl : public Base {
public:
  peer_impl(caf::actor_config& config, peer_actor_parts parts)
      : Base{config}, parts_{std::move(parts)}, core_{parts_.self, parts_.group, parts_.members, parts_.recovered,
                                                      parts_.options},
        desk_{this, core_, parts_}, supply_{this, core_, parts_, desk_}, snapshots_{this, core_, parts_} {
    parts_.recovered = {};
    this->set_down_handler([this](caf::down_msg& m) { someone_ended(m); });
    for (const auto& part : parts_it_needs())
      this->monitor(part);
    owned_ = parts_it_needs();
    if (parts_.is_disk_shared)
      owned_.resize(1);
  }

  typename Base::behavior_type make_behavior() override {
    return {
        // The messages of every write and read come first: CAF tries the handlers in this order.
        [this](const append_entries& m) { hear(m); },
        [this](const persisted& m) { step(m); },
        [this](submit& m) { accept(m); },
        [this](const flush_due&) {
          is_flush_armed_ = false;
          act([&](peer_output& out) { core_.flush(now(), out); });
        },
        [this](append_reply& m) {
          if (is_sign_of_life(m))
            note_contact(m.about.from);
          else
            route(m);
        },
        [this](const follower_heard& m) { step(m); },
        [this](const applied& m) { note_applied(m); },
        // From other peers.
        [this](const request_vote& m) { hear(m); },
        [this](const vote_reply& m) { hear(m); },
        [this](const install_snapshot& m) { hear(m); },
        [this](snapshot_reply& m) {
          snapshots_.hear(m);
          route(m);
        },
        [this](const timeout_now& m) { hear(m); },
        [this](forward& m) { accept_forward(m); },
        [this](forward_reply& m) {
          log_heard(parts_.self, m);
          if (is_mine(m.about) && m.count == 0 && m.refused == 0)
            note_leader(m.about.from);
          else if (is_mine(m.about) && changes_.has(m.number))
            hear_change(m);
          else if (is_mine(m.about)) {
            if (const auto committed = desk_.pass_on_answers(m))
              act([&](peer_output& out) { core_.learn_commit(*committed, out); });
            arm_flush();
          }
        },
        // From its owner and from clients.
        [this](const begin& m) { begin_to_play(m); },
        [this](const start& m) {
          const auto reply = desk_.begin_agreement(m);
          arm_flush();
          return reply;
        },
        [this](const ask_state&) { return describe(); },
        [this](const take_snapshot& m) { snapshots_.offer(m, supply_.fed_index()); },
        [this](const stop_peer&) { stop(); },
        [this](const lost_request& m) { route_lost(m); },
        // From its own actors.
        [this](const disk_room& m) { step(m); },
        [this](const log_read& m) { supply_.take(m, hands_over()); },
        [this](const state_view_taken& m) { snapshots_.take(m); },
        [this](const snapshot_written& m) { snapshots_.take(m); },
        [this](const snapshot_checked& m) { snapshots_.take(m); },
        [this](const piece_read& m) { snapshots_.take(m, hands_over()); },
        [this](const piece_stored& m) { step(m); },
        [this](const reception_failed& m) { step(m); },
        [this](const fetch_entries& m) { supply_.fetch(m, hands_over()); },
        [this](const fetch_piece& m) { snapshots_.fetch(m); },
        [this](const deadline_due& m) { deadline(m); },
        [this](const forwards_due&) {
          desk_.expire_forwards();
          arm_flush();
        },
        [this](const founding_news& m) { waits_for_ = m.waits_for; },
        [this](const link_sighting& m) {
          desk_.note(m);
          step(m);
        },
        [this](const hand_over& m) {
          std::string trouble;
          act([&](peer_output& out) { trouble = core_.hand_over(m.to, now(), out); });
          return trouble;
        },
        [this](const keep_operations&) { desk_.keep_operations(); },
        [this](change_request& m) { return begin_change(m); },
        [this](const links_changed& m) { hear_links(m); },
        [this](const watch_members& m) { this->send(watcher_ = m.listener, members_committed{core_.history().committed()}); },
        [this](const ticket_shown& m) { (void)change_members(m.request); },
        [this](changes_due) {
          are_changes_armed_ = false;
          ask_for_changes();
        },
    };
  }

  void on_exit() override {
    // Not links: a kill would run through them both ways, past every handler.
    for (auto& [id, replicator] : replicators_)
      caf::anon_send_exit(replicator, caf::exit_reason::user_shutdown);
    for (const auto& part : owned_)
      caf::anon_send_exit(part, caf::exit_reason::user_shutdown);
    // A shared disk lives on, and would keep what watches it. This goes behind the last write.
    if (parts_.is_disk_shared)
      caf::anon_send(parts_.persister, release_log{parts_.group});
    for (const auto& part : parts_it_needs())
      this->demonitor(part.address());
    owned_.clear();
    replicators_.clear();
    desk_.clear();
    links_ = watcher_ = nullptr;
    askers_.clear();
    parts_ = {};
  }

  /// What a snapshot stands for goes, from memory and disk.
  void forget_log(log_index up_to, log_index oldest_snapshot) {
    act([&](peer_output& out) { core_.forget_up_to(up_to, oldest_snapshot, now(), out); });
  }

private:
  // -- the core ------------------------------------------------------------------------------------------------------

  template <class F>
  void act(F&& event) {
    peer_output out;
    event(out);
    carry_out(out);
  }

  template <class Event>
  void step(const Event& event) {
    act([&](peer_output& out) { core_.handle(event, now(), out); });
  }

  /// Whether a peer's message is for this peer at all, and of somebody who can be answered. Links carry the messages of
  /// every group.
  [[nodiscard]] bool is_mine(const envelope& about) const {
    return about.group == parts_.group && about.to == parts_.self && parts_.others.contains(about.from);
  }

  template <class Message>
  void hear(const Message& message) {
    log_heard(parts_.self, message);
    if (is_mine(message.about))
      step(message);
  }

  void begin_to_play(const begin& m) {
    if (is_stopping_)
      return;
    for (const auto& [id, other] : m.others)
      if (id != parts_.self)
        introduce(id, other);
    if (std::exchange(has_begun_, true))
      return;
    desk_.begin();
    act([&](peer_output& out) { core_.begin(now(), out); });
  }

  void introduce(peer_id id, const raft_actor& other) {
    auto& known = parts_.others[id];
    if (known == other)
      return;
    known = other;
    // Whoever is new here, or has been made anew, is to be replicated to under this handle.
    if (auto old = replicators_.extract(id))
      this->send_exit(old.mapped(), caf::exit_reason::user_shutdown);
    if (core_.is_leader() && core_.members().is_member(id))
      restart_replicator(id);
  }

  void carry_out(peer_output& out) {
    for (auto& message : out.send)
      tell(std::move(message));
    for (auto& write : out.writes) {
      log_batches(write.what);
      this->send(parts_.persister, persist_request{log_writer_actor{peer_actor{this}}, std::move(write)});
    }
    for (auto& piece : out.pieces)
      snapshots_.store(piece);
    if (out.leadership_ended)
      end_leadership(*out.leadership_ended);
    if (out.lead_from)
      begin_leadership(*out.lead_from);
    if (out.followers_changed)
      end_removed_replicators();
    if (out.renew)
      renew_replicator(*out.renew);
    if (out.news)
      for (const auto& [id, replicator] : replicators_)
        this->send(replicator, core_.news_for(id, *out.news));
    for (const auto& read : out.confirmed_reads)
      desk_.answer(read);
    desk_.fail(out.failed_reads);
    for (const auto& f : out.facts)
      logs().log(level_of(f.how), "peer={} group={} {}", parts_.self.value(), parts_.group.value(), f.what);
    if (out.install)
      install(*out.install);
    if (out.commit_advanced)
      supply_.feed_applier();
    if (out.followers_changed)
      begin_missing_replicators();
    tell_links();
    desk_.notice_leader();
    arm_flush();
    arm_deadline();
  }

  void log_batches(const log_write& write) const {
    for (const auto& batch : write.append)
      logs().debug("peer={} group={} event=batch first={} last={} term={} bytes={}", parts_.self.value(),
                   parts_.group.value(), batch.first().value(), batch.last().value(), batch.term().value(),
                   batch.size_bytes());
  }

  void install(const snapshot_mark& what) {
    desk_.lose_to_snapshot(what.at.index);
    snapshots_.installed(what);
    supply_.install(what);
  }

  void note_applied(const applied& m) {
    supply_.credit(m);
    snapshots_.note_applied(m.up_to, m.bytes);
    propose_hash(m);
  }

  // Each so many entries the leader has everyone hash the state, and tells what it had itself the time before (S13).
  void propose_hash(const applied& m) {
    if (m.hashed && m.hashed->index > hashed_.index)
      hashed_ = *m.hashed;
    const auto every = parts_.options.state_hash_entries;
    if (!parts_.is_state_hashed || every == 0 || !core_.is_leader() || m.up_to < hash_due_)
      return;
    hash_due_ = m.up_to + every;
    entry_block_builder place;
    place.add(entry_kind::state_hash, encode(hashed_));
    (void)core_.propose(place.take(), now());
    arm_flush();
  }

  void tell(peer_message message) {
    // A member that nobody has introduced yet cannot be told.
    if (const auto to = parts_.others.find(about(message).to); to != parts_.others.end())
      std::visit(
          [&](auto& m) {
            log_said(m);
            this->send(to->second, std::move(m));
          },
          message);
  }

  // -- timers --------------------------------------------------------------------------------------------------------

  // Runs behind everything that is in the mailbox by now: what arrives together leaves together.
  void arm_flush() {
    if (core_.wants_flush() && !std::exchange(is_flush_armed_, true))
      this->send(this, flush_due{});
  }

  void arm_deadline() {
    const auto due = core_.next_deadline();
    if (due == instant::max() || (armed_for_ && *armed_for_ <= due))
      return; // The timer that is armed looks again when it fires.
    armed_for_ = due;
    this->delayed_send(this, std::max(due - now(), duration::zero()), deadline_due{++deadline_epoch_});
  }

  void deadline(const deadline_due& m) {
    if (m.epoch != deadline_epoch_)
      return; // A sooner one was armed since.
    const auto due = *std::exchange(armed_for_, std::nullopt);
    act([&](peer_output& out) { core_.tick(due, now(), out); });
    desk_.refuse_overdue();
    snapshots_.look();
  }

  // -- clients -------------------------------------------------------------------------------------------------------

  void accept(submit& m) {
    if (is_stopping_) {
      this->send(m.from, submission_refused{m.number, 0, refusal::stopped});
      return;
    }
    desk_.accept(m);
    arm_flush();
  }

  void accept_forward(forward& m) {
    log_heard(parts_.self, m);
    if (is_mine(m.about) && m.block.count == 0)
      return note_contact(m.about.from);
    if (is_mine(m.about) && first_entry(m.block).kind == entry_kind::configuration)
      answer_change(m);
    else if (is_mine(m.about) && !is_stopping_)
      desk_.accept_forward(m, parts_.others.at(m.about.from));
    arm_flush();
  }

  /// An answer to a heartbeat that a link made up while something large came in. It says that the follower hears this
  /// leader, and no more.
  [[nodiscard]] bool is_sign_of_life(const append_reply& m) const {
    return is_mine(m.about) && m.number == 0 && m.about.term == core_.current_term();
  }

  /// Whoever passes operations on takes this peer for its leader: a link says so while a large one comes in.
  void note_contact(peer_id follower) {
    const auto* leading = core_.leadership();
    if (!leading || !leading->members.contains(follower) || !core_.history().hears(follower))
      return;
    const auto& known = leading->members.at(follower);
    step(follower_heard{follower, core_.current_term(), known.incarnation, known.match, 0, now(), known.is_disk_full});
  }

  /// A large answer of the leader is coming in, and its heartbeats wait behind it. This one claims nothing.
  void note_leader(peer_id from) {
    if (from != core_.leader())
      return;
    append_entries heartbeat;
    heartbeat.about = {parts_.group, from, parts_.self, core_.current_term()};
    step(heartbeat);
  }

  // -- members -------------------------------------------------------------------------------------------------------

  void hear_links(const links_changed& m) {
    links_ = m.links;
    told_version_.reset(); // The founders' disks become known without a new version.
    for (const auto& [id, handle] : m.handles)
      introduce(id, handle);
    step(m.linked);
  }

  void tell_links() {
    const auto& committed = core_.history().committed();
    if (!links_ || std::exchange(told_version_, committed.version) == committed.version)
      return;
    this->send(links_, members_committed{committed});
    if (watcher_)
      this->send(watcher_, members_committed{committed});
  }

  change_step change_members(const change_request& request) {
    change_step taken;
    act([&](peer_output& out) { taken = core_.change_members(request, now(), out); });
    return taken;
  }

  caf::typed_response_promise<change_outcome> begin_change(change_request& request) {
    auto asker = this->template make_response_promise<change_outcome>();
    request.index = core_.commit();
    if (const auto at_once = answer_without_leader(request, parts_.self, core_.leader(), core_.history())) {
      asker.deliver(*at_once);
    } else {
      // Who waits for members wants to hear soon which one lags.
      const auto patience = request.what == change_request::kind::catch_up ? parts_.options.times.election_timeout_min : parts_.options.client_deadline;
      askers_.emplace(changes_.add(std::move(request), now() + patience), asker);
      ask_for_changes();
    }
    return asker;
  }

  void ask_for_changes() {
    carry_out(changes_.step(core_.leader(), core_.history().committed(), is_stopping_ ? instant::max() : now()));
    if (!changes_.is_empty() && !std::exchange(are_changes_armed_, true))
      this->delayed_send(this, parts_.options.times.heartbeat / 4, changes_due{});
  }

  /// A request travels to the leader as the one entry of a `forward`, of the kind `configuration`.
  void carry_out(const pending_changes::output& out) {
    for (const auto& [number, outcome] : out.ended)
      askers_.extract(number).mapped().deliver(outcome);
    for (const auto& [number, request] : out.ask) {
      if (core_.is_leader()) {
        carry_out(changes_.step(number, change_members(request)));
        continue;
      }
      entry_block_builder block;
      block.add(entry_kind::configuration, encode(request));
      tell(forward{{parts_.group, parts_.self, core_.leader(), {}}, number, operation::command, block.take()});
    }
  }

  void answer_change(const forward& m) {
    if (const auto request = decode_change_request(first_entry(m.block).content))
      tell(single_answer({parts_.group, parts_.self, m.about.from, {}}, m.number, encode(change_members(*request))));
  }

  void hear_change(const forward_reply& m) {
    const change_step unreached{change_step::kind::later, "the leader cannot be reached"};
    carry_out(changes_.step(m.number, m.refused != 0 ? unreached : decode_change_step(m.answers)));
  }

  void end_removed_replicators() {
    std::erase_if(replicators_, [this](const auto& each) {
      const bool is_gone = !core_.members().is_member(each.first);
      if (is_gone)
        this->send_exit(each.second, caf::exit_reason::user_shutdown);
      return is_gone;
    });
  }

  void begin_missing_replicators() {
    for (const auto& [id, handle] : parts_.others)
      if (core_.is_leader() && core_.members().is_member(id) && !replicators_.contains(id))
        restart_replicator(id);
  }

  // -- leadership ----------------------------------------------------------------------------------------------------

  void begin_leadership(log_position probe_from) {
    for (const auto& [id, handle] : parts_.others)
      if (core_.members().is_member(id))
        begin_replicator(id, 1, probe_from);
  }

  void begin_replicator(peer_id follower, std::uint32_t incarnation, log_position probe_from) {
    replicator_parts parts;
    parts.about = {parts_.group, parts_.self, follower, core_.current_term()};
    parts.incarnation = incarnation;
    parts.probe_from = probe_from;
    parts.repair = core_.repair_of(follower);
    parts.options = parts_.options;
    parts.leader = peer_actor{this};
    parts.follower = parts_.others.at(follower);
    auto replicator = spawn_replicator(this->system(), parts_.replicators, std::move(parts));
    this->monitor(replicator);
    replicators_.insert_or_assign(follower, std::move(replicator));
  }

  void end_leadership(log_index commit) {
    for (auto& [id, replicator] : std::exchange(replicators_, {}))
      this->send_exit(replicator, caf::exit_reason::user_shutdown);
    desk_.lose_behind(commit);
  }

  void restart_replicator(peer_id follower) {
    logs().info("peer={} group={} event=replicator_restarted follower={}", parts_.self.value(), parts_.group.value(),
                follower.value());
    begin_replicator(follower, core_.renew_incarnation(follower), core_.entries().last_position());
    act([&](peer_output& out) { core_.renew_lease(now(), out); });
  }

  void renew_replicator(peer_id follower) {
    if (const auto old = replicators_.extract(follower))
      this->send_exit(old.mapped(), caf::exit_reason::user_shutdown);
    restart_replicator(follower);
  }

  template <class Reply>
  void route(Reply& m) {
    log_heard(parts_.self, m);
    if (!is_mine(m.about))
      return;
    bool is_admitted = false;
    act([&](peer_output& out) { is_admitted = core_.admit(m, now(), out); });
    if (const auto to = replicators_.find(m.about.from); is_admitted && to != replicators_.end())
      this->send(to->second, std::move(m));
  }

  // Of the present leadership only: what was lost before is of no interest.
  void route_lost(const lost_request& m) {
    const bool is_mine = m.about.group == parts_.group && m.about.from == parts_.self;
    if (!is_mine || m.number == 0 || !core_.is_current(m.about.to, m.about.term, m.incarnation))
      return;
    if (const auto to = replicators_.find(m.about.to); to != replicators_.end())
      this->send(to->second, m);
  }

  [[nodiscard]] auto hands_over() {
    return [this](peer_id follower, auto fetched) {
      if (const auto to = replicators_.find(follower); to != replicators_.end())
        this->send(to->second, std::move(fetched));
    };
  }

  // -- its own actors, and its end -----------------------------------------------------------------------------------

  [[nodiscard]] std::vector<caf::actor> parts_it_needs() const {
    return {caf::actor_cast<caf::actor>(parts_.applier), caf::actor_cast<caf::actor>(parts_.persister),
            caf::actor_cast<caf::actor>(parts_.disk_worker)};
  }

  void someone_ended(const caf::down_msg& m) {
    const auto is_it = [&](const auto& part) { return part.address() == m.source; };
    const auto dead =
        std::find_if(replicators_.begin(), replicators_.end(), [&](const auto& r) { return is_it(r.second); });
    if (dead != replicators_.end())
      return restart_replicator(dead->first);
    std::erase_if(owned_, is_it);
    const auto needed = parts_it_needs();
    if (is_stopping_) {
      end_if_last();
    } else if (std::none_of(needed.begin(), needed.end(), is_it)) {
      return; // A replicator of an earlier leadership.
    } else if (m.reason == caf::exit_reason::user_shutdown && parts_.may_be_closed) {
      // Its service has ended, or the disk it shares was closed: by those who own them.
      logs().warn("peer={} group={} event=stopped why=\"its service or its disk was closed\"", parts_.self.value(),
                  parts_.group.value());
      stop();
    } else {
      parts_.on_fatal("an actor that a peer cannot live without has ended");
      this->quit(m.reason);
    }
  }

  /// Nothing is said from here on. The peer itself ends last: then nothing is left of it (N8).
  void stop() {
    if (std::exchange(is_stopping_, true))
      return;
    act([&](peer_output& out) { core_.stop(out); });
    desk_.close();
    ask_for_changes();
    for (const auto& part : owned_)
      this->send_exit(part, caf::exit_reason::user_shutdown);
    end_if_last();
  }

  void end_if_last() {
    if (owned_.empty())
      this->quit(caf::exit_reason::user_shutdown);
  }

  [[nodiscard]] peer_state describe() {
    peer_state state;
    state.id = parts_.self;
    state.role = core_.is_stopped() ? "stopped"
        : core_.is_leader()         ? "leader"
        : core_.is_candidate()      ? "candidate"
                                    : "follower";
    state.term = core_.current_term();
    state.is_leader = core_.is_leader();
    state.leader = core_.leader();
    state.commit = core_.commit();
    state.applied = supply_.applied_index();
    state.last = core_.entries().last_index();
    state.last_term = core_.entries().last_position().term;
    state.log_window_bytes = core_.entries().window_bytes();
    state.log_start = core_.entries().base().index;
    if (const auto& newest = core_.snapshot()) {
      state.snapshot = newest->at.index;
      state.snapshot_bytes = newest->size_bytes;
    }
    state.is_disk_full = core_.is_disk_full();
    const auto& history = core_.history();
    const auto& members = history.is_behind() ? history.committed() : history.newest();
    state.members = members.listed();
    state.members_version = members.version;
    if (const auto heard = core_.leader_heard_at(now()))
      state.leader_heard_ago = now() - *heard;
    state.waits_for = waits_for_;
    state.has_say = core_.can_vote();
    state.stale_replies_dropped = core_.counters().stale_replies_dropped + desk_.stale_replies();
    state.elections_started = core_.counters().elections_started;
    state.leader_changes = core_.counters().leader_changes;
    if (!core_.is_leader())
      state.longest_leader_silence = core_.counters().longest_leader_silence;
    state.longest_pause = core_.counters().longest_pause;
    if (const auto* leading = core_.leadership())
      for (const auto& [id, member] : leading->members)
        state.followers.push_back(
            {id, member.match, now() - member.sent_at < parts_.options.times.election_timeout_max, member.has_say});
    return state;
  }

  [[nodiscard]] instant now() { return this->clock().now(); }

  peer_actor_parts parts_;
  consensus core_;
  client_desk<peer_impl> desk_;
  log_supply<peer_impl> supply_;
  snapshot_desk<peer_impl> snapshots_;
  hashed_place hashed_; ///< The newest this peer knows of its own state,
  log_index hash_due_;  ///< and when the leader asks for the next.
  std::map<peer_id, replicator_actor> replicators_;

  members_listener links_;
  members_listener watcher_;
  std::optional<std::uint64_t> told_version_;
  pending_changes changes_{desk_.numbers_for_others()};
  std::map<std::uint64_t, caf::typed_response_promise<change_outcome>> askers_; ///< By the change's number.
  bool are_changes_armed_ = false;

  bool is_flush_armed_ = false;
  std::optional<instant> armed_for_;
  std::uint64_t deadline_epoch_ = 0;

  std::string waits_for_; ///< To begin: as it was told.
  bool has_begun_ = false;
  bool is_stopping_ = false;
  std::vector<caf::actor> owned_; ///< Actors that live and end with the peer.
};

/// Its node's links and program speak with it, too.
using linked_peer =
    peer_actor::extend<caf::reacts_to<link_sighting>, caf::replies_to<hand_over>::with<std::string>,
                       caf::reacts_to<keep_operations>>::extend_with<member_changer>;

} // namespace

peer_actor spawn_peer(caf::actor_system& system, placement where, peer_actor_parts parts) {
  return spawn_at<peer_impl, linked_peer>(system, where, std::move(parts));
}

} // namespace troupe
