#include "app/workloads/served/simulated_nodes.hpp"

#include "app/workloads/served/store_with_twin.hpp"

#include <array>
#include <utility>

namespace troupe::served {

namespace {

struct gateway_surroundings {
  simulated_lines* lines;
  std::shared_ptr<std::deque<line_event>> events;
  std::function<std::int64_t()> unix_microseconds;
  simulated_memory* memory = nullptr; ///< Null: the node has no limit.
  std::function<void(const resp::memory_report&)> report_memory = {};
};

class simulated_gateway final : public resp::gateway {
public:
  simulated_gateway(caf::actor_config& config, peer_actor peer, resp::gateway_options options,
                    gateway_surroundings around)
      : gateway{config, std::move(peer), std::move(options)}, around_{std::move(around)} {
    server_.node().memory_margin = simulated_memory::margin;
    server_.node().least_memory_limit = 1024;
  }

private:
  // Until then connections wait, as in a socket's backlog.
  void accept_clients() override {
    if (!std::exchange(is_accepting_, true))
      for (; postponed_ > 0; --postponed_)
        send(this, resp::connection_due{});
  }

  void attend(resp::connection_due /*due*/) override {
    if (!is_accepting_)
      return static_cast<void>(++postponed_);
    const auto [what, line, bytes, reports] = std::move(around_.events->front());
    around_.events->pop_front();
    switch (what) {
    case line_event::connected:
      return run(resp::event::connected{{line, "client:" + std::to_string(line), "node", now()}, line});
    case line_event::received: return run(resp::event::received{line, bytes});
    case line_event::written: return run(resp::event::written{line, bytes.size()});
    case line_event::input_ended: return run(resp::event::input_ended{line});
    case line_event::hung_up: return run(resp::event::hung_up{line});
    case line_event::memory_reported: return run(resp::event::memory_reported{reports});
    case line_event::limit_set:
      return static_cast<void>(server_.node().settings.set(std::array<std::string_view, 2>{"maxmemory", bytes}));
    }
  }

  void write(std::uint64_t line, std::string_view bytes) override { around_.lines->write(line, bytes); }
  void execute(resp::action::read order) override { around_.lines->read(order.line, order.is_wanted); }
  void execute(resp::action::last_reply to) override { around_.lines->read(to.line, true); }
  void execute(resp::action::end_output of) override { around_.lines->end_output(of.line); }
  void execute(resp::action::close order) override { around_.lines->end_output(order.line); }
  void execute(const resp::action::report_memory& order) override {
    if (around_.report_memory)
      around_.report_memory(*order.report);
  }

  [[nodiscard]] std::int64_t unix_microseconds() const override { return around_.unix_microseconds(); }
  [[nodiscard]] bool has_unread_input(std::uint64_t line) const override {
    return around_.lines->has_unread_input(line);
  }

  [[nodiscard]] resp::system_memory measure_memory() const override {
    return around_.memory != nullptr ? around_.memory->measure(peer_id{server_.node().home.node})
                                     : resp::system_memory{};
  }

  gateway_surroundings around_;
  bool is_accepting_ = false;
  std::size_t postponed_ = 0;
};

} // namespace

const resp::node_stores& simulated_nodes::make_stores(peer_id node, bool is_sharded) {
  close(node); // Its last start may have failed.
  auto& stores = lives_[node].stores;
  stores = std::make_unique<resp::node_stores>(runtime_.system(), placement::scheduled, simulated_engine(is_sharded));
  runtime_.adopt(caf::actor_cast<caf::strong_actor_ptr>(stores->relay()), node);
  return *stores;
}

void simulated_nodes::open(peer_id node, const peer_actor& peer, resp::gateway_options options,
                           std::function<std::int64_t()> unix_microseconds) {
  auto& one = lives_.at(node);
  gateway_surroundings around{&lines_, one.events, std::move(unix_microseconds)};
  if (memory_) {
    options.settings.emplace_back("maxmemory", std::to_string(limit_));
    options.settings.emplace_back(kv::cluster_settings::policy_name, kv::name_of(memory_->policy()));
    around.memory = &*memory_;
    if (options.shards) { // The FLUSHALL of `memory_story` goes to all shards at once.
      options.gather.waiting_bytes = resp::gateway_options{}.gather.waiting_bytes;
      options.gather.unanswered_bytes = resp::gateway_options{}.gather.unanswered_bytes;
    }
    around.report_memory = [this, node](const resp::memory_report& report) {
      runtime_.after({}, [this, node, report] {
        notify(node, {line_event::memory_reported, 0, {}, memory_->exchange(node, report, runtime_.now())});
      });
    };
  }
  options.promised = one.stores->promised();
  one.gateway = runtime_.system().spawn<simulated_gateway>(peer, std::move(options), std::move(around));
  runtime_.adopt(caf::actor_cast<caf::strong_actor_ptr>(one.gateway), node);
  one.stores->report_to(one.gateway);
}

void simulated_nodes::set_limit(std::int64_t bytes) {
  limit_ = bytes;
  for (const auto& [node, one] : lives_)
    notify(node, {line_event::limit_set, 0, std::to_string(bytes)});
}

void simulated_nodes::close(peer_id node) {
  const auto ended = lives_.extract(node);
  if (!ended)
    return;
  runtime_.kill(caf::actor_cast<caf::strong_actor_ptr>(ended.mapped().stores->relay()));
  if (ended.mapped().gateway)
    runtime_.kill(caf::actor_cast<caf::strong_actor_ptr>(ended.mapped().gateway));
}

void simulated_nodes::notify(peer_id node, line_event event) {
  if (!is_open(node))
    return;
  const auto& one = lives_.at(node);
  one.events->push_back(std::move(event));
  runtime_.tell(one.gateway, resp::connection_due{});
}

} // namespace troupe::served
