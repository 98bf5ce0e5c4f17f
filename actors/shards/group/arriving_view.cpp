#include "actors/shards/group/arriving_view.hpp"

#include "actors/shards/group/sections.hpp"

#include <algorithm>
#include <utility>

namespace troupe::sharding {

namespace {

/// The first bytes of a twin's view, and then another view.
class joined_view final : public state_view {
public:
  joined_view(std::shared_ptr<state_machine> twin, std::uint64_t bytes, std::unique_ptr<state_view> rest)
      : twin_{std::move(twin)}, first_{twin_->save()}, left_{bytes}, rest_{std::move(rest)} {}

  std::string next_chunk() override {
    if (left_ == 0)
      return rest_->next_chunk();
    auto chunk = first_->next_chunk();
    TROUPE_ASSERT(!chunk.empty(), "all views of an unchanged state are equal");
    chunk.resize(std::min<std::uint64_t>(chunk.size(), left_));
    left_ -= chunk.size();
    return chunk;
  }

private:
  std::shared_ptr<state_machine> twin_; ///< Its view may refer to it.
  std::unique_ptr<state_view> first_;
  std::uint64_t left_;
  std::unique_ptr<state_view> rest_;
};

} // namespace

// A late twin catches up over several parts, so that the group's other shards wait only briefly.
void arriving_view::add(std::string piece) {
  constexpr std::size_t pieces_at_once = 8;
  pieces_.emplace_back(std::move(piece));
  compare(pieces_at_once);
}

void arriving_view::compare_with(std::shared_ptr<state_machine> twin) {
  if (twin_)
    return;
  twin_ = std::move(twin);
  twins_view_ = twin_->save();
}

std::shared_ptr<state_machine> arriving_view::finish() {
  compare(pieces_.size());
  if (twins_view_ && (chunk_at_ < chunk_.size() || !twins_view_->next_chunk().empty()))
    drop_twin();
  twins_view_.reset();
  return twin_;
}

std::uint64_t arriving_view::held_bytes() const {
  std::uint64_t sum = 0;
  for (const auto& each : pieces_)
    sum += each.size();
  return sum;
}

std::unique_ptr<state_view> arriving_view::save() const {
  auto rest = view_of_pieces(pieces());
  if (equal_bytes_ == 0)
    return rest;
  return std::make_unique<joined_view>(twin_, equal_bytes_, std::move(rest));
}

void arriving_view::compare(std::size_t most_pieces) {
  for (; twins_view_ && most_pieces > 0 && !pieces_.empty(); --most_pieces) {
    if (!is_next_of_twin(pieces_.front().view()))
      return drop_twin();
    equal_bytes_ += pieces_.front().size();
    pieces_.pop_front();
  }
}

bool arriving_view::is_next_of_twin(std::string_view bytes) {
  while (!bytes.empty()) {
    if (chunk_at_ == chunk_.size()) {
      chunk_ = twins_view_->next_chunk();
      chunk_at_ = 0;
    }
    const auto own = std::string_view{chunk_}.substr(chunk_at_, bytes.size());
    if (own.empty() || !bytes.starts_with(own))
      return false;
    chunk_at_ += own.size();
    bytes.remove_prefix(own.size());
  }
  return true;
}

void arriving_view::drop_twin() {
  const auto all = save();
  twins_view_.reset();
  *this = {};
  for (auto chunk = all->next_chunk(); !chunk.empty(); chunk = all->next_chunk())
    pieces_.emplace_back(std::move(chunk));
}

} // namespace troupe::sharding
