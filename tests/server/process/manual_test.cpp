// The reference in docs/reference/fields.md names exactly the fields and log events that exist.
#include "tests/server/process/real_cluster.hpp"

#include <nlohmann/json.hpp>

namespace troupe {

namespace {

using name_set = std::set<std::string>;

/// Returns the names in backquotes in the first column of the tables under a `##` heading.
name_set documented_under(const std::string& heading) {
  std::ifstream manual{TROUPE_DOCS "/reference/fields.md"};
  name_set names;
  bool is_inside = false;
  for (std::string line; std::getline(manual, line);) {
    if (line.starts_with("## "))
      is_inside = line == "## " + heading;
    if (!is_inside || !line.starts_with("| `"))
      continue;
    std::istringstream cell{line.substr(0, line.find('|', 1))};
    for (std::string before, name; std::getline(cell, before, '`') && std::getline(cell, name, '`');)
      names.insert(name);
  }
  REQUIRE_MESSAGE(!names.empty(), "no table under ", heading);
  return names;
}

/// A documented name that ends in capitals, such as `cmdstat_NAME`, stands for all names with its beginning.
bool stands_for(const std::string& documented, const std::string& name) {
  const auto placeholder = documented.find_first_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ");
  return placeholder == std::string::npos ? documented == name : name.starts_with(documented.substr(0, placeholder));
}

void check_documented(const std::string& heading, const name_set& existing) {
  const auto documented = documented_under(heading);
  for (const auto& name : existing)
    CHECK_MESSAGE(std::ranges::any_of(documented, [&](const auto& each) { return stands_for(each, name); }),
                  "docs/reference/fields.md lacks ", name, " under ", heading);
  for (const auto& name : documented)
    CHECK_MESSAGE(std::ranges::any_of(existing, [&](const auto& each) { return stands_for(name, each); }),
                  "docs/reference/fields.md lists ", name, " under ", heading, ", which does not exist");
}

/// Adds each name that follows `marker` in a line of code.
void add_names_after(const std::string& marker, const std::string& line, name_set& names) {
  for (auto at = line.find(marker); at != std::string::npos; at = line.find(marker, at)) {
    at += marker.size();
    const auto name = line.substr(at, line.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_", at) - at);
    if (!name.empty())
      names.insert(name);
  }
}

/// The names of the fields that nodes have reported so far.
struct reported_fields {
  void add(real_cluster& nodes, peer_id id) {
    std::istringstream lines{nodes.info(id)};
    for (std::string line; std::getline(lines, line);)
      if (const auto colon = line.find(':'); colon != std::string::npos)
        info.insert(line.substr(0, colon));
    const auto json = nlohmann::json::parse(nodes.await_status(id).json);
    for (const auto& each : json.items())
      status.insert(each.key());
  }

  name_set info;
  name_set status;
};

} // namespace

TEST_CASE("The manual lists every field of INFO and of troupe status, and no other") {
  reported_fields fields;

  // Some fields appear only while a cluster is not founded, or while a certificate expires soon.
  const scratch_directory certs;
  REQUIRE(run_to_end({"cert", "init", "--dir", certs.path()}).end.code == 0);
  REQUIRE(run_to_end({"cert", "node", "--id", "1", "--days", "2", "--dir", certs.path()}).end.code == 0);
  real_cluster waiting{2,
                       {"--tls", "allow", "--tls-cert", certs / "node-1.crt", "--tls-key", certs / "node-1.key",
                        "--tls-ca", certs / "ca.crt"}};
  waiting.start(peer_id{1});
  REQUIRE(comes_true([&] {
    fields.add(waiting, peer_id{1});
    return fields.info.contains("raft_waits_for");
  }));

  // Others need a leader, a key or an error.
  real_cluster serving{2, quick_elections()};
  serving.start_all();
  REQUIRE(comes_true([&] {
    const auto leader = serving.await_leader();
    serving.set(leader, "key", "value");
    CHECK(serving.call(leader, {"GET"}).is_error("ERR"));
    fields.add(serving, leader);
    return fields.info.contains("raft_follower0") && fields.info.contains("db0") && fields.status.contains("age_ms");
  }));

  real_cluster sharded{3, {"--sharded"}};
  sharded.start_all();
  REQUIRE(comes_true([&] {
    fields.add(sharded, peer_id{1});
    return fields.info.contains("shards") && fields.status.contains("shards");
  }));

  check_documented("INFO fields", fields.info);
  check_documented("Status fields", fields.status);
}

TEST_CASE("The manual lists every log event in the sources, and no other") {
  const auto top = std::filesystem::path{TROUPE_DOCS}.parent_path();
  name_set events;
  for (const auto* folder : {"actors", "app", "include", "messages", "persistence", "stage"})
    for (const auto& file : std::filesystem::recursive_directory_iterator{top / folder}) {
      if (file.path().extension() != ".cpp" && file.path().extension() != ".hpp")
        continue;
      std::ifstream source{file.path()};
      for (std::string line; std::getline(source, line);) {
        const auto code = line.substr(0, line.find("// "));
        add_names_after("event=", code, events);
        add_names_after("log_message(\"", code, events);
      }
    }
  check_documented("Log events", events);
}

} // namespace troupe
