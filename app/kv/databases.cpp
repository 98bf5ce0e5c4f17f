#include "app/kv/databases.hpp"

#include "messages/mutant_names.hpp"

namespace troupe::kv {

namespace {

/// An entry removes no more keys that are due, so that none takes long.
constexpr std::uint64_t most_expired_by_entry = 20;

} // namespace

databases::databases() : shared_{std::make_unique<shared_state>()} {
  for (unsigned number = 0; number < count; ++number)
    all_.emplace_back(*shared_, number);
}

std::uint64_t databases::state_hash() const {
  // What stands in database 0 counts as it did when there was no other.
  auto sum = all_[0].state_hash();
  for (unsigned number = 1; number < count; ++number)
    if (const auto its = all_[number].state_hash(); its != 0)
      sum += entry_hash(number, its, 0);
  sum += shared_->watches.state_hash();
  return sum + scripts_.state_hash() + shared_->channels.state_hash() + shared_->notes.state_hash();
}

databases databases::fork(fork_kind of_kind) {
  databases made;
  *made.shared_ = *shared_;
  made.shared_->evicted_keys = 0;
  made.shared_->channels = shared_->channels.fork(of_kind);
  made.shared_->notes = shared_->notes.fork(of_kind);
  made.shared_->watches = shared_->watches.fork(of_kind);
  made.context() = {.limits = context().limits};
  for (unsigned number = 0; number < count; ++number)
    made.all_[number].fork_from(all_[number], of_kind);
  made.scripts_ = scripts_.fork(of_kind);
  made.has_new_forms_ = has_new_forms_;
  return made;
}

void databases::begin_entry(std::uint64_t index, std::int64_t now) {
  shared_->clock.index = index;
  shared_->clock.now =
      std::max({shared_->clock.now, now, TROUPE_MUTANT(expires_by_latest_clock) ? shared_->context.asked_at : 0});
  shared_->context.asked_at = 0;
  shared_->context.is_in_doubt = false;
  shared_->context.importer_is_current.reset();
  is_query_ = false;
  shared_->meter.begin(shared_->clock.steady_now());
  shared_->channels.expire(shared_->clock.now, shared_->context.feed);
  expire(most_expired_by_entry);
  if (!shared_->watches.is_empty()) [[unlikely]]
    shared_->watches.lapse(shared_->clock.steady_now(), most_expired_by_entry);
}

std::int64_t databases::set_time_back(std::int64_t log_time, std::int64_t offset) {
  auto& clock = shared_->clock;
  clock.offset = offset;
  const auto before = std::exchange(clock.now, clock.at(log_time));
  const auto step = before - clock.now;
  shared_->channels.set_time_back(step);
  return step;
}

void databases::expire(std::uint64_t most) {
  if (shared_->expiring == 0 || shared_->notes.is_importing())
    return;
  for (auto& each : all_)
    if (most > 0 && each.has_deadlines())
      most -= each.expire(most);
}

std::int64_t databases::next_deadline() const {
  std::int64_t next = 0;
  if (shared_->expiring > 0 && !shared_->notes.is_importing())
    for (const auto& each : all_)
      if (const auto its = each.next_deadline(); its != 0 && (next == 0 || its < next))
        next = its;
  return next;
}

void databases::begin_query(std::int64_t asked_at) {
  shared_->context.asked_at = asked_at;
  shared_->context.is_in_doubt = false;
  is_query_ = true;
  shared_->meter.begin(static_cast<std::uint64_t>(read_time() + shared_->clock.offset / 1000));
}

bool databases::may_keep() {
  shared_->context.is_in_doubt = shared_->context.is_in_doubt || is_query_;
  return !is_query_;
}

void databases::forget_changes() {
  shared_->changes = 0;
  shared_->changed_at.fill(0);
}

bool databases::has_changed(unsigned number, std::string_view key, std::uint64_t since) {
  all_[number].remove_if_due(key);
  const auto hash = key_hash(key);
  if (const auto* found = all_[number].keys().find_record(key, hash);
      found != nullptr && all_[number].is_due(found->field_deadline()))
    return true; // Only the removal of those fields would mark the change.
  return shared_->changed_at[shared_state::bucket_of(number, hash)]
      > since + (TROUPE_MUTANT(watch_misses_next_change) ? 1 : 0)
      && !shared_->watches.is_unchanged({number, hash}, since);
}

void databases::note_use(read_sample of) {
  all_[of & sample_database_mask].note_use(of);
}

void databases::swap(unsigned one, unsigned other) {
  if (one != other)
    all_[one].swap_with(all_[other]);
}

void databases::clear() {
  for (auto& each : all_)
    each.clear();
}

} // namespace troupe::kv
