#include "app/connection/submissions.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

void submissions::follow(const sharding::shard_view& view) {
  constexpr sharding::wait_budget::account_id first_of_moving = std::uint64_t{1} << 63;
  std::vector<sharding::wait_budget::account_id> accounts(shard_count);
  for (shard_id shard = 0; shard < std::min(accounts.size(), view.map->owners.size()); ++shard)
    accounts[shard] = view.map->moves.contains(shard) ? first_of_moving + shard : view.map->owners[shard].value();
  unanswered_.assign(std::move(accounts));
}

std::string& submissions::begin_listed(operation way, std::size_t bytes, std::size_t answer_bytes) {
  auto& waiting = of(way).waiting;
  if (waiting.empty() || waiting.back().batch.contents.size() + bytes > limits_.lot_bytes
      || waiting.back().answer_bytes + answer_bytes > limits_.lot_answer_bytes)
    waiting.emplace_back();
  began_at_ = waiting.back().batch.contents.size();
  return waiting.back().batch.contents;
}

void submissions::end_listed(store_id shard, operation way, operation_tag tag, std::size_t answer_bytes,
                             const read_policy& reads) {
  auto& open = of(way).waiting.back();
  const auto bytes = open.batch.contents.size() - began_at_;
  const auto expected = static_cast<std::uint32_t>(std::min<std::size_t>(answer_bytes, ~std::uint32_t{}));
  open.batch.items.push_back({tag, shard, way, static_cast<std::uint32_t>(bytes), expected, reads});
  open.answer_bytes += expected;
  waiting_bytes_ += bytes;
  unanswered_.add(shard, bytes + operation_cost_bytes, now_);
}

bool submissions::has_few_behind_unanswered(const gathering& listed) {
  const auto& first = listed.waiting.front().batch;
  return listed.unanswered > 0 && listed.waiting.size() == 1
      && request_batcher::is_small(first.items.size(), first.contents.size());
}

bool submissions::has_room_for_answers(const list& next) const {
  auto expected = all_expected_bytes_;
  const auto fits = [&] { return expected == 0 || expected + next.answer_bytes <= limits_.answer_bytes; };
  if (next.answer_bytes == 0 || fits())
    return true;
  for (shard_id shard = 0; shard < expected_.size(); ++shard)
    if (const auto& each = expected_[shard];
        each.bytes > 0 && (now_ - each.silent_since >= shards_timeout || unanswered_.is_silent(shard, now_)))
      expected -= each.bytes;
  return fits();
}

sharding::shard_batch submissions::take_first(gathering& listed) {
  auto [batch, answer_bytes] = std::move(listed.waiting.front());
  listed.waiting.pop_front();
  listed.last_batch = ++last_batch_;
  listed.unanswered = batch.items.size();
  waiting_bytes_ -= batch.contents.size();
  all_expected_bytes_ += answer_bytes;
  for (auto& each : batch.items) {
    each.tag.batch = last_batch_;
    auto& expected = expected_[each.shard];
    if (std::exchange(expected.bytes, expected.bytes + each.answer_bytes) == 0)
      expected.silent_since = now_;
  }
  return std::move(batch);
}

void submissions::release(const sharding::shard_outcomes::item& ended) {
  const auto cost = ended.content.size() + operation_cost_bytes;
  if (ended.refused) {
    unanswered_.remove_refused(ended.shard, cost);
  } else {
    unanswered_.remove_answered(ended.shard, cost, now_);
    expected_[ended.shard].silent_since = now_;
  }
  expected_[ended.shard].bytes -= ended.answer_bytes;
  all_expected_bytes_ -= ended.answer_bytes;
  for (auto& each : gatherings_)
    each.unanswered -= ended.tag.batch == each.last_batch ? 1 : 0;
}

} // namespace troupe::resp
