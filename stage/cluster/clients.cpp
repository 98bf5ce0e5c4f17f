#include "stage/cluster/clients.hpp"

#include "actors/port/port.hpp"
#include "messages/phrases.hpp"
#include "messages/single_entry.hpp"
#include "stage/cluster/node_workload.hpp"
#include "stage/cluster/ports.hpp"
#include "stage/report/transcript.hpp"

#include <utility>

namespace troupe {

namespace {

struct client_ears {
  std::function<void(std::uint64_t, std::uint32_t, const answer_list&)> answered;
  std::function<void(std::uint64_t, std::uint32_t, refusal)> refused;
};

client_actor::behavior_type play_client(client_actor::pointer, client_ears ears) {
  return {
      [](const submission_accepted&) {},
      [ears](const submission_answered& m) { ears.answered(m.number, m.offset, *m.answers); },
      [ears](const submission_refused& m) { ears.refused(m.number, m.offset, m.why); },
  };
}

} // namespace

stage_clients::stage_clients(client_surroundings around, dice gate_chance)
    : around_{std::move(around)}, gate_{dynamic_cast<client_gate*>(&around_.asked)} {
  around_.ledger.is_numbered = gate_ == nullptr;
  if (gate_ != nullptr)
    gate_->attach(around_, gate_chance);
  around_.ledger.on_applied = [this](operation_id id, std::string_view content, std::string_view answer) {
    around_.asked.applied(id, content, answer);
    around_.look_at_workload();
  };
  for (unsigned client = 0; client < around_.knobs.clients; ++client) {
    clients_.push_back(around_.runtime.system().spawn(
        play_client,
        client_ears{[this](auto number, auto offset, const auto& answers) { hear_answer(number, offset, answers); },
                    [this](auto number, auto offset, auto why) { hear_refusal(number, offset, why); }}));
    around_.runtime.adopt(caf::actor_cast<caf::strong_actor_ptr>(clients_.back()));
  }
}

stage_clients::~stage_clients() {
  if (gate_ != nullptr)
    gate_->detach();
}

void stage_clients::let_ask(bool asking) {
  ++asking_epoch_;
  if (asking)
    for (unsigned client = 0; client < clients_.size(); ++client)
      take_turn(client, asking_epoch_);
}

void stage_clients::take_turn(unsigned client, std::uint64_t epoch) {
  const auto together = (1.0 + around_.knobs.most_in_a_batch) / 2;
  const auto mean = 1e9 * together * static_cast<double>(clients_.size()) / around_.knobs.operations_per_second;
  const auto pause =
      duration{static_cast<std::int64_t>(around_.chance.below(static_cast<std::uint64_t>(2 * mean) + 1))};
  around_.runtime.after(pause, [this, client, epoch] {
    if (epoch != asking_epoch_)
      return;
    const auto id = peer_id{1 + around_.chance.below(around_.knobs.nodes)};
    if (asked_nodes_.empty() || asked_nodes_.contains(id))
      ask(client, id);
    take_turn(client, epoch);
  });
}

void stage_clients::ask_once(peer_id id) {
  gate_ != nullptr ? gate_->write_once(id) : ask(any_client(), id);
}

std::optional<operation_id> stage_clients::ask_once(peer_id id, const workload::request& request) {
  if (around_.peer_of(id) == nullptr)
    return std::nullopt;
  const auto client = any_client();
  batch_draft draft;
  const auto operation = add(draft, client, id, request);
  submit(std::move(draft), client, id);
  return operation;
}

std::optional<direct_operation> stage_clients::ask_one(peer_id id) {
  if (id == nobody || around_.peer_of(id) == nullptr)
    return std::nullopt;
  const auto client = any_client();
  batch_draft draft;
  const auto number = add(draft, client, id, around_.next(client, id));
  const direct_operation one{number, draft.what, id, draft.store, around_.runtime.now()};
  submit(std::move(draft), client, id);
  return one;
}

void stage_clients::ask(unsigned client, peer_id id) {
  if (around_.peer_of(id) == nullptr)
    return;
  const auto count = 1 + around_.chance.below(around_.knobs.most_in_a_batch);
  if (gate_ != nullptr)
    return gate_->ask(client, id, count);
  batch_draft draft;
  for (auto left = count; left > 0; --left) {
    const auto request = around_.next(client, id);
    if (!draft.operations.empty()
        && (draft.what != request.what || draft.store != 0 || store_of(request) != 0 || ports_ != nullptr))
      submit(std::exchange(draft, {}), client, id); // Commands and queries do not mix.
    (void)add(draft, client, id, request);
  }
  submit(std::move(draft), client, id);
}

store_number stage_clients::store_of(const workload::request& request) const {
  const auto* routing = around_.knobs.shards ? dynamic_cast<const node_workload*>(&around_.asked) : nullptr;
  const auto shard = routing != nullptr ? routing->shard_of(request.content) : std::nullopt;
  return shard ? *shard + 1 : 0;
}

operation_id stage_clients::add(batch_draft& draft, unsigned client, peer_id id, const workload::request& request) {
  const auto [operation, content] = around_.ledger.asks(request.what, request.content, around_.runtime.now(), id);
  around_.asked.asked(operation, client, request);
  around_.look_at_workload();
  around_.note(
      trace_event::kind::asks, id,
      [&, named = operation] {
        return "client " + std::to_string(client + 1) + " asks " + std::to_string(named.value()) + ": "
            + one_line(request.words);
      },
      operation);
  around_.trace.fold(operation.value());
  draft.what = request.what;
  draft.store = store_of(request);
  if (draft.what == troupe::operation::query && draft.store == 0 && around_.on_query)
    around_.on_query(id, operation, content);
  draft.operations.push_back(operation);
  draft.block.add(entry_kind::command, content);
  return operation;
}

void stage_clients::submit(batch_draft draft, unsigned client, peer_id id) {
  const auto number = ++batch_number_;
  const auto& made = batches_[number] = {id, draft.what, draft.store, around_.runtime.now(), std::move(draft.operations)};
  if (around_.on_submitted)
    for (const auto each : made.operations)
      around_.on_submitted(made.direct(each));
  const auto only_content = [&] { return std::string{first_entry(draft.block.take()).content}; };
  if (draft.store != 0)
    return around_.runtime.tell(
        around_.shards_of(id)->handle(),
        sharding::shard_call{made.store - 1, made.what, shared_bytes{only_content()}, await(number)});
  if (ports_ != nullptr)
    return ports_->send(client, id, made.operations.front(), {made.what, only_content(), await(number)});
  const read_policy reads{client % 2 == 0 ? read_policy::kind::local : read_policy::kind::leader};
  around_.runtime.tell(*around_.peer_of(id),
                       troupe::submit{clients_[client], number, draft.what, draft.block.take(), reads});
}

// A node that is being crashed ends its calls, but no client receives that.
std::shared_ptr<awaited_outcome> stage_clients::await(std::uint64_t number) {
  const auto end = [this, number, at = batches_.at(number).at](const outcome& result) {
    if (around_.peer_of(at) == nullptr)
      return;
    if (result.refused) // Only a refusal for a version has words.
      return hear_refusal(number, 0, *result.refused, !result.answer.empty());
    answer_list answers;
    answers.add(result.answer);
    hear_answer(number, 0, answers);
  };
  return std::make_shared<awaited_outcome>(end);
}

void stage_clients::hear_answer(std::uint64_t number, std::uint32_t offset, const answer_list& answers) {
  const auto found = batches_.find(number);
  if (found == batches_.end())
    return;
  auto& batch = found->second;
  for (std::size_t i = 0; i < answers.count() && offset + i < batch.operations.size(); ++i) {
    const auto id = batch.operations[offset + i];
    const auto answer = around_.ledger.is_answered(id, answers.at(i), around_.runtime.now());
    around_.note(
        trace_event::kind::tells, batch.at,
        [&] { return phrases::answers + std::to_string(id.value()) + ": " + one_line(around_.asked.in_words(answer)); },
        id);
    around_.spread_answer(id, answer);
    if (const auto parts = operation_ledger::parts_of(answers.at(i)); parts && around_.on_answered)
      around_.on_answered(batch.direct(id), parts->first);
    ++batch.ended;
  }
  if (batch.ended == batch.operations.size())
    batches_.erase(found);
}

void stage_clients::hear_refusal(std::uint64_t number, std::uint32_t offset, refusal why, bool is_early) {
  const auto found = batches_.find(number);
  if (found == batches_.end())
    return;
  const auto batch = std::move(found->second);
  batches_.erase(found);
  around_.count_refusal(batch.at, why);
  // All that are not answered yet: what comes of those before `offset` will not be told any more.
  for (auto i = std::min<std::size_t>(offset, batch.ended); i < batch.operations.size(); ++i) {
    const auto id = batch.operations[i];
    around_.note(
        trace_event::kind::tells, batch.at,
        [&] { return "refuses " + std::to_string(id.value()) + ": " + std::string{words_for(why)}; }, id);
    around_.refuse(id, why);
    if (around_.on_refused && !is_early)
      around_.on_refused(batch.direct(id), why);
  }
}

void stage_clients::welcome(peer_id id) {
  if (gate_ != nullptr)
    gate_->open(id);
}

void stage_clients::end_faults() {
  let_ask(false);
  if (gate_ != nullptr)
    gate_->end_faults();
}

void stage_clients::finish(const std::set<peer_id>& healed) {
  if (gate_ != nullptr)
    gate_->finish(healed);
}

void stage_clients::cut_off(peer_id id) {
  if (gate_ != nullptr)
    gate_->close(id);
  std::erase_if(batches_, [&](const auto& entry) {
    const auto& batch = entry.second;
    if (batch.at != id)
      return false;
    for (auto i = batch.ended; i < batch.operations.size(); ++i)
      around_.lose(batch.operations[i]);
    return true;
  });
  around_.look_at_workload();
}

} // namespace troupe
