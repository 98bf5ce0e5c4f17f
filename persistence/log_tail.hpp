/// \file
/// Where a log goes on: the segment in use, and the records on their way into it.
///
/// A record gets its lsn, its place in the chain and its place in the segment when it is added. It is in the file after
/// the next `flush`, in one write with those before, and durable after the next `sync`.
///
/// The space is preallocated. Still, shared blocks, a quota or a file server can make a write or sync run out of it.
/// Then the records stay pending, and the next `flush` writes them in the same places.
#pragma once

#include "persistence/block_appender.hpp"
#include "persistence/file_system.hpp"
#include "persistence/group_log.hpp"
#include "persistence/record.hpp"
#include "persistence/recovery.hpp"
#include "troupe/storage.hpp"

#include <array>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace troupe {

class log_tail {
public:
  /// Goes on at `end` of a segment in which all before it is durable.
  void take_up(const log_end& end, std::unique_ptr<file> segment);

  /// Goes on in a new segment, behind its header. Nothing may be pending.
  void enter(const segment_header& header, std::unique_ptr<file> segment);

  [[nodiscard]] const log_end& end() const { return end_; }
  /// The segment it goes on in.
  [[nodiscard]] const segment_header& segment() const { return end_.segment; }

  /// Does a record of so many bytes fit behind what is there?
  [[nodiscard]] bool has_room(std::uint64_t record_bytes) const {
    return end_.offset + record_bytes <= end_.segment.size_bytes;
  }

  /// Adds a record, for which there must be room. Fills in what follows from its place; `payload` must stay until the
  /// next `sync` that succeeds.
  record_place add(record_header header, std::string_view payload);

  /// Adds the record of a start; of `header` the group and whether it voids count.
  record_place add(const log_start& start, record_header header);

  /// Are there records that the file does not have?
  [[nodiscard]] bool has_pending() const { return written_parts_ < parts_.size(); }
  /// False if there was no room: then there are still.
  [[nodiscard]] bool flush();

  /// Was the segment written since its last sync?
  [[nodiscard]] bool is_unsynced() const { return unsynced_; }
  /// Nothing may be pending. False if there was no room: nobody knows then what the disk has of the records since the
  /// last sync, and all of them are pending again.
  [[nodiscard]] bool sync();

  /// The highest lsn known to be durable.
  [[nodiscard]] std::uint64_t synced_upto() const { return synced_upto_; }
  /// Returns a moving average of the bytes that one sync has covered.
  [[nodiscard]] std::uint64_t usual_sync_bytes() const { return usual_sync_bytes_; }
  [[nodiscard]] bool has_direct_writes() const { return segment_->has_direct_writes(); }
  /// Returns whether `path` still leads to the segment.
  [[nodiscard]] bool has_name(const std::string& path) const { return segment_->has_name(path); }

private:
  void rewind();

  log_end end_;
  std::optional<block_appender> segment_;
  bool unsynced_ = false;
  std::uint64_t synced_upto_ = 0;
  /// Segment offset of the first unsynced record.
  std::uint64_t unsynced_at_ = segment_header_bytes;
  std::uint64_t usual_sync_bytes_ = 0;
  /// Of the records since the last sync.
  std::deque<std::array<char, record_header_bytes>> headers_;
  std::deque<std::array<char, start_payload_bytes>> starts_;
  std::vector<std::string_view> parts_;
  /// So many of the parts are in the file.
  std::size_t written_parts_ = 0;
};

} // namespace troupe
