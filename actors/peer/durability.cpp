#include "actors/peer/durability.hpp"

#include "messages/disk_write.hpp"
#include "messages/mutant_names.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

/// A request gets its reply also if the term has risen while that reply waited.
peer_message as_refusal(peer_message reply, term_number term) {
  std::visit([term](auto& each) { each.about.term = term; }, reply);
  if (auto* vote = std::get_if<vote_reply>(&reply)) {
    vote->granted = false;
  } else if (auto* append = std::get_if<append_reply>(&reply)) {
    append->success = false;
    append->read_round = 0;
    append->match = append->last = log_index{};
    append->conflict = {};
  } else if (auto* snapshot = std::get_if<snapshot_reply>(&reply)) {
    snapshot->is_installed = false;
    snapshot->received_bytes = snapshot->read_round = 0;
    snapshot->match = {};
  }
  return reply;
}

} // namespace

void durability::cut(log_index from) {
  auto& entries = next_.append;
  std::erase_if(entries, [from](const entry_batch& each) {
    return each.first() >= from && !TROUPE_MUTANT(deposed_leader_sends);
  });
  if (!entries.empty() && entries.back().first() < from && entries.back().last() >= from)
    entries.back() = entries.back().slice(entries.back().first(), from.before());
  if (from <= written_last_)
    void_from_ = next_.truncate_from = from;
}

void durability::start_at(const log_start& start, std::optional<log_index> void_from) {
  next_.start = start;
  void_from_ = void_from;
}

void durability::write(group_id group, const hard_state& vote, log_index last, instant now, std::vector<persist>& out) {
  if (next_.append.empty() && !has_more_than_entries(vote))
    return;
  if (std::exchange(written_vote_, vote) != vote) {
    next_.vote = vote;
    newest_vote_ = newest_.next();
  }
  if (next_.start)
    newest_start_ = newest_.next();
  std::size_t bytes = 0;
  const auto issue = [&](log_index ends_at) {
    newest_ = newest_.next();
    next_.group = group;
    pending_bytes_ += bytes;
    pending_.push_back({newest_, std::exchange(void_from_, std::nullopt), ends_at, now, std::exchange(bytes, 0)});
    out.push_back({newest_, std::exchange(next_, {})});
  };
  for (auto& batch : std::exchange(next_.append, {})) {
    if (bytes >= disk_write_bytes)
      issue(batch.first().before());
    bytes += batch.size_bytes();
    next_.append.push_back(std::move(batch));
  }
  issue(written_last_ = last);
}

void durability::release(std::vector<peer_message>& out) {
  const auto is_reply = [](const auto& each) { return !std::holds_alternative<request_vote>(each.message); };
  for (auto& each : fresh_) {
    const bool needs_log = each.what.log > log_index{} && each.what.log > durable_last();
    each.until = needs_log ? newest_ : each.what.vote ? newest_vote_ : write_id{};
    if (each.until <= completed_ || TROUPE_MUTANT(replies_before_sync)) {
      out.push_back(std::move(each.message));
      continue;
    }
    if (const auto oldest = std::ranges::find_if(held_, is_reply); is_congested() && oldest != held_.end())
      held_.erase(oldest);
    held_.push_back(std::move(each));
  }
  fresh_.clear();
}

void durability::complete(write_id up_to, term_number term, instant now) {
  TROUPE_ASSERT(up_to <= newest_, "the disk answers what was asked");
  for (; !pending_.empty() && pending_.front().id <= up_to; pending_.pop_front()) {
    durable_last_ = pending_.front().last;
    pending_bytes_ -= pending_.front().bytes;
  }
  completed_ = std::max(completed_, up_to);
  reported_at_ = now;
  for (auto& each : held_)
    if (each.until <= completed_ && about(each.message).term == term)
      send(std::move(each.message), rests_on::nothing());
    else if (each.until <= completed_ && !std::holds_alternative<request_vote>(each.message))
      send(as_refusal(std::move(each.message), term));
  held_.erase_if([this](const auto& each) { return each.until <= completed_; });
}

void durability::postpone(duration by, instant now) {
  if (const auto since = busy_since())
    reported_at_ = std::min(*since + by, now);
}

log_index durability::durable_last() const {
  auto end = std::min(durable_last_.next(), void_from_.value_or(durable_last_.next()));
  for (const auto& each : pending_)
    end = std::min(end, each.void_from.value_or(end));
  return end.before();
}

instant durability::stalls_at(duration timeout) const {
  if (pending_.empty())
    return instant::max();
  const auto largest = std::ranges::max_element(pending_, {}, &pending_write::bytes)->bytes;
  return *busy_since() + timeout * std::max(static_cast<int>(largest / disk_write_bytes), 1);
}

std::optional<instant> durability::busy_since() const {
  return pending_.empty() ? std::nullopt : std::optional{std::max(pending_.front().issued_at, reported_at_)};
}

} // namespace troupe
