#include "actors/groups/hosted_peer.hpp"

#include "actors/groups/kind_levels.hpp"
#include "messages/mutant_names.hpp"

#include <stdexcept>
#include <string>
#include <utility>

namespace troupe::groups {

peer_actor make_hosted_peer(caf::local_actor& keeper, const host_parts& host, const shared_disk& disk,
                            const hosted_replica& replica, open_group program,
                            std::shared_ptr<recovered_replica> found) {
  const auto& kind = replica.listed.kind;
  const auto promised = promise_for(kind, host.list->content().promises);
  if (program.machine && !covers(program.supported, promised) && !TROUPE_MUTANT(older_program_takes_kind))
    throw std::runtime_error{"the kind \"" + kind + "\" " + unsupported_level(promised, program.supported)};
  if (host.check_kind)
    host.check_kind(kind, program.machine.get(), version_in(promised));
  level_parts levels{.is_paced = true, .recovered = std::move(found), .host = host.shared};
  if (program.machine) {
    levels.options = {.own = {program.supported, promised}, .wanted = program.supported, .awaits_hold = true};
    levels.promises = caf::actor_cast<promise_keeper>(keeper.address());
    // A peer that is made again numbers its commands anew, so it needs a later session.
    levels.session = host.session;
    levels.session.boot = host.session.boot << 32 | (TROUPE_MUTANT(remade_group_keeps_session) ? 0 : replica.opening);
  }
  peer_parts peer{.self = host.self,
                  .group = program.id,
                  .members = {},
                  .options = std::move(program.options),
                  .others = {},
                  .store = {},
                  .disk = disk,
                  .machine = std::move(program.machine),
                  .service = {},
                  .where = host.where,
                  .on_fatal = {}};
  peer.options.seed = host.options.seed + replica.opening * 0x9e3779b97f4a7c15;
  if (program.takes_batches)
    peer.batch_service = caf::actor_cast<batch_service_actor>(program.service);
  else
    peer.service = caf::actor_cast<service_actor>(program.service);
  peer.on_fatal = [to = keeper.address(), id = program.id, opening = replica.opening](const std::string& why) {
    caf::anon_send(caf::actor_cast<caf::actor>(to), replica_failed{id, opening, why});
  };
  return make_peer(keeper.system(), std::move(peer), replica.listed.members, levels).peer;
}

} // namespace troupe::groups
