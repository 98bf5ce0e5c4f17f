#include "app/kv/script_catalog.hpp"

#include "app/kv/command.hpp"
#include "app/protocol/words.hpp"

#include <algorithm>

namespace troupe::kv {

namespace {

/// What a row takes beside its value.
constexpr std::uint64_t catalog_row_bytes = 128;

constexpr int has_description_mark = 1;
constexpr int has_completed_mark = 2;

constexpr char source_completed = 1;
constexpr char source_of_eval = 2;
constexpr char source_of_load = 4;
constexpr std::size_t source_order_bytes = 8;

bool has_source_flag(std::string_view row, char flag) {
  return !row.empty() && (row.front() & flag) != 0;
}

std::size_t source_head_bytes(std::string_view row) {
  return 1 + (has_source_flag(row, source_of_eval) ? source_order_bytes : 0);
}

std::string eviction_item(std::string_view digest, std::string_view row) {
  return std::string{row.substr(1, source_order_bytes)}.append(digest);
}

std::uint64_t eviction_place(const sequence& all, std::string_view item) {
  return all.first_not_before(ordered_at(item), [item](auto each) { return each < item; });
}

} // namespace

std::string script_library::encode() const {
  std::string row;
  for (const auto part : {name, digest, code})
    append_argument(row, part);
  for (const auto& each : functions) {
    append_argument(row, each.name);
    const auto marks = (each.description ? has_description_mark : 0) | (each.has_completed ? has_completed_mark : 0);
    std::string about{static_cast<char>(each.flags), static_cast<char>(marks)};
    append_argument(row, about.append(each.description.value_or("")));
  }
  return row;
}

std::optional<script_library> script_library::decode(std::string_view row) {
  command_reader parts{row};
  script_library made{parts.next().value_or(""), parts.next().value_or(""), parts.next().value_or("")};
  while (const auto name = parts.next()) {
    const auto about = parts.next().value_or("");
    if (about.size() < 2)
      return std::nullopt;
    made.functions.push_back({*name, static_cast<script_flags>(about[0]),
                              (about[1] & has_description_mark) != 0 ? std::optional{about.substr(2)} : std::nullopt,
                              (about[1] & has_completed_mark) != 0});
  }
  if (!parts.ended() || made.name.empty() || made.digest.size() != digest_bytes || made.functions.empty())
    return std::nullopt;
  return made;
}

std::optional<std::string_view> script_catalog::source(std::string_view digest) const {
  const auto row = sources_.find(digest);
  return row ? std::optional{row->substr(source_head_bytes(*row))} : std::nullopt;
}

bool script_catalog::has_completed(std::string_view digest) const {
  return has_source_flag(sources_.find(digest).value_or(""), source_completed);
}

bool script_catalog::is_evictable(std::string_view digest) const {
  return has_source_flag(sources_.find(digest).value_or(""), source_of_eval);
}

bool script_catalog::has_room(std::size_t bytes, std::uint64_t room) const {
  return loaded_bytes_ + 1 + source_order_bytes + bytes + catalog_row_bytes <= room;
}

void script_catalog::cache(std::string_view digest, std::string_view source, source_origin origin, std::uint64_t room) {
  if (const auto known = this->source(digest)) {
    if (origin == source_origin::script_load && is_evictable(digest)) {
      std::string row(1, static_cast<char>(source_of_load | (has_completed(digest) ? source_completed : 0)));
      row += *known;
      erase_source(digest);
      add_source_row(digest, row);
    }
    return;
  }
  if (digest.size() != digest_bytes || !has_room(source.size(), room))
    return;
  std::string row(1, origin == source_origin::eval ? source_of_eval : source_of_load);
  if (origin == source_origin::eval)
    append_ordered(row, evictable_.is_empty() ? 0 : ordered_at(evictable_.at(evictable_.size() - 1)) + 1);
  row += source;
  while (!evictable_.is_empty() && loaded_bytes_ + evictable_bytes_ + row.size() + catalog_row_bytes > room)
    erase_source(std::string{evictable_.at(0).substr(source_order_bytes)});
  add_source_row(digest, row);
}

/// The source must be evictable.
void script_catalog::erase_source(std::string_view digest) {
  const auto row = sources_.find(digest).value_or("");
  source_bytes_ -= row.size() + catalog_row_bytes;
  evictable_bytes_ -= row.size() + catalog_row_bytes;
  evictable_.erase(sources_.now(), eviction_place(evictable_, eviction_item(digest, row)));
  sources_.erase(digest);
}

bool script_catalog::add_source(std::string_view digest, std::string_view source) {
  return add_source_row(digest, std::string(1, '\0').append(source));
}

bool script_catalog::add_source_row(std::string_view digest, std::string_view row) {
  if (digest.size() != digest_bytes || row.size() < source_head_bytes(row) || sources_.find(digest))
    return false;
  sources_.put(digest, row);
  source_bytes_ += row.size() + catalog_row_bytes;
  if (has_source_flag(row, source_of_eval)) {
    const auto item = eviction_item(digest, row);
    evictable_.insert(sources_.now(), eviction_place(evictable_, item), item);
    evictable_bytes_ += row.size() + catalog_row_bytes;
  } else if (has_source_flag(row, source_of_load)) {
    loaded_bytes_ += row.size() + catalog_row_bytes;
  }
  return true;
}

void script_catalog::mark_script_completed(std::string_view digest) {
  if (const auto found = sources_.find(digest)) {
    std::string row{*found};
    row.front() |= source_completed;
    sources_.put(digest, row);
  }
}

void script_catalog::mark_function_completed(std::string_view function) {
  auto owner = library_of(function);
  if (!owner)
    return;
  for (auto& each : owner->functions)
    each.has_completed = each.has_completed || each.name == function;
  libraries_.put(std::string{owner->name}, owner->encode());
}

void script_catalog::clear_sources() {
  sources_.clear();
  evictable_ = {};
  source_bytes_ = loaded_bytes_ = evictable_bytes_ = 0;
}

std::optional<script_library> script_catalog::library(std::string_view name) const {
  return script_library::decode(libraries_.find(name).value_or(""));
}

std::optional<script_library> script_catalog::library_of(std::string_view function) const {
  const auto name = functions_.find(lower_case(function));
  return name ? library(*name) : std::nullopt;
}

std::vector<script_library> script_catalog::libraries() const {
  std::vector<script_library> all;
  libraries_.walk_from(0, [&](std::uint64_t, const record& row, bool) {
    all.push_back(*script_library::decode(row.value()));
    return true;
  });
  std::sort(all.begin(), all.end(), [](const auto& one, const auto& other) { return one.name < other.name; });
  return all;
}

bool script_catalog::add_library(std::string_view row) {
  const auto added = script_library::decode(row);
  const auto is_taken = [this](const auto& each) { return functions_.find(lower_case(each.name)).has_value(); };
  if (!added || libraries_.find(added->name) || std::any_of(added->functions.begin(), added->functions.end(), is_taken))
    return false;
  for (const auto& each : added->functions)
    functions_.put(lower_case(each.name), added->name);
  libraries_.put(added->name, row);
  library_bytes_ += row.size() + catalog_row_bytes * (1 + added->functions.size());
  return true;
}

bool script_catalog::erase_library(std::string_view name) {
  const auto row = libraries_.find(name);
  if (!row)
    return false;
  const auto functions = script_library::decode(*row)->functions;
  for (const auto& each : functions)
    functions_.erase(lower_case(each.name));
  library_bytes_ -= row->size() + catalog_row_bytes * (1 + functions.size());
  return libraries_.erase(name);
}

void script_catalog::clear_libraries() {
  libraries_.clear();
  functions_.clear();
  library_bytes_ = 0;
}

script_catalog script_catalog::fork(fork_kind of_kind) {
  auto made = *this;
  made.sources_ = sources_.fork(of_kind);
  made.libraries_ = libraries_.fork(of_kind);
  made.functions_ = functions_.fork(of_kind);
  return made;
}

} // namespace troupe::kv
