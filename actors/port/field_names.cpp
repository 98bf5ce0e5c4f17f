#include "troupe/detail/field_names.hpp"

#include <algorithm>
#include <ranges>

namespace troupe::typed_parts {

void name_finder::open_struct(std::size_t place, bool is_plain) {
  structs_.push_back({{}, place, is_plain, {}});
}

// A member counts as passed if a part of it is, as by `f(x.origin.x, x.origin.y)`.
void name_finder::close_struct() {
  auto& inner = structs_.back();
  for (const auto& member : inner.members) {
    const auto passes = [&](const data_member& each) {
      return each.is_passed && (each.name == member.name || each.name.starts_with(member.name + '.'));
    };
    if (!member.name.contains('.') && std::ranges::none_of(inner.members, passes)) {
      inner.field = member.name;
      add_names({&named_place::not_passed, 1}, 0);
    }
  }
  structs_.pop_back();
}

void name_finder::open_field(const void* address, const std::type_info& type, std::string_view label) {
  auto& inner = structs_.back();
  inner.field = label;
  for (auto& each : inner.members)
    if (each.address == address && *each.type == type) {
      inner.field = each.name;
      each.is_passed = true;
    }
}

void name_finder::close_field(std::size_t begin, std::size_t end) {
  if (!structs_.back().field.empty() && begin != end) // An empty struct in a message has no place.
    add_names({}, begin);
}

void name_finder::add_names(std::string_view prefix, std::size_t place) {
  const auto& inner = structs_.back();
  const auto add = [&](const std::string& name) {
    places_.push_back({std::string{prefix} + name, static_cast<std::uint32_t>(place), inner.is_plain});
  };
  add(inner.field + '@' + std::to_string(structs_.size()) + ':' + std::to_string(inner.place));
  const auto path = structs_ | std::views::transform(&open_one::field);
  if (std::ranges::none_of(path, &std::string::empty))
    add(path | std::views::join_with('.') | std::ranges::to<std::string>());
}

std::vector<named_place> name_finder::unique_places() const {
  auto all = places_;
  std::ranges::sort(all, {}, &named_place::name);
  std::vector<named_place> unique;
  for (const auto same : all | std::views::chunk_by([](const auto&a, const auto&b) { return a.name == b.name; }))
    if (same.size() == 1)
      unique.push_back(same.front());
  return unique;
}

} // namespace troupe::typed_parts
