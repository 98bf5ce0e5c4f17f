#include "app/commands/collections/sorted_set_algebra.hpp"

#include "app/commands/collections/sorted_set_replies.hpp"
#include "app/kv/hash.hpp"
#include "messages/features.hpp"

#include <algorithm>
#include <cmath>
#include <deque>
#include <limits>
#include <memory_resource>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

namespace troupe::commands {

namespace {

using kv::set_value;
using kv::sorted_set_value;
using entry = sorted_set_value::entry;

/// The product alone, rounded: not inlined, since a compiler may join it with a sum that follows, on some processors.
[[gnu::noinline]] double weighted(double score, double weight) {
  return score * weight;
}

/// A key that something is made of: a sorted set, a set, or neither if it is not there.
class source {
public:
  source(const call& c, std::string_view key) : call_{&c} {
    const auto* found = c.db.find(key);
    if (found != nullptr && found->what() == kv::kind::set)
      set_ = &found->as<set_value>();
    else
      sorted_ = c.find<sorted_set_value>(key);
  }

  double weight = 1;
  bool is_repeat = false; ///< An earlier source has the same value. See `mark_repeats`.

  /// Returns the same for all sources with one value. Null if there is none.
  [[nodiscard]] const void* identity() const { return sorted_ != nullptr ? static_cast<const void*>(sorted_) : set_; }
  [[nodiscard]] std::uint64_t size() const {
    return sorted_ != nullptr ? sorted_->size() : set_ != nullptr ? set_->size() : 0;
  }
  [[nodiscard]] std::optional<double> score(std::string_view member) const {
    call_->spend(call::element_work + (size() > 0 ? member.size() : 0));
    return uncounted_score(member);
  }
  [[nodiscard]] std::optional<double> uncounted_score(std::string_view member) const {
    if (sorted_ != nullptr)
      return sorted_->score(member);
    return set_ != nullptr && set_->contains(member) ? std::optional{1.0} : std::nullopt;
  }
  /// Counts the scratch memory for one member of a result: its entry, its place in a map, and its text.
  void require_entry() const { call_->require_scratch(96); }
  /// Whether members are made into text while they are walked, and gone then. Others stay until the next change.
  [[nodiscard]] bool has_passing_text() const { return set_ != nullptr && set_->is_integers(); }
  /// Calls `see(entry)` with each member until it returns false.
  template <class F>
  void walk(F see) const {
    uncounted_walk([&](const entry& each) { return call_->spend_on(each.member), see(each); });
  }
  /// Returns what a whole `walk` spends.
  [[nodiscard]] std::uint64_t work_of_walk() const {
    std::uint64_t work = 0;
    uncounted_walk([&](const entry& each) { return work += call::element_work + each.member.size(), true; });
    return work;
  }

private:
  template <class F>
  void uncounted_walk(F see) const {
    if (sorted_ != nullptr)
      sorted_->walk(see);
    else if (set_ != nullptr)
      set_->walk([&](std::string_view member) { return see(entry{1, member}); });
  }

  const call* call_;
  const sorted_set_value* sorted_ = nullptr;
  const set_value* set_ = nullptr;
};

/// Returns the number of repeats. Below `feature::foreseen_work` it finds none.
std::uint64_t mark_repeats(const call& c, std::span<source> sources) {
  if (sources.size() <= 2 || !c.has_level(feature::foreseen_work))
    return 0;
  std::unordered_set<const void*> seen;
  for (auto& each : sources)
    each.is_repeat = each.identity() != nullptr && !seen.insert(each.identity()).second;
  return static_cast<std::uint64_t>(std::ranges::count_if(sources, &source::is_repeat));
}

enum class aggregate { sum, least, greatest };

struct request {
  std::vector<source> sources;
  aggregate how = aggregate::sum;
  bool with_scores = false;
  std::uint64_t limit = 0; ///< 0: none.
  std::deque<std::string> texts;

  /// A member that a source shows, to be kept.
  [[nodiscard]] std::string_view kept(const source& from, std::string_view member) {
    return from.has_passing_text() ? texts.emplace_back(member) : member;
  }

  [[nodiscard]] double joined(double score, double more) const {
    if (how == aggregate::least)
      return more < score ? more : score;
    if (how == aggregate::greatest)
      return more > score ? more : score;
    const auto sum = score + more;
    return std::isnan(sum) ? 0 : sum;
  }

  /// Drops the repeats among the sources from `first` on, where their scores do not count.
  void drop_repeats(const call& c, std::size_t first) {
    if (mark_repeats(c, std::span{sources}.subspan(first)) > 0)
      std::erase_if(sources, [](const source& each) { return each.is_repeat; });
  }

  /// Scores are joined from the smallest source to the largest: sums are rounded in that order.
  void sort_sources() {
    std::stable_sort(sources.begin(), sources.end(),
                     [](const source& one, const source& other) { return one.size() < other.size(); });
  }
};

/// Which options a command takes beside its keys.
struct accepted {
  bool weights = false;
  bool scores = false;
  bool limit = false;
};

void read_weights(const call& c, std::size_t i, request& asked) {
  for (auto& each : asked.sources)
    each.weight = c.real(i++, "ERR weight value is not a float");
}

aggregate aggregate_at(const call& c, std::size_t i) {
  if (c.is(i, "sum"))
    return aggregate::sum;
  if (c.is(i, "min"))
    return aggregate::least;
  if (c.is(i, "max"))
    return aggregate::greatest;
  call::refuse(syntax_error);
}

/// Reads what follows from the number of keys at `i` on. `name` is the command's.
request request_of(const call& c, std::size_t i, std::string_view name, accepted options) {
  const auto keys = c.integer(i);
  if (keys < 1)
    call::refuse(std::string{"ERR at least 1 input key is needed for '"}.append(name).append("' command"));
  if (static_cast<std::uint64_t>(keys) > c.size() - i - 1)
    call::refuse(syntax_error);
  request asked;
  for (const auto key : c.arguments.subspan(i + 1, static_cast<std::size_t>(keys)))
    asked.sources.emplace_back(c, key);
  for (i += 1 + asked.sources.size(); i < c.size(); ++i) {
    const auto behind = c.size() - i - 1;
    if (options.weights && behind >= asked.sources.size() && c.is(i, "weights")) {
      read_weights(c, i + 1, asked);
      i += asked.sources.size();
    } else if (options.weights && behind > 0 && c.is(i, "aggregate")) {
      asked.how = aggregate_at(c, ++i);
    } else if (options.scores && c.is(i, "withscores")) {
      asked.with_scores = true;
    } else if (options.limit && behind > 0 && c.is(i, "limit")) {
      asked.limit = static_cast<std::uint64_t>(
          c.integer_within(++i, 0, std::numeric_limits<std::int64_t>::max(), "ERR LIMIT can't be negative"));
    } else {
      call::refuse(syntax_error);
    }
  }
  return asked;
}

struct member_hash {
  std::size_t operator()(std::string_view member) const { return kv::key_hash(member); }
};
/// Scores by member, in no order: what is made of them is sorted.
using score_map = std::pmr::unordered_map<std::string_view, double, member_hash>;

/// More buckets would take scratch memory that nothing has counted yet.
constexpr std::uint64_t most_reserved_members = std::uint64_t{1} << 19;

std::vector<entry> entries_of(const score_map& scores) {
  std::vector<entry> made;
  made.reserve(scores.size());
  for (const auto& [member, score] : scores)
    made.push_back({score, member});
  return made;
}

/// Returns what the walks of all sources spend. It walks each value once.
std::uint64_t work_of_walks(const std::vector<source>& sources) {
  std::unordered_map<const void*, std::uint64_t> known;
  std::uint64_t work = 0;
  for (const auto& each : sources)
    work += each.is_repeat ? known.at(each.identity()) : known[each.identity()] = each.work_of_walk();
  return work;
}

std::vector<entry> union_of(const call& c, request& asked) {
  asked.sort_sources();
  if (mark_repeats(c, asked.sources) > 0)
    c.foresee(work_of_walks(asked.sources));
  std::pmr::monotonic_buffer_resource nodes;
  score_map scores{&nodes};
  scores.reserve(std::min<std::uint64_t>(asked.sources.back().size(), most_reserved_members));
  for (const auto& each : asked.sources)
    each.walk([&](const entry& one) {
      auto score = weighted(one.score, each.weight);
      if (std::isnan(score))
        score = 0;
      const auto [at, is_new] = scores.try_emplace(asked.kept(each, one.member), score);
      if (is_new)
        return each.require_entry(), true;
      at->second = asked.joined(at->second, score);
      if (each.has_passing_text())
        asked.texts.pop_back();
      return true;
    });
  return entries_of(scores);
}

/// Finds the common members first, without the repeats. So the work for these is known before it is done.
std::vector<entry> intersection_with_repeats(const call& c, request& asked, std::uint64_t repeats) {
  const auto& smallest = asked.sources.front();
  const auto others = std::span{asked.sources}.subspan(1);
  auto distinct = others | std::ranges::to<std::vector>();
  std::erase_if(distinct, [](const source& each) { return each.is_repeat; });
  std::vector<entry> made;
  std::uint64_t work = 0;
  smallest.walk([&](const entry& one) {
    if (!std::ranges::all_of(distinct, [&](const source& each) { return each.score(one.member).has_value(); }))
      return true;
    smallest.require_entry();
    work += call::element_work + one.member.size();
    const auto score = weighted(one.score, smallest.weight);
    made.push_back({std::isnan(score) ? 0 : score, asked.kept(smallest, one.member)});
    return true;
  });
  c.foresee(repeats * work);
  c.spend(repeats * work);
  for (auto& [score, member] : made)
    for (const auto& each : others)
      score = asked.joined(score, weighted(each.uncounted_score(member).value_or(0), each.weight));
  return made;
}

/// Those that all sources have; at most as many as the limit says.
std::vector<entry> intersection_of(const call& c, request& asked) {
  asked.sort_sources();
  if (const auto repeats = mark_repeats(c, asked.sources); repeats > 0)
    return intersection_with_repeats(c, asked, repeats);
  std::vector<entry> made;
  const auto& smallest = asked.sources.front();
  smallest.walk([&](const entry& one) {
    auto score = weighted(one.score, smallest.weight);
    if (std::isnan(score))
      score = 0;
    for (auto each = asked.sources.begin() + 1; each != asked.sources.end(); ++each) {
      const auto more = each->score(one.member);
      if (!more)
        return true;
      score = asked.joined(score, weighted(*more, each->weight));
    }
    smallest.require_entry();
    made.push_back({score, asked.kept(smallest, one.member)});
    return made.size() != asked.limit;
  });
  return made;
}

std::vector<entry> difference_of(const call& c, request& asked) {
  asked.drop_repeats(c, 1);
  const auto& first = asked.sources.front();
  const auto others = std::span{asked.sources}.subspan(1);
  // Either the members of the first are looked up in all others, or those of the others are removed from them.
  std::uint64_t members = first.size();
  for (const auto& each : others)
    members += each.size();
  if (first.size() * asked.sources.size() / 2 > members) {
    std::pmr::monotonic_buffer_resource nodes;
    score_map scores{&nodes};
    first.walk([&](const entry& one) {
      first.require_entry();
      return scores.emplace(asked.kept(first, one.member), one.score), true;
    });
    for (const auto& each : others)
      each.walk([&](const entry& one) { return scores.erase(one.member), !scores.empty(); });
    return entries_of(scores);
  }
  std::vector<entry> made;
  first.walk([&](const entry& one) {
    if (std::ranges::any_of(others, [&](const source& each) { return each.score(one.member).has_value(); }))
      return true;
    first.require_entry();
    made.push_back({one.score, asked.kept(first, one.member)});
    return true;
  });
  return made;
}

std::vector<entry> sorted(std::vector<entry> made) {
  std::sort(made.begin(), made.end(), [](const entry& one, const entry& other) {
    return std::tie(one.score, one.member) < std::tie(other.score, other.member);
  });
  return made;
}

void tell(call& c, std::vector<entry> made, bool with_scores) {
  begin_members(c, made.size(), with_scores);
  for (const auto& each : sorted(std::move(made)))
    reply_member(c, each, with_scores);
}

/// Stores what was made under the key of argument 1, and replies with its size.
void store_sorted_set(call& c, std::vector<entry> made) {
  sorted_set_value value;
  for (const auto& each : sorted(std::move(made))) {
    c.require_scratch_for(each.member, true);
    value.push_back(c.db.now(), each.member, each.score);
  }
  const auto size = value.size();
  c.put(c[1], std::move(value), event_class::sorted_set, lower_case(c[0]));
  c.reply.integer(size);
}

} // namespace

void zunion(call& c) {
  auto asked = request_of(c, 1, "zunion", {.weights = true, .scores = true});
  tell(c, union_of(c, asked), asked.with_scores);
}

void zunionstore(call& c) {
  auto asked = request_of(c, 2, "zunionstore", {.weights = true});
  store_sorted_set(c, union_of(c, asked));
}

void zinter(call& c) {
  auto asked = request_of(c, 1, "zinter", {.weights = true, .scores = true});
  tell(c, intersection_of(c, asked), asked.with_scores);
}

void zinterstore(call& c) {
  auto asked = request_of(c, 2, "zinterstore", {.weights = true});
  store_sorted_set(c, intersection_of(c, asked));
}

void zintercard(call& c) {
  auto asked = request_of(c, 1, "zintercard", {.limit = true});
  asked.drop_repeats(c, 0);
  c.reply.integer(intersection_of(c, asked).size());
}

void zdiff(call& c) {
  auto asked = request_of(c, 1, "zdiff", {.scores = true});
  tell(c, difference_of(c, asked), asked.with_scores);
}

void zdiffstore(call& c) {
  auto asked = request_of(c, 2, "zdiffstore", {});
  store_sorted_set(c, difference_of(c, asked));
}

} // namespace troupe::commands
