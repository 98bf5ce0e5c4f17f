#include "app/node/reply_order.hpp"

#include "messages/mutant_names.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

namespace {

std::size_t weight_of(const std::string& text) {
  return sizeof(std::string) + text.size();
}

std::size_t weight_of(const std::vector<std::string>& keys) {
  std::size_t sum = 0;
  for (const auto& each : keys)
    sum += weight_of(each);
  return sum;
}

std::size_t weight_of(const reply_order::outcome& held) {
  return held.answer.size() + held.query.size();
}

/// Returns whether an outcome is the answer to an entry that the replica has not executed.
bool lacks_place(const reply_order::operation& one, bool is_refused) {
  return !one.is_placed && !one.is_query && !is_refused && !TROUPE_MUTANT(reply_overtakes_invalidation);
}

} // namespace

// -- operations ------------------------------------------------------------------------------------------------------

void reply_order::submit(operation next) {
  bytes_ += weight_of(next.keys);
  operations_.push_back(std::move(next));
}

reply_order::operation* reply_order::awaiting(std::uint64_t sequence) {
  const auto found = std::find_if(operations_.begin() + static_cast<std::ptrdiff_t>(held_), operations_.end(),
                                  [sequence](const auto& each) { return each.sequence == sequence && !each.held; });
  return found == operations_.end() ? nullptr : &*found;
}

bool reply_order::place(std::uint64_t number) {
  const auto found = std::ranges::lower_bound(operations_, number, {}, &operation::number);
  if (found == operations_.end() || found->number != number || (placed_ != nullptr && placed_->number >= number))
    return false;
  placed_ = &*found;
  placed_->is_placed = true;
  placed_->behind = std::exchange(served_, {});
  if (placed_->reads_others)
    add(std::string{all_invalidated_message}, change_cause::own);
  return true;
}

// If a later operation is placed, a snapshot has replaced this one's entry.
bool reply_order::may_end(const operation& one, bool is_refused) const {
  return &one == &operations_.front() && (!lacks_place(one, is_refused) || placed_ != nullptr);
}

void reply_order::hold(operation& one, outcome copy) {
  bytes_ += weight_of(copy);
  one.held = std::move(copy);
  while (held_ < operations_.size() && operations_[held_].held)
    ++held_;
}

std::optional<reply_order::outcome> reply_order::release(instant now) {
  if (operations_.empty())
    return std::nullopt;
  auto& first = operations_.front();
  if (!first.held || (!may_end(first, first.held->refused.has_value()) && now < first.held->since + timeout))
    return std::nullopt;
  bytes_ -= weight_of(*first.held);
  return std::exchange(first.held, std::nullopt);
}

std::optional<instant> reply_order::wakes_at() const {
  if (operations_.empty() || !operations_.front().held)
    return std::nullopt;
  return operations_.front().held->since + timeout;
}

bool reply_order::end_first(bool is_refused) {
  if (placed_ == &operations_.front())
    placed_ = nullptr;
  auto first = std::move(operations_.front());
  operations_.pop_front();
  held_ -= held_ > 0 ? 1 : 0;
  bytes_ -= weight_of(first.keys);
  if (lacks_place(first, is_refused)) { // Nobody knows what the reply shows, nor what has changed since.
    const message all{std::string{all_invalidated_message}};
    bytes_ += 2 * weight_of(all.text);
    enqueue({all});
    first.behind.push_back(all);
  }
  open_before_ = std::exchange(open_, first.sequence + 1);
  last_sequence_ = first.sequence;
  last_tracked_ = first.tracked;
  enqueue(std::move(first.behind));
  return !first.is_query || first.is_placed || is_refused;
}

void reply_order::reopen(std::uint64_t sequence) {
  if (open_ != sequence + 1)
    return;
  open_ = open_before_;
  for (auto at = queue_.rbegin(); at != queue_.rend() && at->open > open_; ++at)
    at->open = open_;
}

// -- messages --------------------------------------------------------------------------------------------------------

void reply_order::add(std::string text, change_cause cause) {
  bytes_ += weight_of(text);
  message next{std::move(text), cause == change_cause::others};
  has_early_ = has_early_ || next.may_go_early;
  if (cause == change_cause::served)
    served_.push_back(std::move(next));
  else if (placed_ != nullptr && !TROUPE_MUTANT(invalidation_overtakes_reply))
    placed_->behind.push_back(std::move(next));
  else
    queue_.push_back({open_, std::move(next)});
}

void reply_order::invalidate_all_after(std::uint64_t sequence) {
  open_ = sequence + 1;
  add(std::string{all_invalidated_message}, change_cause::own);
}

void reply_order::end_wait() {
  enqueue(std::exchange(served_, {}));
}

void reply_order::enqueue(std::vector<message> messages) {
  for (auto& each : messages)
    queue_.push_back({open_, std::move(each)});
}

std::vector<std::string> reply_order::take_due(std::uint64_t open) {
  std::vector<std::string> due;
  for (; !queue_.empty() && queue_.front().open <= open; queue_.pop_front())
    bytes_ -= weight_of(due.emplace_back(std::move(queue_.front().what.text)));
  return due;
}

std::vector<std::string> reply_order::take_early() {
  std::vector<std::string> early;
  if (!std::exchange(has_early_, false))
    return early;
  const auto take = [&early](message& each) {
    if (std::exchange(each.may_go_early, false))
      early.push_back(each.text);
  };
  for (auto& each : queue_)
    take(each.what);
  for (auto& each : operations_)
    std::ranges::for_each(each.behind, take);
  return early;
}

} // namespace troupe::resp
