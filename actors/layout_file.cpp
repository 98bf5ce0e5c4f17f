// docs/internals/disk-format.md describes the file.
#include "actors/layout_file.hpp"

#include "messages/program_version.hpp"
#include "messages/wire.hpp"

#include <stdexcept>

namespace troupe {

namespace {

/// Returns an empty string if no version has a layout.
std::string encode_layouts(const state_machine& machine, program_version highest) {
  std::string bytes;
  wire_writer out{bytes};
  bool has_any = false;
  for (unsigned version = 1; version <= highest; ++version) {
    const auto layout = machine.saved_layout(static_cast<program_version>(version));
    has_any = has_any || !layout.empty();
    out.put(static_cast<std::uint32_t>(layout.size()));
    for (const auto field : layout)
      out.put(field);
  }
  return has_any ? bytes : std::string{};
}

/// Returns the file without its checksum. That is empty if the file is missing or damaged.
std::string read_layouts(file_system& files, const std::string& path) try {
  const auto whole = read_whole(files, path);
  wire_reader in{whole};
  const auto checksum = in.take<std::uint32_t>();
  const auto rest = in.take_bytes(in.left());
  return checksum == crc32c(rest) ? std::string{rest} : std::string{};
} catch (const io_error& failure) {
  if (failure.fault() == disk_fault::no_descriptors) // The file may be sound, and must not be replaced unread.
    throw;
  return {};
}

void write_layouts(file_system& files, const std::string& path, const std::string& layouts) try {
  std::string checksum;
  wire_writer{checksum}.put(crc32c(layouts));
  replace_durably(files, path, checksum + layouts);
} catch (const io_error& failure) {
  if (!failure.is_lack_of_room())
    throw;
}

void require_layouts(const state_machine& machine, std::string_view recorded, program_version used) {
  wire_reader in{recorded};
  for (unsigned version = 1; version <= used; ++version) {
    std::vector<std::uint64_t> layout;
    for (auto left = in.take<std::uint32_t>(); left > 0 && in.sound(); --left)
      layout.push_back(in.take<std::uint64_t>());
    require_layout(machine, static_cast<program_version>(version), layout);
  }
}

} // namespace

void check_and_record_layouts(file_system& files, const std::string& path, const state_machine& machine,
                              program_version used, program_version highest) {
  const auto own = encode_layouts(machine, highest);
  if (own.empty())
    return;
  const auto recorded = read_layouts(files, path);
  try {
    require_layouts(machine, recorded, used);
  } catch (const std::runtime_error& changed) {
    throw std::runtime_error{std::string{changed.what()} + ". If the program that ran last was the wrong one, delete "
                             + path};
  }
  if (own != recorded)
    write_layouts(files, path, own);
}

} // namespace troupe
