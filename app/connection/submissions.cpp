#include "app/connection/submissions.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resp {

std::string& submissions::begin_listed(operation way, std::size_t bytes, std::size_t answer_bytes) {
  auto& waiting = of(way).waiting;
  if (waiting.empty() || waiting.back().batch.contents.size() + bytes > limits_.lot_bytes
      || waiting.back().answer_bytes + answer_bytes > limits_.lot_answer_bytes)
    waiting.emplace_back();
  began_at_ = waiting.back().batch.contents.size();
  return waiting.back().batch.contents;
}

void submissions::end_listed(store_id shard, operation way, operation_tag tag, std::size_t answer_bytes) {
  auto& open = of(way).waiting.back();
  const auto bytes = open.batch.contents.size() - began_at_;
  const auto expected = static_cast<std::uint32_t>(std::min<std::size_t>(answer_bytes, ~std::uint32_t{}));
  open.batch.items.push_back({tag, shard, way, static_cast<std::uint32_t>(bytes), expected});
  open.answer_bytes += expected;
  waiting_bytes_ += bytes;
  unanswered_bytes_ += bytes + operation_cost_bytes;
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
  for (const auto& each : expected_)
    expected -= now_ - each.silent_since >= patience_with_shards ? each.bytes : 0;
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
  unanswered_bytes_ -= ended.content.size() + operation_cost_bytes;
  expected_[ended.shard] = {expected_[ended.shard].bytes - ended.answer_bytes, now_};
  all_expected_bytes_ -= ended.answer_bytes;
  for (auto& each : gatherings_)
    each.unanswered -= ended.tag.batch == each.last_batch ? 1 : 0;
}

} // namespace troupe::resp
