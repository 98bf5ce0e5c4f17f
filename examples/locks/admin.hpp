// An operator's commands. They fit any troupe::node. See docs/develop/operate.md.
#pragma once

#include <troupe/compat.hpp>
#include <troupe/node.hpp>

#include <array>
#include <map>
#include <stdexcept>
#include <string>

/// Takes a verb, its argument and an address. Replies whether the command has succeeded, and with a text.
using admin_actor =
    caf::typed_actor<troupe::replies_to<std::string, std::string, std::string>::with<bool, std::string>>;

inline std::string list_members(const troupe::peer_state& state) {
  constexpr std::array roles{"invited", "catching-up", "learner", "voter", "leaving"};
  std::string lines;
  for (const auto& each : state.members)
    lines += (lines.empty() ? "" : "\n") + std::to_string(each.id.value()) + ' '
        + roles.at(static_cast<std::size_t>(each.role)) + ' ' + each.address
        + (each.id == state.leader ? " leads" : "");
  return lines;
}

inline std::string require_done(const troupe::change_result& result) {
  using kind = troupe::change_result::kind;
  if (result.what != kind::done)
    throw std::runtime_error{(result.what == kind::unknown ? "outcome unknown: " : "not done: ") + result.why};
  return result.ticket.empty() ? "done" : result.ticket;
}

inline troupe::peer_id parse_id(const std::string& word) {
  if (word.empty() || word.size() > 18 || word.find_first_not_of("0123456789") != std::string::npos)
    throw std::runtime_error{'"' + word + "\" is no node's id"};
  return troupe::peer_id{std::stoull(word)};
}

inline std::string execute(troupe::node& node, const std::string& verb, const std::string& argument,
                           const std::string& address) {
  using kind = troupe::member_change::kind;
  const std::map<std::string, kind> changes{{"add", kind::add}, {"remove", kind::remove}, {"replace", kind::replace}};
  if (verb == "members")
    return list_members(node.state());
  if (changes.contains(verb))
    return require_done(node.change_members({changes.at(verb), parse_id(argument), address}));
  if (verb == "transfer")
    return require_done(node.transfer(argument.empty() ? troupe::nobody : parse_id(argument)));
  if (verb == "snapshot")
    return "snapshot at entry " + std::to_string(node.snapshot().value());
  if (verb == "backup")
    return "backup at entry " + std::to_string(node.backup(argument).value());
  throw std::runtime_error{
      "commands: members, add ID ADDRESS, remove ID, replace ID, transfer [ID], snapshot, backup FILE"};
}

/// The node's calls block, so the actor gets a thread of its own.
inline admin_actor spawn_admin(caf::actor_system& system, troupe::node& node) {
  return system.spawn<caf::detached>([&node]() -> admin_actor::behavior_type {
    return {[&node](const std::string& verb, const std::string& argument,
                    const std::string& address) -> caf::result<bool, std::string> {
      try {
        return {true, execute(node, verb, argument, address)};
      } catch (const std::exception& error) {
        return {false, std::string{error.what()}};
      }
    }};
  });
}
