#include "actors/shards/group/host.hpp"

#include "messages/allocation_meter.hpp"
#include "messages/features.hpp"
#include "messages/mutant_names.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <stdexcept>
#include <utility>

namespace troupe::sharding {

namespace {

/// Format 2 has a level after each shard's record, and ends with the time offset.
/// A host writes it only once a shard has been above level 2.
/// Format 3 has the group's memory account after these.
enum class host_format : std::uint64_t { without_levels = 1, with_levels = 2, with_account = 3 };

constexpr std::size_t most_prefetched = 32;

/// Each round removes some of the keys that are due.
[[gnu::noinline]] void set_back_at_once(hosted_shard& shard, std::int64_t time) {
  constexpr int most_rounds = 1000;
  for (int round = 0; round < most_rounds; ++round)
    if (shard.set_time_back(time))
      return;
}

/// Returns the end of a shard's view, followed by limits for a target that has none yet.
/// They allow one margin of the source in all, until the target's leader has measured.
std::string with_first_limits(std::string_view view_end, const memory_limits& source) {
  std::string bytes{view_end};
  put_limits(bytes, {.most_growth = source.margin / 2, .margin = source.margin / 2, .limit = source.limit});
  return bytes;
}

void take_first_limits(std::string_view view_end, memory_account& account) {
  number_reader in{view_end};
  static_cast<void>(take_end_of_view(in));
  if (account.is_set || !in.sound() || in.rest().empty())
    return;
  if (const auto limits = take_limits(in); in.complete()) {
    account.is_set = true;
    account.limits = limits;
  }
}

void add_verdict(answer_list& answers, verdict what) {
  answers.bytes += static_cast<char>(what);
  answers.end_answer();
}

} // namespace

host::host(parts made_of) : parts_{std::move(made_of)} {
  shards_.reserve(parts_.shards);
  for (shard_id shard = 0; shard < parts_.shards; ++shard)
    shards_.emplace_back(parts_.around, shard);
}

hosted_shard* host::serving(const operation_header& header) {
  if (header.shard >= shards_.size())
    return nullptr;
  auto& shard = shards_[header.shard];
  const auto epoch = shard.served_epoch();
  return epoch != 0 && (epoch == header.epoch || TROUPE_MUTANT(serves_old_epoch)) ? &shard : nullptr;
}

void host::prefetch(const auto& operations, const auto& bytes_of, bool are_entries) const {
  std::array<shard_factory::upcoming, most_prefetched> next{};
  std::size_t count = 0;
  for (const auto& each : operations.first(std::min(operations.size(), next.size()))) {
    number_reader in{std::invoke(bytes_of, each)};
    const auto header = take_header(in);
    if (are_entries)
      static_cast<void>(take_number(in));
    if (header.kind == operation_kind::client && header.shard < shards_.size() && shards_[header.shard].machine())
      next.at(count++) = {shards_[header.shard].machine().get(), in.rest()};
  }
  parts_.around.factory->prefetch({next.data(), count});
}

void host::prefetch_queries(std::span<const std::string_view> contents) const {
  prefetch(contents, std::identity{}, false);
}

// An earlier command may begin the build that a part needs. So each part begins a run of its own.
std::size_t host::count_ready(std::span<const command> commands) const {
  const auto is_part = [](const command& each) {
    return each.content.starts_with(static_cast<char>(operation_kind::add_part));
  };
  if (is_part(commands.front())) {
    number_reader in{commands.front().content};
    const auto shard = take_header(in).shard;
    static_cast<void>(take_number(in));
    if (const auto part = read_step(in.rest()); part && shard < shards_.size() && shards_[shard].awaits_copy(*part))
      return 0;
  }
  return static_cast<std::size_t>(std::find_if(commands.begin() + 1, commands.end(), is_part) - commands.begin());
}

std::size_t host::apply(std::span<const command> commands, answer_list& answers) {
  std::size_t applied = 0;
  const allocation_meter allocated;
  do {
    if (applied % most_prefetched == 0 && applied + 1 < commands.size())
      prefetch(commands.subspan(applied), &command::content, true);
    apply(commands[applied++], answers);
  } while (applied < commands.size() && !answers.is_full() && !allocated.is_portion_full());
  if (has_stepped_)
    notify();
  return applied;
}

// The duplicate check precedes the epoch check. For example, command 5 runs, its reply is lost, and the shard moves.
// The retry of 5 must get the stored reply. After `wrong_epoch`, the router would run it again in the new group.
[[gnu::flatten]] void host::apply(const command& entry, answer_list& answers) {
  number_reader in{entry.content};
  const auto header = take_header(in);
  const auto by = take_number(in);
  if (!in.sound())
    return add_verdict(answers, verdict::out_of_sequence);
  if (header.kind > operation_kind::discard)
    throw std::runtime_error{"entry " + std::to_string(entry.index.value())
                             + " has a step that this release does not know; start the node with a newer release"};
  const auto ruling = replies_.admit(by);
  if (ruling.new_reply == nullptr)
    return ruling.old_reply != nullptr ? answers.add(*ruling.old_reply)
                                       : add_verdict(answers, verdict::out_of_sequence);
  auto& reply = *ruling.new_reply;
  reply += static_cast<char>(verdict::executed);
  const bool is_bounded = has_feature(header.level, feature::bounded_replies);
  bool is_repeatable = false;
  auto* shard = serving(header);
  if (TROUPE_MUTANT(runs_after_freeze) && shard == nullptr && shards_.at(header.shard).is_owned())
    shard = &shards_[header.shard];
  if (header.kind == operation_kind::receipt && shard != nullptr) {
    shard->raise_level(header.level);
    note_level(*shard, entry);
  } else if (!is_routed(header)) {
    step(header, by, in.rest(), reply);
    if (header.kind == operation_kind::activate || header.kind == operation_kind::cancel)
      catch_up_time(header.shard, entry);
  } else if (shard == nullptr) {
    reply.front() = static_cast<char>(verdict::wrong_epoch);
  } else {
    load_.commands += entry.is_awaited ? 1 : 0;
    is_repeatable = is_bounded && parts_.around.factory->is_repeatable(in.rest());
    shard->raise_level(header.level);
    note_level(*shard, entry);
    shard->execute(time_of(entry), in.rest(), account_, scratch_, !is_fork_ && (entry.is_awaited || !is_repeatable),
                   !entry.is_awaited);
    if (scratch_.shared.empty())
      reply += scratch_.bytes;
    else
      scratch_.append_whole(0, reply);
    if (scratch_.is_full())
      scratch_.bytes = std::string{};
    scratch_.bytes.clear();
    scratch_.ends.clear();
    scratch_.shared.clear();
  }
  answers.add(reply);
  if (is_repeatable) [[unlikely]]
    std::string{static_cast<char>(TROUPE_MUTANT(returns_dropped_reply) ? verdict::executed : verdict::repeat)}.swap(
        reply);
  else if (reply.size() > reply_table::small_bytes)
    replies_.bound_newest(by, is_bounded ? most_reply_bytes_ : std::numeric_limits<std::size_t>::max());
}

void host::expire_replies() {
  if (std::ranges::any_of(shards_,
                          [](const auto& each) { return has_feature(each.level(), feature::bounded_replies); }))
    replies_.expire(parts_.around.now());
}

// Steps are rare, so they stay out of the flattened `apply`.
[[gnu::noinline]] void host::step(const operation_header& header, const command_number& by, std::string_view content,
                                  std::string& reply) {
  const auto asked = read_step(content);
  if (asked && header.kind == operation_kind::add_part && asked->kind == part_kind::view_end)
    take_first_limits(asked->bytes, account_);
  if (is_fork_ && header.kind == operation_kind::activate && !TROUPE_MUTANT(fork_misses_activation))
    skipped_.insert(header.shard);
  if (!asked || header.shard >= shards_.size() || (is_fork_ && header.kind >= operation_kind::add_part))
    return;
  auto& shard = shards_[header.shard];
  shard.step(header.kind, *asked, by.node == parts_.self && by.start == parts_.start);
  const auto report = shard.report();
  put_report(reply, report);
  if (parts_.around.keeps_released && report.phase == move_phase::exported) // The group's previous move has ended.
    for (auto& each : shards_)
      each.drop_released();
  has_stepped_ = true;
  has_activated_ =
      has_activated_ || (header.kind == operation_kind::activate && !TROUPE_MUTANT(fork_misses_activation));
}

void host::notify() {
  has_stepped_ = false;
  holdings now;
  for (shard_id shard = 0; shard < shards_.size(); ++shard)
    if (const auto epoch = shards_[shard].served_epoch(); epoch != 0)
      now.served.emplace_hint(now.served.end(), shard, epoch);
    else if (const auto move = shards_[shard].copied_move(); move != 0)
      now.copies[shard] = move;
    else if (const auto last = shards_[shard].report();
             last.phase == move_phase::frozen || last.phase == move_phase::released)
      now.departures[shard] = {last.move, last.epoch, last.phase == move_phase::released};
  if (parts_.notify && now != notified_)
    parts_.notify(notified_ = std::move(now));
}

void host::query(std::string_view content, answer_list& answers) {
  number_reader in{content};
  const auto header = take_header(in);
  if (header.kind == operation_kind::client) {
    auto* shard = serving(header);
    if (shard == nullptr && !TROUPE_MUTANT(reads_departed_shard))
      return add_verdict(answers, verdict::wrong_epoch);
    answers.bytes += static_cast<char>(verdict::executed);
    if (shard == nullptr)
      return parts_.around.factory->make(header.shard)->query(in.rest(), answers);
    ++load_.queries;
    return shard->machine()->query(in.rest(), answers);
  }
  answers.bytes += static_cast<char>(verdict::executed);
  if (const auto asked = read_step(in.rest()); asked && header.shard < shards_.size()) {
    auto report = shards_[header.shard].read(header.kind, *asked);
    std::string view_end;
    if (report.kind == part_kind::view_end && account_.is_set && account_.limits.limit > 0) {
      view_end = with_first_limits(report.bytes, account_.limits);
      report.bytes = view_end;
    }
    put_report(answers.bytes, report);
  }
  answers.end_answer();
}

void host::visit_parts(machine_visitor& by) {
  for (const auto& shard : shards_)
    if (shard.is_owned())
      by.visit(*shard.machine());
}

void host::drop_views() {
  for (auto& shard : shards_)
    shard.abandon_export();
}

host_figures host::figures() const {
  host_figures now{{}, load_};
  for (shard_id shard = 0; shard < shards_.size(); ++shard)
    if (shards_[shard].is_owned())
      now.sizes.emplace_hint(now.sizes.end(), shard, shards_[shard].machine()->measure_state());
  return now;
}

state_size host::measure_state() const {
  state_size sum;
  for (const auto& shard : shards_)
    if (shard.is_owned()) {
      const auto own = shard.machine()->measure_state();
      sum.bytes += own.bytes;
      sum.keys += own.keys;
    }
  return sum;
}

void host_meter::visit(state_machine& machine) {
  if (auto* own = dynamic_cast<host*>(&machine)) {
    own->expire_replies();
    found = own->figures();
  } else if (auto* wrapper = dynamic_cast<composite_machine*>(&machine)) {
    wrapper->visit_parts(*this);
  }
}

void released_keeper::visit(state_machine& machine) {
  if (auto* own = dynamic_cast<host*>(&machine))
    own->keep_released();
  else if (auto* wrapper = dynamic_cast<composite_machine*>(&machine))
    wrapper->visit_parts(*this);
}

// -- time ------------------------------------------------------------------------------------------------------------

// Below level 3, a shard may have come from a group that was ahead.
void host::note_level(const hosted_shard& shard, const command& entry) {
  if (offset_ || !has_feature(shard.level(), feature::shard_time_set_back) || !shard.machine()->time_offset())
      [[likely]]
    return;
  offset_ = 0;
  for (auto& each : shards_)
    if (each.served_epoch() != 0)
      set_back_at_once(each, time_of(entry));
}

// The group keeps its offset until all shards have followed. A shard that has followed skips the repeated entry.
void host::set_time_back(const command& at, std::int64_t offset) {
  bool is_done = true;
  for (auto& shard : shards_)
    if (shard.served_epoch() != 0 && !TROUPE_MUTANT(shards_not_set_back))
      is_done = shard.set_time_back(at.leader_time - offset) && is_done;
  if (is_done)
    offset_ = offset;
}

// A shard that begins to serve may have been frozen while the time was set back, or come from a group that is ahead.
void host::catch_up_time(shard_id id, const command& entry) {
  if (id >= shards_.size() || shards_[id].served_epoch() == 0)
    return;
  note_level(shards_[id], entry);
  if (offset_)
    set_back_at_once(shards_[id], time_of(entry));
}

void host_reader::visit(state_machine& machine) {
  if (auto* own = dynamic_cast<host*>(&machine)) {
    answer_list answers;
    own->query(query_, answers);
    answer.emplace(answers.at(0).substr(sizeof(verdict)));
  } else if (auto* wrapper = dynamic_cast<composite_machine*>(&machine)) {
    wrapper->visit_parts(*this);
  }
}

// -- requests --------------------------------------------------------------------------------------------------------

bool host::needs_evaluation(std::string_view content) const {
  number_reader in{content};
  const auto header = take_header(in);
  static_cast<void>(take_number(in));
  return header.kind == operation_kind::client && parts_.around.factory->needs_evaluation(in.rest());
}

std::unique_ptr<state_machine> host::fork() {
  auto forked = std::make_unique<host>(parts{0, {parts_.around.factory}});
  forked->shards_.reserve(shards_.size());
  for (const auto& shard : shards_)
    forked->shards_.push_back(shard.fork(forked->parts_.around));
  forked->replies_ = replies_.without_replies();
  forked->offset_ = offset_;
  forked->account_ = account_;
  forked->is_fork_ = true;
  has_activated_ = false;
  return forked;
}

bool host::is_early(std::string_view content) const {
  if (skipped_.empty() || !needs_evaluation(content))
    return false;
  number_reader in{content};
  const auto header = take_header(in);
  return header.shard < shards_.size() && skipped_.contains(header.shard) && !shards_[header.shard].is_owned();
}

// A request that will not run goes into the log as it is.
evaluation host::evaluate(const command& request, const evaluation_limits& limits) {
  number_reader in{request.content};
  const auto header = take_header(in);
  const auto by = take_number(in);
  if (!in.sound() || replies_.admit(by).new_reply == nullptr)
    return {std::string{request.content}};
  auto* shard = serving(header);
  if (shard == nullptr)
    return {std::string{request.content}};
  const auto head = request.content.substr(0, request.content.size() - in.rest().size());
  auto left = limits;
  left.bytes -= std::min(limits.bytes, head.size());
  left.is_resent = by.is_resent;
  shard->raise_level(header.level);
  note_level(*shard, request);
  auto result = shard->evaluate(time_of(request), in.rest(), account_, left);
  if (result.wants_mark)
    replies_.retract(by);
  result.content.insert(0, head);
  return result;
}

request_name host::name_of(std::string_view request) const {
  number_reader in{request};
  static_cast<void>(take_header(in));
  const auto by = take_number(in);
  return {by.node.value(), by.start, by.number};
}

// -- snapshots -------------------------------------------------------------------------------------------------------

class host::built_host final : public built_state {
public:
  built_host(host& of, chunk_source& chunks) : host_{of} {
    section_reader sections{chunks};
    const auto bytes = read_all(sections.next_section());
    number_reader head{bytes};
    const auto format = head.next<host_format>();
    if (format < host_format::without_levels || format > host_format::with_account || head.next() != of.parts_.shards)
      throw std::runtime_error{"the snapshot is of a newer release, or has another number of shards"};
    replies_.load(head);
    for (shard_id shard = 0; shard < of.parts_.shards; ++shard) {
      if (auto built =
              shards_.emplace_back(of.parts_.around, shard).load(head, format >= host_format::with_levels, sections))
        states_.push_back(std::move(built));
    }
    if (format >= host_format::with_levels && head.next<bool>())
      offset_ = head.next<std::int64_t>();
    account_.group = of.parts_.group.value();
    if (format == host_format::with_account)
      account_ = take_account(head, account_.group);
    if (!head.complete())
      throw std::runtime_error{"the snapshot's records of shards are malformed"};
    static_cast<void>(read_all(chunks)); // A source checks its checksum at its end.
  }

  void take_place() override {
    for (const auto& each : states_)
      each->take_place();
    host_.shards_.swap(shards_);
    std::swap(host_.replies_, replies_);
    host_.offset_ = offset_;
    host_.account_ = account_;
    for (auto& shard : host_.shards_)
      shard.resume();
    host_.notify();
  }

private:
  host& host_;
  memory_account account_;
  reply_table replies_;
  std::optional<std::int64_t> offset_;
  std::vector<hosted_shard> shards_;
  std::vector<std::unique_ptr<built_state>> states_;
};

std::unique_ptr<state_view> host::save() {
  std::string head;
  const bool has_levels = offset_ || account_.is_set
      || std::ranges::any_of(shards_, [](const auto& each) { return each.level() > feature::shards; });
  const auto format = has_levels ? host_format::with_levels : host_format::without_levels;
  put_numbers(head, account_.is_set ? host_format::with_account : format, shards_.size());
  replies_.save(head);
  std::deque<std::unique_ptr<state_view>> sections;
  for (const auto& shard : shards_) {
    if (auto view = shard.save(head))
      sections.push_back(std::move(view));
    if (has_levels)
      put_numbers(head, shard.level());
  }
  if (has_levels)
    put_numbers(head, offset_.has_value());
  if (offset_)
    put_numbers(head, *offset_);
  if (account_.is_set)
    put_account(head, account_);
  sections.push_front(view_of(std::move(head)));
  return view_of_sections(std::move(sections));
}

std::unique_ptr<built_state> host::build(chunk_source& chunks) {
  return std::make_unique<built_host>(*this, chunks);
}

std::optional<std::uint64_t> host::state_hash() const {
  auto sum = replies_.hash() + account_.state_hash() + static_cast<std::uint64_t>(offset_.value_or(0));
  for (const auto& shard : shards_)
    sum += shard.hash();
  return sum;
}

} // namespace troupe::sharding
