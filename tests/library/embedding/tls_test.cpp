#include "tests/support/certificates.hpp"
#include "tests/support/world.hpp"
#include "troupe/node.hpp"

using namespace troupe;

TEST_CASE("embedded nodes link over TLS, and reload their certificates") {
  embedding::be_quiet();
  const embedding::scratch_directory disk;
  const auto addresses = embedding::free_addresses(2);
  const testing::test_authority ca;
  const std::vector own{ca.node(1), ca.node(2)};
  const auto start = [&](std::uint64_t id, const cert::key_pair& shown, tls_mode mode = tls_mode::require) {
    auto config = embedding::config_of(id - 1, addresses, disk);
    config.tls = mode;
    std::filesystem::current_path(disk / ".");
    config.certificates = ca.write(std::to_string(id), shown);
    return std::make_unique<node>(config, std::make_shared<embedding::counter>());
  };
  const auto first_directory = std::filesystem::current_path();
  CHECK_THROWS_AS(start(1, own[1]), tls_error);
  CHECK_THROWS_AS(start(1, own[0], tls_mode::off), std::invalid_argument);
  const auto one = start(1, own[0]);
  const auto two = start(2, own[1]);
  std::filesystem::current_path(first_directory); // The files' relative paths keep their meaning.
  const auto is_served = [&] { return one->submit("1").get().is_answered(); };
  REQUIRE(embedding::eventually(is_served));
  ca.write(disk / "1", own[1]);
  CHECK_THROWS_AS(one->reload_certificates(), tls_error);
  ca.write(disk / "1", own[0], own[1]);
  one->reload_certificates();
  CHECK(embedding::eventually([&] { return one->state().leader == nobody; }));
  ca.write(disk / "1", own[0]);
  one->reload_certificates();
  CHECK(embedding::eventually(is_served));
}
