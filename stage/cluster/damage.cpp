#include "stage/cluster/damage.hpp"

#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <chrono>
#include <utility>

namespace troupe {

namespace {

constexpr auto until_power_is_back = std::chrono::milliseconds{100};

} // namespace

stage_damage::stage_damage(stage_world& world) : world_{world}, disks_(world.nodes()) {}

// -- faults ----------------------------------------------------------------------------------------------------------

void stage_damage::begin_lying(peer_id id) {
  if (world_.is_retired(id))
    return;
  ++of(id).lies;
  of(id).has_lied = true;
  world_.files(id).lie(true);
  world_.node(id).doubt(true);
}

void stage_damage::end_lying(peer_id id) {
  if (at(id).lies == 0 || --of(id).lies > 0)
    return;
  world_.faults().go_down(id); // While it still lies: or the next sync would make good what it did not do.
  world_.files(id).lie(false);
  world_.faults().come_up_after(until_power_is_back, id);
}

void stage_damage::rot(peer_id id) {
  world_.faults().go_down(id);
  of(id).is_doomed = true;
  if (const auto where = world_.files(id).rot(world_.chance()))
    world_.note(trace_event::kind::strikes, id, [&] { return "a bit flips: " + *where; });
}

void stage_damage::wipe(peer_id id) {
  world_.faults().go_down(id);
  if (world_.is_retired(id))
    return;
  world_.files(id).wipe();
  world_.identities().lose_ticket(id);
  make_impostor(id);
}

void stage_damage::back_up(peer_id id) {
  auto& files = world_.files(id);
  if (world_.is_retired(id) || at(id).has_lied || files.boot() == 0)
    return;
  files.back_up();
  of(id).backup_boot = files.boot();
}

// A copy looks like the node itself to a peer that has not seen a later boot than the copy's: no promise covers that
// (README, O3). With copies that some peer would believe, terms do get two votes of one node.
void stage_damage::put_back(peer_id id) {
  if (world_.is_retired(id) || at(id).backup_boot == 0
      || !world_.identities().all_have_seen_later(id, at(id).backup_boot))
    return;
  world_.faults().go_down(id);
  world_.files(id).put_back();
  make_impostor(id);
}

void stage_damage::revert(peer_id id) {
  world_.crash(id);
  world_.note(trace_event::kind::strikes, id, [] { return std::string{"is reverted to a copy of this boot"}; });
  world_.files(id).put_back();
  of(id).is_reverted = true;
  world_.node(id).forgive();
  world_.start(id);
}

void stage_damage::make_impostor(peer_id id) {
  of(id).is_doomed = of(id).is_impostor = true;
  world_.node(id).forgive();
}

void stage_damage::replace_disk(peer_id id) {
  world_.files(id).wipe();
  world_.node(id).forgive();
  world_.node(id).doubt(false);
  of(id) = {};
}

// -- starts ----------------------------------------------------------------------------------------------------------

void stage_damage::start_is_refused(peer_id id, const std::string& why) {
  if (!at(id).is_doomed && !at(id).has_lied)
    world_.runtime().judge().fail("node " + text(id) + " does not start, and nothing but its power failed: " + why);
  world_.retire(id, at(id).has_lied ? sometimes::lie_refused : sometimes::damage_refused, why);
}

void stage_damage::retire_if_loss_is_unnoticed(peer_id id) {
  if (!at(id).has_lied)
    return;
  const std::string words = "its disk has lied, and its start does not notice: ";
  if (world_.files(id).has_forgotten_replica())
    world_.retire(id, sometimes::lie_unnoticed, words + "a replica is gone");
  for (const auto& [group, log] : world_.node(id).logs())
    if (const auto& missing = log->gone_unnoticed())
      world_.retire(id, sometimes::lie_unnoticed, words + *missing);
}

bool stage_damage::survives_start(peer_id id) {
  if (!at(id).has_lied) {
    if (!declares_loss(id))
      return true;
    world_.marks().hit(sometimes::damage_declared);
    if (!at(id).is_doomed)
      world_.runtime().judge().fail("node " + text(id) + " has lost part of its log, and nothing but its power failed");
    return true;
  }
  retire_if_loss_is_unnoticed(id);
  of(id).has_lied = at(id).lies > 0;
  world_.node(id).doubt(at(id).has_lied);
  if (world_.is_retired(id))
    return false;
  // What was lied about may have been the identity, and with it a life that others have met.
  if (const auto other = world_.identities().who_met_forgotten_life(id); other != nobody) {
    world_.retire(id, sometimes::lie_refused,
                  "its disk has lied, and node " + text(other) + " has met a life it has forgotten");
    return false;
  }
  world_.marks().hit(declares_loss(id) ? sometimes::lie_declared : sometimes::lie_harmless);
  return true;
}

bool stage_damage::declares_loss(peer_id id) {
  bool is_new = false;
  for (const auto& [group, log] : world_.node(id).logs())
    if (const auto lost = log->vote().lost; lost != 0 && lost != std::exchange(of(id).losses[group], lost))
      is_new = true;
  return is_new;
}

// -- the end of damage -----------------------------------------------------------------------------------------------

void stage_damage::outlive(peer_id id) {
  of(id).is_doomed = false;
  of(id).sound_at = world_.runtime().now();
  world_.marks().hit(sometimes::damage_outlived);
}

void stage_damage::note_repair(peer_id id) {
  if (at(id).losses.empty() || world_.has_loss(id))
    return;
  of(id).losses.clear();
  of(id).sound_at = world_.runtime().now();
  world_.marks().hit(sometimes::damage_repaired);
}

instant stage_damage::sound_since(peer_id id) const {
  return at(id).is_doomed || at(id).has_lied || !at(id).losses.empty() ? instant::max() : at(id).sound_at;
}

} // namespace troupe
