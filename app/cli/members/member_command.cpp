#include "app/cli/members/member_command.hpp"

#include "app/cli/backup/backup_file.hpp"
#include "app/cli/node_status.hpp"

#include <nlohmann/json.hpp>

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

exit_code tell_failure(const member_settings& settings, const resp_reply& answer) {
  const auto at = to_string(settings.at) + ": ";
  const auto text = server_error(answer.text);
  if (answer.is_lost())
    return settings.action == "list"
        ? end_with(exit_code::unreachable, at + text)
        : end_with(exit_code::unknown, "unknown: " + at + text + "; it is safe to give the command again");
  if (answer.is_error("UNCERTAIN") || text.starts_with("ERR not done"))
    return end_with(answer.is_error("ERR") ? exit_code::failed : exit_code::unknown, text.substr(text.find(' ') + 1));
  return end_with(exit_code::failed,
                  "not done: " + at + text
                      + (answer.is_error("ERR") ? "; the server is too old to change members, or no troupe node" : ""));
}

} // namespace

exit_code run_member(const member_settings& settings) {
  std::optional<backup::backup_file> file;
  if (invites(settings) && !settings.ticket_file.empty() && settings.ticket_file != "-"
      && !file.emplace(settings.ticket_file).trouble().empty())
    return end_with(exit_code::failed, "not done: " + file->trouble());
  auto client = resp_client::connect(settings.at, settings.timeout, settings.access.credentials);
  const auto refused =
      client.is_open() ? log_in(client, settings.access, settings.timeout) : no_status{false, client.trouble()};
  if (refused)
    return end_with(refused->reached ? exit_code::failed : exit_code::unreachable,
                    "not done: " + to_string(settings.at) + ": " + server_error(refused->why));
  // If what listens there does not even answer this, the change is certainly not made.
  const auto status = ask_status(client, settings.timeout);
  if (const auto* none = std::get_if<no_status>(&status); none != nullptr && !none->why.starts_with("NOPERM"))
    return end_with(none->reached ? exit_code::failed : exit_code::unreachable,
                    "not done: " + to_string(settings.at) + ": " + server_error(none->why)
                        + (none->reached ? "" : "; --at takes a member's client address"));
  const auto answer = client.call(command_of(settings), settings.timeout);
  if (answer.is_lost() || answer.what == resp_reply::kind::error)
    return tell_failure(settings, answer);
  const auto node = "done: node " + std::to_string(settings.id);
  if (settings.action == "list") {
    const auto* known = std::get_if<node_status>(&status);
    print_members(answer, known != nullptr ? known->leader : nobody, settings.output);
  } else if (!invites(settings)) {
    std::cout << node
              << (settings.action == "remove"        ? " is removed"
                      : settings.action == "promote" ? " is a voter"
                                                     : " is at " + to_string(settings.address)
                          + "; restart it there, with --listen if it is stopped now")
              << '\n';
  } else if (file ? !file->write(answer.text + '\n') || !file->finish() : !(std::cout << answer.text << std::endl)) {
    return end_with(exit_code::failed,
                    "the node is invited, but its ticket cannot be written" + (file ? ": " + file->trouble() : "")
                        + "; give the command again");
  } else {
    (file ? std::cout : std::cerr) << node << (settings.action == "replace" ? " has lost its old disk, and" : "")
                                   << " is invited. Start it on an empty directory, with TLS and a password if the "
                                      "others have them:\n  troupe node --join "
                                   << to_string(settings.at) << " --ticket "
                                   << (file ? in_plain(settings.ticket_file, 400) : "FILE")
                                   << " --client HOST:PORT --data DIR\n";
    if (const auto ticket = parse_ticket(answer.text); ticket && ticket->members.members.size() == 2)
      std::cerr << "Add it to the first node's --peers, too, or that one founds a second cluster if it ever loses its "
                   "disk.\n";
  }
  return exit_code::ok;
}

} // namespace troupe
