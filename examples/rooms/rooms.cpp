// A chat with one replicated actor for each room. A room is made on its first use, at the first three hosts.
#include <troupe/group_host.hpp>
#include <troupe/replicated.hpp>

#include <iostream>
#include <map>
#include <print>
#include <sstream>

struct room {
  using messages = troupe::tags<troupe::tag<"say", std::string>, troupe::tag<"read", caf::get_atom>>;
  void handle(const std::string& text) { history += (history.empty() ? "" : " | ") + text; }
  [[nodiscard]] std::string handle(caf::get_atom) const { return history; }
  std::string history;
};

// Owns this host's replicas. It replies to a group's id with that room's handle, or with a null one.
caf::behavior keep_rooms(caf::event_based_actor* self, troupe::group_host* host) {
  auto rooms = std::make_shared<std::map<troupe::group_id, troupe::replicated<room>>>();
  host->watch_groups(caf::actor_cast<troupe::group_listener>(self));
  return {[=](const troupe::group_arrived& m) { // Created, moved here, or found after a restart.
            try {
              rooms->try_emplace(m.id, *host, m.id);
            } catch (const std::runtime_error&) { // `group_left` follows, and says why.
            }
          },
          [=](const troupe::group_left& m) { // Deleted, moved away, or failed.
            std::println(stderr, "{}: {}", m.name, m.words);
            rooms->erase(m.id);
          },
          [=](std::uint32_t id) {
            const auto found = rooms->find(troupe::group_id{id});
            return found != rooms->end() ? caf::actor_cast<caf::actor>(found->second.actor()) : caf::actor{};
          }};
}

// Executes `say ROOM TEXT` or `read ROOM`, and returns the line to print.
std::string execute(const std::string& line, troupe::group_host& host, const caf::actor& keeper,
                    const caf::scoped_actor& self) {
  std::string verb, name, text;
  std::istringstream words{line};
  std::getline(words >> verb >> name >> std::ws, text);
  if (verb != "say" && verb != "read")
    return "failed: the commands are `say ROOM TEXT` and `read ROOM`";
  using troupe::peer_id;
  const auto group = verb == "read"
      ? host.find(name)
      : host.create({.kind = "room", .name = name, .members = {peer_id{1}, peer_id{2}, peer_id{3}}});
  if (!group.is_done())
    return "failed: " + group.why;

  std::string reply = "failed: this host does not run that room";
  const auto fail = [&](const caf::error& why) { reply = "failed: " + to_string(why); };
  caf::actor its;
  self->request(keeper, caf::infinite, group.id.value()).receive([&](const caf::actor& found) { its = found; }, fail);
  if (its && verb == "say")
    self->request(its, caf::infinite, text).receive([&] { reply = "OK"; }, fail);
  else if (its)
    self->request(its, caf::infinite, caf::get_atom_v).receive([&](const std::string& all) { reply = all; }, fail);
  return reply;
}

int main(int argc, char** argv) try {
  const auto config = troupe::group_host_config::of(argc, argv);
  if (config.peers.size() < 3)
    throw std::invalid_argument{"usage: rooms ID DIR ADDRESS-OF-1 ADDRESS-OF-2 ADDRESS-OF-3"};
  troupe::node_system<> system;
  troupe::group_host host{system, config};
  const auto keeper = system.spawn(keep_rooms, &host);
  const caf::scoped_actor self{system};
  for (std::string line; std::getline(std::cin, line);)
    std::println("{}", execute(line, host, keeper, self));
  self->send_exit(keeper, caf::exit_reason::user_shutdown);
  self->wait_for(keeper);
} catch (const std::exception& failure) {
  std::println(stderr, "{}", failure.what());
  return 1;
}
