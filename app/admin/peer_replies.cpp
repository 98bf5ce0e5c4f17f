#include "app/admin/peer_replies.hpp"

#include "app/admin/info.hpp"

#include <algorithm>
#include <string>

namespace troupe::resp {

void tell_troupe_help(commands::reply_writer& reply) {
  const auto lines = {"BACKUP BEGIN | READ NAME NUMBER | END NAME",
                      "JOIN ID SECRET",
                      ("MEMBER LIST | ADD ID HOST:PORT [LEARNER] | REMOVE ID | PROMOTE ID | REPLACE ID [HOST:PORT] "
                       "[LEARNER] | MOVE ID HOST:PORT"),
                      "READS LINEARIZABLE | STALE MILLISECONDS",
                      "STATUS",
                      "TRANSFER [ID]",
                      "WAIT",
                      "HELP"};
  reply.array(lines.size());
  for (const auto* each : lines)
    reply.status(each);
}

void tell_status(commands::reply_writer& reply, verb what, std::string_view words, const node_status& status,
                 const node_records& records, std::int64_t now) {
  if (what == verb::info)
    return reply.verbatim(info_text(status, records, words, now));
  if (what == verb::troupe && words == "help ")
    return tell_troupe_help(reply);
  if (what == verb::troupe)
    return reply.bulk(status_json(status.peer, status.tls));
  // Every node takes writes; there are no replicas that clients could be sent to.
  reply.array(3);
  reply.bulk("master");
  reply.integer(status.peer.commit.value());
  reply.array(0);
}

std::string why_no_handover(const peer_state& of, peer_id to) {
  const auto name = [](peer_id id) { return "node " + std::to_string(id.value()); };
  if (!of.is_leader)
    return of.leader == nobody ? "CLUSTERDOWN no leader is known; nothing was done, try again in a moment"
                               : "ERR " + name(of.leader) + " leads, not this one: ask that to hand over";
  if (to == of.id)
    return "ERR " + name(to) + " leads already";
  const auto is_learner = [&](peer_id id) {
    return std::any_of(of.members.begin(), of.members.end(),
                       [&](const auto& each) { return each.id == id && each.role != member_role::voter; });
  };
  if (is_learner(to))
    return "ERR " + name(to) + " is no voter; see troupe member list";
  const auto is_meant = [&](const follower_state& each) { return to == nobody ? !is_learner(each.id) : each.id == to; };
  if (std::none_of(of.followers.begin(), of.followers.end(), is_meant))
    return to == nobody ? "ERR there is no other node that votes" : "ERR " + name(to) + " is no member";
  if (std::none_of(of.followers.begin(), of.followers.end(),
                   [&](const follower_state& each) { return is_meant(each) && each.connected && each.has_say; }))
    return "ERR " + (to == nobody ? "no other node" : name(to)) + " answers and may lead; nothing was done";
  return {};
}

std::string_view wrong_wait(const std::optional<std::int64_t>& followers, const std::optional<std::int64_t>& time) {
  return !followers ? "ERR value is not an integer or out of range"
      : !time       ? "ERR timeout is not an integer or out of range"
                    : "ERR timeout is negative";
}

} // namespace troupe::resp
