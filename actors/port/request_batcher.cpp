#include "actors/port/request_batcher.hpp"

namespace troupe {

std::string& request_batcher::begin(operation what, std::size_t bytes, std::size_t answer_bytes,
                                    const read_policy& reads) {
  auto& kind = reads.what == read_policy::kind::stale ? kinds_.back() : of(what);
  auto& waiting = kind.waiting;
  const auto is_full = [&](const request_batch& last) {
    return last.block.count() > 0
        && (last.block.size_bytes() + bytes > limits_.lot_bytes
            || last.answer_bytes + answer_bytes > limits_.lot_answer_bytes);
  };
  if (waiting.empty() || is_full(waiting.back()) || waiting.back().reads != reads) {
    waiting.emplace_back().reads = reads;
    waiting.back().block.payload().reserve(std::exchange(kind.expected_bytes, 0));
  }
  gathering_ = &waiting.back();
  gathering_->answer_bytes += answer_bytes;
  auto& block = gathering_->block;
  size_before_ = block.size_bytes();
  block.begin_entry(entry_kind::command);
  return block.payload();
}

void request_batcher::end(std::uint64_t client, std::uint64_t sequence) {
  auto& batch = *gathering_;
  batch.block.end_entry();
  const auto bytes = batch.block.size_bytes() - size_before_;
  waiting_bytes_ += bytes;
  batch.cost_bytes += bytes + operation_cost_bytes;
  unanswered_bytes_ += bytes + operation_cost_bytes;
  if (!batch.runs.empty()) {
    auto& last = batch.runs.back();
    if (last.client == client && last.first_sequence + last.count == sequence) {
      ++last.count;
      return;
    }
  }
  batch.runs.push_back({client, sequence, 1});
}

std::optional<request_batcher::submission> request_batcher::next(kind& kind, operation what) {
  if (kind.unaccepted || kind.waiting.empty())
    return std::nullopt;
  const auto answer_bytes = kind.waiting.front().answer_bytes;
  if (answer_bytes > 0 && expected_bytes_ > 0 && expected_bytes_ + answer_bytes > limits_.answer_bytes)
    return std::nullopt;
  expected_bytes_ += answer_bytes;
  auto batch = std::move(kind.waiting.front());
  kind.waiting.pop_front();
  waiting_bytes_ -= batch.block.size_bytes();
  kind.expected_bytes = std::min(batch.block.size_bytes(), most_reserved_bytes);
  auto next = submission{++last_number_, what, batch.block.take(), batch.reads};
  TROUPE_ASSERT(next.block.count > 0, "a batch holds at least one operation");
  if (what == operation::query)
    batch.queries = submitted_queries{next.block.payload};
  kind.unaccepted = kind.last_submitted = next.number;
  submitted_.emplace(next.number, std::move(batch));
  return next;
}

bool request_batcher::has_few_behind_unanswered(operation what) const {
  // Commands leave early, so that the leader works while the last batch syncs. Queries have no sync to overlap.
  constexpr std::size_t enough_commands = 16;
  const auto& kind = of(what);
  return kind.waiting.size() == 1 && is_small(kind.waiting.front().block.count(), kind.waiting.front().block.size_bytes())
      && (what == operation::query || kind.waiting.front().block.count() < enough_commands)
      && submitted_.contains(kind.last_submitted);
}

// The rest goes in two halves. Otherwise a batch in which all throw would take a round trip for each.
std::optional<operation_run> request_batcher::take_thrown_query(const submission_refused& refused) {
  const auto found = submitted_.find(refused.number);
  if (refused.why != refusal::uncertain || found == submitted_.end() || found->second.queries.empty())
    return std::nullopt;
  const auto reads = found->second.reads;
  const auto offset = found->second.answered;
  auto queries = found->second.queries;
  std::vector<operation_run> rest;
  this->refused(refused, [&](const operation_run& run) {
    for (std::uint32_t i = 0; i < run.count; ++i)
      rest.push_back({run.client, run.first_sequence + i, 1});
  });
  auto& waiting = (reads.what == read_policy::kind::stale ? kinds_.back() : of(operation::query)).waiting;
  for (std::uint32_t i = 1; i < rest.size(); ++i) {
    if (i == 1 || i == (rest.size() + 1) / 2)
      waiting.emplace_back().reads = reads;
    const auto content = queries.at(offset + i);
    begin(operation::query, content.size() + entry_overhead_bytes, value_bytes_, reads) += content;
    end(rest[i].client, rest[i].first_sequence);
  }
  return rest.front();
}

void request_batcher::accepted(std::uint64_t number) {
  for (auto& kind : kinds_)
    if (kind.unaccepted == number)
      kind.unaccepted.reset();
}

} // namespace troupe
