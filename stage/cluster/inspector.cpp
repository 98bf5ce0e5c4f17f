#include "stage/cluster/inspector.hpp"

#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <algorithm>

namespace troupe {

void stage_inspector::inspect_every(std::uint64_t messages) {
  world_.runtime().after_steps(messages, [this, messages] {
    if (const peer_id id{1 + world_.chance().below(world_.nodes())}; world_.is_alive(id))
      inspect(id);
    inspect_every(messages);
  });
}

// A disk that lies makes no promise to keep.
//
// A doomed disk has started since its bits flipped, so its models are what that start has found. If recovery has
// nothing against any log now, nothing is left that could keep the node from anything. Of spare and reserve the node
// believes no bit before it has read all of them. A disk that is another one stays that.
void stage_inspector::inspect(peer_id id) {
  const auto& damage = world_.damage().at(id);
  const auto logs = world_.node(id).logs();
  if (const auto steps = world_.runtime().steps(); !damage.has_lied && steps >= image_due_) {
    image_due_ = steps;
    bool is_sound = true;
    for (const auto& [group, log] : logs) {
      image_due_ += log->last_written().value() - log->start().value();
      is_sound = check_crash_image(id, group, *log) && is_sound;
    }
    if (damage.is_doomed && is_sound && !damage.is_impostor && !world_.has_loss(id))
      world_.damage().outlive(id);
  }
  for (const auto& [group, log] : logs)
    check_snapshots(id, group);
  check_bookkeeping(id);
  world_.damage().note_repair(id);
}

// I17: production's recovery, on what would be there.
bool stage_inspector::check_crash_image(peer_id id, group_id group, durable_model log) {
  auto& judge = world_.runtime().judge();
  const auto fail = [&](const std::string& why) {
    judge.fail("I17: if node " + text(id) + " crashed now it " + why);
    looked_at_ = id;
  };
  log.on_durable = log.on_written = nullptr;
  log.on_recovered = nullptr;
  try {
    const auto image = world_.files(id).recover_copy(group, world_.chance().roll());
    if (const auto loss = log.recovered(image))
      fail("would not come back as what it has promised to be: " + *loss);
    return image.vote.lost == 0 && image.snapshots.size() == world_.files(id).snapshots(group);
  } catch (const storage_error& refused) {
    fail(std::string{"could not start: "} + refused.what());
  } catch (const io_error& failure) {
    if (!failure.is_lack_of_room())
      throw;
  }
  return false;
}

// I16: no more of it than there should be.
void stage_inspector::check_snapshots(peer_id id, group_id group) {
  const auto& faults = world_.faults().at(id);
  const auto now = world_.runtime().now();
  // Beside those that are kept: one that is written, and what followers are being sent. None goes while the log's disk
  // hangs, for none may go before the log says so durably; and behind a start such chores wait for a second.
  const auto catches_up_from = std::max(faults.held_up_until, world_.started_at(id)) + std::chrono::seconds{1};
  if (faults.stalls > 0 || faults.pauses > 0 || (faults.slow_actor && world_.is_sharded())
      || now < catches_up_from + std::chrono::seconds{1})
    return;
  // A leader keeps what it sends, and all behind it, as long as the follower is waited for.
  if (now < world_.group(group).at(id).led_until + 12 * world_.knobs().options_of(id).times.election_timeout_max)
    return;
  const auto kept = world_.knobs().peers.snapshots.kept.value_or(default_snapshots_kept);
  if (const auto found = world_.files(id).snapshots(group); found > kept + world_.nodes() + 3)
    world_.runtime().judge().fail("I16: " + std::to_string(found) + " snapshots lie on the disk of node " + text(id)
                                  + ", and " + std::to_string(kept) + " are to be kept");
}

// In group 0, what is applied is committed, and stays so (Figure 2). I7: what a leader believes of a follower is on
// that one's disk, as long as it follows.
void stage_inspector::check_bookkeeping(peer_id id) {
  if (world_.faults().at(id).pauses > 0)
    return;
  auto& judge = world_.runtime().judge();
  const auto applied = world_.group(no_group).at(id).applied; // Before it is asked: meanwhile more may be.
  const auto mine = world_.state(id);
  if (mine && mine->commit < applied)
    judge.fail("node " + text(id) + " takes entries for committed up to " + text(mine->commit)
               + " only, and has applied up to " + text(applied));
  if (!mine || !mine->is_leader)
    return;
  for (const auto& follower : mine->followers) {
    const auto& theirs = world_.disk(follower.id);
    const auto& damage = world_.damage().at(follower.id);
    // A loss counts from when the leader has heard of it. L23 judges a reverted follower.
    if (damage.is_doomed || damage.is_reverted || world_.is_retired(follower.id) || theirs.vote().lost != 0
        || follower.match == log_index{} || theirs.vote().current_term != mine->term)
      continue;
    const auto* there = theirs.durable_at(follower.match);
    const auto* here = world_.disk(id).written_at(follower.match);
    if (there == nullptr || (here != nullptr && here->term != there->term))
      judge.fail("I7: leader " + text(id) + " counts on node " + text(follower.id) + " up to " + text(follower.match)
                 + ", and its disk "
                 + (there == nullptr ? "ends at " + text(theirs.last()) : std::string{"has another entry there"}));
  }
}

} // namespace troupe
