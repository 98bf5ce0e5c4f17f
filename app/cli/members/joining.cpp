#include "app/cli/members/joining.hpp"

#include "actors/client/resp_client.hpp"
#include "actors/members/remedies.hpp"
#include "app/cli/node/node_log.hpp"
#include "app/node/join_check.hpp"
#include "messages/phrases.hpp"
#include "persistence/data_directory.hpp"

#include <thread>

namespace troupe {

namespace {

using namespace std::chrono_literals;

bool is_open(const node_settings& node) {
  return node.client_password.empty() && !node.wants_client_certificates;
}

bool begins_with_tls(const node_settings& node) {
  return node.tls_clients == tls_mode::require && !node.certificates.ca.empty();
}

resp_reply show_ticket(resp_client& client, const join_ticket& ticket) {
  resp_reply answer;
  for (int tries = 0; tries < 20; ++tries) { // A follower learns of a ticket a moment after the operator has it.
    answer = client.call({"TROUPE", "JOIN", std::to_string(ticket.id.value()), ticket.secret}, 10s);
    if (answer.text.find(phrases::unknown_ticket) == std::string::npos)
      break;
    std::this_thread::sleep_for(100ms);
  }
  return answer;
}

} // namespace

join_ticket check_ticket(const node_settings& node, const tls::shared_credentials& credentials) {
  const auto& ticket = *node.ticket;
  const auto& at = node.join;
  const auto noted = data_directory::read_identity(*real_file_system(), node.data_directory);
  if (noted && noted->ticket.empty())
    return ticket;
  auto client = resp_client::connect(at, 10s, begins_with_tls(node) ? credentials : nullptr);
  auto answer = show_ticket(client, ticket);
  if (answer.is_error("DENIED") && !node.certificates.ca.empty() && credentials && !begins_with_tls(node)) {
    client = resp_client::connect(at, 10s, credentials);
    answer = show_ticket(client, ticket);
  }
  // A node's certificate is no client's. The members still check it, and the ticket, on their own ports.
  if (client.trouble().starts_with(std::string{phrases::tls_failed} + phrases::other_end_refuses)) {
    write_message(
        node.logs_as, "info",
        "troupe node: --join " + to_string(at)
            + " does not accept this node's certificate from a client; calling the members that the ticket names");
    return ticket;
  }
  if (is_open(node))
    if (const auto reply =
            client.call({"TROUPE", "JOIN", std::to_string(ticket.id.value()), ticket.secret, "OPEN"}, 10s);
        reply.is_error("NOAUTH"))
      throw join_error{exit_code::failed, std::string{resp::open_member_refusal}};
  if (const auto checked = parse_ticket(answer.text);
      checked && checked->id == ticket.id && checked->members.cluster_id == ticket.members.cluster_id)
    return *checked;
  if (noted)
    return ticket; // This very disk may have used it, and crashed before it heard so.
  const auto words =
      "--join " + to_string(at) + ": " + in_plain(answer.text.substr(answer.is_error("ERR") ? 4 : 0), 400);
  if (answer.is_error("DENIED"))
    throw join_error{exit_code::failed,
                     "--join " + to_string(at) + " takes TLS only; give --tls-cert, --tls-key and --tls-ca"};
  if (answer.is_lost())
    throw join_error{exit_code::unreachable,
                     words + "; give a member's client address, or leave --join out: the ticket names the members"};
  const bool has_quorum = ticket.members.ids().incoming.size() >= 2; // The voters beside this node.
  const bool is_used = answer.text.find(phrases::used_ticket) != std::string::npos;
  throw join_error{exit_code::failed,
                   words + "; "
                       + (is_used ? used_ticket_remedy(ticket.id, has_quorum)
                                  : "check the address, or get a new ticket with troupe member add")};
}

} // namespace troupe
