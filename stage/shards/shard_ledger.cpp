#include "stage/shards/shard_ledger.hpp"

#include "messages/text.hpp"

#include <algorithm>

namespace troupe {

namespace {

/// `seen` is the count that the leader's fork had, if it has evaluated the operation.
std::string lab_content(std::uint64_t id, const lab_operation& asked, std::uint64_t seen = 0) {
  std::string content;
  put_numbers(content, asked.what, id, seen, asked.clerk, asked.number);
  put_bytes(content, asked.key);
  put_bytes(content, asked.value);
  return content;
}

struct decoded_lab_operation : lab_operation {
  explicit decoded_lab_operation(std::string_view content) {
    number_reader in{content};
    in.take(what, id, seen, clerk, number);
    key = in.bytes();
    value = in.bytes();
  }
  std::uint64_t id = 0;
  std::uint64_t seen = 0;
};

} // namespace

// A request that the leader has not evaluated does nothing.
void lab_state::execute(const lab_operation& write) {
  ++count;
  if (write.what == lab_operation::request || (write.clerk != 0 && write.number <= last_numbers[write.clerk]))
    return;
  if (write.clerk != 0)
    last_numbers[write.clerk] = write.number;
  if (write.what == lab_operation::put)
    values[write.key].clear();
  values[write.key] += write.value;
}

/// Each answer is the shard's count, and behind that the value for a `get`.
class shard_ledger::machine final : public state_machine {
public:
  /// A fork has no ledger.
  machine(shard_ledger* ledger, shard_id shard, lab_state state = {})
      : ledger_{ledger}, shard_{shard}, state_{std::move(state)} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    const decoded_lab_operation write{commands.front().content};
    if (ledger_ != nullptr && write.what == lab_operation::evaluated && write.seen != state_.count)
      ledger_->judge_.fail("I25: a request of shard " + text(shard_) + " was evaluated on another state than it meets");
    state_.execute(write);
    if (ledger_ != nullptr)
      ledger_->note_command(shard_, commands.front(), write.id, write);
    put_numbers(answers.bytes, state_.count);
    answers.end_answer();
    return 1;
  }

  void query(std::string_view content, answer_list& answers) override {
    put_numbers(answers.bytes, state_.count);
    const auto found = state_.values.find(decoded_lab_operation{content}.key);
    answers.add(found != state_.values.end() ? std::string_view{found->second} : "");
  }

  std::unique_ptr<state_view> save() override { return view_of(encoded()); }

  void load(chunk_source& chunks) override {
    const auto bytes = read_all(chunks);
    number_reader in{bytes};
    state_ = {{}, {}, in.next()};
    for (auto left = in.count(); left > 0; --left)
      in.take(state_.last_numbers[in.next()]);
    while (!in.rest().empty()) {
      auto& value = state_.values[std::string{in.bytes()}];
      value = in.bytes();
    }
  }

  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return crc32c(encoded()); }
  std::unique_ptr<state_machine> fork() override { return std::make_unique<machine>(nullptr, shard_, state_); }

  evaluation evaluate(const command& request, const evaluation_limits& /*limits*/) override {
    decoded_lab_operation write{request.content};
    write.what = lab_operation::evaluated;
    auto content = lab_content(write.id, write, state_.count);
    state_.execute(write);
    return {std::move(content)};
  }

private:
  [[nodiscard]] std::string encoded() const {
    std::string bytes;
    put_numbers(bytes, state_.count, state_.last_numbers.size());
    for (const auto& [clerk, number] : state_.last_numbers)
      put_numbers(bytes, clerk, number);
    for (const auto& [key, value] : state_.values) {
      put_bytes(bytes, key);
      put_bytes(bytes, value);
    }
    return bytes;
  }

  shard_ledger* ledger_;
  shard_id shard_;
  lab_state state_;
};

class shard_ledger::machine_factory final : public shard_factory {
public:
  explicit machine_factory(shard_ledger& ledger) : ledger_{ledger} {}
  std::shared_ptr<state_machine> make(shard_id shard) override { return std::make_shared<machine>(&ledger_, shard); }
  [[nodiscard]] bool needs_evaluation(std::string_view content) const override {
    return content.starts_with(static_cast<char>(lab_operation::request));
  }

private:
  shard_ledger& ledger_;
};

class shard_ledger::watched_host final : public state_machine, public fork_source {
public:
  watched_host(shard_ledger& ledger, group_id group, std::shared_ptr<sharding::host> host)
      : ledger_{ledger}, group_{group}, host_{std::move(host)} {}

  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& each : commands) {
      static_cast<void>(host_->apply({&each, 1}, answers));
      ledger_.note_entry(group_, each, *host_);
    }
    return commands.size();
  }
  void query(std::string_view content, answer_list& answers) override { host_->query(content, answers); }
  std::unique_ptr<state_view> save() override { return host_->save(); }
  void load(chunk_source& chunks) override { host_->load(chunks); }
  std::unique_ptr<built_state> build(chunk_source& chunks) override { return host_->build(chunks); }
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return host_->state_hash(); }
  [[nodiscard]] bool needs_evaluation(std::string_view content) const override {
    return host_->needs_evaluation(content);
  }
  std::unique_ptr<state_machine> fork() override { return host_->fork(); }
  [[nodiscard]] bool is_fork_outdated() const override { return host_->is_fork_outdated(); }

private:
  shard_ledger& ledger_;
  group_id group_;
  std::shared_ptr<sharding::host> host_;
};

std::shared_ptr<shard_factory> shard_ledger::factory() {
  return std::make_shared<machine_factory>(*this);
}

std::shared_ptr<state_machine> shard_ledger::watch(group_id group, std::shared_ptr<sharding::host> host) {
  return std::make_shared<watched_host>(*this, group, std::move(host));
}

// -- what replicas apply ---------------------------------------------------------------------------------------------

void shard_ledger::note_command(shard_id shard, const command& applied, std::uint64_t id, const lab_operation& write) {
  auto& record = shards_[shard];
  const auto count = applied.index.value();
  const auto where = "command " + text(count) + " of shard " + text(shard);
  if (count <= record.history.size()) {
    if (record.history[count - 1] != std::pair{id, applied.leader_time})
      judge_.fail("I30: two copies differ in " + where);
    return;
  }
  auto& operation = submitted_.at(id);
  if (count != record.history.size() + 1)
    judge_.fail("I30: " + where + " follows a gap");
  if (!record.history.empty() && applied.leader_time < record.history.back().second)
    judge_.fail("I30: time falls at " + where);
  if (operation.applied_at != 0 || operation.is_refused)
    judge_.fail("I31: " + where + (operation.is_refused ? " was refused as not run" : " has run before"));
  if (auto& last = record.last_ids[operation.sender]; std::exchange(last, id) > id)
    judge_.fail("I31: " + where + " was overtaken by a later command of its node");
  operation.applied_at = count;
  record.history.emplace_back(id, applied.leader_time);
  record.state.execute(write);
  const auto value = record.state.values.find(write.key);
  record.versions[write.key][count] = crc32c(value != record.state.values.end() ? value->second : "");
}

void shard_ledger::note_entry(group_id group, const command& applied, const sharding::host& host) {
  auto& record = groups_[group];
  const auto [known, is_new] = record.entries.emplace(applied.index, crc32c(applied.content));
  if (known->second != crc32c(applied.content))
    judge_.fail("I5: two replicas of group " + text(group) + " apply different entries at " + text(applied.index));
  number_reader in{applied.content};
  const auto [kind, shard, epoch, level] = sharding::take_header(in);
  if (!is_new || kind == sharding::operation_kind::receipt)
    return;
  const auto& own = host.shards()[shard];
  record.copies[shard] = {own.served_epoch() != 0, own.copied_move() != 0, own.machine() ? own.report().count : 0};
  std::size_t serving = 0;
  std::uint64_t most = 0;
  for (auto& [id, each] : groups_) {
    serving += each.copies[shard].is_served ? 1 : 0;
    most = std::max(most, each.copies[shard].count);
  }
  if (serving > 1)
    judge_.fail("I29: two groups serve shard " + text(shard));
  if (most < shards_[shard].history.size())
    judge_.fail("I29: no group holds all of shard " + text(shard));
  ++steps_[kind];
  if (kind != sharding::operation_kind::client && on_step)
    on_step(group, kind);
}

std::size_t shard_ledger::inactive_copies(group_id group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? 0
                                : static_cast<std::size_t>(std::ranges::count_if(
                                    found->second.copies, [](const auto& each) { return each.second.is_inactive; }));
}

std::uint64_t shard_ledger::steps(sharding::operation_kind kind) const {
  return steps_.contains(kind) ? steps_.at(kind) : 0;
}

// -- what clients see ------------------------------------------------------------------------------------------------

std::pair<std::uint64_t, std::string> shard_ledger::begin(std::uint64_t sender, const lab_operation& asked) {
  submitted_.push_back({sender, {asked.what, asked.shard, asked.key}, shards_.at(asked.shard).floor});
  return {submitted_.size() - 1, lab_content(submitted_.size() - 1, asked)};
}

// The counts order all operations of a shard. That order is a linearization if each lies behind all that ended before
// it.
std::optional<std::string> shard_ledger::end(std::uint64_t id, const outcome& result) {
  auto& operation = submitted_.at(id);
  auto& record = shards_[operation.asked.shard];
  const auto where = "operation " + text(id) + " on shard " + text(operation.asked.shard);
  if (result.refused) {
    operation.is_refused = result.refused != refusal::uncertain;
    if (operation.is_refused && operation.applied_at != 0)
      judge_.fail("I31: " + where + " has run, and is refused as not run");
    return std::nullopt;
  }
  number_reader in{result.answer};
  const auto count = in.next();
  if (operation.asked.what == lab_operation::get) {
    const auto& versions = record.versions[operation.asked.key];
    const auto next = versions.upper_bound(count);
    if (count < operation.floor || count > record.history.size()
        || crc32c(in.rest()) != (next == versions.begin() ? crc32c({}) : std::prev(next)->second))
      judge_.fail("not linearizable: " + where + " has read a value that was outdated, or never written");
    if (auto& last = record.last_read_counts[operation.sender]; std::exchange(last, count) > count)
      judge_.fail("I31: " + where + " has read an older state than its node's read before it");
  } else if (count != operation.applied_at || count <= operation.floor) {
    judge_.fail("not linearizable: " + where + " is answered, but is not at that place of the shard's history");
  }
  record.floor = std::max(record.floor, count);
  return std::string{in.rest()};
}

} // namespace troupe
