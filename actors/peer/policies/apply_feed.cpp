#include "actors/peer/policies/apply_feed.hpp"

#include "actors/peer/policies/backup_reader.hpp"
#include "messages/mutant_names.hpp"
#include "messages/text.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <iterator>

namespace troupe {

void apply_feed::feed() {
  constexpr std::size_t bytes_at_once = std::size_t{1} << 20;
  const auto& state = peer_.state;
  const auto most_bytes = state.options.limits.apply_backlog_bytes;
  // A service takes one portion at a time. So what commits while it works becomes one portion.
  // Only whole portions count as applied. To keep the backlog's age true, each spans half of that age at most.
  // A fixed span would let a service with a busy mailbox fall ever further behind.
  const auto least_span = state.options.times.election_timeout_min;
  // One portion always passes, so that hung appliers of a host hold up no other.
  const auto has_room = [&] {
    return backlog_.empty()
        || (peer_.machine && backlog_bytes_ < most_bytes && peer_.unapplied.may_hold(backlog_bytes_ + bytes_at_once));
  };
  while (fed_ < state.commit && has_room() && !own_read_) {
    auto end = std::min(state.commit, fed_.next() + most_bytes / operation_cost_bytes);
    if (!peer_.machine) {
      while (!read_indices_.empty() && read_indices_.front() <= fed_)
        read_indices_.pop_front();
      auto wanted = state.backlog.end_of_oldest(state.backlog.waited(peer_.now) / 2, end);
      if (!read_indices_.empty()) // A barrier waits for the end of its portion.
        wanted = std::min(wanted, read_indices_.front());
      end = std::clamp(std::max(wanted, state.backlog.end_of_oldest(least_span, end)), fed_.next(), end);
    }
    if (TROUPE_MUTANT(service_gets_single_commands) && !peer_.machine)
      end = fed_.next();
    if (log_.in_window(fed_.next())) {
      apply(log_.entries(fed_.next(), end, bytes_at_once));
    } else {
      const auto last = std::min(end, state.disk.durable_last()); // A quorum may be ahead of this disk.
      peer_.emit(read_log{own_read_.emplace(++ticket_), {state.group, fed_.next(), last, bytes_at_once}});
    }
  }
  peer_.core.trim_log();
}

void apply_feed::note_reads() {
  if (peer_.machine)
    return;
  for (const auto& action : peer_.out.actions)
    if (const auto* read = std::get_if<answer_queries>(std::get_if<applier_request>(&action));
        read != nullptr && read->at > (read_indices_.empty() ? fed_ : read_indices_.back()))
      read_indices_.push_back(read->at);
}

void apply_feed::apply(std::vector<entry_batch> batches) {
  std::size_t bytes = 0;
  for (const auto& batch : batches)
    bytes += batch.size_bytes() + batch.count() * operation_cost_bytes;
  fed_ = batches.back().last();
  backlog_.push_back({fed_, bytes});
  backlog_bytes_ += bytes;
  auto waiting = session_.take_up_to(fed_);
  if (auto forwarded = requests_.take_up_to(fed_); !forwarded.empty()) {
    std::ranges::move(forwarded, std::back_inserter(waiting));
    std::ranges::sort(waiting, {}, &awaiting::first);
  }
  peer_.emit(apply_entries{std::move(batches), std::move(waiting), session_.awaited(), up_to_date()});
}

// A leader has all committed entries from before its term (§5.4).
log_index apply_feed::up_to_date() {
  if (up_to_date_ > peer_.state.commit && !peer_.core.is_leader()) // Its successor may cut those entries.
    up_to_date_ = {};
  if (up_to_date_ == log_index{} && peer_.core.is_leader())
    up_to_date_ = peer_.core.leadership()->before_term();
  else if (up_to_date_ == log_index{} && peer_.state.up_to_date_at >= installed_at_)
    up_to_date_ = peer_.state.commit;
  return up_to_date_;
}

void apply_feed::report_up_to_date() {
  if (!is_up_to_date_awaited_ || up_to_date() == log_index{})
    return;
  is_up_to_date_awaited_ = false;
  peer_.emit(apply_entries{{}, {}, session_.awaited(), up_to_date_});
}

void apply_feed::install(const snapshot_mark& what) {
  TROUPE_ASSERT(fed_ <= what.at.index, "a state machine never goes back",
                "a state at entry " + text(what.at.index) + " is to follow entry " + text(fed_));
  fed_ = installed_ = what.at.index;
  installed_at_ = peer_.now;
  up_to_date_ = {};
  backlog_.push_back({fed_});
  requests_.lose_to_snapshot(fed_);
  static_cast<void>(session_.take_up_to(fed_)); // They end when the snapshot is loaded.
  peer_.emit(load_snapshot{what});
}

void apply_feed::handle(const applied& report) {
  applied_ = std::max(applied_, report.up_to);
  is_up_to_date_awaited_ = report.awaits_up_to_date;
  for (; !backlog_.empty() && backlog_.front().last <= applied_; backlog_.pop_front())
    backlog_bytes_ -= backlog_.front().memory_bytes;
  requests_.note_applied(applied_, report.took);
  session_.note_applied(applied_);
  feed();
}

void apply_feed::handle(const fetch_entries& request) {
  if (!has_reader(peer_.core, request) || request.from > log_.last_index().next())
    return;
  auto& copies = peer_.copies;
  copies.waiting.erase(request.follower);
  if (request.from <= log_.base().index && copies.is_state_on_disk && copies.newest != peer_.state.snapshot)
    return static_cast<void>(copies.waiting.emplace(request.follower, request));
  if (request.from <= log_.base().index)
    return peer_.emit(to_replicator{request.follower, entries_fetched{{}, {}, peer_.state.snapshot}});
  if (request.from > log_.last_index())
    return answer(request, {});
  if (log_.in_window(request.from))
    return answer(request, log_.entries(request.from, log_.last_index(), request.max_bytes));
  fetches_.emplace(++ticket_, request);
  peer_.emit(read_log{ticket_, {peer_.state.group, request.from, peer_.state.disk.durable_last(), request.max_bytes}});
}

void apply_feed::retry_waiting_for_copy() {
  for (const auto& [id, request] : std::exchange(peer_.copies.waiting, {}))
    handle(request);
}

void apply_feed::answer(const fetch_entries& request, std::vector<entry_batch> batches) {
  auto fetched = entries_fetched(); // With braces, GCC 14 warns wrongly about the empty `snapshot`.
  fetched.previous = {log_.term_at(request.from.before()), request.from.before()};
  fetched.batches = std::move(batches);
  peer_.emit(to_replicator{request.follower, std::move(fetched)});
}

// The log may have been cut or compacted while the disk was read. Then the request is looked at anew.
void apply_feed::handle(const log_read& read) {
  const bool is_valid = !read.batches.empty()
      && std::ranges::all_of(read.batches, [&](const auto& each) { return log_.has(each.last_position()); });
  if (read.ticket == own_read_) {
    own_read_.reset();
    if (is_valid && read.batches.front().first() == fed_.next())
      apply(read.batches);
    feed();
  } else if (const auto found = fetches_.extract(read.ticket); found && has_reader(peer_.core, found.mapped())) {
    is_valid&& found.mapped().from > log_.base().index ? answer(found.mapped(), read.batches) : handle(found.mapped());
  }
}

} // namespace troupe
