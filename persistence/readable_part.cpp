#include "persistence/readable_part.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <span>

namespace troupe {

namespace {

/// What devices lose at once.
constexpr std::size_t block_bytes = 4096;

/// Small enough for a processor's cache.
constexpr std::uint64_t load_bytes = std::uint64_t{256} << 10;

/// Nothing if the device cannot read it.
std::optional<std::size_t> read_if_readable(file& source, std::uint64_t offset, std::span<char> into) {
  std::size_t got = 0;
  return if_readable([&] { got = source.read_at(offset, into); }) ? std::optional{got} : std::nullopt;
}

} // namespace

std::unique_ptr<file> open_if_readable(file_system& files, const std::string& path) {
  std::unique_ptr<file> opened;
  for (int tries = 0; tries < 2; ++tries) // As for a block: one passing error must not cut a log.
    if (if_readable([&] { opened = files.open(path, open_mode::read); }))
      break;
  return opened;
}

readable_part read_readable(file_system& files, const std::string& path, std::uint64_t most_bytes) {
  const auto source = files.open(path, open_mode::read);
  readable_part part;
  part.size_bytes = source->size();
  part.bytes.resize(std::min(part.size_bytes, most_bytes));
  const std::span<char> all{part.bytes};
  if (const auto got = read_if_readable(*source, 0, all)) {
    part.bytes.resize(*got);
    return part;
  }
  for (std::size_t at = 0; at < all.size(); at += block_bytes)
    if (!read_if_readable(*source, at, all.subspan(at, std::min(block_bytes, all.size() - at)))) {
      part.unreadable_at = at;
      part.bytes.resize(at);
      break;
    }
  return part;
}

readable_part read_with_gaps(file_system& files, const std::string& path) {
  auto part = read_readable(files, path);
  if (!part.unreadable_at)
    return part;
  part.bytes.resize(part.size_bytes);
  const auto source = files.open(path, open_mode::read);
  for (auto at = *part.unreadable_at + block_bytes; at < part.size_bytes; at += block_bytes) {
    const auto block = std::span{part.bytes}.subspan(at, std::min(block_bytes, part.size_bytes - at));
    if (!read_if_readable(*source, at, block))
      std::ranges::fill(block, '\0');
  }
  return part;
}

std::string read_needed(file_system& files, const std::string& path) {
  auto part = read_readable(files, path);
  if (part.unreadable_at)
    throw storage_error{path, part.unreadable_at, "damaged: the device cannot read it", damage::corrupt, {},
                        keep_the_directory()};
  return std::move(part.bytes);
}

bool is_zero(std::string_view bytes) {
  // Each byte equals its neighbour: as quick as memcmp, and whole segments are asked about.
  return bytes.empty() || (bytes[0] == '\0' && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

readable_file::readable_file(file_system& files, const std::string& path)
    : file_{open_if_readable(files, path)}, size_bytes_{file_ ? file_->size() : 0} {
  if (!file_)
    unreadable_at_ = 0;
}

std::string_view readable_file::at(std::uint64_t offset, std::uint64_t bytes) {
  const auto end = std::min(unreadable_at_.value_or(size_bytes_), offset + bytes);
  if (offset >= end)
    return {};
  if (offset < loaded_at_ || end > loaded_at_ + loaded_bytes_)
    load(offset, end);
  const auto loaded = std::string_view{buffer_}.substr(0, loaded_bytes_);
  return loaded.substr(std::min(offset - loaded_at_, loaded_bytes_), end - offset);
}

void readable_file::resume_at(std::uint64_t offset) {
  if (unreadable_at_ && offset >= *unreadable_at_ + block_bytes)
    unreadable_at_.reset();
}

/// Loads whole blocks, so that a bad one is bad whichever part of it is asked for. What is there already is kept: a
/// record at the end of what was loaded is not read twice.
void readable_file::load(std::uint64_t from, std::uint64_t to) {
  from = from / block_bytes * block_bytes;
  to = (std::max(to, from + load_bytes) + block_bytes - 1) / block_bytes * block_bytes;
  to = std::min(unreadable_at_.value_or(size_bytes_), to);
  const auto loaded_to = loaded_at_ + loaded_bytes_;
  const auto kept = from >= loaded_at_ && from < loaded_to ? loaded_to - from : 0;
  if (kept > 0)
    std::memmove(buffer_.data(), buffer_.data() + (from - loaded_at_), kept);
  if (buffer_.size() < to - from)
    buffer_.resize(to - from);
  loaded_at_ = from;
  loaded_bytes_ = kept;
  const auto rest = std::span<char>{buffer_}.subspan(kept, to - from - kept);
  if (const auto got = read_if_readable(*file_, from + kept, rest)) {
    loaded_bytes_ += *got;
  } else {
    for (std::size_t at = 0; at < rest.size(); at += block_bytes) {
      const auto block =
          read_if_readable(*file_, from + kept + at, rest.subspan(at, std::min(block_bytes, rest.size() - at)));
      loaded_bytes_ += block.value_or(0);
      if (!block)
        break;
    }
  }
  if (loaded_at_ + loaded_bytes_ < to) // Or cut short since it was opened.
    unreadable_at_ = loaded_at_ + loaded_bytes_;
}

std::uint64_t readable_file::used_up_to(std::uint64_t offset, bool stops_at_first) {
  auto used = offset;
  for (auto next = offset; next < unreadable_at_.value_or(size_bytes_);) {
    const auto part = at(next, load_bytes - next % load_bytes);
    if (!is_zero(part)) {
      used = next + part.find_last_not_of('\0') + 1;
      if (stops_at_first)
        break;
    }
    next += part.size();
  }
  return used;
}

} // namespace troupe
