#include "app/cli/members/next_steps.hpp"

#include "actors/members/change.hpp"
#include "actors/support/shell_word.hpp"

#include <algorithm>

namespace troupe {

namespace {

bool is_remote(const member_record& member) {
  const auto where = parse_endpoint(member.address);
  return where && !is_loopback(*where);
}

/// A node's certificate is no client's, and the operator's loopback address leads nowhere on another machine.
bool can_reach_client_port(const member_settings& settings, const member_setup& asked, const membership& members) {
  const auto* invited = members.find(peer_id{settings.id});
  return !asked.wants_client_certificates && !(is_loopback(asked.client) && invited != nullptr && is_remote(*invited));
}

std::string tls_flags(const member_setup& asked) {
  if (asked.tls == "off" && asked.tls_clients == "off")
    return {};
  std::string flags = " --tls-cert CERT --tls-key KEY";
  if (asked.tls != "off" || asked.wants_client_certificates)
    flags += " --tls-ca CA";
  if (asked.tls != "require")
    flags += " --tls " + asked.tls;
  if (asked.tls_clients != asked.tls)
    flags += " --tls-clients " + asked.tls_clients;
  return asked.wants_client_certificates ? flags + " --tls-auth-clients" : flags;
}

} // namespace

std::string start_command(const member_settings& settings, const member_setup& asked, const membership& members) {
  std::string command = "troupe node";
  if (can_reach_client_port(settings, asked, members))
    command += " --join " + shell_word(to_string(asked.client));
  const bool has_file = !settings.ticket_file.empty() && settings.ticket_file != "-";
  command += " --ticket " + (has_file ? shell_word(settings.ticket_file) : "FILE") + " --client HOST:PORT --data DIR";
  command += tls_flags(asked);
  if (!settings.access.password.empty())
    command += " --password-file PASSWORD_FILE";
  if (asked.tls != "require"
      && std::ranges::any_of(members.members, [](const auto& each) { return is_remote(each.second); }))
    command += " --insecure";
  return command;
}

std::string lone_founder_warning(const member_setup& asked, const membership& members) {
  std::string all;
  std::vector<peer_id> founders;
  for (const auto& [id, member] : members.members) {
    all += (all.empty() ? "" : ",") + std::to_string(id.value()) + '=' + member.address;
    if (member.since == 0)
      founders.push_back(id);
  }
  const auto remedy = ". With that list, an empty disk founds a second cluster. From now on start it with --peers "
      + shell_word(all) + '\n';
  if (asked.peers == std::set{asked.id})
    return "warning: " + node_name(asked.id) + " was started with only itself in --peers" + remedy;
  // Only the founder itself knows its settings.
  if (founders.size() == 1 && (founders.front() != asked.id || !asked.peers))
    return "note: " + node_name(founders.front()) + " may still list only itself in --peers" + remedy;
  return {};
}

std::string overridden_limit_warning(const member_setup& asked) {
  if (asked.overridden_limits.empty())
    return {};
  std::string text = "warning: a new disk lacks the limit of CONFIG SET, so give the node that limit as --max-memory. "
                     "A lower one can make the whole cluster refuse writes, or evict keys.\n";
  for (const auto& each : asked.overridden_limits)
    text.append("  ").append(each).append("\n");
  return text;
}

} // namespace troupe
