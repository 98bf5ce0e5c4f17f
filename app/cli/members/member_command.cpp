#include "app/cli/members/member_command.hpp"

#include "actors/members/change.hpp"
#include "actors/support/shell_word.hpp"
#include "app/cli/backup/backup_file.hpp"
#include "app/cli/members/next_steps.hpp"
#include "app/cli/members/shard_command.hpp"
#include "app/cli/promised_level.hpp"
#include "app/cli/standard_streams.hpp"
#include "app/cli/tool_client.hpp"
#include "app/connection/refusals.hpp"
#include "messages/phrases.hpp"
#include "messages/terms.hpp"

#include <nlohmann/json.hpp>

#include <unistd.h>

#include <algorithm>
#include <iomanip>
#include <iostream>

namespace troupe {

namespace {

exit_code end_with(exit_code code, const std::string& words) {
  std::cerr << "troupe member: " << words << '\n';
  return code;
}

bool invites(const member_settings& settings) {
  return settings.action == "add" || settings.action == "replace";
}

std::vector<std::string> command_of(const member_settings& settings) {
  std::vector<std::string> words{"TROUPE", "MEMBER", settings.action};
  if (settings.action != "list")
    words.push_back(std::to_string(settings.id));
  if (!settings.address.host.empty() && (invites(settings) || settings.action == "move"))
    words.push_back(to_string(settings.address));
  if (settings.stays_learner && invites(settings))
    words.emplace_back("LEARNER");
  return words;
}

void print_members(const resp_reply& listed, peer_id leader, output_format format) {
  auto all = nlohmann::ordered_json::array();
  const auto row = [&](const std::string& id, const std::string& role, const std::string& address,
                       const std::string& disk) {
    if (format == output_format::table)
      std::cout << std::left << std::setw(4) << id << ' ' << std::setw(15) << role << ' ' << std::setw(22) << address
                << ' ' << disk << '\n';
  };
  row("id", "role", "address", "disk");
  for (const auto& each : listed.elements) {
    const auto part = [&](std::size_t at) {
      return at < each.elements.size() ? in_plain(each.elements[at].text, 400) : "";
    };
    const std::uint64_t id = std::strtoull(part(0).c_str(), nullptr, 10);
    row(part(0), part(1) + (id == leader.value() ? ", leader" : ""), part(2), part(3).empty() ? "-" : part(3));
    all.push_back(
        {{"id", id}, {"role", part(1)}, {"leader", id == leader.value()}, {"address", part(2)}, {"disk", part(3)}});
  }
  if (format == output_format::json)
    std::cout << all.dump() << '\n';
}

/// Returns the server's error. Waiting does not mend a lost quorum, so CLUSTERDOWN gets a second remedy.
std::string error_with_remedy(const std::string& error) {
  return server_error(error)
      + (error == resp::refusal_text(refusal::no_leader, true)
             ? "; if a quorum is lost for good, see troupe recover --help"
             : "");
}

exit_code report_failure(const member_settings& settings, const endpoint& asked, const resp_reply& answer) {
  const auto at = to_string(asked) + ": ";
  const auto text = error_with_remedy(answer.text);
  if (answer.is_lost())
    return settings.action == "list"
        ? end_with(exit_code::unreachable, at + text)
        : end_with(exit_code::unknown, "unknown: " + at + text + "; it is safe to give the command again");
  if (answer.is_error("UNCERTAIN") || text.starts_with(phrases::not_done))
    return end_with(answer.is_error("ERR") ? exit_code::failed : exit_code::unknown, text.substr(text.find(' ') + 1));
  return end_with(exit_code::failed,
                  "not done: " + at + text
                      + (answer.is_error("ERR") ? "; check that the server is a troupe node" : ""));
}

/// Returns the members as rows of id, role, address and disk. None if the node does not list them.
std::vector<resp_reply> member_rows(tool_client& client) {
  auto rows = client.call({"TROUPE", "MEMBER", "LIST"}).elements;
  std::erase_if(rows, [](const auto& each) { return each.elements.size() < 4; });
  return rows;
}

/// At a terminal, asks before `replace` ends a voter that is not known to be down. Scripts are not asked.
/// A sharded cluster's learners vote in data groups.
bool may_replace(tool_client& client, const member_settings& settings, bool is_sharded) {
  if (::isatty(STDIN_FILENO) == 0 || ::isatty(STDERR_FILENO) == 0)
    return true;
  const auto is_this_voter = [&](const resp_reply& row) {
    return row.elements[0].text == std::to_string(settings.id)
        && (row.elements[1].text == "voter" || (is_sharded && row.elements[1].text == "learner"));
  };
  if (std::ranges::none_of(member_rows(client), is_this_voter))
    return true;
  const auto name = node_name(peer_id{settings.id});
  const auto caught_up = client.call({"TROUPE", "WAIT"}); // The leader names a member that lags.
  if (caught_up.text.starts_with(phrases::not_done + name + phrases::not_connected))
    return true;
  std::cerr << name << (caught_up.is_ok() ? " is a healthy voter" : " is a voter, and may be healthy")
            << ". Replacing it ends its process, and its disk never returns. Replace it? [y/N] ";
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "y" || answer == "Y" || answer == "yes";
}

/// `status` is null if the user may not ask for it. What the node does not report follows from how the tool got in.
member_setup setup_of(tool_client& client, const member_settings& settings, const node_status* status) {
  member_setup setup;
  setup.client = client.address();
  if (status != nullptr) {
    setup.id = status->id;
    const auto json = nlohmann::json::parse(status->json);
    setup.is_sharded = json.contains("shards");
    for (const auto& each : json.value("notes", nlohmann::json::array()))
      if (each.value("code", "") == "limit_overridden")
        setup.overridden_limits.push_back(in_plain(each.value("text", ""), 400));
    const auto tls = json.value("tls", nlohmann::json::object());
    setup.tls = in_plain(tls.value("nodes", "off"));
    setup.tls_clients = in_plain(tls.value("clients", "off"));
  } else if (settings.access.credentials) {
    setup.tls = setup.tls_clients = "require";
  }
  if (setup.tls_clients != "off") {
    const auto setting = client.call({"CONFIG", "GET", "tls-auth-clients"}).elements;
    setup.wants_client_certificates =
        setting.size() == 2 ? setting[1].text == "yes" : !settings.access.files.certificate.empty();
  }
  if (const auto peers = client.call({"TROUPE", "MEMBER", "PEERS"}); peers.what == resp_reply::kind::array) {
    setup.peers.emplace();
    for (const auto& each : peers.elements)
      setup.peers->emplace(std::strtoull(each.text.c_str(), nullptr, 10));
  }
  return setup;
}

std::string invitation_words(const member_settings& settings) {
  return "done: node " + std::to_string(settings.id)
      + (settings.action == "replace" ? " has lost its old disk, and" : "")
      + " is invited. Start it on a new directory";
}

void print_invitation(std::ostream& out, const member_settings& settings, const member_setup& asked,
                      const membership& members) {
  out << invitation_words(settings) << ", and add the other members' remaining settings:\n  "
      << start_command(settings, asked, members) << std::endl;
  std::cerr << lone_founder_warning(asked, members) << overridden_limit_warning(asked);
  if (asked.tls != "off" || asked.tls_clients != "off")
    std::cerr << "note: give it the others' --tls-crl, too. Otherwise it accepts revoked certificates.\n";
  if (asked.is_sharded)
    std::cerr << "note: give it a --zone and a --cluster-client if the others have them. "
              << (settings.action == "replace" ? "Then troupe status --wait waits for its shards.\n"
                                               : "Once it runs, troupe shard rebalance gives it shards.\n");
}

void print_move(tool_client& client, const member_settings& settings, bool is_embedded) {
  const auto address = to_string(settings.address);
  std::cout << "done: node " << settings.id << " is at " << address << "; restart it with "
            << (is_embedded ? advice_terms{} : terms()).listen_at << shell_word(address) << std::endl;
  for (const auto& row : member_rows(client))
    if (row.elements[2].text == address && row.elements[0].text != std::to_string(settings.id))
      std::cerr << "warning: node " << in_plain(row.elements[0].text)
                << " has that address, too; move one of the two before you restart any node\n";
}

} // namespace

exit_code run_member(const member_settings& settings) {
  std::optional<backup::backup_file> file;
  if (invites(settings) && !settings.ticket_file.empty() && settings.ticket_file != "-"
      && !file.emplace(settings.ticket_file).trouble().empty())
    return end_with(exit_code::failed, "not done: " + file->trouble());
  if (invites(settings) && !file)
    make_stdout_private();
  tool_client client{settings.at, settings.access, settings.timeout};
  client.allow_http(http_use::admin);
  // If what listens there does not even answer this, the change is certainly not made.
  const auto stays = [&](const node_status& each) {
    return (settings.action != "replace" && settings.action != "remove") || each.id.value() != settings.id;
  };
  auto status = client.choose(stays);
  const auto lags = [&] { // The level decides how a sharded node is drained.
    const auto* node = std::get_if<node_status>(&status);
    return node != nullptr && level_lags(node->level, node->promised_level) && !shard_table_text(*node).empty();
  };
  if (settings.action == "remove")
    await_promised_level(lags, [&] { status = client.choose(stays); });
  if (const auto* none = std::get_if<no_status>(&status); none != nullptr && !none->is_forbidden())
    return end_with(none->reached ? exit_code::failed : exit_code::unreachable,
                    "not done: " + to_string(client.address()) + ": " + error_with_remedy(none->why)
                        + (none->reached || !client.has_connected() ? "" : "; --at takes a member's client address"));
  const auto* known = std::get_if<node_status>(&status);
  const bool is_embedded = known != nullptr && known->is_embedded;
  if (settings.action == "replace"
      && !may_replace(client, settings, known != nullptr && !shard_table_text(*known).empty()))
    return end_with(exit_code::failed, "not done: the replacement was not confirmed");
  if (settings.action == "remove" && known != nullptr)
    if (const auto code = drain_node(client, *known, peer_id{settings.id}, 4 * settings.timeout); code != exit_code::ok)
      return code;
  const auto answer = client.call(command_of(settings));
  if (answer.is_lost() || answer.what == resp_reply::kind::error)
    return report_failure(settings, client.address(), answer);
  if (settings.action == "list") {
    print_members(answer, known != nullptr ? known->leader : nobody, settings.output);
  } else if (settings.action == "move") {
    print_move(client, settings, is_embedded);
  } else if (!invites(settings)) {
    std::cout << "done: node " << settings.id << (settings.action == "remove" ? " is removed\n" : " is a voter\n");
  } else if (file ? !file->write(answer.text + '\n') || !file->finish() : !(std::cout << answer.text << std::endl)) {
    return end_with(exit_code::failed,
                    "the node is invited, but its ticket cannot be written" + (file ? ": " + file->trouble() : "")
                        + "; give the command again");
  } else if (is_embedded) {
    (file ? std::cout : std::cerr) << invitation_words(settings) << ", with the ticket in config.ticket" << std::endl;
  } else {
    print_invitation(file ? std::cout : std::cerr, settings, setup_of(client, settings, known),
                     parse_ticket(answer.text).value_or(join_ticket{}).members);
  }
  return exit_code::ok;
}

} // namespace troupe
