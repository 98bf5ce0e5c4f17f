#include "stage/scripted/links.hpp"

#include "messages/program_version.hpp"
#include "messages/text.hpp"

#include <chrono>
#include <stdexcept>
#include <utility>

namespace troupe {

scripted_links::scripted_links(scripted_group<packet_network>& group, std::function<void(peer_id)> on_removed)
    : group_{group}, committed_{membership::of(configuration::of(group.ids()))},
      identities_{{group.runtime(), group.judge(), group.network(), group.chance(),
                   [this](peer_id id) -> stage_node& { return node(id); },
                   [this](peer_id id) -> const directory_disk& { return *of(id).disk; },
                   [this](peer_id id) { return of(id).life; }, [this]() -> const membership& { return committed_; },
                   [this](const membership& members) { note_committed(members); },
                   [notify = std::move(on_removed)](peer_id id, sometimes, const std::string&) { notify(id); }}} {}

void scripted_links::add_node(const directory_disk& disk) {
  nodes_.push_back({&disk});
  identities_.add_node(committed_);
}

void scripted_links::found() {
  for (auto& [id, each] : committed_.members) {
    each.disk = of(id).disk->disk();
    each.address = text(id);
  }
  identities_.meet(committed_);
}

void scripted_links::wake() {
  if (std::exchange(is_awake_, true))
    return;
  group_.network().believes = [this](peer_id from, peer_id to) { return identities_.are_linked(from, to); };
  for (const auto id : group_.ids())
    if (node(id).alive())
      identities_.send_members(id);
  dial();
}

void scripted_links::dial() {
  if (!is_awake_)
    return;
  group_.runtime().after(std::chrono::milliseconds{50}, [this] { dial(); });
  for (const auto id : group_.ids())
    identities_.dial_members(id);
  identities_.report_levels();
}

void scripted_links::make_peer(peer_id id, versioned_level supported) {
  auto& own = of(id);
  if (is_awake_ && !covers(supported, own.levels.promised))
    throw std::runtime_error{"peer " + text(id) + " does not start: its data directory "
                             + unsupported_level(own.levels.promised, supported)};
  own.levels = {supported, is_awake_ ? own.levels.promised : supported};
  ++own.life;
  node(id).make(is_awake_ ? std::optional{identities_.members_at(id)} : std::nullopt,
                {{.own = own.levels, .wanted = supported}, is_awake_ ? spawn_keeper(id) : promise_keeper{}});
  identities_.begins(id, own.levels);
}

// A promise is durable at once.
promise_keeper scripted_links::spawn_keeper(peer_id id) {
  const auto keep = [this, id](const store_promise& m) {
    if (!node(id).alive())
      return;
    auto& promised = of(id).levels.promised;
    identities_.note_promise(id, promised = higher_of(promised, m.level));
    group_.runtime().tell(m.peer, level_promised{m.level});
  };
  auto keeper = group_.runtime().system().spawn([keep] { return promise_keeper::behavior_type{keep}; });
  group_.runtime().adopt(caf::actor_cast<caf::strong_actor_ptr>(keeper), node(id).process());
  return keeper;
}

void scripted_links::note_start(peer_id id) {
  is_awake_ ? identities_.send_members(id) : announce_levels();
}

void scripted_links::announce_levels() {
  const auto is_running = [this](peer_id id) { return node(id).alive(); };
  for (const auto from : group_.ids())
    for (const auto to : group_.ids())
      if (from != to && is_running(from) && is_running(to))
        group_.runtime().tell(node(to).inbox(), level_report{from, {}, of(from).levels, true});
}

void scripted_links::invite(peer_id id, const membership& members, std::string ticket) {
  of(id).levels = {};
  identities_.invite(id, members, std::move(ticket));
}

void scripted_links::note_committed(const membership& members) {
  if (members.version > committed_.version)
    committed_ = members;
  else if (members.version == committed_.version && members.version > 0 && members != committed_)
    group_.judge().fail("two configurations are committed as version " + text(members.version));
}

} // namespace troupe
