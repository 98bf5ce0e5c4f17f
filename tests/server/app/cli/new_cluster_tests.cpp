// A new cluster of the best copy of an old one, made while the power fails.
#include "app/cli/recover/new_cluster.hpp"

#include "app/cli/recover/examination.hpp"
#include "messages/founding.hpp"
#include "persistence/log_storage.hpp"
#include "stage/disk/simulated_disk.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cerrno>
#include <memory>

using namespace troupe;

namespace {

const std::vector members{peer_id{1}, peer_id{2}, peer_id{3}};

std::string old_directory(peer_id id) {
  return "old/" + std::to_string(id.value());
}

std::string new_directory(peer_id id) {
  return "new/" + std::to_string(id.value());
}

entry_batch batch(std::uint64_t term, std::uint64_t index, const std::string& text) {
  entry_block_builder builder;
  builder.add(entry_kind::command, text);
  return entry_batch::stamp(builder.take(), term_number{term}, log_index{index}, static_cast<std::int64_t>(index));
}

/// A member with a snapshot at 4, if `has_snapshot`, and entries up to `last`.
void write_member(file_system& disk, peer_id id, std::uint64_t last, bool has_snapshot) {
  member_disks disks;
  for (const auto each : members)
    disks[each] = uuid_of_name(old_directory(each));
  data_directory directory{disk, old_directory(id), "troupe", id, members, disks[id]};
  log_storage log{disk, directory.log_path(), {4096, false, directory.identity()}};
  directory.remember_log();
  directory.remember_standing({founding_step::agreed, disks});
  directory.remember_standing({founding_step::founded, disks});
  log.submit({{group_id{}, hard_state{term_number{3}, id}, std::nullopt, {}}}, [] {});
  for (std::uint64_t index = 1; index <= last; ++index)
    log.submit({{group_id{}, std::nullopt, std::nullopt, {batch(2, index, std::string(700, 'x'))}}}, [] {});
  if (!has_snapshot)
    return;
  const log_position at{term_number{2}, log_index{4}};
  const auto sink = log.plan_snapshot(group_id{}, {at, 4})();
  sink->append("all up to 4");
  sink->finish();
  log_write write{group_id{}, std::nullopt, std::nullopt, {}};
  write.start = log_start{at, 4, at.index};
  log.submit({write}, [] {});
}

/// Does a node start there?
bool starts(file_system& disk, const std::string& path, peer_id id) {
  if (!disk.exists(path + "/identity"))
    return false;
  try {
    const data_directory directory{disk, path, "troupe", id, members, uuid_of_name("another life")};
    return directory.is_founded();
  } catch (const storage_error&) {
    return false;
  }
}

new_cluster plan(file_system& disk) {
  new_cluster what{{}, "troupe", examine(disk, old_directory(peer_id{2})).copy, {}};
  for (const auto id : members) {
    what.members[id] = new_directory(id);
    what.old.push_back(old_directory(id));
  }
  return what;
}

/// The new member has what the old one had.
void check_member(file_system& disk, peer_id id, bool has_snapshot) {
  const auto found = examine(disk, new_directory(id));
  CHECK(found.copy.is_sound);
  CHECK(found.log.verdict == log_verdict::intact);
  CHECK(found.copy.last == log_position{term_number{2}, log_index{9}});
  CHECK(found.copy.owner.node == id);
  CHECK(found.copy.members == members);
  CHECK(found.copy.cluster_id != 0);
  CHECK(found.log.snapshots.size() == (has_snapshot ? 1 : 0));
  log_storage log{disk, new_directory(id) + "/log", {4096, false, found.copy.owner, true}};
  const auto group = log.recover(group_id{}, 1 << 20);
  CHECK(group.vote == hard_state{term_number{2}, nobody});
  CHECK(group.start.before.index == log_index{has_snapshot ? 4U : 0U});
  std::size_t entries = 0;
  for (const auto& each : group.tail)
    for (const auto entry : each)
      entries += entry.content == std::string(700, 'x');
  CHECK(entries == (has_snapshot ? 5 : 9));
}

} // namespace

TEST_CASE("power lost at any instant never leaves nodes that start on both an old disk and a new one") {
  for (const auto has_snapshot : {false, true}) {
    simulated_disk disk{1};
    write_member(disk, peer_id{1}, 6, has_snapshot);
    write_member(disk, peer_id{2}, 9, has_snapshot);
    write_member(disk, peer_id{3}, 8, has_snapshot);
    std::vector<std::unique_ptr<simulated_disk>> instants;
    disk.on_call([&](const simulated_disk::call& each) -> std::optional<int> {
      if (each.is_change)
        instants.push_back(disk.clone());
      return std::nullopt;
    });
    const auto what = plan(disk);
    CHECK(found_anew(disk, what).empty());
    disk.on_call({});
    CHECK(instants.size() > 50);
    instants.push_back(disk.clone());
    std::size_t with_new = 0;
    for (const auto& instant : instants)
      for (const auto keeps_all : {false, true}) {
        const auto left = instant->clone();
        keeps_all ? left->end_processes() : left->crash();
        const auto is_new =
            std::ranges::any_of(members, [&](peer_id id) { return starts(*left, new_directory(id), id); });
        const auto is_old =
            std::ranges::any_of(members, [&](peer_id id) { return starts(*left, old_directory(id), id); });
        CHECK_FALSE((is_new && is_old));
        with_new += is_new ? 1 : 0;
      }
    CHECK(with_new > 2);
    disk.crash_losing_all();
    for (const auto id : members)
      check_member(disk, id, has_snapshot);
    // What was given up can be recovered from again.
    CHECK(examine(disk, old_directory(peer_id{2})).copy.last == what.best.last);
  }
}

TEST_CASE("old disks that cannot be written are named") {
  simulated_disk disk{1};
  for (const auto id : members)
    write_member(disk, id, 9, true);
  const auto what = plan(disk);
  disk.on_call([](const simulated_disk::call& each) -> std::optional<int> {
    const auto changes = each.is_change || each.what == simulated_disk::operation::lock;
    return changes && each.path.starts_with("old/2") ? std::optional{EROFS} : std::nullopt;
  });
  CHECK(found_anew(disk, what) == std::vector{old_directory(peer_id{2})});
  disk.on_call({});
  CHECK_FALSE(starts(disk, old_directory(peer_id{1}), peer_id{1}));
  CHECK(starts(disk, old_directory(peer_id{2}), peer_id{2}));
  CHECK(starts(disk, new_directory(peer_id{2}), peer_id{2}));
}

TEST_CASE("a new cluster is not made of a disk that is in use, nor where there is no room, and nothing changes then") {
  simulated_disk disk{1};
  for (const auto id : members)
    write_member(disk, id, 9, true);
  const auto what = plan(disk);
  {
    const auto lock = disk.lock(old_directory(peer_id{3}) + "/LOCK");
    CHECK_THROWS_AS(static_cast<void>(found_anew(disk, what)), storage_error);
  }
  disk.limit_to(disk.used_bytes() + 10'000);
  CHECK_THROWS_AS(static_cast<void>(found_anew(disk, what)), io_error);
  for (const auto id : members) {
    CHECK(starts(disk, old_directory(id), id));
    CHECK_FALSE(disk.exists(new_directory(id) + "/identity"));
  }
}
