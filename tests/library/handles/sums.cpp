// A replicated sum, and its remote clients. Each reads commands from its input, and prints one line for each.
//
//   sums host ID DIR CLIENTS LEVEL ADDRESS-OF-1 ...  backup FILE | snapshots | leads | term | clients | refused |
//   publish sums restore FILE DIR-OF-1 ... sums client ADDRESS ...                          add COUNT UNDER-WAY | get |
//   watch | downs | visit COUNT
//                                                    | busy SECONDS | slow SECONDS | upload BYTES | download
//   sums plain PORT                                  the same, through `remote_actor`; also older
//
// With SUMS_CERTS, the folder of `troupe cert`, hosts require TLS and admit the client `front`.
#include "troupe/connect.hpp"

#include <caf/io/middleman.hpp>

#include <iostream>
#include <print>
#include <thread>

namespace {

struct sum_state {
  using messages = troupe::tags<troupe::tag<"add", std::int64_t>, troupe::tag<"get", caf::get_atom>,
                                troupe::tag<"watch", caf::put_atom>, troupe::tag<"downs", caf::delete_atom>,
                                troupe::tag<"slow", double>, troupe::tag<"upload", std::string>,
                                troupe::tag<"download", caf::open_atom>>;
  using timers = troupe::tags<troupe::tag<"down", troupe::monitor_down>>;

  std::int64_t handle(std::int64_t amount) { return sum += amount; }
  [[nodiscard]] std::int64_t handle(caf::get_atom) const { return sum; }
  std::int64_t handle(caf::put_atom, troupe::handler_context<sum_state>& context) {
    return context.monitor(std::to_string(++watches), std::chrono::seconds{8}) ? 0 : watches;
  }
  void handle(const troupe::monitor_down& m) { downs = downs * 10 + 1 + std::to_underlying(m.reason); }
  /// Returns one digit for each ended monitor: its reason plus 1.
  [[nodiscard]] std::int64_t handle(caf::delete_atom) const { return downs; }
  std::int64_t handle(double seconds) {
    return std::this_thread::sleep_for(std::chrono::duration<double>{seconds}), ++sum;
  }
  std::int64_t handle(const std::string& bytes) { return sum += std::ssize(bytes); }
  /// Returns as many bytes as the sum is.
  [[nodiscard]] std::string handle(caf::open_atom) const { return std::string(static_cast<std::size_t>(sum), 'd'); }
  friend auto inspect(auto& f, sum_state& x) { return f(x.sum, x.watches, x.downs); }

  std::int64_t sum = 0;
  std::int64_t watches = 0;
  std::int64_t downs = 0;
};

using sum_actor = troupe::replicated<sum_state>::actor_type;
using words = std::vector<std::string>;

troupe::tls_files certificates_of(const std::string& name) {
  const auto* folder = std::getenv("SUMS_CERTS");
  const auto path = [folder](const std::string& file) { return folder != nullptr ? folder + ('/' + file) : ""; };
  return {path(name + ".crt"), path(name + ".key"), path("ca.crt"), path("ca.crl")};
}

void host(caf::actor_system& system, const words& given) {
  auto config = troupe::node_config::of(std::stoul(given.at(0)), given.at(1), {given.begin() + 4, given.end()});
  config.max_feature_level = static_cast<troupe::feature_level>(std::stoul(given.at(3)));
  config.segment_bytes = std::size_t{1} << 20;
  if (std::getenv("SUMS_RATES") == nullptr) {
    config.options.snapshots.log_entries = 3000;
    config.options.state_hash_entries = 500;
  }
  if (std::getenv("SUMS_PATIENT") != nullptr) { // A busy machine then causes no election.
    config.options.times.election_timeout_min = std::chrono::seconds{3};
    config.options.times.election_timeout_max = std::chrono::seconds{4};
  }
  config.clients.listen = given.at(2);
  config.certificates = certificates_of("node-" + given.at(0));
  if (!config.certificates.ca.empty()) {
    config.tls = troupe::tls_mode::require;
    config.clients.certificates = {"front"};
  }
  troupe::replicated<sum_state> replica{system, config};
  for (std::string verb, path; std::cin >> verb;) {
    const auto state = replica.state();
    const auto clients = state.clients.value_or(troupe::client_counts{});
    const std::map<std::string, std::uint64_t> numbers{{"snapshots", state.snapshot.value()},
                                                       {"leads", state.is_leader ? 1 : 0},
                                                       {"term", state.term.value()},
                                                       {"clients", clients.connected},
                                                       {"refused", clients.refused}};
    if (verb == "backup" && std::cin >> path)
      std::println("{}", replica.backup(path).value());
    else if (verb == "publish")
      std::println("{}", *system.middleman().publish(replica.actor(), 0, "127.0.0.1"));
    else
      std::println("{}", numbers.at(verb));
  }
}

struct additions {
  std::int64_t unsent = 0;
  std::string trouble = {};
};

/// One sender's commands run in order, so a later one has a higher sum.
void add_next(caf::event_based_actor* self, const sum_actor& sums, additions* tally,
              const std::shared_ptr<std::vector<std::int64_t>>& replies) {
  if (tally->unsent-- <= 0)
    return;
  const auto place = replies->size();
  replies->push_back(0);
  self->request(sums, caf::infinite, std::int64_t{1})
      .then([=](std::int64_t sum) { replies->at(place) = sum, add_next(self, sums, tally, replies); },
            [=](const caf::error& why) { tally->trouble = troupe::compat::render(self->system(), why); });
}

std::string add(caf::actor_system& system, const sum_actor& sums, std::int64_t count, int under_way) {
  additions tally{count};
  const auto replies = std::make_shared<std::vector<std::int64_t>>();
  const caf::scoped_actor self{system};
  self->wait_for(system.spawn([&](caf::event_based_actor* adder) {
    for (int i = 0; i < under_way; ++i)
      add_next(adder, sums, &tally, replies);
  }));
  if (tally.trouble.empty() && std::ranges::adjacent_find(*replies, std::greater_equal{}) != replies->end())
    return "out of order";
  return tally.trouble.empty() ? "added" : tally.trouble;
}

/// Blocks all workers of the actor system for that time.
std::string keep_busy(caf::actor_system& system, std::chrono::seconds span) {
  const auto until = std::chrono::steady_clock::now() + span;
  const caf::scoped_actor self{system};
  std::vector<caf::actor> all(std::size_t{4} * std::thread::hardware_concurrency() + 4);
  for (auto& each : all)
    each = system.spawn([until](caf::event_based_actor*) { std::this_thread::sleep_until(until); });
  self->wait_for(all);
  return "rested";
}

void client(caf::actor_system& system, const std::function<sum_actor()>& connect) {
  const auto sums = connect();
  const caf::scoped_actor self{system};
  const auto ask = [&](const sum_actor& at, const auto& request) {
    std::string line;
    const auto fail = [&](const caf::error& why) { line = troupe::compat::render(system, why); };
    auto asked = self->request(at, caf::infinite, request);
    if constexpr (std::is_same_v<decltype(request), const caf::open_atom&>)
      std::move(asked).receive([&](const std::string& reply) { line = std::to_string(reply.size()); }, fail);
    else
      std::move(asked).receive([&](std::int64_t reply) { line = std::to_string(reply); }, fail);
    return line;
  };
  for (std::string verb; std::cin >> verb;) {
    std::string line;
    if (int count = 0, under_way = 0; verb == "add" && std::cin >> count >> under_way)
      line = add(system, sums, count, under_way);
    else if (verb == "busy" && std::cin >> count)
      line = keep_busy(system, std::chrono::seconds{count});
    else if (verb == "slow" && std::cin >> count)
      line = ask(sums, static_cast<double>(count));
    else if (verb == "upload" && std::cin >> count)
      line = ask(sums, std::string(static_cast<std::size_t>(count), 'u'));
    else if (verb == "download")
      line = ask(sums, caf::open_atom_v);
    else if (verb == "older") // The first message of a handle of release 0.9.
      self->request(caf::actor_cast<caf::actor>(sums), caf::infinite, std::uint64_t{1}, std::string{"\1"})
          .receive([] {}, [&](const caf::error& why) { line = troupe::compat::render(system, why); });
    else if (verb == "visit" && std::cin >> count) // Each visitor has a handle of its own.
      for (; count > 0; --count)
        line = ask(connect(), std::int64_t{1});
    else
      line = verb == "get"  ? ask(sums, caf::get_atom_v)
          : verb == "watch" ? ask(sums, caf::put_atom_v)
                            : ask(sums, caf::delete_atom_v);
    std::println("{}", line);
  }
}

} // namespace

int main(int argc, char** argv) try {
  static_cast<void>(std::setvbuf(stdout, nullptr, _IOLBF, 0));
  const std::string role = argc > 1 ? argv[1] : "";
  const words given(argv + std::min(argc, 2), argv + argc);
  troupe::node_system<caf::io::middleman> system;
  if (role == "host") {
    host(system, given);
  } else if (role == "restore") {
    troupe::replicated<sum_state>::restore(given.at(0),
                                           troupe::node_config::of(1, "", {given.begin() + 1, given.end()}).peers);
  } else if (role == "plain") {
    const auto port = static_cast<std::uint16_t>(std::stoul(given.at(0)));
    client(system, [&] { return *system.middleman().remote_actor<sum_actor>("127.0.0.1", port); });
  } else {
    client(system,
           [&] { return troupe::connect<sum_actor>(system, given, {.certificates = certificates_of("front")}); });
  }
} catch (const std::exception& failure) {
  std::cerr << failure.what() << '\n';
  return 1;
}
