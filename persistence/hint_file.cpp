#include "persistence/hint_file.hpp"

#include "persistence/little_endian.hpp"
#include "persistence/readable_part.hpp"
#include "troupe/entry.hpp"

#include <algorithm>
#include <string_view>

namespace troupe {

namespace {

constexpr std::string_view hint_magic = "TROUPHNT";
constexpr std::uint32_t hint_version = 1;
constexpr std::size_t copy_bytes = 512;
constexpr std::size_t hint_checksum_at = copy_bytes - 4;
constexpr std::size_t hint_copies = 2;
constexpr std::size_t distance_bytes = 4096;

std::string encode(const log_hint& says, std::uint64_t generation, const disk_identity& owner) {
  std::string bytes(copy_bytes, '\0');
  std::copy(hint_magic.begin(), hint_magic.end(), bytes.begin());
  put_le(bytes.data() + 8, hint_version);
  put_le(bytes.data() + 12, hint_version);
  put_le(bytes.data() + 16, generation);
  put_identity(bytes.data() + 24, owner);
  put_le(bytes.data() + 64, says.durable);
  put_le(bytes.data() + 72, std::uint64_t{says.first_segment});
  put_le(bytes.data() + 80, std::uint64_t{says.last_segment});
  put_le(bytes.data() + 88, says.cut_for);
  put_le(bytes.data() + 96, std::uint64_t{says.leaving});
  put_le(bytes.data() + 104, says.clearing);
  put_le(bytes.data() + hint_checksum_at, crc32c({bytes.data(), hint_checksum_at}));
  return bytes;
}

/// Nothing for a copy that is damaged.
std::optional<found_hint> decode(const std::string& path, std::size_t offset, std::string_view bytes,
                                 const disk_identity& owner) {
  const auto* at = bytes.data();
  if (bytes.size() < copy_bytes || !bytes.starts_with(hint_magic)
      || crc32c({at, hint_checksum_at}) != get_le<std::uint32_t>(at + hint_checksum_at))
    return std::nullopt;
  if (get_le<std::uint32_t>(at + 12) > hint_version)
    throw storage_error{path, offset,
                        "written in hint format " + std::to_string(get_le<std::uint32_t>(at + 8))
                            + "; this program reads format " + std::to_string(hint_version)
                            + ": use the newer program",
                        damage::none};
  require_same_owner(path, get_identity(at + 24), owner);
  found_hint found;
  found.generation = get_le<std::uint64_t>(at + 16);
  found.says.durable = get_le<std::uint64_t>(at + 64);
  found.says.first_segment = static_cast<std::uint32_t>(get_le<std::uint64_t>(at + 72));
  found.says.last_segment = static_cast<std::uint32_t>(get_le<std::uint64_t>(at + 80));
  found.says.cut_for = get_le<std::uint64_t>(at + 88);
  found.says.leaving = static_cast<std::uint32_t>(get_le<std::uint64_t>(at + 96));
  found.says.clearing = get_le<std::uint64_t>(at + 104);
  return found;
}

/// Puts a file in which both copies say the same, the newer one of `generation`, in the place of what is there.
void replace(file_system& files, const std::string& path, const disk_identity& owner, const log_hint& says,
             std::uint64_t generation) {
  std::string bytes(hint_copies * distance_bytes, '\0');
  for (const auto each : {generation - 1, generation})
    bytes.replace(each % hint_copies * distance_bytes, copy_bytes, encode(says, each, owner));
  replace_durably(files, path, bytes);
}

} // namespace

std::string hint_path(const std::string& directory) {
  return directory + "/hint";
}

std::optional<found_hint> find_hint(file_system& files, const std::string& directory, const disk_identity& owner) {
  const auto path = hint_path(directory);
  if (!files.exists(path))
    return std::nullopt;
  const auto [bytes, size_bytes, unreadable_at] = read_with_gaps(files, path);
  std::optional<found_hint> newest;
  std::size_t bad = 0;
  for (std::size_t copy = 0; copy < hint_copies; ++copy) {
    const auto offset = std::min(copy * distance_bytes, bytes.size());
    const auto found = decode(path, offset, std::string_view{bytes}.substr(offset, copy_bytes), owner);
    bad += found ? 0 : 1;
    if (found && (!newest || found->generation > newest->generation))
      newest = found;
  }
  if (!newest)
    throw storage_error{path, 0,
                        "damaged: both copies of what was durable, this and the one at offset "
                            + std::to_string(distance_bytes)
                            + ". Without them a log that lost its end would look whole. " + keep_the_directory()};
  newest->bad_copies = bad;
  newest->has_unreadable_block = unreadable_at.has_value();
  return newest;
}

void hint_file::create(file_system& files, const std::string& directory, const disk_identity& owner) {
  replace(files, hint_path(directory), owner, {}, 2);
}

hint_file::hint_file(file_system& files, const std::string& directory, const disk_identity& owner,
                     std::uint64_t generation)
    : files_{files}, path_{hint_path(directory)}, owner_{owner}, file_{files.open(path_, open_mode::update)},
      generation_{generation} {}

void hint_file::note(const log_hint& says) {
  ++generation_;
  file_->write_at(generation_ % hint_copies * distance_bytes, encode(says, generation_, owner_));
  ++unsynced_;
}

void hint_file::note_twice(const log_hint& says) {
  for (std::size_t copy = 0; copy < hint_copies; ++copy)
    note(says);
}

void hint_file::write_again(const found_hint& found) {
  if (renew(files_, file_, found.has_unreadable_block,
            [&] { replace(files_, path_, owner_, found.says, generation_ + 2); })) {
    generation_ += 2;
    return;
  }
  note(found.says);
  if (found.bad_copies > 0)
    sync(); // Before the good copy is written over there is another.
  note(found.says);
  sync();
}

void hint_file::sync() {
  if (unsynced_ == 0)
    return;
  file_->sync_data();
  unsynced_ = 0;
}

// Notes repair an emptied file, and a start accepts the first copy alone.
bool hint_file::is_in_place() const {
  return files_.size_of(path_) >= copy_bytes && file_->has_name(path_);
}

std::function<bool()> hint_file::plan_sync() {
  unsynced_ = 0;
  return [&files = files_, path = path_] {
    return if_room([&] { files.open(path, open_mode::update)->sync_data(); });
  };
}

} // namespace troupe
