#include "app/kv/channel_table.hpp"

#include "app/kv/command.hpp"
#include "app/kv/sequence.hpp"

#include <algorithm>
#include <limits>
#include <vector>

namespace troupe::kv {

namespace {

constexpr std::size_t node_count_bytes = 16;
/// This row counts all subscriptions of each node. A node that has none is dropped without a walk.
constexpr std::string_view totals_key = "t";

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

/// Returns where a node's count stands in a row, or would stand.
std::size_t place_of_node(std::string_view counts, std::uint64_t node) {
  std::size_t at = 0;
  while (at < counts.size() && ordered_at(counts.substr(at)) < node)
    at += node_count_bytes;
  return at;
}

bool has_node_at(std::string_view counts, std::size_t at, std::uint64_t node) {
  return at < counts.size() && ordered_at(counts.substr(at)) == node;
}

bool has_node(std::string_view counts, std::uint64_t node) {
  return has_node_at(counts, place_of_node(counts, node), node);
}

} // namespace

void append_subscriptions_head(std::string& out, const subscriptions_id& id, bool is_first) {
  append_opcode(out, opcode::subscriptions);
  append_argument(out, words_of({id.node, id.start, id.number}) + (is_first ? '\1' : '\0'));
}

// -- entries ---------------------------------------------------------------------------------------------------------

bool channel_table::apply(std::string_view content, std::int64_t now, message_feed* feed) {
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
  put_node({id, now + lease});
  if (is_repeat)
    return true;
  std::int64_t added = 0;
  while (const auto each = changes.next()) {
    change(id.node, *each);
    added += each->starts_with('+') ? 1 : each->starts_with('-') ? -1 : 0;
  }
  add_to_count(id.node, totals_key, added);
  if (feed != nullptr)
    feed->items.emplace_back(message_feed::marker{id});
  return true;
}

void channel_table::change(std::uint64_t node, std::string_view what) {
  const auto rest = what.substr(1);
  if (what.front() != '=')
    return add_to_count(node, rest, what.front() == '+' ? 1 : -1);
  const auto name = rest.substr(0, rest.find(' '));
  const auto value = rest.substr(name.size() + 1);
  if (settings_.set(name, value))
    channels_.put(std::string{"o"}.append(name), value);
  have_settings_changed_ = true;
}

void channel_table::add_to_count(std::uint64_t node, std::string_view key, std::int64_t delta) {
  auto& rows = trie_of(key);
  std::string counts{rows.find(key).value_or("")};
  const auto at = place_of_node(counts, node);
  const bool is_there = has_node_at(counts, at, node);
  const auto count =
      (is_there ? static_cast<std::int64_t>(word_at(std::string_view{counts}.substr(at), 1)) : 0) + delta;
  counts.replace(at, is_there ? node_count_bytes : 0,
                 count > 0 ? words_of({node, static_cast<std::uint64_t>(count)}) : "");
  if (counts.empty())
    rows.erase(key);
  else
    rows.put(key, counts);
  if (&rows == &patterns_)
    compiled_.reset();
}

trie& channel_table::trie_of(std::string_view key) {
  return key.starts_with(static_cast<char>(channel_kind::pattern)) ? patterns_ : channels_;
}

// -- nodes -----------------------------------------------------------------------------------------------------------

void channel_table::put_node(const node_row& row) {
  nodes_[row.last.node] = row;
  channels_.put('n' + words_of({row.last.node}),
                words_of({row.last.start, row.last.number, static_cast<std::uint64_t>(row.lease_end)}));
  find_next_due();
}

void channel_table::drop(std::uint64_t node, message_feed* feed) {
  const auto row = nodes_.at(node);
  std::vector<std::string> keys{std::string{totals_key}};
  const auto collect = [&](std::uint64_t, const record& each, bool) {
    if (is_subscription_key(each.key()) && has_node(each.value(), node))
      keys.emplace_back(each.key());
    return true;
  };
  if (has_node(channels_.find(totals_key).value_or(""), node)) {
    channels_.walk_from(0, collect);
    patterns_.walk_from(0, collect);
  }
  for (const auto& key : keys)
    add_to_count(node, key, std::numeric_limits<std::int32_t>::min());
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
    put_node({row.last, std::max<std::int64_t>(row.lease_end - step, 1)});
}

void channel_table::find_next_due() {
  next_due_ = 0;
  for (const auto& [node, row] : nodes_)
    next_due_ = next_due_ == 0 ? row.lease_end : std::min(next_due_, row.lease_end);
}

// -- counts ----------------------------------------------------------------------------------------------------------

std::uint64_t channel_table::sum_of(std::string_view counts) {
  std::uint64_t sum = 0;
  for (; !counts.empty(); counts.remove_prefix(node_count_bytes))
    sum += word_at(counts, 1);
  return sum;
}

std::uint64_t channel_table::subscribers(channel_kind kind, std::string_view name) const {
  const auto& rows = kind == channel_kind::pattern ? patterns_ : channels_;
  return sum_of(rows.find(subscription_key(kind, name)).value_or(""));
}

// -- as a whole ------------------------------------------------------------------------------------------------------

bool channel_table::read_row(std::string_view key, std::string_view row) {
  if (key.starts_with('n') && key.size() == 9 && row.size() == 24) {
    put_node(
        {{ordered_at(key.substr(1)), word_at(row, 0), word_at(row, 1)}, static_cast<std::int64_t>(word_at(row, 2))});
    return true;
  }
  const bool is_valid = key.starts_with('o')
      ? settings_.set(key.substr(1), row)
      : (is_subscription_key(key) || key == totals_key) && !row.empty() && row.size() % node_count_bytes == 0;
  if (is_valid)
    trie_of(key).put(key, row);
  return is_valid;
}

channel_table channel_table::fork() {
  auto made = *this;
  made.channels_ = channels_.fork();
  made.patterns_ = patterns_.fork();
  made.compiled_.reset();
  return made;
}

} // namespace troupe::kv
