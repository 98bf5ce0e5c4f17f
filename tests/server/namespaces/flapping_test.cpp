#include "tests/server/namespaces/writers.hpp"

#include <cstdlib>
#include <random>
#include <utility>
#include <vector>

using namespace troupe;
using namespace troupe::testing;

namespace {

std::uint64_t number_from(const char* variable, std::uint64_t otherwise) {
  const auto* text = std::getenv(variable);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

/// Breaks one thing after another, each for a while, and repairs it: a host is cut off, altogether or in one direction,
/// or has a loose contact, or two hosts do not hear each other. Every choice comes from the seed.
class mischief {
public:
  mischief(host_network& network, std::uint64_t seed) : network_{network}, dice_{seed} {}

  void play(duration length) {
    const auto until = std::chrono::steady_clock::now() + length;
    while (std::chrono::steady_clock::now() < until) {
      const auto victim = below(network_.size()) + 1;
      switch (below(5)) {
      case 0: unplug(victim); break;
      case 1: loosen(victim); break;
      case 2: swallow({{victim, next(victim)}, {victim, next(next(victim))}}); break;
      case 3: swallow({{next(victim), victim}, {next(next(victim)), victim}}); break;
      default: swallow({{victim, next(victim)}, {next(victim), victim}}); break;
      }
      pause(0, 500);
    }
  }

private:
  void unplug(std::size_t host) {
    network_.unplug(host);
    pause(50, 2500);
    network_.plug(host);
  }

  /// Too short to be missed, again and again.
  void loosen(std::size_t host) {
    for (int i = 0; i < 5; ++i) {
      network_.unplug(host);
      pause(5, 200);
      network_.plug(host);
      pause(5, 200);
    }
  }

  void swallow(const std::vector<std::pair<std::size_t, std::size_t>>& ways) {
    for (const auto& [from, to] : ways)
      network_.swallow(from, to);
    pause(50, 2500);
    for (const auto& [from, to] : ways)
      network_.pass(from, to);
  }

  std::size_t next(std::size_t host) const { return host % network_.size() + 1; }
  std::size_t below(std::size_t bound) { return std::uniform_int_distribution<std::size_t>{0, bound - 1}(dice_); }
  void pause(int least, int most) {
    std::this_thread::sleep_for(std::chrono::milliseconds{std::uniform_int_distribution<int>{least, most}(dice_)});
  }

  host_network& network_;
  std::mt19937_64 dice_;
};

void flap(std::uint64_t seed, duration length) {
  INFO("seed " << seed << " (again: hosts_tests --seed " << seed << ")");
  hosted_cluster three{3};
  three.start_all({"--client-deadline", "2s", "--election-timeout", "500ms..1s"}); // Shorter than many a cut.
  (void)three.await_leader();
  writers load{three, 6};
  mischief{three.network, seed}.play(length);
  three.network.heal();
  const auto before = load.acknowledged();
  // It recovers by itself: writes are acknowledged again.
  CHECK(comes_true([&] { return load.acknowledged() > before + 100; }, patience));
  const auto known = load.stop();
  const auto leader = three.await_leader();
  three.await_agreement();
  for (const auto& record : known)
    for (const auto host : three.all()) {
      resp_reply reply;
      REQUIRE(comes_true([&] {
        reply = three.call(host, {"GET", record.key});
        return reply.what == resp_reply::kind::bulk || reply.what == resp_reply::kind::null;
      }));
      const auto wrong = what_is_wrong(record, reply.text);
      CHECK_MESSAGE(wrong.empty(), "node " << host << " of leader " << leader.id.value() << "\n" << wrong);
    }
  MESSAGE("seed " << seed << ": " << load.acknowledged() << " writes acknowledged, term " << leader.term.value());
}

} // namespace

TEST_CASE("links that flap lose no acknowledged write, carry out none twice, and show nobody the past") {
  TROUPE_NEEDS_HOSTS();
  // script/soak plays more of them; TROUPE_SEED=N one again, as far as a real network plays twice alike.
  const auto only = number_from("TROUPE_SEED", 0);
  const auto last = only != 0 ? only : number_from("TROUPE_SEEDS", 1);
  for (auto seed = only != 0 ? only : 1; seed <= last; ++seed)
    flap(seed, 15s);
}

TEST_CASE("what is wrong with a list is found") {
  const writing_record known{"list", {1, 2}, {3}, 5, {}};
  CHECK(what_is_wrong(known, "1 2 4 ").empty());
  CHECK(what_is_wrong(known, "1 4 ") == "list: 2 was acknowledged and is lost\n");
  CHECK(what_is_wrong(known, "1 2 2 ") == "list: 2 was carried out more than once\n");
  CHECK(what_is_wrong(known, "1 2 3 ") == "list: 3 was refused and carried out\n");
  CHECK(what_is_wrong(known, "1 2 6 ") == "list: 6 was never written\n");
}
