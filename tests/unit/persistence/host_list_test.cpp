// The list of a host's replicas, through power cuts, a full disk and flipped bits.
#include "persistence/errors.hpp"
#include "persistence/host_list.hpp"
#include "persistence/replica_directory.hpp"
#include "stage/disk/simulated_disk.hpp"
#include "troupe/dice.hpp"

#include <doctest/doctest.h>

#include <cerrno>

namespace host_list_test {

using namespace troupe;

host_list_change listing(std::uint32_t group, std::size_t name_bytes = 10) {
  const listed_replica replica{"kind", std::string(name_bytes, 'n'), membership::of(configuration::of({peer_id{1}}))};
  return {{group, {{group_id{group}, replica}}}};
}

/// Returns the next change, and the content behind it.
std::pair<host_list_change, host_list_content> draw_change(dice& chance, host_list_content next) {
  const auto version = static_cast<std::uint32_t>(++next.catalog_version);
  auto change = listing(version, chance.below(3000));
  if (!next.replicas.empty() && chance.chance(40)) {
    change = {{version, {}, {}}, {next.replicas.begin()->first}};
    next.replicas.erase(next.replicas.begin());
  } else if (chance.chance(20)) {
    change.added.promises["kind"] = next.promises["kind"] = version << 8 | 7;
  }
  next.replicas.insert(change.added.replicas.begin(), change.added.replicas.end());
  return {change, next};
}

TEST_CASE("A host's list keeps each change that has returned, whichever call the power cuts") {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    INFO("seed ", seed);
    dice chance{seed};
    simulated_disk disk{seed};
    auto list = std::make_optional<host_list>(disk, "data", false);
    for (int step = 0; step < 120; ++step) {
      const auto before = list->content();
      const auto [change, after] = draw_change(chance, before);
      disk.on_call([&, left = chance.below(12)](const simulated_disk::call& /*what*/) mutable {
        return left-- == 0 ? std::optional{ENOSPC} : std::nullopt;
      });
      const bool has_returned = if_room([&] { list->write(change); });
      disk.on_call(nullptr);
      REQUIRE((list->content() == (has_returned ? after : before)));
      if (chance.chance(50)) {
        if (!has_returned) // The keeper tries again.
          list->write(change);
        continue;
      }
      chance.chance(50) ? disk.crash() : disk.end_processes();
      const auto found = list.emplace(disk, "data", true).content();
      REQUIRE((found == after || (!has_returned && found == before)));
      disk.crash_losing_all(); // What a start has read, it may act on.
      REQUIRE((list.emplace(disk, "data", true).content() == found));
    }
  }
}

TEST_CASE("No flipped bit changes a host's list unnoticed") {
  simulated_disk sound{1};
  host_list list{sound, "data", false};
  for (std::uint32_t group = 1; group <= 3; ++group)
    list.write(listing(group));
  const auto path = replica_list_path("data");
  const auto bytes = sound.contents(path);
  int refused = 0;
  for (const std::size_t part : {0, 4096, 8192})
    for (auto at = part; at < part + 300; ++at) {
      const auto disk = sound.clone();
      disk->corrupt(path, at, std::string(1, static_cast<char>(bytes[at] ^ 1 << at % 8)));
      try {
        const host_list found{*disk, "data", true};
        CHECK((found.content() == list.content()));
      } catch (const storage_error&) {
        CHECK(part == 8192);
        ++refused;
      }
    }
  CHECK(refused > 100);
}

TEST_CASE("A change of a host's list costs the same among many replicas, and a full disk still removes") {
  simulated_disk disk{1};
  host_list list{disk, "data", false};
  for (std::uint32_t group = 1; group <= 4000; ++group)
    list.write(listing(group));
  CHECK(disk.count().written_bytes < 4000 * 1000);
  CHECK(disk.size_of(replica_list_path("data")) < 4000 * 400);

  disk.limit_to(disk.used_bytes());
  auto group = 4000U;
  while (if_room([&] { list.write(listing(++group)); })) {
  }
  for (std::uint32_t gone = 1; gone <= 1000; ++gone)
    list.write({{group, {}, {}}, {group_id{gone}}});
  CHECK(host_list::read(disk, "data").replicas.size() == group - 1001);
}

} // namespace host_list_test
