#include "app/server/group_client.hpp"

#include "app/kv/command.hpp"
#include "app/users/confirmations.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

constexpr auto between_departure_entries = std::chrono::seconds{1};
constexpr auto between_user_polls = std::chrono::seconds{1};
constexpr duration probe_validity = std::chrono::seconds{1};

} // namespace

// -- batches ---------------------------------------------------------------------------------------------------------

void group_client::submit_batches() {
  submit_next(operation::command, commands_wait_until_, timer_kind::commands);
  submit_next(operation::query, queries_wait_until_, timer_kind::queries);
  if (auto stale_reads = batcher_.next_stale())
    out_.add(std::move(*stale_reads));
}

void group_client::submit_next(operation what, instant& waits_until, timer_kind timer) {
  if (batcher_.has_few_behind_unanswered(what) && node_.now < waits_until)
    return timers_.set(timer, waits_until);
  if (auto next = batcher_.next(what)) {
    timers_.cancel(timer);
    waits_until = node_.now + batch_wait_;
    out_.add(std::move(*next));
  }
}

void group_client::submit_own(operation way, std::string_view content, std::uint64_t id, std::uint64_t sequence) {
  if (!node_.has_peer)
    return;
  batcher_.begin(way, content.size()) += content;
  batcher_.end(id, sequence);
}

void group_client::receive_own_answers(const request_batcher::delivery& delivered) {
  const auto& run = delivered.run;
  if (run.client == users_id) {
    node_.access.update(users::read_answer(delivered.answers.at(delivered.first)).table, true);
    node_.access.renew(*users_asked_at_, node_.now);
    schedule_users_poll();
    if (!node_.access.is_confirmed())
      poll_users();
  } else if (run.client == memory_id) {
    node_.memory.end_entry();
  } else if (run.client == probe_id) {
    end_probe(node_.now);
  }
  for (std::uint32_t i = 0; run.client == departures_id && i < run.count; ++i)
    departures_.erase(run.first_sequence + i);
}

void group_client::receive_own_refusal(const operation_run& run) {
  if (run.client == users_id)
    schedule_users_poll();
  else if (run.client == memory_id)
    node_.memory.end_entry();
  else if (run.client == probe_id)
    end_probe(std::nullopt);
  for (std::uint32_t i = 0; run.client == departures_id && node_.has_peer && i < run.count; ++i)
    timers_.add({node_.now + between_departure_entries, timer_kind::departure, run.first_sequence + i});
}

// -- the peer's status -----------------------------------------------------------------------------------------------

void group_client::fetch_status(std::uint64_t client) {
  status_wanted_.push_back(client);
  request_status();
}

void group_client::request_status() {
  if (std::exchange(awaits_status_, true))
    return;
  status_requested_ = std::exchange(status_wanted_, {});
  out_.add(action::ask_state{});
}

std::vector<std::uint64_t> group_client::receive_status(const peer_state* peer, std::size_t input_bytes) {
  awaits_status_ = false;
  is_leader_ = peer != nullptr && peer->role == "leader";
  if (std::exchange(clock_awaits_status_, false))
    tick_if_due();
  if (peer != nullptr) {
    if (node_.store_clock.note(peer->machine_time, node_.now) && clock_.time_left(node_.store_time).count() >= 0)
      timers_.set(timer_kind::clock, node_.now);
    node_.log_window_bytes = peer->log_window_bytes;
    if (std::exchange(memory_awaits_status_, false))
      submit_memory_entry(input_bytes);
  }
  auto clients = std::exchange(status_requested_, {});
  if (!status_wanted_.empty())
    request_status();
  return clients;
}

std::vector<std::uint64_t> group_client::lose_peer() {
  node_.has_peer = false;
  return std::exchange(status_wanted_, {});
}

// -- departed clients ------------------------------------------------------------------------------------------------

void group_client::submit_departure(std::uint64_t client, std::string entry) {
  if (node_.has_peer)
    submit_own(operation::command, departures_[client] = std::move(entry), departures_id, client);
}

void group_client::repeat_departure(std::uint64_t client) {
  if (const auto found = departures_.find(client); found != departures_.end())
    submit_own(operation::command, found->second, departures_id, client);
}

// -- entries that move the log's time --------------------------------------------------------------------------------

void group_client::set_entry_due(std::int64_t unix_time) {
  clock_.set_due(unix_time);
  check_clock();
}

void group_client::check_clock() {
  timers_.cancel(timer_kind::clock);
  if (!node_.has_peer || clock_awaits_status_)
    return;
  const auto left = clock_.time_left(node_.store_time);
  if (left.count() > 0) {
    timers_.set(timer_kind::clock, node_.now + left);
  } else if (left.count() == 0) {
    clock_awaits_status_ = true; // Only the leader writes the entry.
    request_status();
  }
}

void group_client::tick_if_due() {
  if (const auto tick = static_cast<char>(kv::opcode::tick); is_leader_ && clock_.is_due(node_.store_time))
    submit_own(operation::command, {&tick, 1}, 0);
  timers_.set(timer_kind::clock,
              node_.now + (is_leader_ ? duration{clock_entries::between_entries} : clock_entries::between_looks));
}

// -- entries about memory --------------------------------------------------------------------------------------------

void group_client::check_memory(std::size_t input_bytes) {
  timers_.cancel(timer_kind::memory);
  node_.memory.allow(node_.settings.now().max_memory);
  if (!node_.has_peer)
    return;
  if (node_.memory.is_new())
    submit_memory_entry(input_bytes); // By the last status, so that a new bound counts for the next command.
  memory_awaits_status_ = true;
  request_status();
  const bool is_bounded = node_.memory.most() != 0 || (node_.replica && node_.replica->is_full());
  const duration usual = is_bounded ? duration{memory_watch::between_looks} : memory_watch::between_rare_looks;
  // Measuring takes longer the more memory is used. It must not take much of the node's time.
  const auto after = std::max(usual, 50 * memory_check_time_);
  timers_.set(timer_kind::memory, node_.now + after);
  out_.add(action::set_timer{{server_due::alarm}, after, {.late = after / 4}});
}

/// Submits an entry if this node leads and the log is wrong about whether memory is full.
void group_client::submit_memory_entry(std::size_t input_bytes) {
  auto& memory = node_.memory;
  const bool is_full_in_log = node_.replica && node_.replica->is_full();
  if (!is_leader_ || node_.level < 1 || (memory.most() == 0 && !is_full_in_log && !memory.is_new()))
    return;
  const auto [all, took] = gauges_.memory_in_use(memory.most());
  memory_check_time_ = took;
  // A large value counts once its command has run. Before that it is held twice, and would keep itself out.
  const auto under_way = input_bytes + (node_.replica ? node_.replica->upload_bytes() : 0);
  const auto used = all - std::min(all, node_.log_window_bytes + under_way + node_.dropped.bytes());
  const auto is_full = memory.look(used, is_full_in_log);
  if (!is_full)
    return;
  memory.begin_entry(*is_full);
  out_.add(action::log{*is_full ? action::log::warn : action::log::info,
                       std::string{*is_full ? "event=memory_full" : "event=memory_has_room"}
                           + " used_bytes=" + std::to_string(used) + " max_bytes=" + std::to_string(memory.most())});
  std::string entry;
  kv::append_opcode(entry, kv::opcode::memory);
  kv::append_argument(entry, std::string(1, *is_full ? '\1' : '\0'));
  submit_own(operation::command, entry, memory_id);
}

// -- users -----------------------------------------------------------------------------------------------------------

// A node whose replica lags, or whose disk is full, learns of deleted users only by asking.
void group_client::poll_users() {
  if (users_asked_at_)
    return;
  users_asked_at_ = node_.now;
  reported_users_ = node_.access.table().version();
  submit_own(operation::query, users::confirming_query(reported_users_, node_.home.node), users_id);
}

void group_client::schedule_users_poll() {
  users_asked_at_.reset();
  if (!node_.access.knows_users() || node_.access.table().version() > 0)
    timers_.set(timer_kind::users, node_.now + between_user_polls);
}

// -- probes ----------------------------------------------------------------------------------------------------------

// Any query would do. The one for the users touches no key, and its answer is small.
void group_client::probe() {
  if (is_probing_ || !node_.has_peer || (probed_at_ && node_.now - *probed_at_ < probe_validity / 2))
    return;
  is_probing_ = true;
  const auto query = users::users_query(node_.access.table().version());
  batcher_.begin(operation::query, query.size(), 0, {read_policy::kind::local}) += query;
  batcher_.end(probe_id, 0);
}

void group_client::end_probe(std::optional<instant> succeeded_at) {
  is_probing_ = false;
  probed_at_ = succeeded_at;
}

bool group_client::can_read(instant now) const {
  return probed_at_ && now - *probed_at_ < probe_validity;
}

} // namespace troupe::resp
