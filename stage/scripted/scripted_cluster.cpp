// The calls of troupe/scripted_cluster.hpp.
#include "troupe/scripted_cluster.hpp"

#include "actors/loop/calling_thread.hpp"
#include "actors/peer/validate.hpp"
#include "messages/program_version.hpp"
#include "messages/text.hpp"
#include "stage/scripted/hosts.hpp"
#include "troupe/assert.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <fstream>
#include <optional>
#include <set>

namespace troupe {

namespace {

void require_argument(bool holds, const std::string& otherwise) {
  if (!holds)
    throw std::invalid_argument{"scripted_cluster: " + otherwise};
}

scripted_options validated(scripted_options given) {
  require_argument(given.peers >= 1 && given.peers <= 9, "`peers` must be from 1 to 9");
  const auto mistake = validate(given.options);
  require_argument(mistake.empty(), mistake);
  if (on_failed_assertion != nullptr)
    throw std::logic_error{"scripted_cluster: another simulated cluster exists. Destroy it first"};
  given.options = capped(std::move(given.options));
  return given;
}

} // namespace

/// Waits for the hosts, and reports their failures.
class scripted_cluster::impl : public scripted_hosts {
public:
  impl(factory make, const scripted_options& given) : scripted_hosts{std::move(make), given}, options_{given} {
    run([&] {
      for (const auto id : ids())
        start(id);
      if (!poll(100, [&] { return is_ready(); }))
        throw story_failed{"the peers have no leader after 100 election timeouts. Raise these timeouts"};
    });
  }

  /// Calls `act`, and handles all messages that wait. Turns a checker's verdict into a `cluster_failure`.
  void run(const std::function<void()>& act) try {
    const logger_guard guard;
    runtime().judge().demand();
    act();
    runtime().settle();
    runtime().judge().demand();
  } catch (const story_failed& failure) {
    if (!std::exchange(has_failed_, true))
      recorder().note(trace_event::kind::breaks, runtime().player(), failure.what());
    auto words = report() + ": " + failure.what();
    for (const auto& line : runtime().judge().details())
      words += '\n' + line;
    throw cluster_failure{words};
  }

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
        result = await(call_port(at, what, std::move(content)), at);
    });
    return result;
  }

  std::string report() {
    auto line = "seed " + std::to_string(options_.seed) + " at " + std::to_string(runtime().milliseconds()) + " ms";
    const auto& path = options_.diagram_file;
    if (path.empty())
      return line;
    const auto page = recorder().diagram(line);
    if (std::ofstream file{path, std::ios::binary}; file << page << std::flush)
      return line + " (diagram: " + path + ')';
    return line + " (cannot write " + path + ": " + std::strerror(errno) + ')';
  }

private:
  /// Advances time until `holds`, for so many election timeouts at most.
  bool poll(int timeouts, const std::function<bool()>& holds) {
    constexpr int polls_per_timeout = 100;
    for (int left = timeouts * polls_per_timeout; !holds(); --left) {
      if (left == 0)
        return false;
      const auto& times = options_.options.times;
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

  outcome await(const std::shared_ptr<const scripted_call>& call, peer_id at) {
    const pending_reply<outcome> reply{call, outcome_in};
    const auto deadline = runtime().now() + 2 * options_.options.client_deadline + std::chrono::minutes{1};
    if (!runtime().run_until(deadline, [&] { return reply.is_ready(); }))
      throw story_failed{"an operation at peer " + text(at) + " has no outcome, long after its deadline"};
    return reply.get();
  }

  scripted_options options_;
  bool has_failed_ = false;
};

scripted_cluster::scripted_cluster(machine_factory factory, const scripted_options& options) {
  const logger_guard guard;
  impl_ = std::make_unique<impl>(std::move(factory), validated(options));
}

scripted_cluster::scripted_cluster(service_factory factory, const scripted_options& options) {
  const logger_guard guard;
  impl_ = std::make_unique<impl>(std::move(factory), validated(options));
}

scripted_cluster::scripted_cluster(const scripted_options& options, batch_service_factory factory) {
  const logger_guard guard;
  impl_ = std::make_unique<impl>(std::move(factory), validated(options));
}

scripted_cluster::~scripted_cluster() = default;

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
  impl_->recorder().note_fault(id, "is disconnected", true);
}

void scripted_cluster::reconnect(peer_id id) {
  impl_->run([&] { impl_->connect(impl_->server_of(id)); });
  impl_->recorder().note_fault(id, "is reconnected", false);
}

void scripted_cluster::partition(const std::vector<peer_id>& side) {
  std::set<int> servers;
  std::string words;
  for (const auto id : side) {
    servers.insert(impl_->server_of(id));
    words += ' ' + text(id);
  }
  impl_->run([&] { impl_->partition(std::move(servers)); });
  impl_->recorder().note_network("partition", side.empty() ? "the partition ends" : "a partition cuts off" + words,
                                 !side.empty());
}

void scripted_cluster::crash(peer_id id) {
  impl_->run([&] { impl_->crash(id); });
}

void scripted_cluster::restart(peer_id id) {
  crash(id);
  impl_->run([&] { impl_->start(id); });
}

void scripted_cluster::lose_messages(unsigned percent) {
  require_argument(percent <= 100, "lose_messages takes a percentage from 0 to 100");
  auto next = impl_->quality();
  next.loss_percent = percent;
  impl_->run([&] { impl_->set_quality(next); });
  impl_->recorder().note_network("loss", std::to_string(percent) + " % of messages are lost", percent > 0);
}

void scripted_cluster::reorder_messages(duration most_delay) {
  require_argument(most_delay >= duration::zero(), "a delay cannot be negative");
  auto next = impl_->quality();
  next.in_order = most_delay == duration::zero();
  next.most_delay = next.in_order ? way_quality{}.most_delay : most_delay;
  next.least_delay = std::min(way_quality{}.least_delay, next.most_delay);
  impl_->run([&] { impl_->set_quality(next); });
  impl_->recorder().note_network("order", next.in_order ? "messages keep their order" : "messages overtake each other",
                                 !next.in_order);
}

void scripted_cluster::advance(duration span) {
  require_argument(span >= duration::zero(), "time cannot go back");
  impl_->run([&] { impl_->sleep(span); });
}

bool scripted_cluster::run_until(const std::function<bool()>& holds, duration limit) {
  require_argument(limit >= duration::zero(), "time cannot go back");
  const auto now = impl_->runtime().now();
  require_argument(limit < instant::max() - now, "run_until needs a finite limit");
  bool has_held = false;
  impl_->run([&] { has_held = impl_->runtime().run_until(now + limit, holds); });
  return has_held;
}

duration scripted_cluster::elapsed() const {
  return impl_->runtime().now() - impl_->runtime().started_at();
}

std::uint64_t scripted_cluster::count_sent(std::size_t kind) const {
  return impl_->count_sent(kind);
}

std::vector<peer_id> scripted_cluster::peers() const {
  return impl_->ids();
}

peer_id scripted_cluster::leader() {
  peer_id found;
  impl_->run([&] { found = impl_->leader(); });
  return found;
}

peer_state scripted_cluster::status(peer_id id) {
  std::optional<peer_state> state;
  impl_->run([&] { state = impl_->node_of(id).state(); });
  require_argument(state.has_value(), "peer " + text(id) + " is down. Restart it first");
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
