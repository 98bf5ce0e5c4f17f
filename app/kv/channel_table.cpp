#include "app/kv/channel_table.hpp"

#include "app/kv/command.hpp"
#include "app/kv/sequence.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <limits>
#include <vector>

namespace troupe::kv {

namespace {

constexpr std::size_t holder_count_bytes = 16;
/// This row counts all subscriptions of each holder. One that has none is dropped without a walk.
constexpr std::string_view totals_key = "t";
/// This change removes any count.
constexpr std::int64_t whole_count = std::numeric_limits<std::int32_t>::min();

std::string words_of(std::initializer_list<std::uint64_t> numbers) {
  std::string words;
  for (const auto each : numbers)
    append_ordered(words, each);
  return words;
}

std::uint64_t word_at(std::string_view words, std::size_t i) {
  return ordered_at(words.substr(8 * i));
}

bool is_subscription_key(std::string_view key) {
  return key.starts_with('c') || key.starts_with('p') || key.starts_with('s');
}

bool is_change(std::string_view what) {
  if (what.starts_with('='))
    return what.find(' ') != std::string_view::npos;
  return (what.starts_with('+') || what.starts_with('-')) && is_subscription_key(what.substr(1));
}

/// Returns where a holder's count stands in a row, or would stand.
std::size_t place_of_holder(std::string_view counts, std::uint64_t holder) {
  std::size_t at = 0;
  while (at < counts.size() && ordered_at(counts.substr(at)) < holder)
    at += holder_count_bytes;
  return at;
}

bool has_holder_at(std::string_view counts, std::size_t at, std::uint64_t holder) {
  return at < counts.size() && ordered_at(counts.substr(at)) == holder;
}

bool has_holder(std::string_view counts, std::uint64_t holder) {
  return has_holder_at(counts, place_of_holder(counts, holder), holder);
}

} // namespace

void append_subscriptions_head(std::string& out, const subscriptions_id& id, bool is_first) {
  append_opcode(out, opcode::subscriptions);
  append_argument(out, words_of({id.node, id.start, id.number}) + (is_first ? '\1' : '\0'));
}

// -- entries ---------------------------------------------------------------------------------------------------------

bool channel_table::apply(std::string_view content, std::int64_t now, message_feed* feed, unsigned level) {
  command_reader parts{content};
  const auto head = parts.next().value_or("");
  auto changes = parts;
  while (const auto each = parts.next())
    if (!is_change(*each))
      return false;
  if (head.size() != 25 || !parts.ended())
    return false;
  const subscriptions_id id{word_at(head, 0), word_at(head, 1), word_at(head, 2)};
  const bool is_first = head.back() != 0;
  const auto found = nodes_.find(id.node);
  const bool is_known = found != nodes_.end() && found->second.last.start == id.start;
  const auto last = is_known ? found->second.last.number : 0;
  const bool is_repeat = is_known && id.number == last;
  if (!is_repeat && (is_first ? id.number <= last : !is_known || id.number != last + 1))
    return true;
  if (!is_repeat && is_first && found != nodes_.end())
    drop(id.node, is_known ? nullptr : feed);
  const auto present = nodes_.find(id.node);
  auto holder = present != nodes_.end() ? present->second.holder : std::nullopt;
  if (!holder && has_feature(level, feature::subscription_holders))
    holder = present != nodes_.end() ? id.node : free_holder(id.node);
  put_node({id, now + lease, holder});
  if (is_repeat)
    return true;
  sweep();
  std::int64_t added = 0;
  while (const auto each = changes.next()) {
    change(holder.value_or(id.node), *each);
    added += each->starts_with('+') ? 1 : each->starts_with('-') ? -1 : 0;
  }
  add_to_count(holder.value_or(id.node), totals_key, added);
  if (feed != nullptr)
    feed->items.emplace_back(message_feed::marker{id});
  return true;
}

void channel_table::change(std::uint64_t holder, std::string_view what) {
  const auto rest = what.substr(1);
  if (what.front() != '=')
    return add_to_count(holder, rest, what.front() == '+' ? 1 : -1);
  const auto name = rest.substr(0, rest.find(' '));
  const auto value = rest.substr(name.size() + 1);
  if (settings_.set(name, value))
    channels_.put(std::string{"o"}.append(name), value);
  have_settings_changed_ = true;
}

void channel_table::add_to_count(std::uint64_t holder, std::string_view key, std::int64_t delta) {
  std::string counts{trie_of(key).find(key).value_or("")};
  const auto at = place_of_holder(counts, holder);
  const bool is_there = has_holder_at(counts, at, holder);
  const auto count =
      (is_there ? static_cast<std::int64_t>(word_at(std::string_view{counts}.substr(at), 1)) : 0) + delta;
  counts.replace(at, is_there ? holder_count_bytes : 0,
                 count > 0 ? words_of({holder, static_cast<std::uint64_t>(count)}) : "");
  put_counts(key, counts);
}

void channel_table::put_counts(std::string_view key, std::string_view counts) {
  auto& rows = trie_of(key);
  const auto patterns_before = patterns_.size();
  if (counts.empty())
    rows.erase(key);
  else
    rows.put(key, counts);
  if (patterns_.size() > patterns_before)
    pattern_list_.add(key);
  else if (patterns_.size() < patterns_before)
    pattern_list_.remove(key);
}

trie& channel_table::trie_of(std::string_view key) {
  return key.starts_with(static_cast<char>(channel_kind::pattern)) ? patterns_ : channels_;
}

// -- nodes -----------------------------------------------------------------------------------------------------------

void channel_table::put_node(const node_row& row) {
  nodes_[row.last.node] = row;
  auto words = words_of({row.last.start, row.last.number, static_cast<std::uint64_t>(row.lease_end)});
  if (row.holder)
    append_ordered(words, *row.holder);
  channels_.put('n' + words_of({row.last.node}), words);
  find_next_due();
}

void channel_table::drop(std::uint64_t node, message_feed* feed) {
  const auto row = nodes_.at(node);
  const auto holder = row.holder.value_or(node);
  if (has_holder(channels_.find(totals_key).value_or(""), holder)) {
    add_to_count(holder, totals_key, whole_count);
    put_dropped(holder, {});
    sweep(row.holder ? sweep_work : std::numeric_limits<std::int64_t>::max());
  }
  channels_.erase('n' + words_of({node}));
  nodes_.erase(node);
  find_next_due();
  if (feed != nullptr)
    feed->items.emplace_back(message_feed::dropped{row.last});
}

void channel_table::drop_silent(std::int64_t now, message_feed* feed) {
  for (const auto& [node, row] : std::map{nodes_})
    if (now > row.lease_end)
      drop(node, feed);
}

void channel_table::set_time_back(std::int64_t step) {
  for (const auto& [node, row] : std::map{nodes_})
    put_node({row.last, std::max<std::int64_t>(row.lease_end - step, 1), row.holder});
}

void channel_table::find_next_due() {
  next_due_ = 0;
  for (const auto& [node, row] : nodes_)
    next_due_ = next_due_ == 0 ? row.lease_end : std::min(next_due_, row.lease_end);
}

// -- dropped holders -------------------------------------------------------------------------------------------------

std::uint64_t channel_table::free_holder(std::uint64_t node) const {
  auto holder = node;
  const auto has_it = [&](const auto& each) { return each.second.holder.value_or(each.first) == holder; };
  while (dropped_.contains(holder) || std::ranges::any_of(nodes_, has_it))
    ++holder;
  return holder;
}

void channel_table::put_dropped(std::uint64_t holder, sweep_place place) {
  dropped_[holder] = place;
  channels_.put('d' + words_of({holder}), words_of({place.is_in_channels ? 1U : 0U, place.hash}));
}

void channel_table::sweep(std::int64_t work) {
  constexpr std::size_t bytes_per_work = 32;
  while (!dropped_.empty() && work > 0) {
    const auto holder = dropped_.begin()->first;
    const auto place = dropped_.begin()->second;
    std::vector<std::string> keys;
    std::optional<std::uint64_t> stops_at;
    const auto look_at = [&](std::uint64_t hash, const record& each, bool shares_hash) {
      if (work <= 0 && !shares_hash) {
        stops_at = hash;
        return false;
      }
      const bool is_held = is_subscription_key(each.key()) && has_holder(each.value(), holder);
      if (is_held)
        keys.emplace_back(each.key());
      work -= is_held ? removal_work + static_cast<std::int64_t>(each.key().size() / bytes_per_work) : 1;
      return true;
    };
    (place.is_in_channels ? channels_ : patterns_).walk_from(place.hash, look_at);
    for (const auto& key : keys)
      add_to_count(holder, key, whole_count);
    if (stops_at) {
      put_dropped(holder, {place.is_in_channels, *stops_at});
    } else if (!place.is_in_channels) {
      put_dropped(holder, {true, 0});
    } else {
      dropped_.erase(holder);
      channels_.erase('d' + words_of({holder}));
    }
  }
}

// -- counts ----------------------------------------------------------------------------------------------------------

std::uint64_t channel_table::sum_of(std::string_view counts) const {
  std::uint64_t sum = 0;
  for (; !counts.empty(); counts.remove_prefix(holder_count_bytes))
    sum += dropped_.contains(word_at(counts, 0)) ? 0 : word_at(counts, 1);
  return sum;
}

std::uint64_t channel_table::subscribers(channel_kind kind, std::string_view name) const {
  const auto& rows = kind == channel_kind::pattern ? patterns_ : channels_;
  return sum_of(rows.find(subscription_key(kind, name)).value_or(""));
}

std::uint64_t channel_table::patterns() const {
  if (std::ranges::all_of(dropped_, [](const auto& each) { return each.second.is_in_channels; }))
    return patterns_.size();
  std::uint64_t count = 0;
  walk(channel_kind::pattern, [&](std::string_view, std::uint64_t) { ++count; });
  return count;
}

// -- as a whole ------------------------------------------------------------------------------------------------------

bool channel_table::read_row(std::string_view key, std::string_view row) {
  if (key.starts_with('n') && key.size() == 9 && (row.size() == 24 || row.size() == 32)) {
    put_node({{ordered_at(key.substr(1)), word_at(row, 0), word_at(row, 1)},
              static_cast<std::int64_t>(word_at(row, 2)),
              row.size() == 32 ? std::optional{word_at(row, 3)} : std::nullopt});
    return true;
  }
  if (key.starts_with('d') && key.size() == 9 && row.size() == 16 && word_at(row, 0) <= 1) {
    put_dropped(ordered_at(key.substr(1)), {word_at(row, 0) != 0, word_at(row, 1)});
    return true;
  }
  const bool is_valid = key.starts_with('o')
      ? settings_.set(key.substr(1), row)
      : (is_subscription_key(key) || key == totals_key) && !row.empty() && row.size() % holder_count_bytes == 0;
  if (is_valid && key.starts_with('o'))
    channels_.put(key, row);
  else if (is_valid)
    put_counts(key, row);
  return is_valid;
}

channel_table channel_table::fork(fork_kind of_kind) {
  auto made = *this;
  made.channels_ = channels_.fork(of_kind);
  made.patterns_ = patterns_.fork(of_kind);
  return made;
}

} // namespace troupe::kv
