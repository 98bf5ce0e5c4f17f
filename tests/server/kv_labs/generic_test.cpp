// The course's generic key/value test: three rounds of clients, with the faults that each scenario names.
#include "tests/server/kv_labs/clerk.hpp"
#include "tests/support/seeds.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <deque>

namespace troupe::labs {

namespace {

using namespace std::chrono_literals;

enum : unsigned { unreliable = 1, crashes = 2, partitions = 4, snapshots = 8, random_keys = 16 };

/// Appends and gets until it is stopped. Without random keys, it alone writes its key, and checks each get.
class busy_client {
public:
  busy_client(kv_service& service, std::uint64_t number, std::uint64_t clients, bool has_random_keys)
      : service_{service}, clerk_{service}, number_{number}, clients_{clients}, has_random_keys_{has_random_keys} {}

  void start() {
    is_running_ = true;
    is_stopped_ = false;
    own_value_.clear();
    has_random_keys_ ? next() : clerk_.begin(clerk::verb::set, own_key(), "", [this](const auto&) { next(); });
  }
  void stop() { is_stopped_ = true; }
  [[nodiscard]] bool is_running() const { return is_running_; }
  [[nodiscard]] std::string own_key() const { return std::to_string(number_); }
  [[nodiscard]] const std::string& own_value() const { return own_value_; }
  [[nodiscard]] std::uint64_t writes() const { return writes_; }

private:
  /// Virtual time costs nothing, but operations do. So all clients together begin about 40 a second.
  void pause() {
    const std::chrono::milliseconds span{service_.chance().below(50 * clients_)};
    service_.runtime().after(span, [this] { next(); });
  }

  void next() {
    is_running_ = !is_stopped_;
    if (is_stopped_)
      return;
    auto& chance = service_.chance();
    const auto key = has_random_keys_ ? std::to_string(chance.below(clients_)) : own_key();
    const bool appends = chance.chance(50);
    if (appends || (has_random_keys_ && chance.chance(10))) {
      const auto text = "x " + own_key() + ' ' + std::to_string(writes_++) + " y";
      own_value_ += text;
      return clerk_.begin(appends ? clerk::verb::append : clerk::verb::set, key, text,
                          [this](const auto&) { pause(); });
    }
    clerk_.begin(clerk::verb::get, key, {}, [this](const std::string& value) {
      if (!has_random_keys_ && value != own_value_)
        service_.runtime().judge().fail("client " + own_key() + " gets \"" + value + "\", not \"" + own_value_ + '"');
      pause();
    });
  }

  kv_service& service_;
  clerk clerk_;
  std::uint64_t number_;
  std::uint64_t clients_;
  bool has_random_keys_;
  bool is_running_ = false;
  bool is_stopped_ = false;
  std::uint64_t writes_ = 0;
  std::string own_value_;
};

/// Puts each server on one of two sides, about once a second.
void partition_for(kv_service& service, duration span) {
  auto& runtime = service.runtime();
  for (const auto until = runtime.now() + span; runtime.now() < until;) {
    auto side = service.all_servers();
    std::erase_if(side, [&service](int) { return service.chance().chance(50); });
    service.partition(side);
    runtime.run_for(1s + std::chrono::milliseconds{service.chance().below(200)});
  }
}

void play_round(kv_service& service, std::deque<busy_client>& clients, unsigned faults) {
  auto& runtime = service.runtime();
  for (auto& each : clients)
    each.start();
  runtime.run_for((faults & partitions) != 0 ? 1s : 5s);
  if ((faults & partitions) != 0)
    partition_for(service, 5s);
  for (auto& each : clients)
    each.stop();
  if ((faults & partitions) != 0) {
    service.connect_all();
    runtime.run_for(1s);
  }
  if ((faults & crashes) != 0) {
    service.crash_all();
    runtime.run_for(1s);
    service.start_all();
  }
  const auto have_stopped = [&clients] { return std::ranges::none_of(clients, &busy_client::is_running); };
  service.expect(runtime.run_until(runtime.now() + 60s, have_stopped), "a client's last operation does not complete");
}

void play_generic(std::uint64_t count, int servers, unsigned faults) {
  over_seeds(20, [=](std::uint64_t seed) {
    kv_service service{seed, {servers, (faults & unreliable) == 0, (faults & snapshots) != 0 ? 1000U : 0U}};
    clerk reader{service};
    std::deque<busy_client> clients;
    for (std::uint64_t number = 0; number < count; ++number)
      clients.emplace_back(service, number, count, (faults & random_keys) != 0);
    for (int round = 0; round < 3; ++round) {
      play_round(service, clients, faults);
      for (const auto& each : clients)
        (faults & random_keys) != 0 ? static_cast<void>(reader.get(each.own_key()))
                                    : reader.check(each.own_key(), each.own_value());
      service.check_logs();
    }
    service.expect(std::ranges::any_of(clients, &busy_client::writes), "no client has written");
    service.expect((faults & snapshots) == 0 || service.largest_snapshot_bytes() > 0, "no snapshot was taken");
    service.end();
  });
}

} // namespace

TEST_CASE("3A-1 Basic") {
  play_generic(1, 5, 0);
}

TEST_CASE("3A-3 Concurrent") {
  play_generic(5, 5, 0);
}

TEST_CASE("3A-4 Unreliable") {
  play_generic(5, 5, unreliable);
}

TEST_CASE("3A-7 ManyPartitionsOneClient") {
  play_generic(1, 5, partitions);
}

TEST_CASE("3A-8 ManyPartitionsManyClients") {
  play_generic(5, 5, partitions);
}

TEST_CASE("3A-9 PersistOneClient") {
  play_generic(1, 5, crashes);
}

TEST_CASE("3A-10 PersistConcurrent") {
  play_generic(5, 5, crashes);
}

TEST_CASE("3A-11 PersistConcurrentUnreliable") {
  play_generic(5, 5, unreliable | crashes);
}

TEST_CASE("3A-12 PersistPartition") {
  play_generic(5, 5, crashes | partitions);
}

TEST_CASE("3A-13 PersistPartitionUnreliable") {
  play_generic(5, 5, unreliable | crashes | partitions);
}

TEST_CASE("3A-14 PersistPartitionUnreliableLinearizable") {
  play_generic(15, 7, unreliable | crashes | partitions | random_keys);
}

TEST_CASE("3B-4 SnapshotRecover") {
  play_generic(1, 5, crashes | snapshots);
}

TEST_CASE("3B-5 SnapshotRecoverManyClients") {
  play_generic(20, 5, crashes | snapshots);
}

TEST_CASE("3B-6 SnapshotUnreliable") {
  play_generic(5, 5, unreliable | snapshots);
}

TEST_CASE("3B-7 SnapshotUnreliableRecover") {
  play_generic(5, 5, unreliable | crashes | snapshots);
}

TEST_CASE("3B-8 SnapshotUnreliableRecoverConcurrentPartition") {
  play_generic(5, 5, unreliable | crashes | partitions | snapshots);
}

TEST_CASE("3B-9 SnapshotUnreliableRecoverConcurrentPartitionLinearizable") {
  play_generic(15, 7, unreliable | crashes | partitions | snapshots | random_keys);
}

} // namespace troupe::labs
