#include "stage/cluster/host_reads.hpp"

#include "messages/text.hpp"
#include "stage/cluster/world.hpp"

#include <memory>

namespace troupe {

void stage_host_reads::open(peer_id id) {
  if (!world_.effects().has_agenda())
    return;
  const read_policy local{read_policy::kind::local};
  const read_policy stale{read_policy::kind::stale,
                          world_.knobs().peers.times.heartbeat * static_cast<int>(id.value())};
  readers_[id] = {{local, world_.ports().spawn(id, local)}, {stale, world_.ports().spawn(id, stale)}};
}

void stage_host_reads::repeat(peer_id id, operation_id number, const std::string& numbered) {
  const auto which = number.value() % 8;
  if (which >= readers_[id].size())
    return;
  const auto& by = readers_[id][which];
  const auto least = furthest_;
  const auto check = [this, id, least, is_stale = by.reads.what == read_policy::kind::stale](const outcome& how) {
    const auto parts = how.refused ? std::nullopt : operation_ledger::parts_of(how.answer);
    if (parts && parts->first < least)
      world_.runtime().judge().fail("G11: a " + std::string{is_stale ? "stale" : "local"} + " read at node " + text(id)
                                    + " sees " + text(parts->first) + " commands, and must see " + text(least));
    if (parts && !is_stale)
      note_answer(parts->first);
  };
  // Once its bound has passed, a stale read owes all that the client's query does, fired timers included (G6).
  world_.runtime().after(by.reads.max_age, [this, id, which, numbered, check] {
    if (world_.is_alive(id))
      world_.runtime().tell(readers_[id][which].port,
                            call{operation::query, numbered, std::make_shared<awaited_outcome>(check)});
  });
}

void stage_host_reads::note_answer(std::uint64_t place) {
  if (operation_ledger::store_of(place) == 0 && place > furthest_)
    furthest_ = place;
}

} // namespace troupe
