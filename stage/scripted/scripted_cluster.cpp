// The calls of troupe/scripted_cluster.hpp.
#include "troupe/scripted_cluster.hpp"

#include "actors/peer/validate.hpp"
#include "messages/program_version.hpp"
#include "messages/text.hpp"
#include "stage/scripted/operator.hpp"
#include "stage/scripted/world.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>

namespace troupe {

namespace {

scripted_options validated(scripted_options given) {
  require_argument(given.peers >= 1 && given.peers <= 9, "`peers` must be from 1 to 9");
  const auto sound = validate(given.options);
  require_argument(sound.has_value(), sound.error_or(""));
  given.options = capped(std::move(given.options));
  return given;
}

void require_factory(const scripted_hosts::factory& given) {
  require_argument(std::visit([](const auto& each) { return bool{each}; }, given), "the factory is empty");
}

change_result change_result_in(const caf::message& reply) {
  return reply.get_as<change_outcome>(0).result;
}

} // namespace

/// Waits for the hosts.
class scripted_cluster::impl : public scripted_hosts {
public:
  using scripted_hosts::scripted_hosts;

  void found_in(scripted_stage& stage) try {
    stage_ = &stage;
    run([&] {
      found();
      if (!poll(100, [&] { return is_ready(); }))
        throw story_failed{"the peers have no leader after 100 election timeouts. Raise these timeouts"};
    });
  } catch (...) {
    close();
    throw;
  }

  void run(const std::function<void()>& act) { stage_->run(act, this); }

  peer_id leader() {
    std::pair<term_number, peer_id> highest;
    for (int i = 0; i < servers(); ++i)
      if (const auto state = node(i).state(); state && state->is_leader && connected(i))
        highest = std::max(highest, {state->term, state->id});
    return highest.second;
  }

  void require_answer_to(operation what) const {
    require_argument(what == operation::command || !has_services(), "a service answers no reads. Use `ask`");
  }

  outcome execute(operation what, std::string content, peer_id at) {
    require_answer_to(what);
    outcome result{refusal::no_leader, {}};
    run([&] {
      if (at != nobody || poll(10, [&] { return (at = leader()) != nobody; }))
        result = outcome_in(await(call_port(at, what, std::move(content)), at));
    });
    return result;
  }

  // A peer cannot replace itself, and one that removes itself may end before it replies.
  change_result execute(const member_change& change, peer_id at) {
    const auto result = operate(at, [&](peer_id first) {
      auto others = links().committed().ids().members();
      std::erase_if(others,
                    [&](peer_id id) { return id == first || !node_of(id).alive() || !connected(server_of(id)); });
      const bool asks_another = at == nobody && first == change.id && !others.empty();
      return operator_.change(change, asks_another ? others.front() : first);
    });
    const auto has_its_role = [&] {
      const auto* one = links().committed().find(change.id);
      return one == nullptr
          || (!one->is_invited() && (one->votes || one->stays_learner) && !links().committed().is_joint());
    };
    if (result.what == change_result::kind::done)
      run([&] { runtime().run_until(runtime().now() + options().options.client_deadline, has_its_role); });
    return result;
  }

  /// Begins a request of the operator at `at`, or at the leader, and waits for its result.
  change_result operate(peer_id at, const std::function<std::shared_ptr<const scripted_call>(peer_id)>& begin_at) {
    change_result result{change_result::kind::not_done, "there is no leader"};
    run([&] {
      if (at != nobody || poll(10, [&] { return (at = leader()) != nobody; }))
        result = change_result_in(await(begin_at(at), at));
    });
    return result;
  }

  [[nodiscard]] scripted_operator& its_operator() { return operator_; }

private:
  /// Advances time until `holds`, for so many election timeouts at most.
  bool poll(int timeouts, const std::function<bool()>& holds) {
    constexpr int polls_per_timeout = 100;
    for (int left = timeouts * polls_per_timeout; !holds(); --left) {
      if (left == 0)
        return false;
      const auto& times = options().options.times;
      sleep(std::min(times.election_timeout_max / polls_per_timeout, times.election_timeout_min));
    }
    return true;
  }

  bool is_ready() {
    const auto first = leader();
    return first != nobody && std::ranges::all_of(ids(), [&](peer_id id) {
             const auto state = node_of(id).state();
             return !state || (state->leader == first && state->level == level_in(running(id).level));
           });
  }

  caf::message await(const std::shared_ptr<const scripted_call>& call, peer_id at) {
    const auto deadline = runtime().now() + 2 * options().options.client_deadline + std::chrono::minutes{1};
    if (!runtime().run_until(deadline, [&] { return call->returned != scripted_call{}.returned; }))
      throw story_failed{"an operation at peer " + text(at) + " has no outcome, long after its deadline"};
    return call->reply;
  }

  scripted_stage* stage_ = nullptr;
  scripted_operator operator_{*this};
};

scripted_cluster::scripted_cluster(machine_factory factory, const scripted_options& options)
    : scripted_cluster{options, std::move(factory)} {}

scripted_cluster::scripted_cluster(service_factory factory, const scripted_options& options)
    : scripted_cluster{options, std::move(factory)} {}

scripted_cluster::scripted_cluster(const scripted_options& options, program factory) {
  require_factory(factory);
  auto own = validated(options);
  stage_ = own.world != nullptr ? own.world->stage_ : scripted_world{own.seed}.stage_;
  if (own.world != nullptr) {
    require_argument(!own.name.empty(), "a cluster in a world needs a `name`");
    require_argument(stage_->services().find(own.name) == nullptr, "the world has a cluster " + own.name + " already");
    require_argument(own.seed == stage_->seed() || own.seed == scripted_options{}.seed,
                     "a cluster in a world has the seed of that world. Leave `seed` unset");
  }
  own.seed = stage_->seed();
  impl_ = &stage_->add<impl>(std::move(factory), own);
  impl_->found_in(*stage_);
}

scripted_cluster::~scripted_cluster() {
  impl_->close();
}

outcome scripted_cluster::submit(std::string command, peer_id at) {
  return impl_->execute(operation::command, std::move(command), at);
}

outcome scripted_cluster::read(std::string query, peer_id at) {
  return impl_->execute(operation::query, std::move(query), at);
}

start_reply scripted_cluster::start(std::string command, peer_id at) {
  start_reply reply{{}, {}, false, refusal::stopped};
  impl_->run([&] { reply = impl_->node_of(at).begin_agreement(shared_bytes{std::move(command)}).value_or(reply); });
  return reply;
}

std::shared_ptr<const scripted_call> scripted_cluster::begin_operation(operation what, std::string content,
                                                                       peer_id at) {
  impl_->require_answer_to(what);
  std::shared_ptr<const scripted_call> call;
  impl_->run([&] { call = impl_->call_port(at, what, std::move(content)); });
  return call;
}

std::shared_ptr<const scripted_call> scripted_cluster::begin_asking(peer_id at, caf::message request) {
  require_argument(impl_->has_services(), "these peers have no services. Use `begin_submit` or `begin_read`");
  std::shared_ptr<const scripted_call> call;
  impl_->run([&] { call = impl_->call_service(at, std::move(request)); });
  return call;
}

client_id scripted_cluster::add_client(duration timeout) {
  require_argument(timeout > duration::zero(), "a client's timeout must be positive");
  client_id made{};
  impl_->run([&] { made = impl_->add_handle(timeout); });
  return made;
}

std::shared_ptr<const scripted_call> scripted_cluster::begin_at_client(std::string content, client_id client) {
  std::shared_ptr<const scripted_call> call;
  impl_->run([&] { call = impl_->handle_of(client).call(std::move(content)); });
  return call;
}

// The handle ends each request by its timeout.
outcome scripted_cluster::execute_at_client(std::string content, client_id client) {
  const pending_reply<outcome> reply{begin_at_client(std::move(content), client), outcome_in};
  while (!run_until([&] { return reply.is_ready(); }, std::chrono::minutes{1})) {
  }
  return reply.get();
}

change_result scripted_cluster::change_members(const member_change& change, peer_id at) {
  return impl_->execute(change, at);
}

change_result scripted_cluster::transfer(peer_id to, peer_id at) {
  return impl_->operate(at, [&](peer_id asked) { return impl_->its_operator().transfer(to, asked); });
}

pending_reply<change_result> scripted_cluster::begin_change_members(const member_change& change, peer_id at) {
  std::shared_ptr<const scripted_call> call;
  impl_->run([&] { call = impl_->its_operator().change(change, at); });
  return {call, change_result_in};
}

pending_reply<change_result> scripted_cluster::begin_transfer(peer_id to, peer_id at) {
  std::shared_ptr<const scripted_call> call;
  impl_->run([&] { call = impl_->its_operator().transfer(to, at); });
  return {call, change_result_in};
}

void scripted_cluster::disconnect(client_id client, peer_id host) {
  impl_->run([&] { impl_->handle_of(client).cut(impl_->node_of(host).id(), true); });
}

void scripted_cluster::reconnect(client_id client, peer_id host) {
  impl_->run([&] { impl_->handle_of(client).cut(impl_->node_of(host).id(), false); });
}

void scripted_cluster::crash(client_id client) {
  impl_->handle_of(client).crash();
}

void scripted_cluster::close(client_id client) {
  impl_->run([&] { impl_->handle_of(client).close(); });
}

void scripted_cluster::disconnect(peer_id id) {
  impl_->run([&] { impl_->disconnect(impl_->server_of(id)); });
  impl_->recorder().note_fault(id, "link", "is disconnected", true);
}

void scripted_cluster::reconnect(peer_id id) {
  impl_->run([&] { impl_->connect(impl_->server_of(id)); });
  impl_->recorder().note_fault(id, "link", "is reconnected", false);
}

void scripted_cluster::partition(const std::vector<peer_id>& side) {
  std::set<int> servers;
  std::string words;
  for (const auto id : side) {
    servers.insert(impl_->server_of(id));
    words += ' ' + text(id);
  }
  impl_->run([&] { impl_->partition(std::move(servers)); });
  impl_->recorder().note_fault(nobody, "partition",
                               side.empty() ? "the partition ends" : "a partition cuts off" + words, !side.empty());
}

void scripted_cluster::crash(peer_id id) {
  impl_->run([&] { impl_->crash(id); });
}

void scripted_cluster::restart(peer_id id) {
  crash(id);
  impl_->run([&] { impl_->start(id); });
}

void scripted_cluster::restart_with(peer_id id, program factory) {
  require_factory(factory);
  impl_->run([&] { impl_->set_program(id, std::move(factory)); });
  restart(id);
}

void scripted_cluster::lose_disk(peer_id id) {
  impl_->run([&] { impl_->retire(id, "has lost its disk"); });
}

void scripted_cluster::slow_disk(peer_id id, duration delay) {
  require_argument(delay >= duration::zero(), "a delay cannot be negative");
  impl_->slow_disk(id, delay);
}

void scripted_cluster::fill_disk(peer_id id) {
  impl_->fill_disk(id, true);
}

void scripted_cluster::free_disk(peer_id id) {
  impl_->fill_disk(id, false);
}

void scripted_cluster::lose_messages(unsigned percent) {
  require_argument(percent <= 100, "lose_messages takes a percentage from 0 to 100");
  auto next = impl_->quality();
  next.loss_percent = percent;
  impl_->run([&] { impl_->set_quality(next); });
  impl_->recorder().note_fault(nobody, "loss", std::to_string(percent) + " % of messages are lost", percent > 0);
}

void scripted_cluster::reorder_messages(duration most_delay) {
  require_argument(most_delay >= duration::zero(), "a delay cannot be negative");
  auto next = impl_->quality();
  next.in_order = most_delay == duration::zero();
  next.most_delay = next.in_order ? way_quality{}.most_delay : most_delay;
  next.least_delay = std::min(way_quality{}.least_delay, next.most_delay);
  impl_->run([&] { impl_->set_quality(next); });
  impl_->recorder().note_fault(
      nobody, "order", next.in_order ? "messages keep their order" : "messages overtake each other", !next.in_order);
}

void scripted_cluster::advance(duration span) {
  stage_->advance(span, impl_);
}

bool scripted_cluster::run_until(const std::function<bool()>& holds, duration limit) {
  return stage_->run_until(holds, limit, impl_);
}

duration scripted_cluster::elapsed() const {
  return stage_->elapsed();
}

std::uint64_t scripted_cluster::count_sent(std::size_t kind) const {
  return impl_->count_sent(kind);
}

std::vector<peer_id> scripted_cluster::peers() const {
  return impl_->links().committed().ids().members();
}

bool scripted_cluster::is_running(peer_id id) const {
  return impl_->node_of(id).alive();
}

peer_id scripted_cluster::leader() {
  peer_id found;
  impl_->run([&] { found = impl_->leader(); });
  return found;
}

peer_state scripted_cluster::status(peer_id id) {
  std::optional<peer_state> state;
  impl_->run([&] { state = impl_->node_of(id).state(); });
  require_argument(state.has_value(), impl_->why_down(id));
  return *std::move(state);
}

std::vector<std::string> scripted_cluster::applied(peer_id id) {
  return impl_->commands_up_to(impl_->node_of(id).alive() ? status(id).applied : log_index{});
}

const state_machine& scripted_cluster::machine(peer_id id) const {
  require_argument(!impl_->has_services(), "these peers have services, and no state machines");
  return *impl_->running(id).machine;
}

std::vector<effect> scripted_cluster::effects() const {
  return impl_->effects();
}

std::string scripted_cluster::report() const {
  return impl_->report();
}

} // namespace troupe
