#include "app/kv/watch_table.hpp"

#include "app/kv/databases.hpp"
#include "messages/mutant_names.hpp"

namespace troupe::kv {

namespace {

constexpr std::size_t watch_number_bytes = 8;

} // namespace

void watch_table::add(key_id key, std::uint64_t index, std::uint64_t time, std::uint64_t most_rows) {
  const auto name = name_of(key);
  const auto old = find(name);
  if (old)
    by_time_.erase(rows_.now(), place_of(name, old->time));
  while (!old && !is_empty() && size() >= most_rows)
    remove_oldest();
  put(name, old ? row{old->since, old->watchers + 1, time} : row{index, 1, time});
  enqueue(name, time);
}

void watch_table::release(key_id key, std::uint64_t index) {
  const auto name = name_of(key);
  const auto old = find(name);
  if (!old || old->since > index) // A later row does not count this watcher.
    return;
  if (old->watchers > 1 && !TROUPE_MUTANT(unwatch_affects_all))
    put(name, {old->since, old->watchers - 1, old->time});
  else
    remove(name, place_of(name, old->time));
}

void watch_table::erase(key_id key) {
  const auto name = name_of(key);
  if (const auto old = find(name))
    remove(name, place_of(name, old->time));
}

void watch_table::lapse(std::uint64_t time, std::uint64_t most) {
  for (; most > 0 && !is_empty() && ordered_at(by_time_.at(0)) + row_life < time; --most)
    remove_oldest();
}

bool watch_table::is_unchanged(key_id key, std::uint64_t index) const {
  const auto found = find(name_of(key));
  return found && (found->since <= index || TROUPE_MUTANT(later_watch_hides_change));
}

std::vector<std::uint64_t> watch_table::hashes_in(unsigned database) const {
  std::vector<std::uint64_t> hashes;
  if (!is_empty())
    by_time_.walk(0, [&](std::string_view item) {
      const auto name = item.substr(watch_number_bytes);
      if (static_cast<unsigned char>(name.front()) == database)
        hashes.push_back(ordered_at(name.substr(1)));
      return true;
    });
  return hashes;
}

bool watch_table::read_row(std::string_view name, std::string_view bytes) {
  if (name.size() != 1 + watch_number_bytes || static_cast<unsigned char>(name.front()) >= databases::count
      || bytes.size() != 3 * watch_number_bytes || row_of(bytes).watchers == 0)
    return false;
  rows_.put(name, bytes);
  enqueue(name, row_of(bytes).time);
  return true;
}

watch_table watch_table::fork(fork_kind of_kind) {
  auto made = *this;
  made.rows_ = rows_.fork(of_kind);
  return made;
}

std::string watch_table::name_of(key_id key) {
  std::string name(1, static_cast<char>(key.database));
  append_ordered(name, key.hash);
  return name;
}

watch_table::row watch_table::row_of(std::string_view bytes) {
  const auto number = [&](std::size_t i) { return ordered_at(bytes.substr(i * watch_number_bytes)); };
  return {number(0), number(1), number(2)};
}

std::optional<watch_table::row> watch_table::find(std::string_view name) const {
  const auto bytes = rows_.find(name);
  return bytes ? std::optional{row_of(*bytes)} : std::nullopt;
}

void watch_table::put(std::string_view name, const row& one) {
  std::string bytes;
  for (const auto number : {one.since, one.watchers, one.time})
    append_ordered(bytes, number);
  rows_.put(name, bytes);
}

std::uint64_t watch_table::place_of(std::string_view name, std::uint64_t time) const {
  return by_time_.first_not_before(time, [&](std::string_view item) { return item.substr(watch_number_bytes) < name; });
}

void watch_table::enqueue(std::string_view name, std::uint64_t time) {
  std::string item;
  append_ordered(item, time);
  by_time_.insert(rows_.now(), place_of(name, time), item.append(name));
}

void watch_table::remove(std::string_view name, std::uint64_t place) {
  rows_.erase(name);
  by_time_.erase(rows_.now(), place);
}

void watch_table::remove_oldest() {
  remove(by_time_.at(0).substr(watch_number_bytes), 0);
}

} // namespace troupe::kv
