#include "app/commands/collections/sorted_set_ranges.hpp"

#include "app/commands/collections/sorted_set_replies.hpp"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>

namespace troupe::commands {

namespace {

using kv::sorted_set_value;

enum class order { rank, score, member };

/// Where a range begins or ends.
struct limit {
  std::int64_t rank = 0; ///< Negative: from the end.
  double score = 0;
  std::string_view member{};
  bool is_exclusive = false;
  enum { at_member, before_all, after_all } where = at_member; ///< By members: `-` and `+` stand for no member.
};

/// Places from `first` on, and before `last`.
struct places {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  [[nodiscard]] std::uint64_t size() const { return last - first; }
};

limit score_limit_of(std::string_view text) {
  limit made;
  made.is_exclusive = text.starts_with('(');
  // As strtod reads it: nothing is 0, blanks may come first, and a zero byte is the end.
  const std::string number{text.substr(made.is_exclusive ? 1 : 0)};
  char* end = nullptr;
  made.score = std::strtod(number.c_str(), &end);
  if (*end != '\0' || std::isnan(made.score))
    call::refuse("ERR min or max is not a float");
  return made;
}

limit member_limit_of(std::string_view text) {
  limit made;
  if (text == "-" || text == "+")
    made.where = text == "-" ? limit::before_all : limit::after_all;
  else if (text.starts_with('(') || text.starts_with('['))
    made.member = text.substr(1);
  else
    call::refuse("ERR min or max not valid string range item");
  made.is_exclusive = text.starts_with('(');
  return made;
}

/// A range as the arguments from `i` on say it. Reversed ones by score or member begin with the greater end.
struct range {
  range(const call& c, std::size_t i, order by, bool is_reversed = false) : by{by}, is_reversed{is_reversed} {
    const auto read = [&](std::size_t at) {
      return by == order::rank ? limit{.rank = c.integer(at)}
          : by == order::score ? score_limit_of(c[at])
                               : member_limit_of(c[at]);
    };
    const bool is_swapped = is_reversed && by != order::rank;
    least = read(is_swapped ? i + 1 : i);
    most = read(is_swapped ? i : i + 1);
  }

  [[nodiscard]] places in(const sorted_set_value* value) const {
    const auto size = value != nullptr ? value->size() : 0;
    if (size == 0)
      return {};
    if (by == order::rank)
      return ranks_in(size);
    const auto first = first_place(*value, least, least.is_exclusive);
    return {first, std::max(first, first_place(*value, most, !most.is_exclusive))};
  }

  order by;
  bool is_reversed;
  limit least;
  limit most;

private:
  [[nodiscard]] places ranks_in(std::uint64_t size) const {
    const auto all = static_cast<std::int64_t>(size);
    const auto first = std::max<std::int64_t>(least.rank < 0 ? least.rank + all : least.rank, 0);
    const auto last = std::min(most.rank < 0 ? most.rank + all : most.rank, all - 1) + 1;
    if (first >= last)
      return {};
    const places found{static_cast<std::uint64_t>(first), static_cast<std::uint64_t>(last)};
    return is_reversed ? places{size - found.last, size - found.first} : found;
  }

  /// The first place that is not before the limit, or the first behind it.
  [[nodiscard]] std::uint64_t first_place(const sorted_set_value& value, const limit& from, bool is_behind) const {
    if (by == order::score)
      return value.first_from(from.score, is_behind);
    if (from.where != limit::at_member)
      return from.where == limit::before_all ? 0 : value.size();
    if (value.at(0).score == value.at(value.size() - 1).score)
      return value.first_from(from.member, is_behind);
    // Nothing is promised for different scores. Redis finds what one expects if the members are in order all the same.
    std::uint64_t first = 0;
    for (auto left = value.size(); left > 0;) {
      const auto compared = value.at(first + left / 2).member.compare(from.member);
      if (compared < 0 || (is_behind && compared == 0)) {
        first += left / 2 + 1;
        left -= left / 2 + 1;
      } else {
        left /= 2;
      }
    }
    return first;
  }
};

/// What ZRANGE and its kin ask for.
struct range_options {
  std::optional<order> by{};
  bool is_reversed = false;
  bool with_scores = false;
  std::int64_t offset = 0;
  std::int64_t most = -1; ///< Negative: all.
};

/// Reads the options from `i` on. Only ZRANGE and ZRANGESTORE may say order and direction.
void read_options(const call& c, std::size_t i, bool names_order, bool is_stored, range_options& options) {
  for (; i < c.size(); ++i) {
    if (!is_stored && c.is(i, "withscores")) {
      options.with_scores = true;
    } else if (c.is(i, "limit") && i + 2 < c.size()) {
      options.offset = c.integer(i + 1);
      options.most = c.integer(i + 2);
      i += 2;
    } else if (names_order && !options.is_reversed && c.is(i, "rev")) {
      options.is_reversed = true;
    } else if (names_order && !options.by && (c.is(i, "bylex") || c.is(i, "byscore"))) {
      options.by = c.is(i, "bylex") ? order::member : order::score;
    } else {
      call::refuse(syntax_error);
    }
  }
  const auto by = options.by.value_or(order::rank);
  if (options.most != -1 && by == order::rank)
    call::refuse("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  if (options.with_scores && by == order::member)
    call::refuse("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
}

/// Calls `see` with the members that offset and limit leave of a range, in its direction.
template <class F>
void walk_range(const sorted_set_value& value, places found, bool is_reversed, F see) {
  auto left = found.size();
  if (left == 0)
    return;
  const auto see_one = [&](const sorted_set_value::entry& each) { return see(each), --left > 0; };
  if (is_reversed)
    value.walk_back(see_one, found.last - 1);
  else
    value.walk(see_one, found.first);
}

/// Replies with the range that the arguments behind the key at `i` say, or stores it under the key of argument 1.
void reply_with_range(call& c, std::size_t i, range_options options, bool names_order, bool is_stored = false) {
  read_options(c, i + 3, names_order, is_stored, options);
  const auto by = options.by.value_or(order::rank);
  const range wanted{c, i + 1, by, options.is_reversed};
  const auto* value = c.find<sorted_set_value>(c[i]);
  auto found = wanted.in(value);
  if (by != order::rank) {
    const auto skipped =
        options.offset < 0 ? found.size() : std::min(static_cast<std::uint64_t>(options.offset), found.size());
    const auto rest = found.size() - skipped;
    const auto taken = options.most < 0 ? rest : std::min(static_cast<std::uint64_t>(options.most), rest);
    const auto first = options.is_reversed ? found.last - skipped - taken : found.first + skipped;
    found = {first, first + taken};
  }
  if (is_stored) {
    sorted_set_value made;
    if (value != nullptr)
      walk_range(*value, found, false, [&](const sorted_set_value::entry& each) {
        c.spend_on(each.member);
        c.require_scratch_for(each.member, true);
        made.put(c.db.now(), each.member, each.score);
      });
    c.put(c[1], std::move(made), event_class::sorted_set, "zrangestore");
    return c.reply.integer(found.size());
  }
  begin_members(c, found.size(), options.with_scores);
  if (value != nullptr)
    walk_range(*value, found, options.is_reversed,
               [&](const sorted_set_value::entry& each) { reply_member(c, each, options.with_scores); });
}

void count_range(call& c, order by) {
  const range wanted{c, 2, by};
  c.reply.integer(wanted.in(c.find<sorted_set_value>(c[1])).size());
}

void remove_range(call& c, order by) {
  const range wanted{c, 2, by};
  const auto found = wanted.in(c.find<sorted_set_value>(c[1]));
  if (found.size() > 0) {
    auto value = c.open<sorted_set_value>(c[1]);
    value->erase_range(value.now(), found.first, found.size());
    c.notify(event_class::sorted_set, lower_case(c[0]));
  }
  c.reply.integer(found.size());
}

} // namespace

void zrange(call& c) {
  reply_with_range(c, 1, {}, true);
}
void zrangestore(call& c) {
  reply_with_range(c, 2, {}, true, true);
}
void zrevrange(call& c) {
  reply_with_range(c, 1, {.is_reversed = true}, false);
}
void zrangebyscore(call& c) {
  reply_with_range(c, 1, {.by = order::score}, false);
}
void zrevrangebyscore(call& c) {
  reply_with_range(c, 1, {.by = order::score, .is_reversed = true}, false);
}
void zrangebylex(call& c) {
  reply_with_range(c, 1, {.by = order::member}, false);
}
void zrevrangebylex(call& c) {
  reply_with_range(c, 1, {.by = order::member, .is_reversed = true}, false);
}

void zcount(call& c) {
  count_range(c, order::score);
}
void zlexcount(call& c) {
  count_range(c, order::member);
}

void zremrangebyrank(call& c) {
  remove_range(c, order::rank);
}
void zremrangebyscore(call& c) {
  remove_range(c, order::score);
}
void zremrangebylex(call& c) {
  remove_range(c, order::member);
}

} // namespace troupe::commands
