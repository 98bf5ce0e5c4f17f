#include "persistence/segment.hpp"

#include "messages/disk_space.hpp"
#include "persistence/little_endian.hpp"
#include "persistence/readable_part.hpp"
#include "persistence/zero_file.hpp"
#include "troupe/entry.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>

namespace troupe {

namespace {

constexpr std::string_view segment_magic = "TROUPLOG";
constexpr std::string_view segment_suffix = ".log";
constexpr std::size_t segment_checksum_at = segment_header_bytes - 4;
constexpr std::size_t segment_digits = 16;
constexpr std::string_view retired = "retired-";
constexpr std::string_view damaged = "damaged-";

/// Makes a file with room for so many bytes, and lets `finish` do the rest. False, and nothing is left of it, if there
/// is no room.
template <class Finish>
bool make_draft(file_system& files, const std::string& draft, std::uint64_t size_bytes, Finish finish) {
  auto target = create_draft(files, draft, size_bytes);
  if (!target)
    return false;
  if (finish(*target))
    return true;
  discard_draft(files, draft, std::move(target));
  return false;
}

} // namespace

std::string encode_segment_header(const segment_header& header) {
  std::string bytes(segment_header_bytes, '\0');
  std::copy(segment_magic.begin(), segment_magic.end(), bytes.begin());
  put_le(bytes.data() + 8, log_format_version);
  put_le(bytes.data() + 12, log_format_version);
  put_le(bytes.data() + 16, static_cast<std::uint32_t>(segment_header_bytes));
  put_identity(bytes.data() + 24, header.owner);
  put_le(bytes.data() + 64, static_cast<std::uint64_t>(header.number));
  put_le(bytes.data() + 72, header.size_bytes);
  put_le(bytes.data() + 80, header.salt);
  put_le(bytes.data() + 84, header.chain);
  put_le(bytes.data() + 88, header.first_lsn);
  put_le(bytes.data() + segment_checksum_at, crc32c({bytes.data(), segment_checksum_at}));
  return bytes;
}

segment_header decode_segment_header(const std::string& file, std::string_view bytes, const disk_identity& owner) {
  if (bytes.size() < segment_header_bytes)
    throw storage_error{file, 0, "damaged: the file is shorter than a segment's header"};
  const auto* at = bytes.data();
  const auto version = get_le<std::uint32_t>(at + 8);
  const auto oldest_reader = get_le<std::uint32_t>(at + 12);
  const auto is_whole = crc32c({at, segment_checksum_at}) == get_le<std::uint32_t>(at + segment_checksum_at);
  if (!bytes.starts_with(segment_magic) || !is_whole)
    throw storage_error{file, 0, "damaged: the segment's header does not match its checksum"};
  if (oldest_reader > log_format_version)
    throw storage_error{file, 0,
                        "written in log format " + std::to_string(version) + "; this program reads format "
                            + std::to_string(log_format_version) + ": use the newer program",
                        damage::none};
  segment_header header;
  header.owner = get_identity(at + 24);
  header.number = static_cast<std::uint32_t>(get_le<std::uint64_t>(at + 64));
  header.size_bytes = get_le<std::uint64_t>(at + 72);
  header.salt = get_le<std::uint32_t>(at + 80);
  header.chain = get_le<std::uint32_t>(at + 84);
  header.first_lsn = get_le<std::uint64_t>(at + 88);
  require_same_owner(file, header.owner, owner);
  return header;
}

std::uint32_t salt_of(const disk_identity& owner, std::uint32_t number) {
  char bytes[disk_identity_bytes + 4];
  put_identity(bytes, owner);
  put_le(bytes + disk_identity_bytes, number);
  return crc32c({bytes, sizeof bytes});
}

std::string segment_name(std::uint32_t number) {
  char hex[segment_digits];
  const auto end = std::to_chars(hex, hex + segment_digits, number, 16).ptr;
  const auto used = static_cast<std::size_t>(end - hex);
  return std::string(segment_digits - used, '0') + std::string(hex, used) + std::string{segment_suffix};
}

std::optional<std::uint32_t> segment_number(const std::string& name) {
  if (name.size() != segment_digits + segment_suffix.size() || !name.ends_with(segment_suffix))
    return std::nullopt;
  std::uint32_t number = 0;
  const auto parsed = std::from_chars(name.data(), name.data() + segment_digits, number, 16);
  if (parsed.ec != std::errc{} || parsed.ptr != name.data() + segment_digits || segment_name(number) != name)
    return std::nullopt;
  return number;
}

std::string spare_path(const std::string& directory) {
  return directory + "/spare";
}

std::string reserve_path(const std::string& directory) {
  return directory + "/reserve";
}

std::string damaged_name(std::uint64_t loss, std::uint32_t number) {
  return std::string{damaged} + std::to_string(loss) + "-" + segment_name(number);
}

bool is_damaged_for(const std::string& name, std::uint64_t loss) {
  return name.starts_with(std::string{damaged} + std::to_string(loss) + "-") && !is_leftover(name);
}

std::string draft_of(const std::string& segment_path) {
  return segment_path + ".tmp";
}

std::string retired_name(std::uint32_t number) {
  const auto name = segment_name(number);
  return std::string{retired} + name.substr(0, segment_digits);
}

bool is_leftover(const std::string& name) {
  return name.ends_with(".tmp") || (name.starts_with(retired) && name.size() == retired.size() + segment_digits);
}

bool prepare_zeros(file_system& files, const std::string& path, std::uint64_t size_bytes) {
  const auto zeros = zero_file::create(files, path, size_bytes);
  return zeros && zeros->finish();
}

bool holds_only_zeros(file_system& files, const std::string& path) {
  readable_file source{files, path};
  return source.is_zero_from(0) && !source.unreadable_at();
}

bool has_header(file& segment) {
  std::string header(segment_header_bytes, '\0');
  header.resize(segment.read_at(0, header));
  return !is_zero(header);
}

std::unique_ptr<file> make_segment(file_system& files, const std::string& directory, const segment_header& header,
                                   segment_source source) {
  const auto name = directory + "/" + segment_name(header.number);
  auto draft = name + ".tmp";
  std::unique_ptr<file> segment;
  const auto put_header = [&] {
    return if_room([&] {
      auto target = files.open(draft, open_mode::update);
      if (target->size() < header.size_bytes) // Somebody has emptied the spare or the reserve.
        target->allocate(header.size_bytes);
      target->write_at(0, encode_segment_header(header));
      target->sync_data();
      files.rename(draft, name);
      segment = std::move(target);
    });
  };
  switch (source) {
  case segment_source::prewritten:
    if (!make_draft(files, draft, header.size_bytes, [&](file& target) {
          return write_zeros(target, 0, header.size_bytes, header.size_bytes) && put_header();
        }))
      return nullptr;
    break;
  case segment_source::allocated:
    if (!make_draft(files, draft, header.size_bytes, [&](file&) { return put_header(); }))
      return nullptr;
    break;
  case segment_source::spare:
  case segment_source::reserve:
    // Known by its name only: under any crash it is either still what it was, or a segment with a header.
    draft = source == segment_source::spare ? spare_path(directory) : reserve_path(directory);
    if (!put_header()) {
      if (!is_resource_limit(last_disk_fault()))
        discard_file(files, draft); // It is shared with a copy, or the directory needs its room for the new name.
      return nullptr;
    }
    break;
  }
  unless_full([&] { segment = files.open(name, open_mode::update); }); // So that errors have its new name.
  return segment;
}

} // namespace troupe
