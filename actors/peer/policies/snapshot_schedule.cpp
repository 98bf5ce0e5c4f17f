#include "actors/peer/policies/snapshot_schedule.hpp"

#include "actors/log_quotes.hpp"
#include "actors/peer/policies/backup_reader.hpp"
#include "messages/disk_space.hpp"
#include "messages/mutant_names.hpp"
#include "messages/snapshot_content.hpp"
#include "messages/text.hpp"

namespace troupe {

constexpr auto snapshot_retry_after = std::chrono::seconds{1};
constexpr auto snapshot_is_recent_for = std::chrono::seconds{10};
constexpr auto first_no_op_pause = std::chrono::seconds{1};
constexpr auto longest_no_op_pause = std::chrono::minutes{5};

namespace {

/// A service's offer. The disk worker copies it in chunks, because one large copy would hold up the peer.
class offered_state final : public state_view {
public:
  explicit offered_state(shared_bytes state) : state_{std::move(state)} {}

  std::string next_chunk() override {
    const auto chunk = state_.view().substr(read_bytes_, std::size_t{1} << 20);
    read_bytes_ += chunk.size();
    return std::string{chunk};
  }

private:
  shared_bytes state_;
  std::size_t read_bytes_ = 0;
};

} // namespace

void snapshot_schedule::look() {
  pins_.follow();
  serve_orders();
  begin_due();
}

instant snapshot_schedule::deadline() const {
  const auto reached = has_state_views_ ? applied_ : peer_.state.commit;
  return !orders_.empty() && reached < orders_.front().at_least ? std::min(no_op_due_, orders_fail_at_) : no_op_due_;
}

void snapshot_schedule::handle(order_snapshot order) {
  order.at_least = std::max({order.at_least, peer_.state.commit, log_index{1}});
  if (orders_.empty())
    extend_orders();
  orders_.push_back(std::move(order));
  serve_orders();
}

// A backup of a service is read from the log. So it never waits for the service, which may itself be the caller.
void snapshot_schedule::serve_orders() {
  while (!orders_.empty() && peer_.core.is_stopped())
    end_order("this node has stopped");
  const auto reached = has_state_views_ ? applied_ : peer_.state.commit;
  while (!orders_.empty() && !is_for_order_) {
    const auto& order = orders_.front();
    if (!order.borrows_view && newest().at.index >= order.at_least) {
      end_order({}, {peer_.state.group, newest(), {}, nullptr});
    } else if (reached < order.at_least && peer_.now >= orders_fail_at_) {
      end_order("this node has not applied entry " + text(order.at_least) + " in time; try again, or at another node");
    } else if (reached < order.at_least || is_busy_) {
      return;
    } else if (!has_state_views_ && order.borrows_view) {
      is_busy_ = true; // Without a newer snapshot, this one and the log behind it stay.
      end_order({}, {peer_.state.group, newest(), {}, nullptr});
    } else {
      peer_.emit(take_state_view{!order.borrows_view && peer_.copies.is_state_on_disk, false});
      is_busy_ = is_for_order_ = true;
    }
  }
}

void snapshot_schedule::end_order(std::string trouble, write_snapshot content) {
  peer_.emit(order_ended{orders_.front().from, std::move(trouble), peer_.machine, std::move(content)});
  orders_.pop_front();
  is_for_order_ = false;
  extend_orders();
}

// A due snapshot goes first, so that backups in a row cannot keep the log from being compacted.
void snapshot_schedule::handle(view_returned) {
  is_busy_ = false;
  begin_due();
  serve_orders();
}

void snapshot_schedule::begin_due() {
  since_.entries = applied_ > newest().at.index ? applied_ - newest().at.index : 0;
  // A snapshot that has failed is forgotten once it is not needed any more.
  if (is_copy_needed())
    ask_for_view(false);
  else if (!is_busy_)
    copy_failure_.forget();
  const bool is_urgent = counts_time_ && is_replay_too_long(peer_.state.options.snapshots, since_, newest().size_bytes);
  const bool is_due = is_urgent || (shrunk_at_ && since_.entries > 0) || is_log_long();
  if (is_due && peer_.state.disk.is_start_durable()) // Otherwise snapshots could come faster than old ones go.
    ask_for_view(peer_.copies.is_state_on_disk, is_urgent);
  else if (!is_due && !is_busy_)
    failure_.forget();
  if (const auto offer = is_busy_ ? std::nullopt : std::exchange(offered_, {});
      offer && (offer->index > newest().at.index || is_damaged(offer->index)))
    handle(state_view_taken{{}, offer->index, std::make_shared<offered_state>(offer->state)}); // It is at level 1.
}

// Load is heavy if a snapshot is due soon after the last one. It then waits, until the log has four times the length.
bool snapshot_schedule::is_log_long() const {
  const std::size_t factor = disk_.has_ample_space && peer_.now < is_recent_until_ ? 4 : 1;
  const auto& policy = peer_.state.options.snapshots;
  return is_snapshot_due(policy, since_, newest().size_bytes)
      && (since_.bytes / factor >= policy.log_bytes || since_.entries / factor >= policy.log_entries
          || since_.bytes >= policy.most_log_bytes);
}

// A follower that does not answer needs nothing yet.
bool snapshot_schedule::is_copy_needed() const {
  return std::ranges::any_of(peer_.copies.waiting, [this](const auto& each) {
    return peer_.core.is_current(each.second) && applied_ >= newest().at.index
        && peer_.now - peer_.core.leadership()->followers().at(each.first).sent_at
        < peer_.state.options.times.election_timeout_min;
  });
}

snapshot_schedule::failure& snapshot_schedule::failure_of(bool omits_state) {
  return peer_.copies.is_state_on_disk && !omits_state ? copy_failure_ : failure_;
}

bool snapshot_schedule::ask_for_view(bool omits_state, bool is_urgent) {
  if (is_busy_ || !has_state_views_ || peer_.now < failure_of(omits_state).retries_at)
    return false;
  peer_.emit(take_state_view{omits_state, is_urgent});
  return is_busy_ = true;
}

void snapshot_schedule::handle(const applied& report) {
  since_.bytes += report.bytes;
  const auto entries = report.up_to > applied_ ? report.up_to - applied_ : 0;
  since_.overtime = overtime_after(since_.overtime, {report.bytes, entries}, report.took);
  applied_ = report.up_to;
  if (entries > 0)
    extend_orders();
  if (report.state_bytes)
    note_size(*report.state_bytes);
  look();
}

void snapshot_schedule::note_size(std::uint64_t state_bytes) {
  peak_bytes_ = std::max(peak_bytes_, state_bytes);
  if (!has_shrunk(peak_bytes_, state_bytes))
    return;
  peak_bytes_ = state_bytes;
  shrunk_at_ = applied_;
  no_op_pause_ = first_no_op_pause;
  no_op_due_ = peer_.now + no_op_pause_;
}

// A follower may measure later, or be busy with an earlier snapshot. So the no-ops go on, ever more rarely.
bool snapshot_schedule::take_due_no_op() {
  if (peer_.now < no_op_due_)
    return false;
  no_op_due_ = no_op_pause_ <= longest_no_op_pause ? peer_.now + no_op_pause_ : instant::max();
  no_op_pause_ *= 2;
  return true;
}

void snapshot_schedule::handle(const take_snapshot& offer) {
  if (!offered_ || offer.index > offered_->index)
    offered_ = offer;
  look();
}

void snapshot_schedule::handle(state_view_taken taken) {
  const auto& log = peer_.state.log;
  const auto index = taken.index;
  // A leader's snapshot may have come meanwhile.
  is_busy_ = taken.view && index >= log.base().index && !peer_.core.is_stopped();
  if (!is_busy_ && std::exchange(is_for_order_, false)) { // A later entry may allow a view.
    orders_.front().at_least = applied_.next();
    extend_orders();
  }
  if (!is_busy_)
    return serve_orders();
  viewed_bytes_ = since_.bytes;
  viewed_overtime_ = since_.overtime;
  omits_state_ = taken.omits_state;
  const auto& members = peer_.state.history.at(index);
  const snapshot_head head{members.ids(),
                           taken.layout,
                           TROUPE_MUTANT(snapshot_omits_level)         ? 1
                               : TROUPE_MUTANT(snapshot_omits_version) ? level_in(taken.level)
                                                                       : taken.level,
                           members.version > 0 ? std::optional{members} : std::nullopt,
                           taken.sessions,
                           taken.agenda,
                           taken.omits_state,
                           taken.offsets};
  write_snapshot content{
      peer_.state.group, {{log.term_at(index), index}, log.last_time(), 0}, encode(head), std::move(taken.view)};
  content.keeps_margin = peer_.copies.is_state_on_disk && !omits_state_;
  if (is_for_order_ && orders_.front().borrows_view)
    end_order({}, std::move(content));
  else
    peer_.emit(std::move(content));
}

snapshot_schedule::compaction snapshot_schedule::handle(const snapshot_written& report) {
  const auto index = report.what.at.index;
  is_busy_ = false;
  if (is_for_order_)
    end_order(report.trouble, {report.group, report.what, {}, nullptr});
  if (report.lacks_memory && !known_.empty() && known_.back().at.index > index)
    return {}; // It has given its memory to a snapshot that was received.
  auto& failed = failure_of(omits_state_);
  if (!report.trouble.empty()) {
    peer_.log(fact::weight::warn, "event=snapshot_not_written index=", index, " why=", in_log_quotes(report.trouble));
    if (has_state_views_)
      failed = {report.fault, report.lacks_memory, next_pause_for_space(failed.pause)};
    failed.retries_at = peer_.now + std::max<duration>(failed.pause, snapshot_retry_after);
    return {};
  }
  failed.forget();
  damaged_.reset();
  is_recent_until_ = peer_.now + snapshot_is_recent_for;
  peer_.log(fact::weight::info, "event=snapshot index=", index, " bytes=", report.what.size_bytes);
  if (!omits_state_)
    peer_.copies.newest = report.what;
  if (!known_.empty() && known_.back().at.index > index)
    return {}; // One that was received meanwhile reaches further.
  std::erase_if(known_, [&](const auto& each) { return each.at.index == index; }); // It replaces an unreadable one.
  known_.push_back(report.what);
  pins_.note_snapshot(index, viewed_bytes_);
  since_.bytes -= std::min(since_.bytes, viewed_bytes_);
  since_.overtime -= std::min(since_.overtime, viewed_overtime_);
  const auto plan = plan_compaction();
  if (!plan)
    return {};
  // Old snapshots are deleted even if the log is kept. Only a new log start records that, so one entry is compacted.
  const auto base = peer_.state.log.base().index;
  planned_ = *plan;
  planned_.up_to = std::max({plan->up_to, base, log_index{1}});
  if (planned_.up_to == base && oldest_needed_ >= planned_.oldest_snapshot)
    return {};
  if (planned_.oldest_snapshot >= index) {
    allowed_ = planned_;
    return release_log();
  }
  is_busy_ = true; // An older snapshot will stand for the log alone, so it must read back first.
  peer_.emit(check_snapshot{peer_.state.group, planned_.oldest_snapshot});
  return {};
}

std::optional<forgetting> snapshot_schedule::plan_compaction() {
  auto policy = peer_.state.options.snapshots;
  const auto enough = std::clamp<std::size_t>(policy.kept.value_or(default_snapshots_kept), 1, 2);
  if (shrunk_at_ && known_.size() >= enough && known_[known_.size() - enough].at.index >= *shrunk_at_) {
    shrunk_at_.reset();
    policy.kept = enough;
    policy.trailing_entries = 0;
  }
  return plan_forgetting(policy, known_, viewed_bytes_);
}

snapshot_schedule::compaction snapshot_schedule::handle(const snapshot_checked& report) {
  is_busy_ = false;
  if (report.trouble.empty()) {
    allowed_ = planned_;
    return release_log();
  }
  // The log stays for another round, and goes when the next oldest snapshot is good.
  peer_.log(fact::weight::error, "event=snapshot_damaged index=", report.index, " why=", in_log_quotes(report.trouble));
  std::erase_if(known_, [&](const auto& each) { return each.at.index == report.index; });
  return {};
}

snapshot_schedule::compaction snapshot_schedule::release_log() {
  const auto base = peer_.state.log.base().index;
  if (allowed_ && allowed_->up_to < base) // A leader's snapshot has come meanwhile.
    allowed_.reset();
  if (!allowed_)
    return {};
  const auto lacks_space = [](disk_fault fault) { return fault != disk_fault::none && !is_resource_limit(fault); };
  const bool is_full = lacks_space(peer_.state.room.fault()) || lacks_space(failure_.fault);
  const auto plan = pins_.limit(*allowed_, is_full, disk_.free_bytes);
  if (plan == allowed_)
    allowed_.reset();
  if (plan.up_to <= base && plan.oldest_snapshot <= oldest_needed_)
    return {};
  oldest_needed_ = std::max(oldest_needed_, plan.oldest_snapshot);
  std::erase_if(known_, [&](const auto& each) { return each.at.index < oldest_needed_; });
  return raft_event::compact{std::max(plan.up_to, base), oldest_needed_};
}

void snapshot_schedule::note_installed(const snapshot_mark& what) {
  std::erase_if(known_, [&](const auto& each) { return each.at.index <= what.at.index; });
  known_.insert(known_.begin(), what);
  since_ = {};
  shrunk_at_.reset();
  peak_bytes_ = what.size_bytes;
}

void snapshot_schedule::handle(const fetch_piece& request) {
  if (request.follower == backup_reader)
    return peer_.emit(request);
  if (!peer_.core.is_current(request))
    return;
  const auto sent = std::ranges::find(known_, request.index, [](const auto& each) { return each.at.index; });
  if (sent != known_.end())
    pins_.note_sending(request.follower, *sent);
  peer_.emit(request);
}

void snapshot_schedule::handle(const piece_read& read) {
  const auto& request = read.for_whom;
  if (!read.trouble.empty() && request.index >= oldest_needed_) { // An older one was removed on purpose.
    if (newest().at.index == request.index)
      damaged_ = request.index;
    if (warnings_.times(text(request.index), peer_.now) > 0)
      peer_.log(fact::weight::warn, "event=snapshot_not_readable index=", request.index, " follower=", request.follower,
                " why=", in_log_quotes(read.trouble),
                is_damaged(request.index) && !has_state_views_ ? " remedy=\"let the service offer a snapshot\"" : "");
    if (is_damaged(request.index) && ask_for_view(false)) // The state is still there to make another.
      failure_of(false).retries_at = peer_.now + snapshot_retry_after;
  }
  if (has_reader(peer_.core, request))
    peer_.emit(to_replicator{request.follower, piece_fetched{request.index, request.offset, read.bytes}});
}

bool snapshot_schedule::needs_other_leader(const piece_read& read) const {
  return !read.trouble.empty() && is_damaged(read.for_whom.index) && !is_busy_ && peer_.core.is_current(read.for_whom);
}

void snapshot_schedule::handle(const snapshot_reply& reply) {
  if (pins_.note_reply(reply) && reply.is_installed)
    peer_.log(fact::weight::info, "event=snapshot_sent index=", reply.at.index, " follower=", reply.about.from);
}

} // namespace troupe
