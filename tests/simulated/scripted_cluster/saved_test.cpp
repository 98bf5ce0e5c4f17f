// The scripted cluster finds fields that a load would lose, and runs states that are larger than the stack.
#include "troupe/scripted_cluster.hpp"

#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <filesystem>
#include <string>

namespace troupe::scripted_saved_test {

using doctest::Contains;
using namespace std::chrono_literals;

/// The local variable makes this `inspect` unclear, so the constructor accepts it.
struct place {
  friend auto inspect(auto& f, place& x) {
    std::uint8_t format = 1;
    return f(format, x.path.string());
  }
  std::filesystem::path path;
};

enum class use : std::uint8_t { state, timer, effect, reply };

struct places {
  using messages = tags<tag<"use", use>, tag<"move", place>>;
  using effects = tags<tag<"moved", place>>;
  place handle(use as, handler_context<places>& context) {
    const place some{"/srv"};
    if (as == use::state)
      own = some;
    if (as == use::timer)
      context.set_timer("", 1h, some);
    if (as == use::effect)
      context.emit(some);
    return as == use::reply ? some : place{};
  }
  int handle(const place&, handler_context<places>&) { return ++moves; }
  friend auto inspect(auto& f, places& x) { return f(x.own, x.moves); }

  place own;
  int moves = 0;
};

constexpr auto names_the_loss = "the inspect of troupe::scripted_saved_test::place ";

TEST_CASE("A scripted cluster finds a lost field of the state, a timer or an effect, without a restart") {
  for (const auto each : {use::state, use::timer, use::effect}) {
    replicated_cluster<places> cluster;
    CHECK(cluster.request(place{}) == 1);
    CHECK_THROWS_WITH_AS(cluster.request(each), Contains(names_the_loss), cluster_failure);
  }
}

TEST_CASE("A scripted cluster finds a lost field of a message or a reply") {
  replicated_cluster<places> cluster;
  const auto refused = cluster.request(place{"/srv"});
  REQUIRE_FALSE(refused);
  CHECK_FALSE(may_have_run(refused.error()));
  CHECK(doctest::String{to_string(refused.error()).c_str()} == Contains(names_the_loss));
  CHECK_THROWS_WITH(cluster.request(use::reply), Contains(names_the_loss));
  const auto start_unchecked = [&] {
    cluster.start(replicated_machine<places>::encode(place{"/srv"}), cluster.leader());
    cluster.advance(1s);
  };
  CHECK_THROWS_WITH_AS(start_unchecked(), Contains(names_the_loss), cluster_failure);
}

struct large {
  using messages = tags<tag<"add", int>>;
  int handle(int) { return ++bytes.back(); }
  friend auto inspect(auto& f, large& x) { return f(x.bytes.back()); }
  std::array<char, std::size_t{16} << 20> bytes{};
};

TEST_CASE("A scripted cluster restarts a state that is larger than the stack from its snapshot") {
  scripted_options options{.peers = 1};
  options.options.snapshots = {.log_entries = 2, .ratio_percent = 0, .trailing_entries = 0};
  replicated_cluster<large> cluster{options};
  for (int i = 1; i <= 6; ++i)
    CHECK(cluster.request(0) == i);
  cluster.advance(1s);
  REQUIRE(cluster.status(peer_id{1}).snapshot > log_index{});
  cluster.restart(peer_id{1});
  CHECK(cluster.request(0) == 7);
}

} // namespace troupe::scripted_saved_test
