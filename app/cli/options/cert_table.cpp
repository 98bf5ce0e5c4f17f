// The settings of `troupe cert`.
#include "app/cli/options/checks.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/options/value_kinds.hpp"

#include <algorithm>

namespace troupe {

namespace {

cert_settings& cert_of(program_options& options) {
  return std::get<cert_settings>(options);
}

problem take_hosts(program_options& options, std::string_view text) {
  for (std::size_t at = 0; at <= text.size();) {
    const auto comma = std::min(text.find(',', at), text.size());
    const std::string host{text.substr(at, comma - at)};
    const bool is_bare_v6 = host.find(':') != std::string::npos && !host.starts_with('[');
    const auto parsed = parse_endpoint((is_bare_v6 ? '[' + host + ']' : host) + ":1");
    if (!parsed || host.find('%') != std::string::npos)
      return "has " + shown(host) + ", which is neither a host's name nor an address without a port";
    cert_of(options).hosts.push_back(parsed->host);
    at = comma + 1;
  }
  return std::nullopt;
}

setting not_required(setting base) {
  base.required = false;
  return base;
}

} // namespace

std::vector<setting> cert_table() {
  const std::string section = "Settings";
  std::vector<setting> table;
  auto action = a_choice(named("action", section, "What to do. It may stand without its flag."),
                         {"init", "node", "client", "revoke"}, "",
                         [](program_options& options, std::string_view word) { cert_of(options).action = word; });
  action.required = action.is_operand = true;
  table.push_back(std::move(action));
  table.push_back(
      a_directory(named("dir", section, "Where the authority is, and where new files go."),
                  [](program_options& options, std::string_view path) { cert_of(options).directory = path; }));
  table.back().fallback = "certs";
  table.push_back(
      a_plain_name(named("cluster", section, "The nodes' --cluster. By default the one given to init, or troupe."),
                   [](program_options& options) -> std::string& { return cert_of(options).cluster; }));
  table.push_back(
      not_required(a_count(named("id", section, "node: its number among --peers."), std::nullopt, 1, ~std::uint64_t{0},
                           [](program_options& options) -> std::uint64_t& { return cert_of(options).id; })));
  auto hosts =
      named("hosts", section,
            "node: the names and addresses at which clients reach it. localhost, 127.0.0.1 and ::1 are always there.");
  hosts.value_name = "HOST,...";
  hosts.accepted = "names and addresses, separated by commas, such as db1.example,10.0.0.1";
  hosts.take = take_hosts;
  table.push_back(std::move(hosts));
  table.push_back(
      a_plain_name(named("name", section, "The files are NAME.crt and NAME.key. For a node, node-ID by default."),
                   [](program_options& options) -> std::string& { return cert_of(options).name; }));
  table.push_back(not_required(
      a_count(named("days", section, "How long it is valid. By default 730, and 3650 for the authority."), std::nullopt,
              1, 36'500, [](program_options& options) -> std::uint64_t& { return cert_of(options).days; })));
  return table;
}

std::vector<std::string> validate(const cert_settings& cert, const std::vector<resolved_value>& values) {
  const auto& action = cert.action;
  const std::string_view taken = action == "init" ? "action dir cluster days"
      : action == "client"                        ? "action dir cluster days name"
      : action == "revoke"                        ? "action dir name"
                                                  : "action dir cluster days name id hosts";
  std::vector<std::string> wrong;
  for (const auto& each : values)
    if (each.from == source::flag && taken.find(each.of->name) == std::string_view::npos)
      wrong.push_back(each.of->flag() + ": troupe cert " + action + " does not take it");
  if (action == "node" && cert.id == 0)
    wrong.emplace_back("id: not set; give --id N, the node's number among --peers");
  if ((action == "client" || action == "revoke") && cert.name.empty())
    wrong.emplace_back("name: not set; give --name NAME, for the file NAME.crt");
  return wrong;
}

} // namespace troupe
