#include "stage/checkers/operation_ledger.hpp"

#include "messages/machine_visit.hpp"
#include "messages/monitor_commands.hpp"
#include "messages/phrases.hpp"
#include "messages/program_version.hpp"
#include "messages/text.hpp"
#include "troupe/assert.hpp"
#include "troupe/replicated_machine.hpp"
#include "troupe/shards.hpp"

#include <algorithm>
#include <cstring>
#include <string>

namespace troupe {

namespace {

constexpr std::size_t number_bytes = sizeof(std::uint64_t);

std::string with_number(std::uint64_t number, std::string_view content) {
  std::string text(number_bytes, '\0');
  std::memcpy(text.data(), &number, number_bytes);
  text += content;
  return text;
}

/// Nothing if there is no number in front.
std::optional<std::uint64_t> number_of(std::string_view text) {
  if (text.size() < number_bytes)
    return std::nullopt;
  std::uint64_t number = 0;
  std::memcpy(&number, text.data(), number_bytes);
  return number;
}

std::string_view behind_its_number(const operation_ledger& ledger, std::string_view content) {
  if (ledger.is_numbered)
    strip_sender(content);
  return content.substr(ledger.is_numbered ? std::min(number_bytes, content.size()) : 0);
}

std::string name(operation what, operation_id id) {
  return (what == operation::command ? "command " : "query ") + text(id);
}

/// Returns how many commands of its store lie at or before a place.
std::uint64_t count_at(std::uint64_t place) {
  return place & ((std::uint64_t{1} << operation_ledger::count_bits) - 1);
}

/// Returns the place before the first command of that place's store and generation.
std::uint64_t origin_of(std::uint64_t place) {
  return place - count_at(place);
}

std::string place_text(std::uint64_t place) {
  const auto store = operation_ledger::store_of(place);
  return text(count_at(place)) + (store == 0 ? "" : " (shard " + text(store - 1) + ')');
}

} // namespace

const operation_ledger::place* operation_ledger::place_at(std::uint64_t position) const {
  return count_at(position) == 0 || position > last_place(position)
      ? nullptr
      : &places_.at(origin_of(position))[count_at(position) - 1];
}

std::uint64_t operation_ledger::last_place(std::uint64_t position) const {
  const auto found = places_.find(origin_of(position));
  return origin_of(position) + (found == places_.end() ? 0 : found->second.size());
}

std::uint64_t operation_ledger::begin_generation(std::uint64_t position, std::uint64_t epoch) {
  const auto store = store_of(position);
  auto& generations = stores_[store].generations;
  const auto [known, is_new] = generations.emplace(epoch, generations.size() + 1);
  const auto origin = start_of(store) + (known->second << count_bits);
  if (is_new) {
    auto& kept = places_[origin] = places_[origin_of(position)];
    kept.resize(count_at(position));
    if (const auto later = later_hashes_.lower_bound({position, std::nullopt});
        later != later_hashes_.end() && later->first == position)
      later_hashes_.emplace(origin + count_at(position), later->second);
    if (on_generation)
      on_generation(store - 1, generation_of(position), count_at(position), in_tail_of == no_group);
  }
  return origin + count_at(position);
}

operation_ledger::furthest_answer operation_ledger::floor_of(operation_id id, store_number store) const {
  const auto& answers = stores_.at(store).answers;
  const auto later = std::ranges::lower_bound(answers, id.value(), {}, &furthest_answer::asked);
  return later == answers.begin() ? furthest_answer{0, start_of(store), {}} : *std::prev(later);
}

// -- clients ---------------------------------------------------------------------------------------------------------

std::pair<operation_id, std::string> operation_ledger::asks(operation what, std::string_view content, instant now,
                                                            peer_id at) {
  asked_operation asked;
  asked.what = what;
  asked.at = at;
  asked.asked_at = now;
  operations_.push_back(asked);
  commands_asked_ += what == operation::command ? 1 : 0;
  ++tally_.asked;
  const operation_id id{operations_.size()};
  return {id, with_number(id.value(), content)};
}

std::optional<std::pair<std::uint64_t, std::string_view>> operation_ledger::parts_of(std::string_view answer) {
  const auto position = number_of(answer);
  if (!position)
    return std::nullopt;
  return std::pair{*position, answer.substr(number_bytes)};
}

std::string_view operation_ledger::is_answered(operation_id id, std::string_view answer, instant now) {
  const auto parts = parts_of(answer);
  if (!parts) {
    broken(name(at(id).what, id) + " is answered with what no state machine says");
    return {};
  }
  const auto [position, words] = *parts;
  is_answered(id, now);
  auto& asked = operations_.at(id.value() - 1);
  const auto who = name(asked.what, id);
  asked.seen = position;
  auto& answers = stores_[store_of(position)].answers;
  auto floor = floor_of(id, store_of(position));
  if (lost_nodes.contains(asked.at) && generation_of(position) < generation_of(floor.seen))
    floor = {0, origin_of(position), {}};
  if (asked.what == operation::command) {
    const auto* there = place_at(position);
    if (there == nullptr || there->id != id)
      broken(who + " is answered with the answer to another", {id});
    else if (there->answer_hash != std::hash<std::string_view>{}(words))
      broken(who + " is answered differently than it was when it was applied first", {id});
    if (position <= floor.seen)
      broken(who + " takes effect at place " + place_text(position)
                 + " of the history, and an answer from behind place " + place_text(floor.seen)
                 + " had come before it was asked",
             {id, floor.by});
  } else {
    if (position < floor.seen)
      broken(who + phrases::is_stale + "it sees the first " + place_text(position)
                 + " commands of the history, and an answer that sees " + place_text(floor.seen)
                 + " had come before it was asked",
             {id, floor.by});
    if (position > last_place(position))
      broken(who + " sees commands that nobody has applied", {id});
  }
  if (count_at(position) > 0 && (answers.empty() || position > answers.back().seen))
    answers.push_back({operations_.size(), position, id});
  return words;
}

void operation_ledger::is_answered(operation_id id, instant now) {
  auto& asked = operations_.at(id.value() - 1);
  if (asked.end != fate::open)
    return broken(name(asked.what, id) + " ends twice", {id});
  asked.end = fate::answered;
  asked.ended_at = now;
  ++tally_.answered;
}

void operation_ledger::is_refused(operation_id id, refusal why, instant now) {
  auto& asked = operations_.at(id.value() - 1);
  const auto who = name(asked.what, id);
  if (asked.end != fate::open)
    return broken(who + " ends twice", {id});
  asked.ended_at = now;
  const bool may_be_applied = asked.what == operation::command && why == refusal::uncertain;
  asked.end = may_be_applied ? fate::uncertain : fate::refused;
  ++(may_be_applied ? tally_.uncertain : tally_.refused);
  if (asked.what == operation::command && !may_be_applied && asked.position != 0)
    broken(who + " is refused as certainly not carried out, and is number " + place_text(asked.position)
               + " of the history",
           {id});
}

void operation_ledger::is_cut_off(operation_id id) {
  auto& asked = operations_.at(id.value() - 1);
  if (asked.end != fate::open)
    return;
  asked.end = fate::uncertain;
  ++tally_.uncertain;
}

std::optional<std::string> operation_ledger::overdue(instant now, duration patience) const {
  while (ended_before_ < operations_.size() && operations_[ended_before_].end != fate::open)
    ++ended_before_;
  if (ended_before_ == operations_.size() || now - operations_[ended_before_].asked_at <= patience)
    return std::nullopt;
  const auto& late = operations_[ended_before_];
  return name(late.what, operation_id{ended_before_ + 1}) + " has waited "
      + text(static_cast<std::uint64_t>(
          std::chrono::duration_cast<std::chrono::milliseconds>(now - late.asked_at).count()))
      + " ms and has no end";
}

// -- what is known of operations -------------------------------------------------------------------------------------

void operation_ledger::broken(const std::string& what, const std::vector<operation_id>& about) {
  std::vector<std::string> details;
  for (const auto id : about)
    if (id != operation_id{})
      details.push_back(biography(id));
  judge_.fail(what, std::move(details));
}

std::string operation_ledger::biography(operation_id id) const {
  const auto& life = at(id);
  const auto when = [&](instant then) {
    return text(
               static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(then - began_).count()))
        + " ms";
  };
  const auto place_of = [&](std::uint64_t position) {
    const auto* there = place_at(position);
    const auto words = "place " + place_text(position) + " of the history";
    if (there == nullptr) // The command is being applied, or a check has failed before its place was noted.
      return words;
    return words + ", index " + text(there->index.value()) + " of term " + text(there->term.value());
  };
  auto words = name(life.what, id) + ": asked";
  if (life.at != nobody)
    words += " at node " + text(life.at.value());
  words += " at " + when(life.asked_at);
  if (life.position != 0)
    words += ", applied first at " + place_of(life.position);
  switch (life.end) {
  case fate::open: words += ", has no end yet"; break;
  case fate::refused: words += ", refused at " + when(life.ended_at); break;
  case fate::uncertain: words += ", its client does not know"; break;
  case fate::answered:
    words += ", answered at " + when(life.ended_at);
    if (life.seen != life.position && place_at(life.seen) != nullptr)
      words += " from behind " + place_of(life.seen) + " ("
          + name(at(place_at(life.seen)->id).what, place_at(life.seen)->id) + ')';
    else if (count_at(life.seen) == 0)
      words += " from the empty state";
  }
  return words;
}

// -- services --------------------------------------------------------------------------------------------------------

void operation_ledger::give_place(operation_id id, std::uint64_t position, const command& what) {
  if (id == operation_id{} || id.value() > operations_.size() || at(id).what != operation::command)
    return broken("a command is applied at index " + text(what.index.value()) + " that nobody has asked for");
  auto& asked = operations_[id.value() - 1];
  if (asked.position != 0)
    return broken(name(asked.what, id) + " is applied twice: as number " + place_text(asked.position)
                      + " of the history and " + place_text(position) + " (index " + text(what.index.value()) + ")",
                  {id});
  if (asked.end == fate::refused && asked.what == operation::command)
    return broken(name(asked.what, id) + " is applied, and its client was told that it certainly is not carried out",
                  {id});
  asked.position = position;
}

void operation_ledger::applies(peer_id node, std::uint64_t position, const command& what, std::string_view answer,
                               std::optional<std::uint64_t> state_hash) {
  auto numbered = what.content;
  strip_sender(numbered);
  const operation_id id{is_numbered ? number_of(numbered).value_or(0) : 0};
  const auto store = store_of(position);
  if (store == 0 && on_each)
    on_each(node, id, what, answer);
  if (store != 0 && on_each_of_shard)
    on_each_of_shard(store - 1, generation_of(position), id, what);
  if (position == last_place(position) + 1) {
    if (is_numbered && in_tail_of == no_group)
      give_place(id, position, what);
    if (judge_.failed())
      return;
    places_[origin_of(position)].push_back(
        {id, what.index, what.term, std::hash<std::string_view>{}(answer), state_hash});
    if (on_applied)
      on_applied(id, behind_its_number(*this, what.content), answer);
    return;
  }
  const auto who = "node " + text(node.value());
  if (position > last_place(position))
    return broken(who + " has left out commands before index " + text(what.index.value()));
  const auto& known = *place_at(position);
  if (known.id != id || known.index != what.index || known.term != what.term)
    return broken(who + " applies command " + text(id) + " of index " + text(what.index.value()) + " as number "
                      + place_text(position) + " of its history, and another applied command " + text(known.id)
                      + " of index " + text(known.index.value()) + " there",
                  {known.id});
  if (known.answer_hash != std::hash<std::string_view>{}(answer))
    return broken(who + " answers command " + text(id) + " (index " + text(what.index.value())
                  + ") differently than another node: the state machine is not deterministic, or lacks something");
  if (known.state_hash != state_hash)
    broken(who + " has another state behind command " + text(id) + " (index " + text(what.index.value())
           + ") than the first node that applied it: the state machine is not deterministic, or lacks something");
}

void operation_ledger::loads(peer_id node, std::uint64_t position, std::optional<std::uint64_t> state_hash) {
  const auto who = "node " + text(node.value());
  const auto store = store_of(position);
  if (store == 0 && on_loaded)
    on_loaded(node, position);
  if (position > last_place(position))
    return broken(who + " loads a state behind " + place_text(position) + " commands, and only "
                  + place_text(last_place(position)) + " were ever applied");
  const auto* there = place_at(position);
  if (there != nullptr && there->state_hash != state_hash && !later_hashes_.contains({position, state_hash}))
    broken(who + " loads a state behind command " + text(there->id)
           + " that differs from the one there was: a snapshot lacks something, or the state machine is not "
             "deterministic");
}

// -- the state machine between ---------------------------------------------------------------------------------------

namespace {

/// A number, and then another source.
class numbered_view final : public state_view {
public:
  numbered_view(std::uint64_t number, std::unique_ptr<state_view> rest)
      : head_{with_number(number, {})}, rest_{std::move(rest)} {}

  std::string next_chunk() override { return head_.empty() ? rest_->next_chunk() : std::exchange(head_, {}); }

private:
  std::string head_;
  std::unique_ptr<state_view> rest_;
};

/// What is left of a source behind its number.
class behind_number final : public chunk_source {
public:
  explicit behind_number(chunk_source& all) : all_{all} {
    saved_version = all.saved_version;
    while (first_.size() < number_bytes) {
      auto chunk = all_.next_chunk();
      TROUPE_ASSERT(!chunk.empty(), "a watched state begins with its number");
      first_ += chunk;
    }
    number_ = *number_of(first_);
    first_.erase(0, number_bytes);
  }

  [[nodiscard]] std::uint64_t number() const { return number_; }
  std::string next_chunk() override { return first_.empty() ? all_.next_chunk() : std::exchange(first_, {}); }

private:
  chunk_source& all_;
  std::string first_;
  std::uint64_t number_ = 0;
};

/// A fork takes numbered commands too. The ledger ignores it, because its entries may never be committed.
class numbered_fork final : public state_machine, public account_user {
public:
  numbered_fork(std::unique_ptr<state_machine> inner, const operation_ledger& ledger)
      : inner_{std::move(inner)}, ledger_{ledger} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    const auto inside = without_number(commands.front());
    return inner_->apply({&inside, 1}, answers);
  }
  evaluation evaluate(const command& request, const evaluation_limits& limits) override {
    const auto number = request.content.substr(0, ledger_.is_numbered ? number_bytes : 0);
    auto left = limits;
    left.bytes -= number.size();
    auto result = inner_->evaluate(without_number(request), left);
    result.content.insert(0, number);
    return result;
  }
  bool needs_evaluation(std::string_view content) const override {
    return inner_->needs_evaluation(behind_its_number(ledger_, content));
  }
  std::optional<std::int64_t> time_offset() const override { return inner_->time_offset(); }
  void set_time_back(const command& at, std::int64_t offset) override { inner_->set_time_back(at, offset); }
  agenda* effects_and_timers() override { return inner_->effects_and_timers(); }

  void switch_program_version(const command& at) override { inner_->switch_program_version(at); }
  void query(std::string_view, answer_list&) override { TROUPE_ASSERT(false, "a fork answers no query"); }
  std::unique_ptr<state_view> save() override { return inner_->save(); }
  void load(chunk_source& chunks) override { inner_->load(chunks); }
  void use_account(memory_account& account) override {
    if (auto* user = dynamic_cast<account_user*>(inner_.get()))
      user->use_account(account);
  }

private:
  command without_number(command one) const {
    if (!one.is_timer)
      one.content = behind_its_number(ledger_, one.content);
    return one;
  }

  std::unique_ptr<state_machine> inner_;
  const operation_ledger& ledger_;
};

class watched_machine final : public state_machine, public composite_machine, public account_user {
public:
  watched_machine(std::shared_ptr<state_machine> inner, operation_ledger& ledger, peer_id node, store_number store)
      : inner_{std::move(inner)}, ledger_{ledger}, node_{node}, position_{operation_ledger::start_of(store)} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    if (commands.front().is_timer)
      return fire(commands.front(), answers);
    std::size_t done = 0;
    for (; done < commands.size() && !answers.is_full(); ++done) {
      auto inside = commands[done];
      if (const auto notice = is_typed_ ? decode_down_notice(inside.content) : std::nullopt) {
        fire(inside, answers);
        if (ledger_.on_notice)
          ledger_.on_notice(node_, inside, *notice);
        continue;
      }
      const auto sender = is_typed_ ? strip_sender(inside.content) : std::nullopt;
      inside.is_awaited = true; // The ledger compares the answers of all replicas.
      inside.content = behind_its_number(ledger_, inside.content);
      const auto named = sender ? with_sender(*sender, inside.content) : std::string{};
      if (sender)
        inside.content = named;
      if (ledger_.in_tail_of != no_group)
        begin_generation(ledger_.in_tail_of.value());
      if (ledger_.before_applied && ledger_.is_last(position_))
        ledger_.before_applied(*inner_, inside, account_);
      answer_list answer;
      const auto count = inner_->apply({&inside, 1}, answer);
      TROUPE_ASSERT(count == 1 && answer.count() == 1, "a state machine applies and answers what it is given");
      ++position_;
      ledger_.applies(node_, position_, commands[done], answer.at(0),
                      is_hash_due() ? inner_->state_hash() : std::nullopt);
      pass_on(answer, answers);
      show_agenda(inside);
    }
    return done;
  }

  void query(std::string_view content, answer_list& answers) override {
    if (const auto* its_agenda = inner_->effects_and_timers(); its_agenda != nullptr && ledger_.on_timed_query)
      ledger_.on_timed_query(node_, *its_agenda, ledger_.asked_at(operation_id{number_of(content).value()}));
    answer_list answer;
    try {
      inner_->query(behind_its_number(ledger_, content), answer);
    } catch (...) {
      ledger_.query_throws(current_exception_text());
      throw;
    }
    pass_on(answer, answers);
  }

  std::unique_ptr<state_view> save() override {
    if (is_typed_)
      ledger_.changes_behind(position_, inner_->state_hash());
    return std::make_unique<numbered_view>(position_, inner_->save());
  }

  void load(chunk_source& chunks) override {
    behind_number rest{chunks};
    inner_->load(rest);
    take(rest.number());
  }

  std::unique_ptr<built_state> build(chunk_source& chunks) override {
    behind_number rest{chunks};
    return std::make_unique<watched_state>(*this, rest.number(), inner_->build(rest));
  }

  std::unique_ptr<built_state> share_state(state_machine& other) override {
    auto& to = dynamic_cast<watched_machine&>(other);
    auto shared = inner_->share_state(*to.inner_);
    return shared ? std::make_unique<watched_state>(to, position_, std::move(shared)) : nullptr;
  }

  // The nodes of a run compare their hashes very often. All skip the same ones: see `is_hash_due`.
  std::optional<std::uint64_t> state_hash() const override {
    return is_typed_ && position_ % 16 != 0 ? std::nullopt : inner_->state_hash();
  }
  std::optional<std::int64_t> time_offset() const override { return inner_->time_offset(); }
  void set_time_back(const command& at, std::int64_t offset) override {
    inner_->set_time_back(at, offset);
    ledger_.changes_behind(position_, inner_->state_hash());
  }
  bool needs_evaluation(std::string_view content) const override {
    return inner_->needs_evaluation(behind_its_number(ledger_, content));
  }
  std::unique_ptr<state_machine> fork() override {
    auto made = inner_->fork();
    return made ? std::make_unique<numbered_fork>(std::move(made), ledger_) : nullptr;
  }
  agenda* effects_and_timers() override { return inner_->effects_and_timers(); }
  [[nodiscard]] unknown_tags find_unknown_tags() const override { return inner_->find_unknown_tags(); }
  void switch_program_version(const command& at) override {
    inner_->switch_program_version(at);
    ledger_.changes_behind(position_, inner_->state_hash());
  }
  std::vector<std::uint64_t> saved_layout(program_version version) const override {
    return inner_->saved_layout(version);
  }
  void visit_parts(machine_visitor& by) override { by.visit(*inner_); }
  void use_account(memory_account& account) override {
    account_ = &account;
    if (auto* user = dynamic_cast<account_user*>(inner_.get()))
      user->use_account(account);
  }

  void begin_generation(std::uint64_t epoch) { position_ = ledger_.begin_generation(position_, epoch); }
  [[nodiscard]] state_size measure_state() const override { return inner_->measure_state(); }

private:
  void pass_on(const answer_list& answer, answer_list& to) const {
    if (ledger_.is_numbered)
      to.bytes += with_number(position_, {});
    answer.append_whole(0, to.bytes);
    to.end_answer();
  }

  /// A replicated actor's hash serialises its whole state. So it is compared behind only some of the later commands.
  [[nodiscard]] bool is_hash_due() const { return !is_typed_ || count_at(position_) < 64 || position_ % 64 == 0; }

  /// A timer or a `down_notice` has no number, and takes no place in the history.
  std::size_t fire(const command& timer, answer_list& answers) {
    const auto count = inner_->apply({&timer, 1}, answers);
    if (!is_typed_)
      ledger_.changes_behind(position_, inner_->state_hash());
    show_agenda(timer);
    return count;
  }

  void show_agenda(const command& what) {
    at_same_index_ = std::exchange(last_index_, what.index) == what.index ? at_same_index_ + 1 : 0;
    if (const auto* its_agenda = inner_->effects_and_timers(); its_agenda != nullptr && ledger_.on_agenda)
      ledger_.on_agenda(node_, what, at_same_index_, *its_agenda);
  }

  class watched_state final : public built_state {
  public:
    watched_state(watched_machine& of, std::uint64_t position, std::unique_ptr<built_state> inner)
        : of_{of}, position_{position}, inner_{std::move(inner)} {}
    void take_place() override {
      inner_->take_place();
      of_.take(position_);
    }

  private:
    watched_machine& of_;
    std::uint64_t position_;
    std::unique_ptr<built_state> inner_;
  };

  void take(std::uint64_t position) {
    position_ = position;
    ledger_.loads(node_, position, inner_->state_hash());
  }

  std::shared_ptr<state_machine> inner_;
  operation_ledger& ledger_;
  peer_id node_;
  std::uint64_t position_; ///< Of the last command applied.
  const memory_account* account_ = nullptr; ///< Valid only during the next command.
  bool is_typed_ = dynamic_cast<const typed_parts::typed_machine*>(inner_.get()) != nullptr;
  log_index last_index_;
  unsigned at_same_index_ = 0;
};

class watched_factory final : public shard_factory {
public:
  watched_factory(std::shared_ptr<shard_factory> inner, operation_ledger& ledger, peer_id node)
      : inner_{std::move(inner)}, ledger_{ledger}, node_{node} {}

  std::shared_ptr<state_machine> make(shard_id shard) override {
    return watch(inner_->make(shard), ledger_, node_, shard + 1);
  }
  bool needs_evaluation(std::string_view content) const override {
    return inner_->needs_evaluation(behind_its_number(ledger_, content));
  }
  bool is_repeatable(std::string_view content) const override {
    return inner_->is_repeatable(behind_its_number(ledger_, content));
  }

private:
  std::shared_ptr<shard_factory> inner_;
  operation_ledger& ledger_;
  peer_id node_;
};

} // namespace

std::shared_ptr<state_machine> watch(std::shared_ptr<state_machine> inner, operation_ledger& ledger, peer_id node,
                                     store_number store) {
  return std::make_shared<watched_machine>(std::move(inner), ledger, node, store);
}

void note_repair(state_machine& watched, std::uint64_t epoch) {
  dynamic_cast<watched_machine&>(watched).begin_generation(epoch);
}

std::shared_ptr<shard_factory> watch(std::shared_ptr<shard_factory> inner, operation_ledger& ledger, peer_id node) {
  return std::make_shared<watched_factory>(std::move(inner), ledger, node);
}

} // namespace troupe
