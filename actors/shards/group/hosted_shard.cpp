#include "actors/shards/group/hosted_shard.hpp"

#include "actors/shards/map/planner.hpp"
#include "messages/feature_level.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"
#include "messages/program_version.hpp"
#include "messages/unfinished_query.hpp"

#include <optional>
#include <stdexcept>
#include <tuple>
#include <utility>

namespace troupe::sharding {

namespace {

/// Keeps a state machine for as long as its view is read.
class owning_view final : public state_view {
public:
  explicit owning_view(std::shared_ptr<state_machine> machine)
      : machine_{std::move(machine)}, view_{machine_->save()} {}
  std::string next_chunk() override { return view_->next_chunk(); }

private:
  std::shared_ptr<state_machine> machine_;
  std::unique_ptr<state_view> view_;
};

} // namespace

std::uint64_t hosted_shard::copied_move() const {
  return phase_ >= move_phase::copying && phase_ <= move_phase::sealed ? move_ : 0;
}

std::uint64_t hosted_shard::arrived_bytes() const {
  return machine_ ? memory_for_move(machine_->measure_state().bytes) : view_.held_bytes();
}

move_report hosted_shard::report() const {
  return phase_ == move_phase::released ? move_report{move_, phase_, attempt_, 0, epoch_} : report_of_copy();
}

move_report hosted_shard::report_of_copy() const {
  const auto state = machine_ ? machine_->state_hash().value_or(0) : 0;
  return {move_, phase_, attempt_, parts_, epoch_, count_, state + (level_ - feature::shards)};
}

std::uint64_t hosted_shard::hash() const {
  std::string bytes;
  put_numbers(bytes, id_, phase_ == move_phase::released ? 0 : time_, unfinished_.size());
  put_report(bytes, report());
  return crc32c(bytes);
}

// -- the shard's own commands ----------------------------------------------------------------------------------------

command hosted_shard::next_command(std::int64_t time, std::string_view content) {
  time += time_offset();
  time_ = TROUPE_MUTANT(move_lowers_time) ? time : std::max(time_, time);
  return at_level({log_index{++count_}, {}, time_, content}, level_);
}

void hosted_shard::set_level(versioned_level level) {
  const auto supported = with_version(highest_feature_level, around_->factory->highest_program_version());
  if (!covers(supported, level))
    throw std::runtime_error{"shard " + std::to_string(id_) + ' ' + unsupported_level(level, supported)};
  level_ = higher_of(level_, level);
}

void hosted_shard::enter_level(versioned_level level) {
  const auto before = version_in(level_);
  set_level(level);
  switch_versions(*machine_, before, at_level({log_index{count_}, {}, time_, {}}, level_));
  if (export_)
    export_->record_level(level_);
}

void hosted_shard::set_machine(std::shared_ptr<state_machine> machine) {
  machine_ = std::move(machine);
  account_user_ = dynamic_cast<account_user*>(machine_.get());
}

void hosted_shard::execute(std::int64_t time, std::string_view content, memory_account& account, answer_list& answers,
                           bool is_awaited, bool is_kept_for_retry) {
  const auto account_before = account;
  if (account_user_ != nullptr)
    account_user_->use_account(account);
  auto next = next_command(time, content);
  next.is_awaited = is_awaited;
  next.is_kept_for_retry = is_kept_for_retry;
  const auto before = answers.count();
  const auto began = export_ ? around_->now() : instant{};
  const auto applied = machine_->apply({&next, 1}, answers);
  TROUPE_ASSERT(applied == 1 && answers.count() == before + 1, "a state machine answers each command it applies, once");
  if (export_ && account_before.is_set)
    export_->record(time_ - time_offset(), content, account_before, around_->now() - began);
  else if (export_)
    export_->record(time_ - time_offset(), content, around_->now() - began);
}

evaluation hosted_shard::evaluate(std::int64_t time, std::string_view content, memory_account& account,
                                  const evaluation_limits& limits) {
  if (account_user_ != nullptr)
    account_user_->use_account(account);
  const auto before = std::pair{count_, time_};
  auto result = machine_->evaluate(next_command(time, content), limits);
  if (result.wants_mark)
    std::tie(count_, time_) = before;
  return result;
}

// The shard's own log time stands still for this. So it is no command, and no further key expires.
bool hosted_shard::set_time_back(std::int64_t time) {
  constexpr std::int64_t tolerance = 500'000;
  const auto offset = time_ - time;
  if (offset <= machine_->time_offset().value_or(offset) + tolerance)
    return true;
  raise_level(feature::shard_time_set_back);
  machine_->set_time_back(at_level({log_index{count_}, {}, time_, {}}, level_), offset);
  if (export_)
    export_->record_set_back(time);
  return time_offset() == offset;
}

// -- moves -----------------------------------------------------------------------------------------------------------

void hosted_shard::step(operation_kind kind, const move_step& asked, bool is_exporter) {
  if (asked.move < move_)
    return;
  if (kind < operation_kind::add_part)
    step_at_source(kind, asked, is_exporter);
  else if (!is_owned())
    step_at_target(kind, asked);
}

void hosted_shard::step_at_source(operation_kind kind, const move_step& asked, bool is_exporter) {
  const bool is_new = asked.move > move_ && served_epoch() != 0;
  const bool is_frozen = asked.move == move_ && phase_ == move_phase::frozen;
  const bool is_exported = asked.move == move_ && phase_ == move_phase::exported;
  const bool is_revived = TROUPE_MUTANT(moves_after_cancel) && asked.move == move_ && phase_ == move_phase::cancelled;
  if (kind == operation_kind::begin_export && (is_new || is_revived)) {
    move_ = asked.move;
    phase_ = move_phase::exported;
    attempt_ = asked.attempt;
    lend_copy(move_);
    if (is_exporter)
      export_ = std::make_shared<shard_export>(machine_, count_, time_, around_->part_bytes, level_);
  } else if (kind == operation_kind::freeze && is_exported) {
    phase_ = move_phase::frozen;
    ++epoch_;
  } else if (kind == operation_kind::release && (is_frozen || is_revived)) {
    phase_ = move_phase::released;
    drop_export();
    if (!around_->keeps_released)
      drop_state();
  } else if (kind == operation_kind::cancel && (is_new || is_exported || is_frozen)) {
    move_ = asked.move;
    phase_ = move_phase::cancelled;
    drop_export();
  }
}

// A higher move replaces an inactive copy. Only a shard's first move has epoch 1, and it brings no copy.
// A repair activates the sealed copy of any move if that has the asked count. With count 0, the shard begins empty.
void hosted_shard::step_at_target(operation_kind kind, const move_step& asked) {
  const bool is_repair = kind == operation_kind::activate && asked.epoch == first_epoch_of(asked.move);
  if (kind == operation_kind::activate && phase_ == move_phase::replaying)
    follow_seal_of_others(asked, is_repair);
  if (is_repair && phase_ == move_phase::sealed && count_ == asked.count)
    move_ = asked.move;
  if (asked.move > move_) {
    const bool is_first_move =
        kind == operation_kind::activate && (asked.epoch == 1 || (is_repair && asked.count == 0));
    if (!is_first_move && (kind != operation_kind::add_part || asked.part != 0))
      return;
    drop_state();
    move_ = asked.move;
    phase_ = is_first_move ? move_phase::sealed : move_phase::copying;
    if (is_first_move)
      set_machine(around_->factory->make(id_));
  }
  if (kind == operation_kind::add_part && asked.part == parts_) {
    add_part(asked);
  } else if (kind == operation_kind::seal && phase_ == move_phase::replaying) {
    if (!unfinished_.empty() || count_ != asked.count)
      return;
    if (report().hash == asked.hash)
      seal(asked);
    else
      refused_seal_ = {.move = asked.move, .attempt = asked.attempt, .epoch = asked.epoch};
  } else if (kind == operation_kind::activate && phase_ == move_phase::sealed) {
    phase_ = move_phase::activated;
    epoch_ = asked.epoch;
  } else if (kind == operation_kind::discard && copied_move() != 0) {
    phase_ = move_phase::discarded;
    drop_state();
  }
}

void hosted_shard::seal(const move_step& asked) {
  phase_ = move_phase::sealed;
  if (asked.epoch == first_epoch_of(asked.move)) // A repair notes the copy's rank, for its next salvager.
    std::tie(epoch_, attempt_) = std::pair{asked.epoch, asked.attempt};
}

// An activation is logged only after the seal has succeeded. If it has failed here, this replica differs: for example,
// a mended program replays an old move. Ignoring the activation would skip all later writes of the shard.
void hosted_shard::follow_seal_of_others(const move_step& activation, bool is_repair) {
  const bool is_of_this_copy =
      is_repair ? refused_seal_ && count_ != 0 && count_ == activation.count : activation.move == move_;
  if (!is_of_this_copy)
    return;
  if (around_->checks_hashes)
    throw std::runtime_error{"this replica's copy of shard " + std::to_string(id_)
                             + " differs from the one that was moved. Its state machine has changed, or is not "
                               "deterministic; see \"Replicas that differ\" in docs/develop/versions.md"};
  seal(refused_seal_.value_or(activation));
}

void hosted_shard::lend_copy(std::uint64_t move) {
  if (!around_->lend)
    return;
  auto copy = std::make_shared<shard_copy>();
  copy->machine = around_->factory->make(id_);
  copy->state = machine_->share_state(*copy->machine);
  if (copy->state)
    around_->lend(id_, move, std::move(copy));
}

void hosted_shard::borrow_copy() {
  auto* offers = around_->borrowed.get();
  if (offers == nullptr || !offers->contains(id_) || offers->at(id_).move != move_)
    return;
  if (const auto lent = offers->extract(id_).mapped().copy.lock()) {
    std::exchange(lent->state, nullptr)->take_place();
    view_.compare_with(std::move(lent->machine));
  }
}

void hosted_shard::add_part(const move_step& part) {
  if (phase_ == move_phase::copying)
    borrow_copy();
  if (phase_ == move_phase::copying && part.kind == part_kind::view && !part.bytes.empty()) {
    view_.add(std::string{part.bytes});
  } else if (phase_ == move_phase::copying && part.kind == part_kind::view_end) {
    number_reader in{part.bytes};
    const auto end = take_end_of_view(in);
    count_ = end.count;
    time_ = end.time;
    set_level(end.level);
    phase_ = move_phase::building;
    resume();
  } else if ((phase_ == move_phase::building || phase_ == move_phase::replaying) && part.kind == part_kind::commands) {
    if (std::exchange(phase_, move_phase::replaying) == move_phase::building)
      take_copy();
    replay(part.bytes);
  } else {
    return;
  }
  ++parts_;
}

void hosted_shard::resume() {
  if (phase_ != move_phase::building)
    return;
  copy_ = std::make_shared<shard_copy>();
  copy_->machine = view_.finish();
  if (is_being_built())
    around_->build(build_order());
}

bool hosted_shard::awaits_copy(const move_step& part) const {
  return is_being_built() && part.move == move_ && part.kind == part_kind::commands;
}

// The copy takes its place at the same entry on every replica, whenever it has arrived.
void hosted_shard::take_copy() {
  if (!copy_->machine)
    build_order().run()->take_place();
  if (copy_->state)
    copy_->state->take_place();
  set_machine(std::exchange(copy_, nullptr)->machine);
  if (around_->let_go)
    around_->let_go(std::make_shared<arriving_view>(std::move(view_)));
  view_ = {};
}

void hosted_shard::replay(std::string_view bytes) {
  unfinished_ += bytes;
  std::string_view rest = unfinished_;
  for (number_reader in{rest}; !rest.empty(); rest = in.rest()) {
    const auto time = in.next<std::int64_t>();
    const auto content = in.bytes();
    if (!in.sound())
      break;
    if (time == shard_export::set_back_tag)
      static_cast<void>(set_time_back(number_reader{content}.next<std::int64_t>()));
    else if (time < 0 && time != shard_export::with_account)
      raise_level(decode_level(content).value_or(0));
    else
      replay_command(time, content);
  }
  unfinished_.erase(0, unfinished_.size() - rest.size());
}

// The command gets the account that it had at the source, and so the same verdict.
void hosted_shard::replay_command(std::int64_t time, std::string_view content) {
  memory_account account;
  if (time == shard_export::with_account) {
    number_reader in{content};
    time = in.next<std::int64_t>();
    const auto group = in.next();
    account = take_account(in, group);
    content = in.rest();
  }
  answer_list dropped;
  execute(time, content, account, dropped, false);
}

move_report hosted_shard::read(operation_kind kind, const move_step& asked) try {
  auto found = kind == operation_kind::read_remains ? report_of_copy() : report();
  found.is_built = !is_being_built();
  if (kind == operation_kind::read_part && export_ && asked.move == move_ && asked.attempt == attempt_)
    export_->read(asked.part, found);
  if (kind == operation_kind::read_remains && machine_)
    read_remains(asked, found);
  return found;
} catch (...) {
  throw unfinished_query{current_exception_text()};
}

// The group applies nothing any more, so the view needs no entry.
void hosted_shard::read_remains(const move_step& asked, move_report& out) {
  if (asked.part == 0) {
    lend_copy(asked.move);
    drop_export();
    export_ = std::make_shared<shard_export>(machine_, count_, time_, around_->part_bytes, level_);
  }
  if (export_)
    export_->read(asked.part, out);
}

void hosted_shard::drop_state() {
  if (around_->let_go && (machine_ || !view_.empty()))
    around_->let_go(std::make_shared<std::tuple<decltype(machine_), decltype(view_), decltype(copy_)>>(
        std::move(machine_), std::move(view_), std::move(copy_)));
  set_machine(nullptr);
  view_ = {};
  copy_.reset();
  refused_seal_.reset();
  unfinished_ = {};
  count_ = parts_ = 0;
  time_ = 0;
  level_ = feature::shards;
}

void hosted_shard::drop_export() {
  if (around_->let_go && export_)
    around_->let_go(std::move(export_));
  export_.reset();
}

// -- forks and snapshots ---------------------------------------------------------------------------------------------

hosted_shard hosted_shard::fork(const shard_surroundings& around) const {
  hosted_shard forked{around, id_};
  if (!is_owned())
    return forked;
  forked.set_machine(machine_->fork());
  if (!forked.machine_)
    throw std::logic_error{"a shard's state machine has requests, but no fork"};
  forked.epoch_ = epoch_;
  forked.count_ = count_;
  forked.time_ = time_;
  forked.level_ = level_;
  forked.move_ = move_;
  forked.phase_ = phase_;
  return forked;
}

std::unique_ptr<state_view> hosted_shard::save(std::string& head) const {
  put_numbers(head, epoch_, count_, time_, move_, phase_, attempt_, parts_, machine_ != nullptr, !view_.empty());
  put_bytes(head, unfinished_);
  if (machine_)
    return std::make_unique<owning_view>(machine_);
  return view_.empty() ? nullptr : view_.save();
}

std::unique_ptr<built_state> hosted_shard::load(number_reader& head, bool has_level, section_reader& sections) {
  bool has_machine = false;
  bool has_view = false;
  head.take(epoch_, count_, time_, move_, phase_, attempt_, parts_, has_machine, has_view);
  unfinished_ = head.bytes();
  if (has_level)
    set_level(head.next<versioned_level>());
  sections.saved_version = version_in(level_);
  const bool needs_machine = phase_ == move_phase::replaying || phase_ == move_phase::sealed;
  if (!head.sound() || phase_ > move_phase::discarded || (needs_machine && !has_machine))
    throw std::runtime_error{"the snapshot's record of shard " + std::to_string(id_) + " is malformed"};
  if (has_machine) {
    set_machine(around_->factory->make(id_));
    return machine_->build(sections.next_section());
  }
  if (has_view)
    for (auto chunk = sections.next_section().next_chunk(); !chunk.empty(); chunk = sections.next_chunk())
      view_.add(std::move(chunk));
  return nullptr;
}

} // namespace troupe::sharding
