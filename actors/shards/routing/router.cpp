#include "actors/shards/routing/router.hpp"

#include "actors/shards/routing/progress_request.hpp"
#include "messages/mutant_names.hpp"
#include "messages/single_entry.hpp"

#include <algorithm>
#include <numeric>

namespace troupe::sharding {

namespace {

std::vector<wait_budget::account_id> account_per_shard(std::uint32_t shards) {
  std::vector<wait_budget::account_id> accounts(shards);
  std::iota(accounts.begin(), accounts.end(), wait_budget::account_id{0});
  return accounts;
}

} // namespace

router::router(const router_options& options)
    : options_{options}, routes_(options.shards), held_{options.waiting_bytes, account_per_shard(options.shards)} {}

router::channel& router::channel_of(group_id group) {
  // Each node's share of the group's kept replies should hold its batches under way.
  auto of_commands = options_.sessions;
  of_commands.batch_answer_bytes = std::min(of_commands.batch_answer_bytes, answer_list::full_bytes);
  auto found = channels_.find(group);
  if (found == channels_.end())
    found = channels_
                .emplace(group,
                         channel{{operation::command, options_.sender, of_commands},
                                 {operation::query, options_.sender, options_.sessions}})
                .first;
  return found->second;
}

// -- on the way out --------------------------------------------------------------------------------------------------

void router::submit(routed_operation next) {
  auto& by = routes_.at(next.header.shard);
  has_callers_ = has_callers_ || next.from == origin::caller;
  const auto waiting = by.sent_to != nullptr ? by.sent_to->of(next.what).bytes() : held_.bytes();
  const bool has_room = by.sent_to != nullptr ? waiting + next.cost_bytes() <= options_.waiting_bytes
                                              : held_.has_room(next.header.shard, next.cost_bytes(), now_);
  if (next.content.size() > options_.operation_bytes)
    end(next, refusal::too_large);
  else if (waiting > 0 && !has_room)
    end(next, refusal::busy);
  else if (by.sent_to != nullptr)
    send(by, std::move(next));
  else
    hold(by.held, std::move(next));
}

void router::submit_stale(routed_operation query, duration max_age) {
  const auto& by = routes_.at(query.header.shard);
  query.header.epoch = by.epoch;
  stale_.add(by.group, max_age, std::move(query));
}

void router::recall_stale() {
  for (auto& each : stale_.take_overdue(instant::max()))
    submit(std::move(each));
}

void router::submit(group_id group, routed_operation step) {
  auto& to = channel_of(group).of(step.what);
  to.add(std::move(step));
}

void router::send(route& by, routed_operation next) {
  ++by.under_way;
  next.header.epoch = by.sent_epoch;
  next.header.level = level_;
  next.copies = {};
  auto& to = by.sent_to->of(next.what);
  to.add(std::move(next));
}

void router::hold(std::vector<routed_operation>& line, routed_operation next) {
  held_.add(next.header.shard, next.cost_bytes(), now_);
  held_due_ = std::min(held_due_, next.deadline);
  holding_.insert(next.header.shard);
  line.push_back(std::move(next));
}

void router::resume(shard_id shard) {
  auto& by = routes_[shard];
  if (by.epoch == by.sent_epoch || (by.under_way > 0 && !TROUPE_MUTANT(changes_epoch_early)))
    return;
  by.sent_epoch = by.epoch;
  by.sent_to = &channel_of(by.group);
  for (auto* line : {&by.refused, &by.held})
    for (auto& each : std::exchange(*line, {})) {
      held_.remove_answered(shard, each.cost_bytes(), now_);
      send(by, std::move(each));
    }
  holding_.erase(shard);
}

void router::flush(instant now) {
  constexpr std::size_t most_unreceipted_bytes = std::size_t{64} << 10;
  now_ = now;
  stale_.flush(options_.sender.node, last_number_, out_.sends);
  for (auto& [group, to] : channels_) {
    if (to.leader == nobody)
      continue;
    if (to.unreceipted_bytes > most_unreceipted_bytes && to.commands.empty())
      to.commands.add(
          {origin::own, operation::command, {operation_kind::receipt}, {}, {}, 0, {}, now + options_.sessions.timeout});
    for (const auto what : {operation::command, operation::query})
      while (auto block = to.of(what).next_batch(last_number_ + 1, now)) {
        out_.sends.push_back({group, to.leader, ++last_number_, what, std::move(*block)});
        if (what == operation::command)
          to.unreceipted_bytes = 0;
      }
  }
}

// -- updates ---------------------------------------------------------------------------------------------------------

void router::set_leader(group_id group, peer_id leader) {
  auto& to = channel_of(group);
  to.leader = leader;
  to.probe = {};
  to.commands.go_back();
  to.queries.go_back();
}

bool router::set_epoch(shard_id shard, group_id group, epoch_number epoch) {
  if (shard >= routes_.size() || epoch <= routes_[shard].epoch)
    return false;
  auto& by = routes_[shard];
  by.group = group;
  by.epoch = epoch;
  by.sent_to = nullptr;
  resume(shard);
  return true;
}

// A channel must not begin its numbers again while its group may answer. So it stays, without a leader.
void router::forget(group_id group) {
  if (const auto found = channels_.find(group); found != channels_.end())
    found->second.leader = nobody;
  for (auto& by : routes_)
    if (by.group == group)
      by.sent_to = nullptr;
}

// -- on the way back -------------------------------------------------------------------------------------------------

bool router::receive_at_session(std::uint64_t number, const auto& receive) {
  for (auto& [group, to] : channels_)
    for (auto* each : {&to.commands, &to.queries})
      if (each->awaits(number)) {
        receive(to, *each);
        return true;
      }
  return false;
}

void router::receive_stale(std::uint64_t number, const answer_list& answers) {
  auto queries = stale_.take(number, answers.count());
  for (std::size_t i = 0; i < queries.size(); ++i)
    if (const auto answer = answers.at(i); answer.starts_with(static_cast<char>(verdict::executed)))
      end(queries[i], std::nullopt, answer.substr(1), answers.shared_of(i));
    else
      submit(std::move(queries[i]));
}

bool router::receive(std::uint64_t number, std::uint32_t offset, const answer_list& answers, instant now) {
  if (stale_.awaits(number)) {
    receive_stale(number, answers);
    return true;
  }
  return receive_at_session(
             number,
             [&](channel& to, group_session& each) {
               if (may_lose(to))
                 answered_at_ = now;
               if (&each == &to.commands)
                 to.unreceipted_bytes += answers.bytes.size();
               if (answers.count() > 1)
                 out_.outcomes.at(static_cast<std::size_t>(origin::gateway)).items.reserve(answers.count());
               each.receive(number, offset, answers, *this, now);
             })
      || end_probe(number, answers.bytes, now);
}

bool router::receive(std::uint64_t number, std::uint32_t offset, refusal why, instant now) {
  if (stale_.awaits(number)) {
    for (auto& each : stale_.take(number))
      submit(std::move(each));
    return true;
  }
  return receive_at_session(number,
                            [&](channel& to, group_session& each) {
                              each.receive(number, offset, why, *this, now,
                                           may_lose(to) ? answered_at_ : instant::min());
                            })
      || end_probe(number, std::nullopt, now);
}

void router::answered(routed_operation&& done, verdict what, std::string_view answer,
                      group_session::shared_parts shared) {
  if (!is_routed(done.header))
    return end(done, std::nullopt, answer);
  const auto shard = done.header.shard;
  auto& by = routes_[shard];
  --by.under_way;
  if (what == verdict::executed) {
    end(done, std::nullopt, answer, shared);
  } else if (by.sent_to != nullptr
             && (what == verdict::repeat
                 || (TROUPE_MUTANT(changes_epoch_early) && done.header.epoch < by.sent_epoch))) {
    send(by, std::move(done));
  } else {
    by.sent_to = nullptr;
    hold(by.refused, std::move(done));
  }
  resume(shard);
}

void router::refused(routed_operation&& done, refusal why) {
  if (!is_routed(done.header))
    return end(done, why);
  const auto shard = done.header.shard;
  auto& by = routes_[shard];
  --by.under_way;
  if (TROUPE_MUTANT(retries_at_next_group) && why == refusal::uncertain && by.epoch > by.sent_epoch) {
    done.deadline += 4 * options_.sessions.timeout;
    hold(by.refused, std::move(done));
  } else {
    end(done, why);
  }
  resume(shard);
}

void router::end(routed_operation& done, std::optional<refusal> why, std::string_view answer,
                 group_session::shared_parts shared) {
  auto& to = out_.outcomes.at(static_cast<std::size_t>(done.from));
  to.items.push_back({done.tag, why, done.header.shard, done.answer_bytes, std::move(done.content)});
  for (const auto& each : shared)
    to.answers.shared.push_back({to.answers.count(), each.at - sizeof(verdict), each.bytes});
  to.answers.add(answer);
}

// -- probes ----------------------------------------------------------------------------------------------------------

// The leader's progress must arrive several times within a deadline.
duration router::probe_interval() const {
  using std::chrono::milliseconds;
  const auto usual = std::min<duration>(options_.sessions.timeout, milliseconds{500});
  return has_callers_ ? std::min(usual, std::max<duration>(options_.sessions.overtime / 4, milliseconds{25})) : usual;
}

instant router::probe_due(const channel& to) const {
  const auto since = std::min(to.commands.silent_since(), to.queries.silent_since());
  return to.leader == nobody || since == instant::max() ? instant::max() : to.probe.due(since, probe_interval());
}

void router::send_probe(group_id group, channel& to, instant now) {
  std::string query;
  put_query_header(query, {operation_kind::receipt});
  const auto number = last_number_ + 1;
  last_number_ += 2;
  to.probe.begin(number, !may_lose(to), now);
  out_.sends.push_back({group, to.leader, number, operation::query, single_entry(entry_kind::command, query)});
  if (has_callers_)
    out_.sends.push_back({group, to.leader, number + 1, operation::query, progress_request()});
  else if (may_lose(to)) // See `forwarded::index_request`.
    out_.sends.push_back({group, to.leader, number + 1, operation::query, single_entry(entry_kind::no_op)});
}

bool router::end_probe(std::uint64_t number, std::optional<std::string_view> answer, instant now) {
  for (auto& [group, to] : channels_) {
    if (to.probe.end_request(number, answer.has_value(), now)) {
      if (const auto progress = decode_progress(answer.value_or(""), now))
        to.commands.note_progress(*progress, now);
      return true;
    }
    if (to.probe.end_query(number)) {
      to.queries.note_overtaken(number);
      return true;
    }
  }
  return false;
}

// -- time ------------------------------------------------------------------------------------------------------------

void router::postpone(group_id group, duration by, const std::set<shard_id>& moving) {
  if (const auto found = channels_.find(group); found != channels_.end()) {
    found->second.commands.postpone(by);
    found->second.queries.postpone(by);
  }
  for (const auto shard : holding_)
    if (routes_[shard].group == group || moving.contains(shard))
      for (auto* line : {&routes_[shard].refused, &routes_[shard].held})
        for (auto& each : *line)
          each.deadline += by;
}

void router::note_progress(group_id group, const apply_progress& replica, instant now) {
  if (const auto found = channels_.find(group); found != channels_.end())
    found->second.commands.note_progress(replica, now);
}

void router::tick(instant now) {
  for (auto& each : stale_.take_overdue(now))
    end(each, refusal::no_leader);
  if (held_due_ <= now) {
    held_due_ = instant::max();
    for (const auto shard : holding_)
      for (auto* line : {&routes_[shard].refused, &routes_[shard].held})
        for (auto& each : std::exchange(*line, {}))
          if (each.deadline > now) {
            held_due_ = std::min(held_due_, each.deadline);
            line->push_back(std::move(each));
          } else {
            held_.remove_refused(shard, each.cost_bytes());
            end(each, refusal::no_leader);
          }
  }
  for (auto& [group, to] : channels_) {
    // A short deadline may come before the next probe. The applier's time so far does not count for it either.
    const auto busy = has_callers_ ? duration::zero() : to.probe.busy_time(now, probe_interval());
    const bool is_overdue = std::min(to.commands.deadline(false, now), to.queries.deadline(false, now)) <= now;
    const bool is_probe_due = now != instant::max() && probe_due(to) != instant::max()
        && (probe_due(to) <= now || (is_overdue && busy > probe_interval() / 4));
    if (is_probe_due)
      postpone(group, busy);
    if (is_probe_due && has_callers_) // Copies would only lengthen the backlog.
      to.commands.postpone_resend(to.probe.busy_time(now, probe_interval()));
    const bool is_led = has_callers_ && to.probe.has_answered_since(now - 3 * probe_interval());
    to.commands.tick(*this, may_lose(to), now);
    to.queries.tick(*this, may_lose(to), now, is_led ? refusal::not_ready : refusal::no_leader);
    if (is_probe_due && !(to.commands.empty() && to.queries.empty()))
      send_probe(group, to, now);
  }
}

instant router::deadline(instant now) const {
  auto due = std::min(stale_.deadline(), held_.bytes() > 0 ? held_due_ : instant::max());
  for (const auto& [group, to] : channels_)
    due =
        std::min({due, probe_due(to), to.commands.deadline(may_lose(to), now), to.queries.deadline(may_lose(to), now)});
  return due;
}

} // namespace troupe::sharding
