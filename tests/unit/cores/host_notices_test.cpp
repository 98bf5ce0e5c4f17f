// What a host's keeper decides about its program's notices, and about the versions of its kinds.
#include "actors/groups/kind_levels.hpp"
#include "actors/groups/notice_order.hpp"

#include <doctest/doctest.h>

namespace host_notices_test {

using namespace troupe;
using namespace troupe::groups;
using namespace std::chrono_literals;

TEST_CASE("A group leaves once its code has returned, and only a hang lets a new one of its name go first") {
  notice_order notices;
  const instant now{1000s};
  const auto sent = [&](duration later) {
    std::string all;
    for (const auto& each : notices.step(now + later))
      all += (each.index() == 0 ? '+' : '-') + std::visit([](auto& m) { return std::to_string(m.id.value()); }, each);
    return all;
  };
  notices.add({group_id{1}, "room", "a"}, /*is_running=*/true, now);
  notices.add({group_id{2}, "room", "a"});
  notices.add({group_id{3}, "room", "b"});
  CHECK(sent(0s) == "+3");
  SUBCASE("it returns") {
    notices.note_end(group_id{1});
    CHECK(sent(0s) == "-1+2");
  }
  SUBCASE("it hangs") {
    CHECK(sent(longest_stop) == "+2");
    notices.note_end(group_id{1});
    CHECK(sent(1h) == "-1");
  }
}

/// Host 1 of three, whose program has version 2 of the kind "room".
struct upgraded_host {
  static uuid disk_of(int host) { return *parse_uuid("00000000-0000-4000-8000-00000000000" + std::to_string(host)); }

  upgraded_host() {
    for (const auto id : {1, 2, 3})
      hosts.members[peer_id{static_cast<std::uint64_t>(id)}].disk = disk_of(id);
    levels.note_supported("room", with_version(first_host_level, 2));
  }

  void apply(const std::string& command) { present.apply(log_index{present.version() + 1}, command); }
  void publish_own() {
    for (const auto& each : levels.publications(present, {}))
      apply(each);
  }
  void publish_setting(int host, std::uint64_t boot, program_version most) {
    apply(kind_levels{{}, disk_of(host), boot, most, {}}.publications(present, {}).at(0));
  }
  version_hold hold() {
    static_cast<void>(levels.update_holds(present, hosts, now));
    return *levels.hold_of("room");
  }

  instant now{1000s};
  membership hosts;
  catalog present;
  kind_levels levels{peer_id{1}, disk_of(1), 5, 65'535, 10s};
};

TEST_CASE_FIXTURE(upgraded_host, "One host holds back every kind, until it changes its setting or is removed") {
  publish_setting(3, 1, 1);
  publish_own();
  CHECK(hold() == version_hold{peer_id{3}, 1});
  SUBCASE("it starts without the setting") {
    publish_setting(3, 2, 65'535);
  }
  SUBCASE("it is removed") {
    hosts.members.erase(peer_id{3});
  }
  SUBCASE("the kind has switched at another host") {
    const auto two = with_version(first_host_level, 2);
    apply(catalog::publish(disk_of(2), "room", {{two, two}, 1}));
  }
  CHECK(hold().most >= 2);
}

TEST_CASE_FIXTURE(upgraded_host, "No kind switches by an old catalog, or ahead of a connected host's setting") {
  CHECK(hold().most == 1);
  levels.note({peer_id{2}, link_sight::inward_open, 7}, now);
  publish_setting(2, 6, 65'535);
  publish_own();
  CHECK(hold().most == 1);
  SUBCASE("that host publishes it") {
    publish_setting(2, 7, 65'535);
  }
  SUBCASE("that host runs 0.9") {
    now += 10s;
  }
  CHECK(hold() == version_hold{});
}

} // namespace host_notices_test
