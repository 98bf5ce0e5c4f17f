#include "app/kv/values.hpp"

#include "app/kv/fork_budget.hpp"
#include "app/kv/hash.hpp"
#include "app/protocol/integer.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <stdexcept>
#include <utility>

namespace troupe::kv {

namespace {

[[noreturn]] void refuse(const char* why) {
  throw std::runtime_error{std::string{"key-value snapshot: "} + why};
}

void require_one_row(const std::vector<sequence>& rows) {
  if (rows.size() != 1)
    refuse("a value has other parts than it should");
}

bool is_noted_small(std::string_view about) {
  if (about != "s" && about != "l")
    refuse("a value is neither small nor large");
  return about == "s";
}

// -- lists: a polynomial over the items' checksums, so that their order counts and both ends change quickly
// ------------

constexpr std::uint64_t base = 0x9e3779b97f4a7c15;

/// The number that `base` times is 1, modulo 2^64 (Newton's iteration doubles the bits that are right).
constexpr std::uint64_t inverse_base = [] {
  std::uint64_t found = base;
  for (int i = 0; i < 6; ++i)
    found *= 2 - base * found;
  return found;
}();
static_assert(base * inverse_base == 1);

std::uint64_t power(std::uint64_t of, std::uint64_t exponent) {
  std::uint64_t result = 1;
  for (; exponent > 0; exponent >>= 1, of *= of)
    if (exponent & 1)
      result *= of;
  return result;
}

std::uint64_t item_sum(std::string_view item) {
  return entry_hash(0, words_sum(item), item.size());
}

} // namespace

/// The sum of a list that had only these items.
std::uint64_t list_value::sum_of(std::uint64_t place, std::uint64_t count) const {
  std::uint64_t sum = 0;
  if (count > 0)
    items_.walk(place, [&](std::string_view item) {
      sum = sum * base + item_sum(item);
      return --count > 0;
    });
  return sum;
}

void list_value::push_front(generation now, std::string_view item) {
  sum_ += item_sum(item) * power(base, size());
  items_.insert(now, 0, item);
}

void list_value::push_back(generation now, std::string_view item) {
  sum_ = sum_ * base + item_sum(item);
  items_.push_back(now, item);
}

void list_value::replace(generation now, std::uint64_t place, std::string_view item) {
  sum_ += (item_sum(item) - item_sum(items_.at(place))) * power(base, size() - 1 - place);
  items_.replace(now, place, item);
}

void list_value::insert(generation now, std::uint64_t place, std::string_view item) {
  const auto behind = size() - place;
  const auto shift = power(base, behind);
  // What stands before the place, as a list of its own: known by walking it, or what stands behind.
  const auto before = place <= behind ? sum_of(0, place) : (sum_ - sum_of(place, behind)) * power(inverse_base, behind);
  sum_ += (before * base + item_sum(item) - before) * shift;
  items_.insert(now, place, item);
}

void list_value::erase(generation now, std::uint64_t place, std::uint64_t count) {
  const auto behind = size() - place - count;
  const auto gone = sum_of(place, count) * power(base, behind);
  // What stands before the place, as a list of its own: as in `insert`.
  const auto before = place <= behind
      ? sum_of(0, place)
      : (sum_ - gone - sum_of(place + count, behind)) * power(inverse_base, behind + count);
  sum_ += before * power(base, behind) - gone - before * power(base, behind + count);
  items_.erase(now, place, count);
}

void list_value::erase_all(generation now, const std::vector<std::uint64_t>& places) {
  for (auto each = places.rbegin(); each != places.rend(); ++each)
    items_.erase(now, *each);
  sum_ = sum_of(0, size());
}

list_value list_value::from_rows(std::string_view about, std::vector<sequence> rows, generation) {
  require_one_row(rows);
  if (!about.empty())
    refuse("a list says something of itself");
  list_value made;
  made.items_ = std::move(rows.front());
  made.sum_ = made.sum_of(0, made.size());
  return made;
}

// -- hashes ----------------------------------------------------------------------------------------------------------

void release(field_deadlines* part) {
  delete part;
}

void hash_value::set_deadline(generation now, std::string_view field, std::int64_t time) {
  if (time == deadline(field))
    return;
  if (!deadlines_ || deadlines_->made != now) // A view may show the old part.
    deadlines_ = held{new field_deadlines{now, deadlines_ ? deadlines_->all : sorted_set_value{}}};
  auto part = std::exchange(deadlines_, {}); // A `fork_budget` that throws must not leave it empty.
  if (time != 0)
    part->all.put(now, field, static_cast<double>(std::min(time, latest_deadline)));
  else
    part->all.erase(now, field);
  if (part->all.size() > 0)
    deadlines_ = std::move(part);
}

bool hash_value::erase(generation now, std::string_view field) {
  set_deadline(now, field, 0);
  return fields.erase(now, field);
}

std::vector<sequence> hash_value::rows() const {
  if (!deadlines_)
    return {fields.row()};
  return {fields.row(), deadlines_->all.rows().front()};
}

hash_value hash_value::from_rows(std::string_view about, std::vector<sequence> rows, generation now) {
  hash_value made;
  if (rows.size() == 2 && about.size() == 2 && !rows.back().is_empty()) {
    made.deadlines_ = held{new field_deadlines{now, sorted_set_value::from_rows(about.substr(1), {rows.back()}, now)}};
    rows.pop_back();
    about.remove_suffix(1);
  }
  require_one_row(rows);
  made.fields = field_map::from_row(std::move(rows.front()), is_noted_small(about), small_fields);
  if (made.deadlines_)
    made.deadlines_->all.walk([&](const sorted_set_value::entry& each) {
      const bool is_time = each.score >= 1 && each.score <= static_cast<double>(latest_deadline);
      if (!is_time || !made.fields.find(each.member))
        refuse("a deadline of a field makes no sense");
      return true;
    });
  return made;
}

// -- sets
// --------------------------------------------------------------------------------------------------------------

namespace {

constexpr std::uint64_t sign_bit = std::uint64_t{1} << 63;

std::uint64_t ordered(std::int64_t number) {
  return static_cast<std::uint64_t>(number) ^ sign_bit;
}

std::uint64_t integer_sum(std::uint64_t ordered_number) {
  return entry_hash(1, ordered_number, 8);
}

constexpr auto none_is_before = [](std::string_view) { return false; };
constexpr auto all_are_before = [](std::string_view) { return true; };

} // namespace

std::string set_value::text_of(std::string_view item) {
  char digits[24];
  const auto number = static_cast<std::int64_t>(ordered_at(item) ^ sign_bit);
  return {digits, std::to_chars(digits, digits + sizeof digits, number).ptr};
}

bool set_value::contains(std::string_view member) const {
  if (!is_integers_)
    return members_.find(member).has_value();
  const auto number = strict_integer(member);
  if (!number)
    return false;
  const auto next = integers_.find_number(ordered(*number));
  return !next.item.empty() && ordered_at(next.item) == ordered(*number);
}

void set_value::look_for_text() {
  has_had_text_ = false;
  if (!is_integers_)
    walk([&](std::string_view member) { return has_had_text_ = !strict_integer(member), !has_had_text_; });
}

bool set_value::add(generation now, std::string_view member) {
  has_had_text_ = has_had_text_ || !strict_integer(member);
  if (!is_integers_)
    return members_.put(now, member, {});
  const auto number = strict_integer(member);
  if (contains(member))
    return false;
  if (number && size() < most_integers) {
    std::string item;
    append_ordered(item, ordered(*number));
    integers_.insert(now, integers_.find_number(ordered(*number)).place, item);
    sum_ += integer_sum(ordered(*number));
    return true;
  }
  walk([&](std::string_view each) { return members_.put(now, each, {}), true; });
  integers_.clear();
  sum_ = 0;
  is_integers_ = false;
  return members_.put(now, member, {});
}

bool set_value::erase(generation now, std::string_view member) {
  if (!is_integers_)
    return members_.erase(now, member);
  if (!contains(member))
    return false;
  const auto number = ordered(*strict_integer(member));
  integers_.erase(now, integers_.find_number(number).place);
  sum_ -= integer_sum(number);
  return true;
}

std::string set_value::at(std::uint64_t place) const {
  return is_integers_ ? text_of(integers_.at(place)) : std::string{members_.at(place).field};
}

set_value set_value::from_rows(std::string_view about, std::vector<sequence> rows, generation) {
  require_one_row(rows);
  set_value made;
  made.is_integers_ = about == "i";
  if (!made.is_integers_) {
    made.members_ = field_map::from_row(std::move(rows.front()), is_noted_small(about));
    made.look_for_text();
    return made;
  }
  const auto is_sound = rows.front().walk(0, [&](std::string_view item) {
    made.sum_ += integer_sum(ordered_at(item));
    return item.size() == 8;
  });
  if (!is_sound)
    refuse("an integer of a set is none");
  made.integers_ = std::move(rows.front());
  return made;
}

// -- sorted sets
// -------------------------------------------------------------------------------------------------------

namespace {

/// Numbers that are in the same order as the scores. Zero has one sign.
std::uint64_t ordered(double score) {
  const auto bits = std::bit_cast<std::uint64_t>(score == 0 ? 0.0 : score);
  return bits & sign_bit ? ~bits : bits | sign_bit;
}

std::string ordered_text(double score) {
  std::string text;
  append_ordered(text, ordered(score));
  return text;
}

std::uint64_t member_sum(std::string_view member, double score) {
  return entry_hash(key_hash(member), ordered(score), 8);
}

constexpr std::size_t score_bytes = 8;

} // namespace

void release(score_map* map) {
  delete map;
}

double sorted_set_value::score_of(std::string_view text) {
  const auto number = ordered_at(text);
  return std::bit_cast<double>(number & sign_bit ? number ^ sign_bit : ~number);
}

/// Of a large set: the score's 8 bytes, and the member. Of a small one the score's last bytes are left out if they are
/// zeros, as those of small integers are; how many there are comes first.
std::string sorted_set_value::item_of(double score, std::string_view member) const {
  auto item = ordered_text(score);
  if (is_small()) {
    item.resize(item.find_last_not_of('\0') + 1);
    item.insert(item.begin(), static_cast<char>(item.size()));
  }
  return item.append(member);
}

sorted_set_value::entry sorted_set_value::entry_of(std::string_view item) const {
  if (!is_small())
    return {score_of(item), item.substr(score_bytes)};
  const std::size_t bytes = static_cast<unsigned char>(item.front());
  return {score_of(item.substr(1, bytes)), item.substr(1 + bytes)};
}

/// The first place whose member does not come before what is looked for, which has this score; `is_before` is asked
/// about members with the same.
std::uint64_t sorted_set_value::first_not_before(double score, item_test is_before) const {
  const auto rank = ordered(score);
  if (!is_small())
    return in_order_.first_not_before(rank, [&](std::string_view item) { return is_before(item.substr(score_bytes)); });
  std::uint64_t place = 0;
  walk([&](const entry& each) {
    const auto its = ordered(each.score);
    const auto comes_before = its < rank || (its == rank && is_before(each.member));
    place += comes_before ? 1 : 0;
    return comes_before;
  });
  return place;
}

std::uint64_t sorted_set_value::place_of(double score, std::string_view member) const {
  return first_not_before(score, [&](std::string_view other) { return other < member; });
}

std::optional<double> sorted_set_value::score(std::string_view member) const {
  if (!is_small()) {
    const auto text = scores_->all.find(member);
    return text ? std::optional{score_of(*text)} : std::nullopt;
  }
  std::optional<double> found;
  walk([&](const entry& each) {
    if (each.member == member)
      found = each.score;
    return !found;
  });
  return found;
}

std::optional<std::uint64_t> sorted_set_value::rank(std::string_view member) const {
  const auto its = score(member);
  return its ? std::optional{place_of(*its, member)} : std::nullopt;
}

/// To be written to; a view may show those of an older generation.
field_map& sorted_set_value::scores(generation now) {
  if (scores_->made != now)
    scores_ = held{new score_map{now, scores_->all}};
  if (scores_->all.is_small())
    if (const auto* budget = fork_budget::active(); budget != nullptr && budget->needs_hashed_scores())
      scores_->all = scores_->all.hashed(now);
  return scores_->all;
}

void sorted_set_value::make_large(generation now) {
  const auto small = std::exchange(*this, {});
  scores_ = held{new score_map{now, field_map{}}};
  sum_ = small.sum_;
  small.walk([&](const entry& each) {
    scores_->all.put(now, each.member, ordered_text(each.score));
    in_order_.push_back(now, item_of(each.score, each.member));
    return true;
  });
}

bool sorted_set_value::put(generation now, std::string_view member, double score) {
  const auto old = this->score(member);
  if (is_small() && (member.size() > small_bytes || (!old && size() == small_members)))
    make_large(now);
  if (old) {
    if (ordered(*old) == ordered(score))
      return false;
    in_order_.erase(now, place_of(*old, member));
    sum_ -= member_sum(member, *old);
  }
  if (!is_small())
    scores(now).put(now, member, ordered_text(score));
  in_order_.insert(now, place_of(score, member), item_of(score, member));
  sum_ += member_sum(member, score);
  return !old;
}

// A `fork_budget` must see the same changes as from `put`, in the same order.
void sorted_set_value::push_back(generation now, std::string_view member, double score) {
  if (is_small() && (member.size() > small_bytes || size() == small_members))
    make_large(now);
  if (!is_small())
    scores(now).put(now, member, ordered_text(score));
  in_order_.push_back(now, item_of(score, member));
  sum_ += member_sum(member, score);
}

bool sorted_set_value::erase(generation now, std::string_view member) {
  const auto old = score(member);
  if (!old)
    return false;
  in_order_.erase(now, place_of(*old, member));
  if (!is_small())
    scores(now).erase(now, member);
  sum_ -= member_sum(member, *old);
  return true;
}

void sorted_set_value::erase_range(generation now, std::uint64_t place, std::uint64_t count) {
  auto left = count;
  if (count > 0)
    walk(
        [&](const entry& each) {
          sum_ -= member_sum(each.member, each.score);
          if (!is_small())
            scores(now).erase(now, each.member);
          return --left > 0;
        },
        place);
  in_order_.erase(now, place, count);
}

std::uint64_t sorted_set_value::first_from(double score, bool is_exclusive) const {
  return is_exclusive ? first_not_before(score, all_are_before) : first_not_before(score, none_is_before);
}

std::uint64_t sorted_set_value::first_from(std::string_view member, bool is_exclusive) const {
  if (in_order_.is_empty())
    return 0;
  return first_not_before(at(0).score, [&](std::string_view other) {
    const auto order = other.compare(member);
    return order < 0 || (is_exclusive && order == 0);
  });
}

/// In the form of a large one, whichever it is.
std::vector<sequence> sorted_set_value::rows() const {
  if (!is_small())
    return {in_order_};
  sequence row;
  walk([&](const entry& each) { return row.push_back(0, ordered_text(each.score).append(each.member)), true; });
  return {row};
}

sorted_set_value sorted_set_value::from_rows(std::string_view about, std::vector<sequence> rows, generation now) {
  require_one_row(rows);
  const auto is_small = is_noted_small(about);
  sorted_set_value made;
  if (!is_small)
    made.scores_ = held{new score_map{now, field_map{}}};
  const auto is_sound = rows.front().walk(0, [&](std::string_view item) {
    if (item.size() < score_bytes)
      return false;
    const auto score = score_of(item);
    const auto member = item.substr(score_bytes);
    made.sum_ += member_sum(member, score);
    if (!is_small)
      return made.scores_->all.put(now, member, item.substr(0, score_bytes));
    made.in_order_.push_back(now, made.item_of(score, member));
    return true;
  });
  if (!is_sound)
    refuse("a member of a sorted set makes no sense");
  if (!is_small)
    made.in_order_ = std::move(rows.front());
  return made;
}

} // namespace troupe::kv
