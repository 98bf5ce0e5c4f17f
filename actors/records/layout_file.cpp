// docs/internals/disk-format.md describes the files.
#include "actors/records/layout_file.hpp"

#include "messages/program_version.hpp"
#include "messages/wire.hpp"
#include "troupe/replicated_machine.hpp"

#include <algorithm>
#include <map>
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

std::vector<std::uint64_t> take_layout(wire_reader& in) {
  std::vector<std::uint64_t> layout;
  for (auto left = in.take<std::uint32_t>(); left > 0 && in.sound(); --left)
    layout.push_back(in.take<std::uint64_t>());
  return layout;
}

void require_layouts(const state_machine& machine, std::string_view recorded, program_version used) {
  wire_reader in{recorded};
  for (unsigned version = 1; version <= used; ++version)
    require_layout(machine, static_cast<program_version>(version), take_layout(in));
}

/// Returns whether `own` begins with `former`, and may still have a new field in between.
/// Such a field pushes the former last one among those that look appended.
bool may_hide_insertion(const std::vector<std::uint64_t>& former, const std::vector<std::uint64_t>& own) {
  const auto [unmatched, appended] = std::ranges::mismatch(former, own);
  return !former.empty() && unmatched == former.end() && std::find(appended, own.end(), former.back()) != own.end();
}

using typed_parts::message_layout;
using layouts_by_tag = std::map<std::pair<typed_parts::tag_kind, std::string>, message_layout>;

std::vector<message_layout> message_layouts_of(const state_machine& machine) {
  const auto* typed = dynamic_cast<const typed_parts::typed_machine*>(&machine);
  return typed != nullptr ? typed->message_layouts() : std::vector<message_layout>{};
}

layouts_by_tag decode_message_layouts(std::string_view bytes) {
  layouts_by_tag all;
  for (wire_reader in{bytes}; in.left() > 0;) {
    message_layout one;
    one.kind = static_cast<typed_parts::tag_kind>(in.take<std::uint8_t>());
    one.since = in.take<program_version>();
    one.checksum = in.take<std::uint64_t>();
    one.tag = in.take_bytes(in.take<std::uint8_t>());
    if (!in.sound())
      return {};
    all.emplace(std::pair{one.kind, one.tag}, one);
  }
  return all;
}

std::string encode_message_layouts(const layouts_by_tag& all) {
  std::string bytes;
  wire_writer out{bytes};
  for (const auto& [key, one] : all) {
    out.put(static_cast<std::uint8_t>(one.kind));
    out.put(one.since);
    out.put(one.checksum);
    out.put(static_cast<std::uint8_t>(one.tag.size()));
    bytes += one.tag;
  }
  return bytes;
}

} // namespace

std::string read_record(file_system& files, const std::string& path) try {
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

void write_record(file_system& files, const std::string& path, const std::string& bytes) try {
  std::string checksum;
  wire_writer{checksum}.put(crc32c(bytes));
  replace_durably(files, path, checksum + bytes);
} catch (const io_error& failure) {
  if (!failure.is_lack_of_room())
    throw;
}

void check_and_record_layouts(file_system& files, const std::string& path, const state_machine& machine,
                              program_version used, program_version highest) {
  const auto own = encode_layouts(machine, highest);
  if (own.empty())
    return;
  const auto recorded = read_record(files, path);
  try {
    require_layouts(machine, recorded, used);
  } catch (const std::runtime_error& changed) {
    throw std::runtime_error{std::string{changed.what()} + ". If the program that ran last was the wrong one, delete "
                             + path};
  }
  if (own != recorded)
    write_record(files, path, own);
}

void check_new_fields(file_system& files, const std::string& path, const state_machine& machine, program_version used) {
  const auto recorded = read_record(files, path);
  wire_reader in{recorded};
  for (unsigned version = 1; version <= used; ++version) {
    const auto former = take_layout(in);
    if (may_hide_insertion(former, machine.saved_layout(static_cast<program_version>(version))))
      throw std::runtime_error{
          "the state has a new field without a conversion, and its type is that of the former last field, number "
          + std::to_string(former.size())
          + ". If it was inserted, it would take another field's stored value. Nothing is lost. Run the former "
            "program, or keep the former struct and give the new one `using version = troupe::state_version<"
          + std::to_string(version + 1)
          + ", former>` and a `convert`. Only if all new fields are behind the former ones, you may instead delete "
          + path};
  }
}

void check_message_layouts(file_system& files, const std::string& path, const state_machine& machine,
                           program_version used) {
  const auto recorded = decode_message_layouts(read_record(files, path));
  for (const auto& own : message_layouts_of(machine)) {
    const auto found = recorded.find({own.kind, own.tag});
    if (found == recorded.end() || found->second.checksum == own.checksum || found->second.since > used)
      continue;
    throw std::runtime_error{
        std::string{"the layout of the "} + (own.kind == typed_parts::tag_kind::effect ? "effect" : "message") + " \""
        + own.tag
        + "\" has changed, and the stored data may hold its former fields. Nothing is lost. Run the former program, or "
          "keep the former fields under this tag and give the new ones a new tag. If the program that ran last was the "
          "wrong one, or no host's log, timer or effect holds this tag, delete "
        + path};
  }
}

void record_message_layouts(file_system& files, const std::string& path, const state_machine& machine) {
  const auto own = message_layouts_of(machine);
  if (own.empty())
    return;
  const auto before = read_record(files, path);
  auto all = decode_message_layouts(before);
  for (const auto& each : own) {
    if (each.since == 0) // A read.
      continue;
    auto& one = all.try_emplace({each.kind, each.tag}, each).first->second;
    one.since = one.checksum == each.checksum ? std::min(one.since, each.since) : each.since;
    one.checksum = each.checksum;
  }
  if (const auto bytes = encode_message_layouts(all); bytes != before)
    write_record(files, path, bytes);
}

} // namespace troupe
