// Services that take their commands in batches, and start many at once.
#include "troupe/scripted_cluster.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <map>
#include <ranges>
#include <set>
#include <string>
#include <vector>

namespace troupe::batches_test {

namespace {

using namespace std::chrono_literals;

static_assert(std::ranges::forward_range<applied_commands> && std::ranges::sized_range<applied_commands>);
static_assert(takes_batches<batch_service_actor::extend_with<leadership_actor>>);
static_assert(!takes_batches<service_actor::extend_with<leadership_actor>> && !takes_batches<caf::actor>);

using texts = std::vector<std::string>;

struct journal {
  std::map<log_index, std::pair<term_number, std::string>> commands; ///< Since the last snapshot that it has received.
  std::string text;
  std::vector<std::size_t> sizes;
  std::vector<shared_bytes> kept;
  log_index installed;
  peer_handle peer;
};

/// Offers a snapshot at each full stop, which may lie within a batch.
batch_service_actor::behavior_type keep_journal(batch_service_actor::pointer self, journal* own) {
  return {[=](const applied_commands& batch) -> caf::result<void> {
            own->sizes.push_back(batch.size());
            for (const auto& [index, term, command] : batch) {
              if (command == "bad")
                return caf::make_error(caf::sec::invalid_argument, "a bad command");
              CHECK((own->commands.empty() || own->commands.rbegin()->first < index));
              own->commands[index] = {term, std::string{command}};
              own->text += command;
              if (command == "keep")
                own->kept.push_back(batch.share(index));
              if (command == ".")
                self->send(own->peer, take_snapshot{index, shared_bytes{own->text}});
            }
            return caf::unit;
          },
          [=](const installed_snapshot& m) {
            own->text = m.state.view();
            own->installed = m.index;
          }};
}

/// The manual quotes this.
void request_all(caf::event_based_actor* self, const peer_handle& peer, const std::vector<shared_bytes>& commands,
                 std::vector<start_all_reply>& replies) {
  troupe::start_all all{commands}; // Beyond 16,384 commands or 4 MiB, the rest is `busy`.
  self->request(troupe::starter_of(peer), caf::infinite, std::move(all)).then([&](const troupe::start_all_reply& m) {
    // The commands before commands[m.count] are at m.first, m.first + 1, and so on, in m.term.
    replies.push_back(m);
  });
}

texts numbered(std::size_t count, const std::string& prefix = "") {
  texts all;
  for (std::size_t i = 0; i < count; ++i)
    all.push_back(prefix + std::to_string(i));
  return all;
}

struct journals {
  explicit journals(const scripted_options& options = {})
      : cluster{[this](caf::actor_system& system, peer_id id, const peer_handle& peer) {
                  system_ = &system;
                  (of[id] = {}).peer = peer;
                  return system.spawn(keep_journal, &of[id]);
                },
                options} {}
  ~journals() { of.clear(); }

  /// Sends the requests together. No time passes.
  std::vector<start_all_reply> start_each(const std::vector<texts>& lists, peer_id at) {
    std::vector<start_all_reply> replies;
    system_->spawn([&](caf::event_based_actor* self) {
      for (const auto& each : lists)
        request_all(self, of[at].peer, std::vector<shared_bytes>(each.begin(), each.end()), replies);
    });
    REQUIRE(cluster.run_until([&] { return replies.size() == lists.size(); }, 0s));
    return replies;
  }
  start_all_reply start(const texts& commands, peer_id at) { return start_each({commands}, at).front(); }

  /// Checks that exactly the first `count` commands are accepted, and then applied at the indices of the reply.
  void check_prefix(const texts& commands, std::size_t count, std::optional<refusal> why) {
    const auto leader = cluster.leader();
    const auto before = of[leader].commands.size();
    const auto reply = start(commands, leader);
    CHECK(reply.count == count);
    CHECK(reply.refused == why);
    CHECK((reply.first == log_index{}) == (count == 0));
    cluster.advance(3s);
    for (const auto id : cluster.peers()) {
      REQUIRE(of[id].commands.size() == before + count);
      CHECK(count_in_place(of[id], commands, reply) == count);
    }
  }

  static std::size_t count_in_place(const journal& own, const texts& commands, const start_all_reply& reply) {
    std::size_t count = 0;
    for (; count < reply.count; ++count)
      if (const auto found = own.commands.find(reply.first + count);
          found == own.commands.end() || found->second != std::pair{reply.term, commands[count]})
        break;
    return count;
  }

  std::map<peer_id, journal> of;

private:
  caf::actor_system* system_ = nullptr;

public:
  scripted_cluster cluster;
};

std::vector<std::vector<std::size_t>> sizes_of_batches(std::uint64_t seed) {
  journals all{{.seed = seed}};
  all.check_prefix(numbered(500), 500, std::nullopt);
  std::vector<std::vector<std::size_t>> sizes;
  sizes.reserve(all.of.size());
  for (const auto& [id, own] : all.of)
    sizes.push_back(own.sizes);
  return sizes;
}

} // namespace

TEST_CASE("Batches: the seed cuts them, differently at each peer") {
  const auto first = sizes_of_batches(1);
  CHECK(std::set(first.begin(), first.end()).size() == 3);
  CHECK(first.front().size() < 100);
  CHECK(sizes_of_batches(1) == first);
  CHECK(sizes_of_batches(2) != first);
}

TEST_CASE_FIXTURE(journals, "Batches: a test that submits one command at a time meets larger ones, too") {
  for (const auto& each : numbered(100))
    REQUIRE(cluster.submit(each).is_answered());
  CHECK(std::ranges::any_of(of, [](const auto& each) { return std::ranges::max(each.second.sizes) > 1; }));
}

TEST_CASE_FIXTURE(journals, "Batches: a snapshot from within one serves a restart, and a peer that is behind") {
  const auto leader = cluster.leader();
  cluster.crash(peer_id{leader.value() % 3 + 1});
  auto commands = texts(100, "a");
  commands[60] = ".";
  const auto reply = start(commands, leader);
  cluster.advance(20s);
  for (const auto id : cluster.peers())
    cluster.restart(id);
  cluster.advance(10s);
  for (const auto id : cluster.peers()) {
    CHECK(of[id].installed == reply.first + 60);
    CHECK(of[id].text == std::string(60, 'a') + '.' + std::string(39, 'a'));
  }
}

TEST_CASE_FIXTURE(journals, "Batches: shared bytes outlive their batch and their peer") {
  const auto leader = cluster.leader();
  check_prefix({"a", "keep", "b"}, 3, std::nullopt);
  const auto kept = of[leader].kept.at(0);
  for (const auto id : cluster.peers())
    cluster.restart(id);
  CHECK(cluster.submit(std::string(1000, 'x')).is_answered());
  CHECK(kept.view() == "keep");
}

TEST_CASE_FIXTURE(journals, "Batches: an error is fatal") {
  start({"a", "bad", "b"}, cluster.leader());
  CHECK_THROWS_WITH_AS(cluster.advance(1s), doctest::Contains{"the service has refused the batch"}, cluster_failure);
}

TEST_CASE("Batches: the next one, and a barrier, wait until the service has replied") {
  std::vector<caf::response_promise> open;
  std::size_t received = 0;
  scripted_cluster cluster{
      [&](caf::actor_system& system, peer_id, const peer_handle& peer) {
        return caf::actor_cast<batch_service_actor>(
            system.spawn([&, peer](caf::event_based_actor* self) -> caf::behavior {
              return {[&, self](const applied_commands& batch) {
                        received += batch.size();
                        return open.emplace_back(self->make_response_promise());
                      },
                      [&](caf::ok_atom) { std::exchange(open, {}).at(0).deliver(caf::unit); },
                      [=](caf::get_atom) { return self->delegate(controls_of(peer), read_barrier{}); }};
            }));
      },
      {.peers = 1}};
  const peer_id self{1};
  log_index last;
  for (const auto& each : numbered(10))
    last = cluster.start(each, self).index;
  cluster.advance(100ms);
  const auto barrier = cluster.ask<barrier_reply>(self, caf::get_atom_v);
  for (cluster.advance(100ms); !open.empty(); cluster.advance(100ms)) {
    CHECK(open.size() == 1);
    CHECK_FALSE(barrier.is_ready());
    static_cast<void>(cluster.ask<void>(self, caf::ok_atom_v));
  }
  CHECK(received == 10);
  CHECK(barrier.get()->index == last);
}

TEST_CASE_FIXTURE(journals, "start_all: a follower refuses all, and nothing is no error") {
  const auto follower = peer_id{cluster.leader().value() % 3 + 1};
  const auto reply = start(numbered(3), follower);
  CHECK(reply.count == 0);
  CHECK(reply.refused == refusal::no_leader);
  CHECK(reply.term == cluster.status(follower).term);
  check_prefix({}, 0, std::nullopt);
}

TEST_CASE_FIXTURE(journals, "start_all: past its number or size, the rest is busy") {
  check_prefix(texts(start_all::most_commands, ""), start_all::most_commands, std::nullopt);
  check_prefix(numbered(start_all::most_commands + 1), start_all::most_commands, refusal::busy);
  texts large(8, std::string(start_all::most_bytes / 8, 'x'));
  check_prefix(large, 8, std::nullopt);
  large.emplace_back("1");
  check_prefix(large, 8, refusal::busy);
  check_prefix({std::string(start_all::most_bytes + 1, 'x'), ""}, 1, refusal::busy);
}

TEST_CASE("start_all: a command that is too large also refuses those behind it") {
  scripted_options options;
  options.options.limits.proposal_bytes = options.options.limits.request_bytes = 4096;
  journals all{options};
  const std::string largest(4096 - entry_overhead_bytes, 'x');
  auto commands = numbered(2000);
  commands[700] = largest;
  commands[1500] = largest + 'x';
  all.check_prefix(commands, 1500, refusal::too_large);
  all.check_prefix({largest + 'x', "a"}, 0, refusal::too_large);
}

TEST_CASE("start_all: it fills the bound on uncommitted entries, and a small command passes no large one") {
  scripted_options options;
  auto& limits = options.options.limits;
  limits.uncommitted_bytes = 100'000;
  limits.proposal_bytes = limits.request_bytes = 60'000;
  journals all{options};
  const auto leader = all.cluster.leader();
  const texts commands(200, std::string(1000, 'x'));
  const auto replies = all.start_each({commands, commands}, leader);
  CHECK(replies[0].count >= 90);
  CHECK(replies[0].count < 100);
  CHECK(replies[0].refused == refusal::busy);
  CHECK(replies[1].count == 0);
  CHECK(all.cluster.start(commands[0], leader).refused == refusal::busy);
  all.cluster.advance(1s);
  CHECK(journals::count_in_place(all.of[leader], commands, replies[0]) == replies[0].count);
  all.check_prefix({std::string(50'000, 'a'), std::string(50'000, 'b'), "c"}, 1, refusal::busy);
}

TEST_CASE("start_all: across changes of leader, a prefix commits at the indices of the reply, or nothing") {
  std::size_t parts = 0;
  std::size_t wholes = 0;
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    INFO("seed ", seed);
    scripted_options options{.seed = seed};
    options.options.limits.request_bytes = 1024;
    options.options.limits.in_flight_requests = 1;
    journals all{options};
    std::vector<std::pair<texts, start_all_reply>> started;
    for (int round = 0; round < 8; ++round) {
      REQUIRE(all.cluster.submit("").is_answered());
      const auto leader = all.cluster.leader();
      const std::vector lists{numbered(300, std::to_string(round) + 'a'), numbered(300, std::to_string(round) + 'b')};
      all.cluster.start("single", leader);
      const auto replies = all.start_each(lists, leader);
      CHECK(replies[1].first == replies[0].first + 300);
      for (const std::size_t i : {0, 1})
        started.emplace_back(lists[i], replies[i]);
      all.cluster.advance(round * 3ms);
      all.cluster.disconnect(leader);
      REQUIRE(all.cluster.submit("").is_answered());
      all.cluster.reconnect(leader);
      all.cluster.advance(1s); // It learns that it leads no more.
    }
    all.cluster.advance(5s);
    for (const auto& [id, own] : all.of) {
      auto count = std::ranges::count_if(
          own.commands, [](const auto& each) { return each.second.second.empty() || each.second.second == "single"; });
      for (const auto& [commands, reply] : started) {
        const auto found = journals::count_in_place(own, commands, reply);
        count += static_cast<std::ptrdiff_t>(found);
        parts += found > 0 && found < reply.count ? 1 : 0;
        wholes += found == reply.count ? 1 : 0;
      }
      CHECK(count == std::ssize(own.commands));
    }
  }
  CHECK(parts > 0);
  CHECK(wholes > 0);
}

} // namespace troupe::batches_test
