// The settings of `troupe demo`, `troupe status`, `troupe transfer` and `troupe upgrade`.
#include "app/cli/options/security_tables.hpp"
#include "app/cli/options/settings.hpp"
#include "app/cli/options/value_kinds.hpp"

namespace troupe {

namespace {

using namespace std::chrono_literals;

demo_settings& demo_of(program_options& options) {
  return std::get<demo_settings>(options);
}
status_settings& status_of(program_options& options) {
  return std::get<status_settings>(options);
}

transfer_settings& transfer_of(program_options& options) {
  return std::get<transfer_settings>(options);
}

} // namespace

std::vector<setting> demo_table() {
  const std::string section = "Settings";
  std::vector<setting> table;
  table.push_back(a_count(named("peers", section, "How many nodes to start, each a process of its own."), 3, 1, 9,
                          [](program_options& options) -> std::uint64_t& { return demo_of(options).peers; }));

  table.push_back(
      a_directory(named("dir", section,
                        "Where the nodes keep their data and logs. What is there already is taken up again, and "
                        "nothing is removed. By default a fresh directory below $TMPDIR, removed at the end if all "
                        "went well."),
                  [](program_options& options, std::string_view path) { demo_of(options).directory = path; }));

  // The highest node takes port + 100 + 8.
  table.push_back(a_count(named("client-port", section,
                                "Where node 1 accepts Redis clients; the other nodes take the next ports, and all of "
                                "them port + 100 for each other and port + 200 for browsers. 0 picks free ones."),
                          7001, 0, 65'400,
                          [](program_options& options) -> std::uint64_t& { return demo_of(options).client_port; }));
  table.push_back(a_toggle(named("once", section,
                                 "Prove it and end: write 1,000 keys, kill -9 the leader, wait for the next, read all "
                                 "back from another node, restart the killed one, wait until it has caught up."),
                           [](program_options& options) -> bool& { return demo_of(options).once; }));
  table.push_back(
      a_toggle(named("sharded", section, "Start a sharded cluster. Clients of Redis Cluster use the client port + 10."),
               [](program_options& options) -> bool& { return demo_of(options).is_sharded; }));
  return table;
}

std::vector<setting> status_table() {
  const std::string section = "Settings";
  std::vector<setting> table;
  table.push_back(
      node_addresses(section, [](program_options& options) -> endpoint_list& { return status_of(options).at; }));
  table.push_back(an_output<status_settings>(section, "How to print the answer."));
  table.push_back(a_duration(named("timeout", section, "How long to wait for the answer."), 2s, 1ms, 600s,
                             [](program_options& options) -> duration& { return status_of(options).timeout; }));
  table.push_back(a_toggle(
      named(
          "wait", section,
          "First wait until all members are connected and have applied what is committed now. --timeout is 600s then, "
          "unless it is given."),
      [](program_options& options) -> bool& { return status_of(options).waits; }));
  table.push_back(a_toggle(named("watch", section, "Print the status again each second, until Ctrl-C."),
                           [](program_options& options) -> bool& { return status_of(options).watches; }));
  add_server_access(table);
  return table;
}

std::vector<setting> transfer_table() {
  const std::string section = "Settings";
  std::vector<setting> table;
  table.push_back(
      node_addresses(section, [](program_options& options) -> endpoint_list& { return transfer_of(options).at; }));
  auto to =
      a_count(named("to", section, "The id of the member that is to lead. By default any that can."), std::nullopt, 1,
              ~std::uint64_t{0}, [](program_options& options) -> std::uint64_t& { return transfer_of(options).to; });
  to.required = false;
  table.push_back(std::move(to));
  table.push_back(
      a_count(named("group", section, "In a sharded cluster: the group whose leader hands over. By default group 0."),
              std::nullopt, 0, ~std::uint32_t{0},
              [](program_options& options) -> std::uint64_t& { return transfer_of(options).group; }));
  table.back().required = false;
  table.push_back(a_count(named("from", section, "In a sharded cluster: the node that hands over all its groups."),
                          std::nullopt, 1, ~std::uint64_t{0},
                          [](program_options& options) -> std::uint64_t& { return transfer_of(options).from; }));
  table.back().required = false;
  table.push_back(a_duration(named("timeout", section, "How long to wait until another leads."), 10s, 1ms, 600s,
                             [](program_options& options) -> duration& { return transfer_of(options).timeout; }));
  add_server_access(table);
  return table;
}

std::vector<setting> upgrade_table() {
  const std::string section = "Settings (the first may stand without its flag)";
  std::vector<setting> table;
  table.push_back(
      a_choice(named("action", section, "What to do."), {"finish"}, "", [](program_options&, std::string_view) {}));
  table.back().is_operand = table.back().required = true;
  table.push_back(node_addresses(
      section, [](program_options& options) -> endpoint_list& { return std::get<upgrade_settings>(options).at; }));
  table.push_back(
      a_duration(named("timeout", section, "How long to wait for the answer."), 30s, 1ms, 600s,
                 [](program_options& options) -> duration& { return std::get<upgrade_settings>(options).timeout; }));
  add_server_access(table);
  return table;
}

} // namespace troupe
