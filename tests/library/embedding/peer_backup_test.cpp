// A durable peer's backups and restores, and its watchers of the leadership.
#include "tests/library/embedding/durable_hosts.hpp"

#include <filesystem>
#include <fstream>

namespace troupe::embedding::durable {

namespace {

using doctest::Contains;

template <std::size_t Count>
log_index restore_into(hosts<Count>& next, const std::string& path) {
  std::map<peer_id, std::string> members;
  for (const auto& each : next.configs)
    members[each.id] = each.data_directory;
  return durable_peer::restore(path, members);
}

std::string bytes_at(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  return {std::istreambuf_iterator<char>{in}, {}};
}

} // namespace

TEST_CASE_FIXTURE(hosts<3>, "A follower's backup has its snapshot and the later commands, and forgets old members") {
  for (std::size_t i = 0; i < 3; ++i) {
    configs[i].options.limits.log_window_bytes = 1 << 20; // So older entries come from the disk.
    open_passing(i);
  }
  const auto leader = await_leader().value() - 1;
  auto& follower = *owners[(leader + 1) % 3];
  const auto invite = [&](std::uint64_t id) {
    const member_change change{member_change::kind::add, peer_id{id}, free_addresses(1).front(), true};
    REQUIRE(follower.change_members(change).what == change_result::kind::done);
  };
  invite(7);
  const auto first = submit_to_leader("a");
  REQUIRE(next((leader + 1) % 3) == at(first, "a"));
  const std::string large_state = std::string(2'500'000, 's') + "end";
  follower.snapshot(first, large_state);
  REQUIRE(eventually([&] { return follower.state().snapshot == first; }));
  std::vector expected{"snapshot " + at(first, large_state)};
  for (char letter = 'b'; letter < 'j'; ++letter) {
    if (letter == 'e')
      invite(8);
    const std::string command(400'000, letter);
    expected.push_back(at(submit_to_leader(command), command));
  }
  for (std::size_t i = 0; i < expected.size(); ++i) // The leader's service has all. The follower may not know that yet.
    REQUIRE(next(leader) != "nothing");
  const auto last = follower.backup(disk / "backup");

  hosts<2> restored;
  CHECK(restore_into(restored, disk / "backup") == last);
  for (const auto& each : std::filesystem::recursive_directory_iterator{restored.disk / "1"})
    if (each.is_regular_file()) // Each change of members has the addresses of all.
      CHECK_FALSE(bytes_at(each.path()).contains(addresses.front()));
  restored.open_passing(0);
  restored.open_passing(1);
  const auto later = restored.submit_to_leader("later");
  CHECK(later > last);
  expected.push_back(at(later, "later"));
  for (std::size_t i = 0; i < 2; ++i) {
    for (const auto& each : expected)
      CHECK_UNARY(restored.next(i) == each);
    CHECK(restored.owners[i]->state().members.size() == 2);
  }
}

TEST_CASE_FIXTURE(hosts<1>,
                  "A peer without a snapshot backs up while its service blocks, and takes offers afterwards") {
  open(0);
  const auto first = submit_to_leader("a");
  const auto second = submit_to_leader("b");
  REQUIRE(eventually([&] { return owners[0]->state().commit == second; }));
  CHECK(owners[0]->backup(disk / "backup") == second);
  CHECK(owners[0]->state().applied < second);
  CHECK_THROWS_WITH(owners[0]->backup(disk / "backup"), Contains("overwrites nothing"));
  CHECK_THROWS_WITH(owners[0]->backup(disk / "missing/backup"), Contains("No such file"));
  CHECK(next(0) == at(first, "a"));
  CHECK(next(0) == at(second, "b"));
  owners[0]->snapshot(second, "AB");
  REQUIRE(eventually([&] { return owners[0]->state().log_start == second; }));
  CHECK(owners[0]->backup(disk / "only-snapshot") == second);

  hosts<1> from_log;
  CHECK(restore_into(from_log, disk / "backup") == second);
  from_log.open(0);
  CHECK(from_log.next(0) == at(first, "a"));
  CHECK(from_log.next(0) == at(second, "b"));
  hosts<1> from_snapshot;
  CHECK(restore_into(from_snapshot, disk / "only-snapshot") == second);
  from_snapshot.open(0);
  CHECK(from_snapshot.next(0) == "snapshot " + at(second, "AB"));
}

TEST_CASE_FIXTURE(hosts<2>, "A peer refuses a backup without a majority, and after its end") {
  const auto peer = open(0);
  CHECK_THROWS_WITH(owners[0]->backup(disk / "backup"), Contains("no leader"));
  caf::anon_send(peer, stop_peer{});
  await_end(peer);
  CHECK_THROWS_WITH(owners[0]->backup(disk / "backup"), Contains("has stopped"));
  CHECK_FALSE(std::filesystem::exists(disk / "backup"));
}

TEST_CASE_FIXTURE(hosts<1>, "Nodes and peers refuse each other's backups, and a peer a cut or damaged one") {
  open_passing(0);
  const auto index = submit_to_leader("a");
  REQUIRE(next(0) == at(index, "a"));
  owners[0]->backup(disk / "of-peer");
  const scratch_directory lone;
  node single{config_of(0, free_addresses(1), lone), std::make_shared<counter>()};
  REQUIRE_FALSE(single.submit("1").get().refused);
  single.backup(disk / "of-node");

  const std::map<peer_id, std::string> members{{peer_id{1}, disk / "new"}};
  const auto whole = bytes_at(disk / "of-peer");
  CHECK(whole.starts_with("TROUPLOG")); // Release 0.8 takes only "TROUPSNP".
  CHECK_THROWS_WITH(node::restore(disk / "of-peer", members), Contains("restore it with durable_peer::restore"));
  CHECK_THROWS_WITH(durable_peer::restore(disk / "of-node", members), Contains("is a node's backup"));
  const auto refuses = [&](const std::string& bytes) {
    std::ofstream{disk / "bad", std::ios::binary} << bytes;
    CHECK_THROWS_AS(durable_peer::restore(disk / "bad", members), std::runtime_error);
  };
  for (std::size_t i = 0; i < whole.size(); i += 7) {
    refuses(whole.substr(0, i));
    auto damaged = whole;
    damaged[i] ^= 1;
    refuses(damaged);
  }
  CHECK_FALSE(std::filesystem::exists(disk / "new"));
  CHECK_THROWS_WITH(durable_peer::restore(disk / "of-peer", {{peer_id{1}, disk / "1"}}), Contains("is not empty"));
  CHECK_THROWS_AS(durable_peer::restore(disk / "of-peer", {}), std::invalid_argument);
}

TEST_CASE_FIXTURE(hosts<2>, "A peer's watchers get the present leadership, each change, and its end") {
  const auto watch = [&] {
    owners[0]->watch_leadership([to = caf::actor{test}](const leadership_change& now) {
      caf::anon_send(to, now.role == "stopped" ? now.role : std::to_string(now.leader.value()));
      throw std::runtime_error{"this ends nothing"};
    });
  };
  const auto next_news = [&] {
    std::string news = "nothing";
    test->receive([&](const std::string& m) { news = m; }, caf::after(patience) >> [] {});
    return news;
  };
  const auto skip_to = [&](const std::string& wanted) {
    auto news = next_news();
    while (news != wanted && news != "nothing")
      news = next_news();
    return news == wanted;
  };
  open(0);
  watch();
  CHECK(next_news() == "0");
  open(1);
  const auto leader = await_leader().value();
  CHECK(skip_to(std::to_string(leader)));
  REQUIRE(owners[leader - 1]->transfer().what == change_result::kind::done);
  CHECK(skip_to(std::to_string(3 - leader)));
  watch();
  CHECK(next_news() == std::to_string(3 - leader));
  owners[0].reset();
  CHECK(skip_to("stopped"));
  CHECK(skip_to("stopped"));
}

} // namespace troupe::embedding::durable
