// docs/internals/disk-format.md describes the file.
#include "actors/records/names_file.hpp"

#include "actors/records/layout_file.hpp"
#include "messages/wire.hpp"
#include "troupe/replicated_machine.hpp"

#include <algorithm>
#include <map>
#include <stdexcept>

namespace troupe {

namespace {

using typed_parts::field_names;
using typed_parts::named_place;
using typed_parts::stored_names;
using names_by_subject = std::map<std::string, stored_names>;

std::vector<stored_names> names_of(const state_machine& machine) {
  const auto* typed = dynamic_cast<const typed_parts::typed_machine*>(&machine);
  return typed != nullptr ? typed->all_names() : std::vector<stored_names>{};
}

names_by_subject decode_names(std::string_view bytes) {
  names_by_subject all;
  for (wire_reader in{bytes}; in.left() > 0;) {
    const auto take_text = [&in] { return std::string{in.take_bytes(in.take<std::uint32_t>())}; };
    stored_names one;
    one.subject = take_text();
    one.since = in.take<program_version>();
    for (auto left = in.take<std::uint32_t>(); left > 0 && in.sound(); --left)
      one.names.layout.push_back(in.take<std::uint64_t>());
    for (auto left = in.take<std::uint32_t>(); left > 0 && in.sound(); --left)
      one.names.places.push_back({take_text(), in.take<std::uint32_t>()});
    if (!in.sound())
      return {};
    all.emplace(one.subject, one);
  }
  return all;
}

std::string encode_names(const names_by_subject& all) {
  std::string bytes;
  wire_writer out{bytes};
  const auto put_size = [&out](const auto& list) { out.put(static_cast<std::uint32_t>(list.size())); };
  for (const auto& [subject, one] : all) {
    put_size(subject);
    bytes += subject;
    out.put(one.since);
    put_size(one.names.layout);
    for (const auto field : one.names.layout)
      out.put(field);
    put_size(one.names.places);
    for (const auto& each : one.names.places) {
      put_size(each.name);
      bytes += each.name;
      out.put(each.place);
    }
  }
  return bytes;
}

/// Returns how `own` contradicts `former`, if it does.
std::optional<std::string> find_contradiction(const field_names& former, const field_names& own) {
  if (!std::ranges::starts_with(own.layout, former.layout)) // The checks of the layouts decide.
    return std::nullopt;
  for (const auto& each : former.places) {
    const bool was_passed = !each.name.starts_with(named_place::not_passed);
    const auto name = each.name.substr(was_passed ? 0 : 1);
    const auto now = std::ranges::lower_bound(own.places, name, {}, &named_place::name);
    if (now == own.places.end() || now->name != name)
      continue;
    const auto shown = name.substr(0, name.rfind('@'));
    if (was_passed && now->place != each.place)
      return "the field \"" + shown + "\" has changed its place, and would take another field's stored value";
    if (!was_passed && now->is_of_plain_struct)
      return "an inspect has omitted or converted the member \"" + shown + "\", and that inspect is gone";
  }
  return std::nullopt;
}

} // namespace

void check_field_names(file_system& files, const std::string& path, const state_machine& machine,
                       program_version used) {
  const auto recorded = decode_names(read_record(files, path));
  for (const auto& own : names_of(machine)) {
    const auto found = recorded.find(own.subject);
    if (found == recorded.end() || found->second.since > used)
      continue;
    if (const auto why = find_contradiction(found->second.names, own.names))
      throw std::runtime_error{
          "in the " + own.subject + ", " + *why
          + ". Nothing is lost. Keep the former order, and the former inspect if it differs from the struct. For "
            "another order, give the state a new version with a conversion, or the message a new tag. If only names "
            "have changed, or the program that ran last was the wrong one, delete "
          + path};
  }
}

void record_field_names(file_system& files, const std::string& path, const state_machine& machine) {
  const auto own = names_of(machine);
  if (own.empty())
    return;
  const auto before = read_record(files, path);
  auto all = decode_names(before);
  for (auto each : own) {
    if (const auto former = all.find(each.subject);
        former != all.end() && former->second.names.layout == each.names.layout)
      each.since = std::min(each.since, former->second.since);
    all.insert_or_assign(each.subject, each);
  }
  if (const auto bytes = encode_names(all); bytes != before)
    write_record(files, path, bytes);
}

} // namespace troupe
