#include "persistence/host_list.hpp"

#include "messages/founders.hpp"
#include "messages/mutant_names.hpp"
#include "messages/numbers.hpp"
#include "messages/wire.hpp"
#include "persistence/readable_part.hpp"
#include "persistence/replica_directory.hpp"
#include "persistence/segment.hpp"

#include <algorithm>
#include <array>
#include <optional>

namespace troupe {

namespace {

constexpr std::uint8_t host_list_format = 2;
constexpr std::size_t list_header_bytes = 4096; ///< Each has a block of its own, so one torn write spoils only one.
constexpr std::size_t list_changes_begin = 2 * list_header_bytes;
constexpr std::size_t room_for_removals = std::size_t{32} << 10;

std::string encode_list_change(const host_list_change& change) {
  const auto& [version, replicas, promises] = change.added;
  std::string bytes;
  put_numbers(bytes, version, replicas.size(), promises.size(), change.removed.size());
  for (const auto& [id, each] : replicas) {
    put_numbers(bytes, id);
    for (const auto& field : {each.kind, each.name, encode(each.members)})
      put_bytes(bytes, field);
  }
  for (const auto& [kind, level] : promises) {
    put_bytes(bytes, kind);
    put_numbers(bytes, level);
  }
  for (const auto id : change.removed)
    put_numbers(bytes, id);
  return bytes;
}

std::optional<host_list_change> take_list_change(number_reader& in) {
  host_list_change change{{in.next()}};
  const auto replicas = in.count();
  const auto promises = in.count();
  const auto removed = in.count();
  for (std::size_t i = 0; i < replicas; ++i) {
    auto& each = change.added.replicas[in.next<group_id>()];
    each.kind = in.bytes();
    each.name = in.bytes();
    const auto members = decode_founders_or_members(in.bytes());
    if (!members)
      return std::nullopt;
    each.members = *members;
  }
  for (std::size_t i = 0; i < promises; ++i) {
    auto& level = change.added.promises[std::string{in.bytes()}];
    level = in.next<versioned_level>();
  }
  for (std::size_t i = 0; i < removed; ++i)
    change.removed.push_back(in.next<group_id>());
  return in.sound() ? std::optional{std::move(change)} : std::nullopt;
}

void apply_list_change(const host_list_change& change, host_list_content& to) {
  to.catalog_version = std::max(to.catalog_version, change.added.catalog_version);
  to.replicas.insert(change.added.replicas.begin(), change.added.replicas.end());
  for (const auto& [kind, level] : change.added.promises)
    to.promises[kind] = higher_of(to.promises[kind], level);
  for (const auto id : change.removed)
    to.replicas.erase(id);
}

} // namespace

struct host_list::reading {
  host_list_content content;
  extent changes;
  std::string bytes; ///< Of the changes.
  std::uint64_t capacity = 0;
};

std::string host_list::header_of(const extent& changes) {
  std::string bytes;
  wire_writer{bytes}.put(host_list_format).put(changes.bytes).put(changes.checksum);
  const auto checksum = crc32c(bytes);
  wire_writer{bytes}.put(checksum);
  return bytes;
}

// The first header is synced with its changes, and the second one after them. Only then does the host act.
// So if one header is torn or damaged, the other covers all that the host has acted on.
host_list::reading host_list::read_file(file_system& files, const std::string& path) {
  if (!files.exists(path))
    throw storage_error{path, "is missing", damage::corrupt, {}, keep_the_directory()};
  const auto whole = read_needed(files, path);
  const auto part_from = [&](std::size_t at) { return std::string_view{whole}.substr(std::min(at, whole.size())); };
  const auto changes = part_from(list_changes_begin);
  std::array<std::optional<extent>, 2> sound;
  for (std::size_t i = 0; i < sound.size(); ++i) {
    const auto header = part_from(i * list_header_bytes);
    wire_reader in{header};
    static_cast<void>(in.take<std::uint8_t>());
    const extent said{in.take<std::uint64_t>(), in.take<std::uint32_t>()};
    if (header.starts_with(header_of(said)) && said.bytes <= changes.size()
        && crc32c(changes.substr(0, said.bytes)) == said.checksum)
      sound.at(i) = said;
  }
  const auto newest = sound[0] ? sound[0] : sound[1];
  if (!newest)
    throw storage_error{
        path, "has a wrong checksum, or is of a newer release", damage::corrupt, {}, keep_the_directory()};
  reading found{{}, *newest, std::string{changes.substr(0, newest->bytes)}, changes.size()};
  for (number_reader in{found.bytes}; !in.complete();) {
    const auto change = take_list_change(in);
    if (!change)
      throw storage_error{path, "was written by a newer release; run that one", damage::none};
    apply_list_change(*change, found.content);
  }
  return found;
}

host_list_content host_list::read(file_system& files, const std::string& data_directory) {
  return read_file(files, replica_list_path(data_directory)).content;
}

host_list::host_list(file_system& files, const std::string& data_directory, bool must_exist)
    : files_{files}, path_{replica_list_path(data_directory)} {
  if (!must_exist && !files.exists(path_)) {
    files.make_directories(directory_of(path_));
    rewrite({});
  }
  auto found = read_file(files, path_);
  // A killed host may have left all of this in the kernel's cache. After a failed sync, only a new write saves it.
  with_reserve(files, data_directory + "/log", [&] {
    files.sync_directory(directory_of(path_));
    write_changes(0, found.bytes, found.changes);
  });
  content_ = std::move(found.content);
  written_ = found.changes;
  capacity_ = found.capacity;
}

std::set<group_id> host_list_content::groups() const {
  std::set<group_id> all{no_group};
  for (const auto& [id, each] : replicas)
    all.insert(all.end(), id);
  return all;
}

void host_list::write(const host_list_change& change) {
  const auto bytes = encode_list_change(change);
  const bool only_removes = change.added.replicas.empty() && change.added.promises.empty();
  if (is_in_doubt_ || written_.bytes + bytes.size() + (only_removes ? 0 : room_for_removals) > capacity_) {
    auto next = content_;
    apply_list_change(change, next);
    return rewrite(std::move(next));
  }
  const extent next{written_.bytes + bytes.size(), crc32c(bytes, written_.checksum)};
  write_changes(written_.bytes, bytes, next);
  written_ = next;
  apply_list_change(change, content_);
}

void host_list::write_changes(std::uint64_t offset, std::string_view bytes, const extent& all) {
  const auto own = files_.open(path_, open_mode::update);
  is_in_doubt_ = true;
  own->write_at(list_changes_begin + offset, bytes);
  for (const auto at : {std::size_t{0}, list_header_bytes}) {
    own->write_at(at, header_of(all));
    if (!TROUPE_MUTANT(list_not_synced))
      own->sync_data();
  }
  is_in_doubt_ = false;
}

// The new file has room for as many changes again. So rewrites cost each change only its own size.
void host_list::rewrite(host_list_content next) {
  const auto changes = encode_list_change({next});
  const extent all{changes.size(), crc32c(changes)};
  auto bytes = header_of(all);
  bytes.resize(list_header_bytes);
  bytes += bytes + changes;
  bytes.resize(bytes.size() + changes.size() + 2 * room_for_removals);
  try {
    replace_durably(files_, path_, bytes);
  } catch (const io_error&) {
    // A rewrite that has found no space leaves the former file, in which removals still have room.
    const bool was_in_doubt = std::exchange(is_in_doubt_, true);
    if (!was_in_doubt && capacity_ > 0)
      unless_full([&] { is_in_doubt_ = read_file(files_, path_).changes != written_; });
    throw;
  }
  is_in_doubt_ = false;
  content_ = std::move(next);
  written_ = all;
  capacity_ = bytes.size() - list_changes_begin;
}

} // namespace troupe
