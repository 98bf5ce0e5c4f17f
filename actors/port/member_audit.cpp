// The parts of troupe/detail/member_audit.hpp and member_tally.hpp that do not depend on the audited types.
#include "troupe/detail/member_audit.hpp"

#include "actors/port/type_name.hpp"

#include <algorithm>
#include <stdexcept>

namespace troupe::typed_parts {

void member_tally::begin_run(const void* object, std::size_t size, bool watches_bytes) {
  object_ = {static_cast<const char*>(object), size};
  if (watches_bytes)
    watched_bytes_ = object_;
  outside_ = 0;
  omitted_.reset();
}

void member_tally::compare_bytes() {
  if (watched_bytes_ && *watched_bytes_ != object_)
    has_set_members_ = true;
}

void member_tally::note_call(int number) {
  calls_.insert(number);
  if (watched_bytes_)
    watched_bytes_ = object_;
}

void member_tally::note_field(const void* field, std::size_t size, std::optional<std::size_t> members) {
  if (!members)
    note_unclear();
  else if (!is_inside(field))
    outside_ += *members;
  else if (*members > 0)
    members_[{offset_of(field), size}] = *members;
}

void member_tally::note_omitted(std::initializer_list<std::optional<std::size_t>> members) {
  omitted_ = omitted_.value_or(0);
  for (const auto each : members) {
    if (!each)
      note_unclear();
    *omitted_ += each.value_or(0);
  }
}

bool member_tally::has_part_of(const void* field, std::size_t size) const {
  if (!is_inside(field))
    return false;
  const auto begin = offset_of(field);
  const auto first = members_.lower_bound({begin, 0});
  return std::any_of(first, members_.lower_bound({begin + size, 0}),
                     [&](const auto& each) { return each.first.second < size; });
}

// A local variable may stand for several members, and a load callback may rebuild caches.
// An `inspect` that calls `omit` has named those members.
std::optional<std::size_t> member_tally::count(int calls_in_source) const {
  const bool has_run_all_calls = !calls_.contains(0) && std::ssize(calls_) == calls_in_source;
  if (is_unclear_ || !has_run_all_calls || (!omitted_ && may_set_others()))
    return std::nullopt;
  auto sum = outside_ + omitted_.value_or(0);
  for (const auto& [place, members] : members_)
    sum += members;
  return sum;
}

void member_audit::judge(const std::type_info& type, std::size_t members, member_tally& tally, int calls_in_source,
                         void (*run_trial)(member_audit&, member_tally&)) {
  const auto passed = tally.count(calls_in_source);
  if (!passed || *passed >= members)
    return;
  for (trial_ = 1; trial_ <= largest_value_trial; ++trial_) {
    if (trial_ == largest_value_trial && tally.may_set_others()) // This `inspect` may take a number for a length.
      break;
    values_ = 0;
    run_trial(*this, tally);
    if (tally.count(calls_in_source) != passed) {
      trial_ = 0;
      return;
    }
  }
  trial_ = 0;
  if (tally.has_copy())
    throw std::invalid_argument{std::string{lost_field{type}.what()}
                                + ". If the temporary is a constant or a derived value, name the members that are not "
                                  "stored: `troupe::omit(f, x.member);`. That changes no bytes"};
  throw std::invalid_argument{
      "the inspect of " + name_in_source(type) + " passes only " + std::to_string(*passed) + " of its "
      + std::to_string(members)
      + " data members, and a load would lose the rest. Pass each member; a derived type needs an inspect of its own. "
        "To leave a member out on purpose, call `troupe::omit(f, x.member);` in the inspect. That changes no bytes. "
        "It also serves for a member that the inspect rebuilds, or passes only under a condition"};
}

// A new `inspect` changes the layout of a state, even with `omit`. A type with a constructor is not counted.
void member_audit::refuse_extended_container(const std::type_info& type) {
  throw std::invalid_argument{
      name_in_source(type)
      + " adds a data member to a container, and a load would lose that member. "
        "Give the type an inspect that passes both; stored data then need a new version. "
        "To leave the member out on purpose, declare a default constructor. That changes no bytes and no layout"};
}

// A nested struct gets only 0 and 1. Its `inspect` may take a number for a length, and no tally would stop the trials.
int member_audit::next_value(bool may_be_negative) {
  const auto position = values_++ % 8;
  if (trial_ >= first_pattern_trial && trial_ < large_value_trial)
    return trial_ >> position & 1;
  if (depth_ > 1)
    return 1;
  if (trial_ < first_pattern_trial)
    return trial_;
  return trial_ == negative_value_trial && may_be_negative ? -1 : 0x7fff;
}

} // namespace troupe::typed_parts
