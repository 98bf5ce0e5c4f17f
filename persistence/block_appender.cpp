#include "persistence/block_appender.hpp"

#include "messages/mutant_names.hpp"
#include "persistence/segment.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace troupe {

block_appender::block_appender(std::unique_ptr<file> target, std::uint64_t offset)
    : file_{std::move(target)}, synced_at_{offset - offset % sizeof(block)}, synced_bytes_(offset - synced_at_, '\0') {
  if (!synced_bytes_.empty() && file_->read_at(synced_at_, synced_bytes_) != synced_bytes_.size())
    throw io_error{"read the last block of", file_->path(), EIO};
  file_->use_direct_writes();
  rewind();
}

void block_appender::append(std::span<const std::string_view> parts) {
  auto wanted = used_;
  for (const auto part : parts)
    wanted += part.size();
  blocks_.resize(std::max(blocks_.size(), whole_blocks(std::min(wanted, most_bytes)) / sizeof(block)));
  for (auto part : parts)
    while (!part.empty()) {
      if (used_ == most_bytes)
        write_buffer();
      const auto copied = part.copy(buffer() + used_, most_bytes - used_);
      used_ += copied;
      part.remove_prefix(copied);
    }
  write_buffer();
}

void block_appender::write_buffer() {
  const std::string_view padded{buffer(), whole_blocks(used_)};
  std::memset(buffer() + used_, 0, padded.size() - used_);
  file_->write_at(buffer_at_, padded);
  const auto finished = used_ - used_ % sizeof(block);
  used_ -= finished;
  buffer_at_ += finished;
  std::memmove(buffer(), buffer() + finished, used_);
}

// RWF_DSYNC would save this call. But some file systems, such as FUSE mounts, accept that flag and ignore it.
void block_appender::sync() {
  if (!TROUPE_MUTANT(log_not_synced))
    file_->sync_data();
  synced_at_ = buffer_at_;
  synced_bytes_.assign(buffer(), used_);
}

void block_appender::rewind() {
  buffer_at_ = synced_at_;
  used_ = synced_bytes_.copy(buffer(), synced_bytes_.size());
}

} // namespace troupe
