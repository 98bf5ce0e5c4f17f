// The twin of library_bench for the interfaces that CAF actors use. Only with `batches` has a proposal several
// commands.
//
//     actors_bench make|batches|replicated ID DIR FIRST-PORT      ID is 1, 2 or 3
#include "library_bench.hpp"
#include "troupe/durable_peer.hpp"
#include "troupe/replicated.hpp"

#include <atomic>
#include <chrono>
#include <exception>
#include <future>
#include <iostream>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

namespace {

using seconds = std::chrono::duration<double>;

/// Counts the commands of one run. Any thread may report to it.
class load {
public:
  explicit load(const bench::order& asked)
      : reads_{asked.reads}, entries_{static_cast<std::size_t>(asked.entries)}, lasts_{asked.lasts},
        under_way_{asked.proposals} {
    command_.resize(asked.bytes, 'x');
  }

  [[nodiscard]] bool reads() const { return reads_; }

  /// Returns how many commands a proposal has.
  [[nodiscard]] std::size_t entries() const { return entries_; }

  /// Returns this run's command, which differs from that of any other run.
  [[nodiscard]] const std::string& command() const { return command_; }

  /// Counts an applied proposal. Returns whether another is to follow it.
  [[nodiscard]] bool count_applied() {
    applied_ += entries_;
    if (clock::now() - began_ < lasts_)
      return true;
    end_one();
    return false;
  }

  /// Fails the run. No other proposal follows the failed one.
  void fail(std::string_view why) {
    std::call_once(has_failed_, [&] { failure_ = "failed: " + std::string{why}; });
    end_one();
  }

  /// Waits for the last command, and prints the result.
  void report() {
    if (all_ended_.get_future().wait_for(lasts_ + patience) != std::future_status::ready)
      std::cout << "failed: some commands were not applied" << std::endl;
    else if (!failure_.empty())
      std::cout << failure_ << std::endl;
    else
      std::cout << applied_ << ' ' << seconds{clock::now() - began_}.count() << std::endl;
  }

private:
  using clock = std::chrono::steady_clock;

  /// A command that a new leader drops is never applied, and no message says so.
  static constexpr seconds patience{10};

  void end_one() {
    if (--under_way_ == 0)
      all_ended_.set_value();
  }

  bool reads_;
  std::size_t entries_;
  clock::time_point began_ = clock::now();
  seconds lasts_;
  std::string command_ = std::to_string(began_.time_since_epoch().count());
  std::atomic<int> under_way_;
  std::atomic<std::uint64_t> applied_ = 0;
  std::once_flag has_failed_;
  std::string failure_;
  std::promise<void> all_ended_;
};

using shared_load = std::shared_ptr<load>;

struct put {
  std::string bytes;
};
auto inspect(auto& f, put& x) {
  return f(x.bytes);
}

struct get_count {};

} // namespace

TROUPE_NUMBERED_MESSAGE(shared_load, 300)
TROUPE_NUMBERED_MESSAGE(::put, 301)
TROUPE_NUMBERED_MESSAGE(::get_count, 302)

namespace {

/// Takes the lines of script/compare. `begin` puts a run's first proposals under way.
void run_loads(bool has_batches, auto is_leader, auto begin) {
  bench::obey(is_leader, [&](const bench::order& asked) {
    if (asked.entries != 1 && !has_batches) {
      std::cout << "failed: a proposal is one command here" << std::endl;
      return;
    }
    const auto run = std::make_shared<load>(asked);
    begin(run, asked.proposals);
    run->report();
  });
}

/// The service of a durable peer. It starts the commands, and counts each when its ApplyMsg comes.
/// `Handle` is its form: `service_actor` or `batch_service_actor`.
template <class Handle>
class service final : public caf::event_based_actor {
public:
  service(caf::actor_config& config, troupe::peer_handle peer) : event_based_actor{config}, peer_{std::move(peer)} {}

  caf::behavior make_behavior() override {
    return {[this](const shared_load& run, int under_way) {
              run_ = run;
              of_proposal_ = 0;
              for (int i = 0; i < under_way; ++i)
                run->reads() ? read() : start();
            },
            [this](const troupe::applied_command& m) { apply(m.index, m.command.view()); },
            [this](const troupe::applied_commands& batch) {
              for (const auto& each : batch)
                apply(each.index, each.command);
            },
            [this](const troupe::installed_snapshot& m) { count_ = std::stoull(std::string{m.state.view()}); }};
  }

private:
  void start() {
    if constexpr (troupe::takes_batches<Handle>) {
      troupe::start_all all;
      all.commands.reserve(run_->entries());
      while (all.commands.size() < run_->entries())
        all.commands.push_back(make_command());
      propose<troupe::start_all_reply>(troupe::starter_of(peer_), std::move(all));
    } else {
      propose<troupe::start_reply>(peer_, troupe::start{make_command()});
    }
  }

  void read() {
    request(troupe::controls_of(peer_), caf::infinite, troupe::read_barrier{})
        .then(
            [this](const troupe::barrier_reply& reply) {
              if (reply.refused)
                run_->fail(in_words(*reply.refused));
              else if (run_->count_applied())
                read();
            },
            [this](const caf::error& error) { run_->fail(troupe::compat::render(system(), error)); });
  }

  /// Each command is allocated by itself, as on all other sides.
  [[nodiscard]] troupe::shared_bytes make_command() const { return troupe::shared_bytes{std::string{run_->command()}}; }

  template <class Reply>
  void propose(const auto& to, auto proposal) {
    request(to, caf::infinite, std::move(proposal))
        .then(
            [this](const Reply& reply) {
              if (reply.refused)
                run_->fail(in_words(*reply.refused));
            },
            [this](const caf::error& error) { run_->fail(troupe::compat::render(system(), error)); });
  }

  void apply(troupe::log_index index, std::string_view command) {
    ++count_;
    if ((logged_bytes_ += command.size()) >= snapshot_bytes_) {
      logged_bytes_ = 0;
      send(peer_, troupe::take_snapshot{index, troupe::shared_bytes{std::to_string(count_)}});
    }
    if (!run_ || command != run_->command() || ++of_proposal_ < run_->entries())
      return;
    of_proposal_ = 0;
    if (run_->count_applied())
      start();
  }

  troupe::peer_handle peer_;
  shared_load run_;
  std::size_t of_proposal_ = 0; ///< The applied commands of the oldest proposal under way.
  std::uint64_t count_ = 0;
  /// Snapshots come about as often as those of a node.
  std::uint64_t snapshot_bytes_ = troupe::peer_options{}.snapshots.log_bytes;
  std::uint64_t logged_bytes_ = 0; ///< Since the last snapshot.
};

template <class Handle>
void serve_by_make(caf::actor_system& system, const troupe::node_config& config) {
  caf::actor counting;
  const auto raft = troupe::make(system, config, [&](auto&, troupe::peer_id, const troupe::peer_handle& peer) {
    counting = system.spawn<service<Handle>>(peer);
    return caf::actor_cast<Handle>(counting);
  });
  auto call = caf::make_function_view(raft.handle());
  run_loads(
      troupe::takes_batches<Handle>,
      [&] {
        const auto state = call(troupe::ask_state{});
        return state && state->is_leader;
      },
      [&](const shared_load& run, int under_way) { caf::anon_send(counting, run, under_way); });
}

struct counter {
  using messages = troupe::tags<troupe::tag<"put", put>, troupe::tag<"get", get_count>>;
  std::uint64_t handle(const put& /*command*/) { return ++count; }
  [[nodiscard]] std::uint64_t handle(const get_count& /*query*/) const { return count; }
  std::uint64_t count = 0;
};
auto inspect(auto& f, counter& x) {
  return f(x.count);
}

/// A caller of a replicated actor. It has one request under way, until the run ends.
void keep_calling(caf::event_based_actor* self, const troupe::replicated<counter>::actor_type& to,
                  const shared_load& run) {
  const auto call = [&](auto message) {
    self->request(to, caf::infinite, std::move(message))
        .then(
            [=](std::uint64_t) {
              if (run->count_applied())
                keep_calling(self, to, run);
            },
            [=](const caf::error& error) { run->fail(troupe::compat::render(self->system(), error)); });
  };
  run->reads() ? call(get_count{}) : call(put{run->command()});
}

void serve_by_replicated(caf::actor_system& system, const troupe::node_config& config) {
  const troupe::replicated<counter> replica{system, config};
  run_loads(
      false, [&] { return replica.state().is_leader; },
      [&](const shared_load& run, int under_way) {
        for (int i = 0; i < under_way; ++i)
          system.spawn(keep_calling, replica.actor(), run);
      });
}

} // namespace

int main(int argc, char** argv) try {
  const std::string_view way = argc == 5 ? argv[1] : "";
  if (way != "make" && way != "batches" && way != "replicated") {
    std::cerr << "usage: actors_bench make|batches|replicated ID DIR FIRST-PORT\n";
    return 2;
  }
  caf::actor_system_config settings;
  troupe::compat::set(troupe::compat::set_policy(settings, "sharing"), "scheduler.max-throughput", 200);
  caf::actor_system system{settings};
  const auto config = bench::config_of(argv + 2);
  if (way == "make")
    serve_by_make<troupe::service_actor>(system, config);
  else if (way == "batches")
    serve_by_make<troupe::batch_service_actor>(system, config);
  else
    serve_by_replicated(system, config);
} catch (const std::exception& error) {
  std::cerr << "actors_bench: " << error.what() << '\n';
  return 1;
}
