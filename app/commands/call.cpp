#include "app/commands/call.hpp"

#include "app/commands/growth.hpp"
#include "app/commands/row.hpp"
#include "app/kv/stream.hpp"
#include "app/protocol/integer.hpp"
#include "app/protocol/numbers.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <unordered_set>

namespace troupe::commands {

namespace {

constexpr std::string_view too_much_work =
    "ERR this command would cost far more than its arguments and the values of its keys; nothing was done; "
    "name each key once, or split the command";
constexpr std::string_view too_long_transaction =
    "ERR this transaction has scanned or copied more than 4 GiB; this command did nothing; split the transaction";
constexpr std::string_view too_costly_transaction =
    "ERR this transaction would scan or copy more than 4 GiB; split it into smaller ones";

template <class T>
std::uint64_t work_of_rows(const kv::record& of) {
  std::uint64_t sum = 0;
  for (const auto& row : of.as<T>().rows())
    row.walk(0, [&](std::string_view item) { return sum += call::element_work + item.size(), true; });
  return sum;
}

/// Returns the work of reading a value once. It follows from what snapshots store, so all replicas agree on it.
std::uint64_t work_of(const kv::record& one) {
  switch (one.what()) {
  case kv::kind::string: return one.value().size();
  case kv::kind::list: return work_of_rows<kv::list_value>(one);
  case kv::kind::set: return work_of_rows<kv::set_value>(one);
  case kv::kind::hash: return work_of_rows<kv::hash_value>(one);
  case kv::kind::sorted_set: return work_of_rows<kv::sorted_set_value>(one);
  case kv::kind::stream: return work_of_rows<kv::stream_value>(one);
  }
  return 0;
}

} // namespace

std::string_view type_of(const kv::record* found) {
  if (found == nullptr)
    return "none";
  switch (found->what()) {
  case kv::kind::string: return "string";
  case kv::kind::list: return "list";
  case kv::kind::set: return "set";
  case kv::kind::sorted_set: return "zset";
  case kv::kind::hash: return "hash";
  case kv::kind::stream: return "stream";
  }
  return "none";
}

bool call::knows_newer() const {
  return has_level(feature::newer_commands);
}

bool call::has_level(feature_level level) const {
  return all.context().level >= level;
}

// The next command of a transaction or script may delete the rest. Only a script's commands have a higher limit.
std::size_t call::page_bytes() const {
  constexpr std::size_t spare_bytes = std::size_t{64} << 10; // For the cursor, and for streams without entries.
  const bool can_ask_again = !all.context().is_in_whole_transaction && reply.limit() <= kv::max_answer_bytes;
  return can_ask_again && has_level(feature::replies_that_fit) ? kv::max_answer_bytes - spare_bytes
                                                               : reply_writer::no_limit;
}

void call::check_timeout(std::optional<std::int64_t> timeout) const {
  if (has_level(feature::redis_7_2) && timeout > INT64_MAX - std::max<std::int64_t>(now(), 0))
    refuse(timeout_out_of_range);
}

std::int64_t call::integer(std::size_t i, std::string_view error) const {
  const auto number = strict_integer(arguments[i]);
  if (!number)
    refuse(error);
  return *number;
}

std::int64_t call::integer_within(std::size_t i, std::int64_t least, std::int64_t most, std::string_view error) const {
  const auto number = integer(i, error);
  if (number < least || number > most)
    refuse(error);
  return number;
}

double call::real(std::size_t i, std::string_view error) const {
  const auto number = real_of(arguments[i]);
  if (!number)
    refuse(error);
  return *number;
}

std::optional<std::string_view> call::string(std::string_view key) const {
  const auto* found = db.find(key);
  if (found == nullptr)
    return std::nullopt;
  if (found->what() != kv::kind::string)
    refuse(wrong_type);
  return found->value();
}

void call::require_memory(std::uint64_t bytes, const kv::record* replaced) const {
  const auto added = bytes - std::min(bytes, replaced != nullptr ? replaced->live_bytes() : 0);
  if (!TROUPE_MUTANT(unbounded_command_growth) && !has_room_for(all, added))
    refuse(cannot_fit(all, added));
}

void call::require_growth(std::uint64_t bytes) const {
  if (has_level(feature::strict_memory_budget) && !TROUPE_MUTANT(rename_ignores_budget))
    require_memory(bytes);
}

void call::require_budget_for_deadline(std::string_view key) const {
  if (db.find(key)->deadline() == 0)
    require_growth(kv::record::bytes_of_deadline + key.size());
}

void call::check_scratch() const {
  if (scratch_gauge_) {
    const auto* gauge = *scratch_gauge_;
    if (gauge != nullptr && *gauge && (*gauge)(shortage::critical) < scratch_bytes_)
      throw reply_lacks_memory{};
    checked_scratch_bytes_ = scratch_bytes_ + scratch_bytes_ / 2;
    return;
  }
  auto& context = all.context();
  checked_scratch_bytes_ = context.most_scratch_bytes;
  if (scratch_bytes_ <= context.most_scratch_bytes)
    return;
  context.lacks_room = context.is_refused = true;
  refuse(lacks_scratch(scratch_bytes_, context.most_scratch_bytes));
}

void call::spend_on(const kv::record& whole) const {
  spend(1); // A refusal must come before the walk.
  spend(work_of(whole));
}

void call::foresee(std::uint64_t work) const {
  if (!has_level(feature::foreseen_work))
    return;
  if (spent_ + work > allowed_)
    check_work(work);
}

// Measuring walks all values, so it waits until the free work is spent.
void call::check_work(std::uint64_t coming) const {
  if (!is_work_limited())
    return;
  if (is_work_forbidden_)
    refuse_at_limit(has_level(feature::whole_transactions) ? too_costly_transaction : too_long_transaction);
  if (!std::exchange(has_measured_, true)) {
    for (const auto each : arguments)
      note_named(element_work + each.size());
    std::unordered_set<const kv::record*> seen;
    for (const auto& each : find_keys(limited_spec_->key_specs(), arguments).value_or(std::vector<found_key>{}))
      if (const auto* found = db.find(each.key); found != nullptr && seen.insert(found).second)
        note_named(work_of(*found));
  }
  if (spent_ + coming > allowed_)
    refuse_at_limit(too_much_work);
}

bool call::wait(std::int64_t timeout) {
  if (may_wait_)
    blocks_for_ = timeout;
  return may_wait_;
}

std::uint64_t call::draw(std::uint64_t below) {
  // SplitMix64 (Steele, Lea, Flood: "Fast splittable pseudorandom number generators", 2014).
  seed_ += 0x9e3779b97f4a7c15;
  auto x = seed_;
  x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
  x = (x ^ x >> 27) * 0x94d049bb133111eb;
  x ^= x >> 31;
  return static_cast<std::uint64_t>(static_cast<unsigned __int128>(x) * below >> 64);
}

std::vector<std::uint64_t> call::draw_different(std::uint64_t count, std::uint64_t below) {
  require_scratch(count * sizeof count);
  std::vector<std::uint64_t> drawn;
  drawn.reserve(count);
  if (count > below / 2) {
    for (std::uint64_t each = 0; drawn.size() < count; ++each)
      if (draw(below - each) < count - drawn.size())
        drawn.push_back(each);
    return drawn;
  }
  while (drawn.size() < count) {
    for (auto missing = count - drawn.size(); missing > 0; --missing)
      drawn.push_back(draw(below));
    std::sort(drawn.begin(), drawn.end());
    drawn.erase(std::unique(drawn.begin(), drawn.end()), drawn.end());
  }
  return drawn;
}

} // namespace troupe::commands
