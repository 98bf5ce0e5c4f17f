// What a node's links tell its peer of other nodes' processes: what the other side has done, and nothing else.
#include "tests/library/links/host.hpp"
#include "tests/library/links/raw_end.hpp"

#include <memory>
#include <set>
#include <thread>

using namespace troupe;
using namespace troupe::testing;

namespace {

const link_identity seen_node{"test", peer_id{2}, disk(2), 1, {20}};

link_sighting sees(host& who, link_sight what) {
  return await<link_sighting>(who.local, [what](const link_sighting& seen) { return seen.what == what; });
}

} // namespace

TEST_CASE("a process that ends is seen to close both links, and to refuse") {
  host one{options_of(1)};
  auto two = std::make_unique<host>(options_of(2));
  const auto port = free_port();
  one.options.listen.port = port;
  two->options.listen.port = free_port();
  two->open({{peer_id{1}, {"127.0.0.1", port}}});
  const auto address = two->door.bound;
  one.open({{peer_id{2}, address}});
  std::set<link_sight> seen;
  while (seen.size() < 2)
    seen.insert(await<link_sighting>(one.local, [](const auto& m) { return m.boot == 1; }).what);
  CHECK(seen == std::set{link_sight::outward_open, link_sight::inward_open});

  two->close();
  seen.clear();
  while (seen.size() < 3) {
    const auto came = await<link_sighting>(one.local);
    CHECK(came.peer == peer_id{2});
    seen.insert(came.what);
  }
  CHECK(seen == std::set{link_sight::outward_closed, link_sight::inward_closed, link_sight::refused});

  SUBCASE("and one that is started again, to be another") {
    auto again = options_of(2);
    again.listen = address;
    again.me.boot = 2;
    again.me.start_ids = {21, 20};
    two = std::make_unique<host>(again);
    two->open({{peer_id{1}, one.door.bound}});
    seen.clear();
    while (seen.size() < 2) // In either order.
      seen.insert(await<link_sighting>(one.local, [](const auto& m) { return m.boot == 2; }).what);
    CHECK(seen == std::set{link_sight::outward_open, link_sight::inward_open});
  }
}

TEST_CASE("a link that the other side closes is dialed again at once, however long one meant to wait") {
  auto patient = options_of(1);
  patient.retry_most = 1h;
  raw_door door;
  host one{patient};
  one.open({{peer_id{2}, {"127.0.0.1", door.port()}}});
  {
    const auto end = door.welcome(seen_node);
    sees(one, link_sight::outward_open);
    std::this_thread::sleep_for(patient.retry_least); // Who closes sooner is given time.
  }
  sees(one, link_sight::outward_closed);
  const auto end = door.welcome(seen_node);
  CHECK(await<link_sighting>(one.local).what == link_sight::outward_open);
}

TEST_CASE("silence, and a link that is ended here, is no sight") {
  raw_door door;
  host one{impatient_options_of(1)};
  one.open({{peer_id{2}, {"127.0.0.1", door.port()}}});
  const auto end = door.welcome(seen_node);
  sees(one, link_sight::outward_open);
  CHECK(await<link_down>(one.listener).why == "no sign of life");
  CHECK_FALSE(comes<link_sighting>(one.local, 0ms));
}
