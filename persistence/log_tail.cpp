#include "persistence/log_tail.hpp"

#include "troupe/assert.hpp"

#include <span>
#include <utility>

namespace troupe {

void log_tail::take_up(const log_end& end, std::unique_ptr<file> segment) {
  end_ = end;
  unsynced_at_ = end_.offset;
  segment_.emplace(std::move(segment), end_.offset);
  synced_upto_ = end_.next_lsn - 1;
}

void log_tail::enter(const segment_header& header, std::unique_ptr<file> segment) {
  TROUPE_ASSERT(parts_.empty(), "a segment is left as it will be, durable");
  end_.segment = header;
  end_.offset = segment_header_bytes;
  unsynced_at_ = end_.offset;
  segment_.emplace(std::move(segment), end_.offset);
}

record_place log_tail::add(record_header header, std::string_view payload) {
  header.payload_bytes = static_cast<std::uint32_t>(payload.size());
  const auto size = record_bytes(payload.size());
  TROUPE_ASSERT(has_room(size), "there is room for the record");
  header.lsn = end_.next_lsn++;
  header.synced_upto = synced_upto_;
  header.chain = end_.chain;
  auto& bytes = headers_.emplace_back();
  end_.chain = encode_header(header, end_.segment.salt, bytes.data());
  parts_.emplace_back(bytes.data(), bytes.size());
  parts_.push_back(payload);
  parts_.push_back(trailer_of(payload.size()));
  const record_place place{header.first, end_.segment.number,
                           static_cast<std::uint32_t>(end_.offset / record_alignment), header.payload_bytes,
                           header.count};
  end_.offset += size;
  return place;
}

record_place log_tail::add(const log_start& start, record_header header) {
  const auto& payload = starts_.emplace_back(encode_start(start, header));
  return add(header, {payload.data(), payload.size()});
}

bool log_tail::flush() {
  if (!has_pending())
    return true;
  if (!if_room([&] { segment_->append(std::span{parts_}.subspan(written_parts_)); })) {
    rewind();
    return false;
  }
  written_parts_ = parts_.size();
  unsynced_ = true;
  return true;
}

void log_tail::rewind() {
  written_parts_ = 0;
  segment_->rewind();
}

bool log_tail::sync() {
  TROUPE_ASSERT(!has_pending(), "what is synced is written");
  if (!unsynced_)
    return true;
  if (!if_room([&] { segment_->sync(); })) {
    rewind();
    return false;
  }
  unsynced_ = false;
  parts_.clear();
  headers_.clear();
  starts_.clear();
  written_parts_ = 0;
  usual_sync_bytes_ = (7 * usual_sync_bytes_ + end_.offset - unsynced_at_) / 8;
  unsynced_at_ = end_.offset;
  synced_upto_ = end_.next_lsn - 1;
  return true;
}

} // namespace troupe
