#include "tests/support/certificates.hpp"
#include "tests/support/world.hpp"
#include "troupe/node.hpp"

#include <future>

using namespace troupe;

TEST_CASE("an embedded node joins with a ticket over TLS, and goes on when the founder is removed") {
  using change = member_change::kind;
  embedding::be_quiet();
  const embedding::scratch_directory disk;
  const auto addresses = embedding::free_addresses(2);
  const testing::test_authority ca;
  const auto config_of = [&](std::uint64_t id) {
    node_config config;
    config.data_directory = disk / std::to_string(id);
    config.segment_bytes = 64 << 10;
    testing::be_patient(config.options);
    config.tls = tls_mode::require;
    config.certificates = ca.write(config.data_directory, ca.node(id));
    return config;
  };
  std::promise<node_end> ended;
  auto founder = config_of(1);
  founder.id = peer_id{1};
  founder.peers = {{founder.id, addresses[0]}};
  founder.on_end = [&](const node_end& end) { ended.set_value(end); };
  auto one = std::make_unique<node>(founder, std::make_shared<embedding::counter>());
  REQUIRE(embedding::eventually([&] { return one->submit("1").get().is_answered(); }));
  CHECK(one->change_members({change::add, peer_id{2}, "nowhere"}).what == change_result::kind::not_done);
  founder.peers[peer_id{2}] = addresses[1];
  one.reset();
  one = std::make_unique<node>(founder, std::make_shared<embedding::counter>());

  auto joiner = config_of(2);
  joiner.ticket = one->change_members({change::add, peer_id{2}, addresses[1]}).ticket;
  node two{joiner, std::make_shared<embedding::counter>()};
  REQUIRE(embedding::eventually([&] { return two.state().members.back().role == member_role::voter; }));
  const auto removal = two.change_members({change::remove, peer_id{1}});
  REQUIRE_MESSAGE(removal.what == change_result::kind::done, removal.why);
  CHECK(ended.get_future().get().is_removed);
  CHECK(one->submit("1").get().refused == refusal::stopped);
  one.reset();
  CHECK(embedding::eventually([&] { return two.submit("1").get().is_answered(); }));
  CHECK(two.state().members.size() == 1);
}
