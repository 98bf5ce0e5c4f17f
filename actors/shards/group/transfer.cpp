#include "actors/shards/group/transfer.hpp"

#include "actors/shards/group/sections.hpp"
#include "messages/feature_level.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <utility>

namespace troupe::sharding {

namespace {

struct arriving_copy final : built_state {
  void take_place() override {
    if (const auto place = into.lock())
      *place = std::move(copy);
  }

  shard_copy copy;
  std::weak_ptr<shard_copy> into;
};

struct arriving_loan final : built_state {
  void take_place() override { (*into)[shard] = lent; }

  shard_id shard = 0;
  lent_copy lent;
  std::shared_ptr<lent_copies> into;
};

} // namespace

shard_export::shard_export(std::shared_ptr<state_machine> machine, std::uint64_t count, std::int64_t time,
                           std::size_t part_bytes, versioned_level level)
    : machine_{std::move(machine)}, view_{machine_->save()}, part_bytes_{part_bytes} {
  put_numbers(view_end_, count, time);
  if (version_in(level) > 1)
    put_numbers(view_end_, std::int64_t{-1}, level);
  record_level(level);
  shard_bytes_ = machine_->measure_state().bytes;
}

void shard_export::record(std::int64_t time, std::string_view content, duration took) {
  constexpr auto longest_part = std::chrono::milliseconds{20};
  std::string head;
  put_numbers(head, time, content.size());
  for (auto rest : {std::string_view{head}, content})
    while (!rest.empty()) {
      if (recorded_.empty() || recorded_.back().bytes.size() == part_bytes_ || last_part_took_ >= longest_part) {
        recorded_.emplace_back();
        last_part_took_ = {};
      }
      const auto piece = rest.substr(0, part_bytes_ - recorded_.back().bytes.size());
      recorded_.back().bytes += piece;
      rest.remove_prefix(piece.size());
    }
  last_part_took_ += took;
}

void shard_export::record(std::int64_t time, std::string_view content, const memory_account& account, duration took) {
  std::string whole;
  put_numbers(whole, time, account.group);
  put_account(whole, account);
  record(with_account, whole.append(content), took);
  auto& most = recorded_.back().shard_bytes;
  most = std::max<std::uint64_t>(most, machine_->measure_state().bytes);
}

void shard_export::record_level(versioned_level level) {
  if (level > feature::shards)
    record(-1, encode_level(level), {});
}

void shard_export::record_set_back(std::int64_t time) {
  std::string content;
  put_numbers(content, time);
  record(set_back_tag, content, {});
}

void shard_export::read(std::uint64_t number, move_report& out) {
  if (number == parts_)
    make_next_part();
  if (number + 1 != parts_)
    return;
  out.kind = kind_;
  out.bytes = part_;
  out.backlog_bytes = recorded_.empty() ? 0 : (recorded_.size() - 1) * part_bytes_ + recorded_.back().bytes.size();
  out.shard_bytes = shard_bytes_;
}

void shard_export::make_next_part() {
  ++parts_;
  part_.clear();
  fill_from_view();
  if (!part_.empty()) {
    kind_ = part_kind::view;
  } else if (!view_end_.empty()) {
    kind_ = part_kind::view_end;
    part_ = std::exchange(view_end_, {});
  } else {
    kind_ = part_kind::commands;
    shard_bytes_ = 0;
    if (!recorded_.empty()) {
      part_ = std::move(recorded_.front().bytes);
      shard_bytes_ = recorded_.front().shard_bytes;
      recorded_.pop_front();
    }
  }
}

// Each part costs a read and a commit, so it takes as many chunks as fit.
void shard_export::fill_from_view() {
  while (view_ && part_.size() < part_bytes_) {
    if (chunk_at_ == chunk_.size()) {
      chunk_ = view_->next_chunk();
      chunk_at_ = 0;
    }
    if (chunk_.empty())
      view_.reset();
    // A chunk that is a little too large goes whole. Its small rest might cost another commit.
    const auto left = chunk_.size() - chunk_at_;
    const auto room = part_bytes_ - part_.size();
    const auto taken = left <= room + part_bytes_ / 4 ? left : room;
    part_.append(chunk_, chunk_at_, taken);
    chunk_at_ += taken;
  }
}

std::shared_ptr<built_state> as_part(shard_id shard, lent_copy lent, std::shared_ptr<lent_copies> into) {
  auto part = std::make_shared<arriving_loan>();
  part->shard = shard;
  part->lent = std::move(lent);
  part->into = std::move(into);
  return part;
}

std::shared_ptr<built_state> shard_build::run() const {
  auto result = std::make_shared<arriving_copy>();
  result->copy.machine = factory->make(shard);
  const auto chunks = view_of_pieces(view);
  chunks->saved_version = version;
  result->copy.state = result->copy.machine->build(*chunks);
  result->into = into;
  return result;
}

end_of_view take_end_of_view(number_reader& in) {
  end_of_view end;
  in.take(end.count, end.time);
  if (auto ahead = in; ahead.next<std::int64_t>() == -1 && ahead.sound()) {
    ahead.take(end.level);
    in = ahead;
  }
  return end;
}

} // namespace troupe::sharding
