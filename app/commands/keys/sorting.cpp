// SORT: the items of a list, set or sorted set in another order, or what other keys say about them.
#include "app/commands/call.hpp"
#include "app/commands/table.hpp"
#include "app/kv/command.hpp"

#include <algorithm>
#include <cerrno>
#include <cfloat>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

namespace troupe::commands {

namespace {

struct sort_options {
  std::optional<std::string_view> by;
  bool is_sorted = true; ///< Not after a BY without a star.
  std::vector<std::string_view> gets;
  std::optional<std::string_view> store;
  std::int64_t first = 0;
  std::int64_t count = -1; ///< Negative: all.
  bool is_descending = false;
  bool is_alpha = false;
};

sort_options sort_options_of(const call& c, bool may_store) {
  sort_options options;
  for (std::size_t i = 2; i < c.size(); ++i) {
    const auto left = c.size() - i - 1;
    if (c.is(i, "asc"))
      options.is_descending = false;
    else if (c.is(i, "desc"))
      options.is_descending = true;
    else if (c.is(i, "alpha"))
      options.is_alpha = true;
    else if (c.is(i, "limit") && left >= 2) {
      options.first = c.integer(++i);
      options.count = c.integer(++i);
    } else if (c.is(i, "store") && left >= 1 && may_store)
      options.store = c[++i];
    else if (c.is(i, "by") && left >= 1) {
      options.by = c[++i];
      options.is_sorted = options.is_sorted && options.by->find('*') != std::string_view::npos;
    } else if (c.is(i, "get") && left >= 1)
      options.gets.push_back(c[++i]);
    else
      call::refuse(syntax_error);
  }
  return options;
}

/// What a pattern says about an item, which takes the place of its first star: the string of that key, or with
/// `->field` behind it a field of that hash.
std::optional<std::string_view> looked_up(const call& c, std::string_view pattern, std::string_view item) {
  c.spend(pattern.size() + item.size());
  if (pattern == "#")
    return item;
  const auto star = pattern.find('*');
  if (star == std::string_view::npos)
    return std::nullopt;
  const auto arrow = pattern.find("->", star + 1);
  const bool has_field = arrow != std::string_view::npos && arrow + 2 < pattern.size();
  std::string key{pattern.substr(0, star)};
  key.append(item).append(pattern.substr(star + 1, has_field ? arrow - star - 1 : std::string_view::npos));
  const auto* found = c.db.find(key);
  if (found == nullptr || found->what() != (has_field ? kv::kind::hash : kv::kind::string))
    return std::nullopt;
  return has_field ? c.db.find_field(&found->as<kv::hash_value>(), pattern.substr(arrow + 2)) : found->value();
}

/// As SORT reads numbers: blanks before them and nothing at all are fine, not-a-number and what is out of range are
/// not.
double weight_of(std::string_view text) {
  const std::string whole{text};
  char* end = nullptr;
  errno = 0;
  const auto value = std::strtod(whole.c_str(), &end);
  const bool is_denormal = value != 0 && std::fabs(value) < DBL_MIN; // Not every C library says so in errno.
  if (*end != '\0' || errno == ERANGE || is_denormal || std::isnan(value))
    call::refuse("ERR One or more scores can't be converted into double");
  return value;
}

struct sorted_item {
  std::string_view item;
  double weight = 0;
  std::optional<std::string_view> text{}; ///< What ALPHA compares. What is not there comes first.
};

/// The items of a key in its own order, valid until the next change. `texts` keeps those that are kept as numbers.
std::vector<sorted_item> items_of(const kv::record& from, bool backwards, std::vector<std::string>& texts) {
  std::vector<sorted_item> items;
  items.reserve(from.size());
  const auto take = [&](std::string_view item) { return items.push_back({item}), true; };
  if (from.what() == kv::kind::list) {
    const auto& list = from.as<kv::list_value>().items();
    if (backwards)
      list.walk_back(list.size() - 1, take);
    else
      list.walk(0, take);
  } else if (from.what() == kv::kind::sorted_set) {
    const auto& set = from.as<kv::sorted_set_value>();
    const auto see = [&](const kv::sorted_set_value::entry& each) { return take(each.member); };
    if (backwards)
      set.walk_back(see, set.size() - 1);
    else
      set.walk(see);
  } else {
    const auto& set = from.as<kv::set_value>();
    texts.reserve(set.is_integers() ? set.size() : 0); // So that they stay where they are.
    set.walk([&](std::string_view item) { return take(set.is_integers() ? texts.emplace_back(item) : item); });
  }
  return items;
}

void put_in_order(const call& c, const sort_options& options, std::vector<sorted_item>& items) {
  std::unordered_set<std::string_view> named; // The items whose long values count as named. A list may repeat them.
  for (auto& each : items) {
    each.text = options.by ? looked_up(c, *options.by, each.item) : each.item;
    if (constexpr std::size_t long_bytes = 256; options.by && each.text && each.text->size() > long_bytes) {
      if (named.insert(each.item).second)
        c.note_named(each.text->size());
      c.spend(each.text->size());
    }
    if (!options.is_alpha)
      each.weight = each.text ? weight_of(*each.text) : 0;
    else if (each.text && !options.store) // What is not stored is compared as text of the C library, which ends so.
      each.text = each.text->substr(0, each.text->find('\0'));
  }
  const auto is_less = [&](const sorted_item& one, const sorted_item& other) {
    if (options.is_alpha)
      return one.text < other.text;
    return one.weight != other.weight ? one.weight < other.weight : one.item < other.item;
  };
  std::stable_sort(items.begin(), items.end(), [&](const sorted_item& one, const sorted_item& other) {
    return options.is_descending ? is_less(other, one) : is_less(one, other);
  });
}

/// Leaves what LIMIT asks for.
void cut(const sort_options& options, std::vector<sorted_item>& items) {
  const auto size = static_cast<std::int64_t>(items.size());
  const auto first = std::clamp<std::int64_t>(options.first, 0, size);
  const auto count = options.count < 0 ? size - first : std::min(options.count, size - first);
  items.erase(items.begin() + first + count, items.end());
  items.erase(items.begin(), items.begin() + first);
}

void sort_with(call& c, sort_options options) {
  const auto* from = c.db.find(c[1]);
  if (from != nullptr && from->what() != kv::kind::list && from->what() != kv::kind::set
      && from->what() != kv::kind::sorted_set)
    call::refuse(wrong_type);
  // A set has no order of its own that could be stored, or that a script could rely on.
  if (!options.is_sorted && (options.store || c.all.context().is_in_script) && from != nullptr
      && from->what() == kv::kind::set) {
    options.is_sorted = true;
    options.is_alpha = true;
    options.by.reset();
  }
  std::vector<std::string> texts;
  std::vector<sorted_item> items;
  if (from != nullptr) {
    c.require_scratch(from->size() * sizeof(sorted_item) * 3 / 2); // Sorting takes a buffer for half of them.
    items = items_of(*from, !options.is_sorted && options.is_descending, texts);
  }
  if (options.is_sorted)
    put_in_order(c, options, items);
  cut(options, items);

  if (options.gets.empty())
    options.gets.emplace_back("#");
  std::uint64_t work = 0;
  for (const auto pattern : options.gets)
    work += pattern.size() * items.size();
  for (const auto& each : items)
    work += each.item.size() * options.gets.size();
  c.foresee(work);
  if (!options.store) {
    c.reply.array(items.size() * options.gets.size());
    for (const auto& each : items)
      for (const auto pattern : options.gets)
        if (const auto found = looked_up(c, pattern, each.item))
          c.reply.bulk(*found);
        else
          c.reply.null();
    return;
  }
  // Copied, because what is stored changes where they lie.
  std::vector<std::string> results;
  constexpr std::size_t bytes_beside = 16; // What is got may be short, and got again and again.
  const bool is_copy = options.gets.size() == 1 && options.gets.front() == "#";
  std::size_t bytes = 0;
  for (const auto& each : items)
    for (const auto pattern : options.gets) {
      results.emplace_back(looked_up(c, pattern, each.item).value_or(""));
      c.require_scratch(2 * (sizeof(std::string) + results.back().size())); // The list gets a copy.
      bytes += results.back().size() + bytes_beside;
      if (bytes > kv::max_answer_bytes && !is_copy)
        call::refuse_at_limit(
            "ERR what is to be stored would exceed the limit of 48 MiB, with 16 bytes for each value; get less");
    }
  kv::list_value made;
  for (const auto& each : results)
    made.push_back(c.db.now(), each);
  c.put(*options.store, std::move(made), event_class::list, "sortstore");
  c.reply.integer(static_cast<std::uint64_t>(results.size()));
}

void sort(call& c) {
  sort_with(c, sort_options_of(c, true));
}

void sort_ro(call& c) {
  sort_with(c, sort_options_of(c, false));
}

// clang-format off
constexpr command sorting_table[] = {
    {.name = "sort", .arity = -2, .flags = write | denyoom,
     .keys = {key_at(1, reads), key_after("STORE", 2, overwrites)}, .run = sort, .read_form = "sort_ro",
     .acl_add = category("set") | category("sortedset") | category("list") | category("dangerous"),
     .acl_remove = category("keyspace"), .summary = "Put items in order, and store them if asked"},
    {.name = "sort_ro", .arity = -2, .flags = readonly | movablekeys, .keys = {key_at(1, reads)}, .run = sort_ro,
     .acl_add = category("set") | category("sortedset") | category("list") | category("dangerous"),
     .acl_remove = category("keyspace"), .summary = "Put items in order"},
};
// clang-format on

} // namespace

const command_group sorting_commands{"generic", sorting_table};

} // namespace troupe::commands
