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
  return row ? std::optional{row->substr(1)} : std::nullopt;
}

bool script_catalog::has_completed(std::string_view digest) const {
  return sources_.find(digest).value_or("").starts_with('\1');
}

bool script_catalog::add_source(std::string_view digest, std::string_view source) {
  return add_source_row(digest, std::string(1, '\0').append(source));
}

bool script_catalog::add_source_row(std::string_view digest, std::string_view row) {
  if (digest.size() != digest_bytes || row.empty() || sources_.find(digest))
    return false;
  sources_.put(digest, row);
  source_bytes_ += row.size() + catalog_row_bytes;
  return true;
}

void script_catalog::mark_script_completed(std::string_view digest) {
  if (const auto found = source(digest))
    sources_.put(digest, std::string(1, '\1').append(*found));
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
  source_bytes_ = 0;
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

script_catalog script_catalog::fork() {
  auto made = *this;
  made.sources_ = sources_.fork();
  made.libraries_ = libraries_.fork();
  made.functions_ = functions_.fork();
  return made;
}

} // namespace troupe::kv
