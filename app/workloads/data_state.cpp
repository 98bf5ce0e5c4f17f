#include "app/workloads/data_state.hpp"

#include <algorithm>
#include <array>

namespace troupe {

namespace {

template <class Entries>
auto place_of(Entries& all, std::string_view key) {
  return std::lower_bound(all.begin(), all.end(), key,
                          [](const auto& each, std::string_view name) { return each.first < name; });
}

} // namespace

const data_value* data_state::find(std::string_view key) const {
  const auto at = place_of(all_, key);
  return at != all_.end() && at->first == key ? at->second.get() : nullptr;
}

void data_state::put(std::string_view key, data_value value) {
  auto at = place_of(all_, key);
  if (at == all_.end() || at->first != key)
    at = all_.emplace(at, key, nullptr);
  at->second = std::make_shared<const data_value>(std::move(value));
}

void data_state::erase(std::string_view key) {
  const auto at = place_of(all_, key);
  if (at != all_.end() && at->first == key)
    all_.erase(at);
}

bool operator==(const data_state& one, const data_state& other) {
  return std::equal(one.all_.begin(), one.all_.end(), other.all_.begin(), other.all_.end(),
                    [](const auto& a, const auto& b) {
                      return a.first == b.first && (a.second == b.second || *a.second == *b.second);
                    });
}

void drop_field(data_state& state, const std::string& key, const std::string& field) {
  auto hash = *state.find(key);
  auto at = hash.items.begin();
  while (*at != field)
    at += 2;
  hash.items.erase(at, at + 2);
  hash.field_deadlines.erase(field);
  hash.items.empty() ? state.erase(key) : state.put(key, std::move(hash));
}

void drop_expired(data_state& state, std::int64_t now) {
  for (const auto& [key, value] : std::vector{state.all()}) {
    for (const auto& [field, deadline] : value->field_deadlines)
      if (now > deadline)
        drop_field(state, key, field);
    if (value->deadline != 0 && now > value->deadline)
      state.erase(key);
  }
}

std::string shortened(const std::string& word) {
  constexpr std::size_t shown = 24;
  return word.size() <= shown ? word : word.substr(0, shown) + "...(" + std::to_string(word.size()) + " bytes)";
}

std::string words_of(const data_state& state) {
  static constexpr std::array names{"string", "list", "set", "sorted set", "hash"};
  std::string words;
  for (const auto& [key, value] : state.all()) {
    words += (words.empty() ? "" : ", ") + key + ": " + names.at(static_cast<std::size_t>(value->what));
    for (const auto& each : value->items)
      words += ' ' + shortened(each);
    for (const auto& [field, deadline] : value->field_deadlines)
      words += " (" + field + " until " + std::to_string(deadline) + ')';
    if (value->deadline != 0)
      words += " (until " + std::to_string(value->deadline) + ')';
  }
  return words.empty() ? "no keys" : words;
}

} // namespace troupe

std::size_t std::hash<troupe::data_state>::operator()(const troupe::data_state& state) const noexcept {
  std::size_t sum = 0;
  const auto add = [&](std::size_t value) { sum = (sum ^ value) * 0x9e3779b97f4a7c15ull; };
  for (const auto& [key, value] : state.all()) {
    add(std::hash<std::string>{}(key));
    add(static_cast<std::size_t>(value->deadline) * 8 + static_cast<std::size_t>(value->what));
    for (const auto& each : value->items)
      add(std::hash<std::string>{}(each));
  }
  return sum;
}
