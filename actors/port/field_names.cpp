#include "troupe/detail/field_names.hpp"

#include <algorithm>
#include <format>
#include <ranges>

namespace troupe::typed_parts {

void name_finder::open_struct(std::size_t place) {
  structs_.push_back({{}, place, {}});
}

void name_finder::close_struct() {
  if (structs_.size() == 1)
    for (const auto& each : structs_.front().members)
      if (!each.name.contains('.') && !std::ranges::contains(places_, each.name, &named_place::name))
        places_.push_back({each.name, named_place::not_stored});
  structs_.pop_back();
}

void name_finder::open_field(const void* address, const std::type_info& type, std::string_view label) {
  auto& inner = structs_.back();
  const auto member = std::ranges::find_if(
      inner.members, [&](const data_member& each) { return each.address == address && *each.type == type; });
  inner.field = member != inner.members.end() ? member->name : label;
}

void name_finder::close_field(std::size_t begin, std::size_t end) {
  const auto& inner = structs_.back();
  if (inner.field.empty() || begin == end) // An empty struct in a message has no place.
    return;
  const auto place = static_cast<std::uint32_t>(begin);
  places_.push_back({std::format("{}@{}:{}", inner.field, structs_.size(), inner.place), place});
  const auto path = structs_ | std::views::transform(&open_one::field);
  if (std::ranges::none_of(path, &std::string::empty))
    places_.push_back({path | std::views::join_with('.') | std::ranges::to<std::string>(), place});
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
