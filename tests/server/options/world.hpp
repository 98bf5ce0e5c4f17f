/// \file
/// A made-up environment and file system for the tests of options, and two good values for every setting.
#pragma once

#include "app/cli/options/parse.hpp"

#include <map>

namespace troupe {

struct made_up_world {
  std::map<std::string, std::string> variables;
  std::map<std::string, std::string> files;
  std::map<std::string, path_state> places; ///< What there is besides the files; paths not named here are absent.
  std::map<std::string, std::string> homes{{"", "/home/me"}, {"ann", "/home/ann"}};
  mutable std::vector<std::string> warnings; ///< What was told and did not keep anything from running.

  [[nodiscard]] surroundings view() const {
    return {[this](const std::string& name) {
              auto found = variables.find(name);
              return found == variables.end() ? std::nullopt : std::optional{found->second};
            },
            [this] {
              std::vector<std::string> names;
              for (const auto& [name, value] : variables)
                names.push_back(name);
              return names;
            },
            [this](const std::string& path) {
              auto found = files.find(path);
              return found == files.end() ? file_contents{"", "No such file or directory"}
                                          : file_contents{found->second, std::nullopt};
            },
            [this](const std::string& line) { warnings.push_back(line); },
            [this](const std::string& path) {
              auto found = places.find(path);
              return found != places.end() ? found->second
                  : files.count(path) != 0 ? path_state::in_use
                                           : path_state::absent;
            },
            [this](const std::string& user) {
              auto found = homes.find(user);
              return found == homes.end() ? std::nullopt : std::optional{found->second};
            },
            [](const std::string&) { return std::optional<std::string>{}; },
            "troupe-1",
            [](const std::string& first, const std::string& second) { return first == second; }};
  }

  [[nodiscard]] std::variant<program_options, early_end> run(const std::vector<std::string>& arguments) const {
    return parse_command_line(arguments, view());
  }
};

/// Returns the verbs that also read variables and a file.
[[nodiscard]] inline std::vector<verb> configurable_verbs() {
  std::vector<verb> verbs{all_verbs.begin(), all_verbs.end()};
  std::erase_if(verbs, takes_only_flags);
  return verbs;
}

/// Three different good values of a setting, none of them the default.
[[nodiscard]] inline std::vector<std::string> samples(const setting& of) {
  static const std::map<std::string, std::vector<std::string>> special{
      {"peers", {"1=127.0.0.1:1", "1=127.0.0.1:2", "1=[::1]:3"}},
      {"election-timeout", {"301ms..900ms", "302ms..900ms", "303ms..900ms"}},
      {"repair-after", {"11s", "12m", "off"}},
      {"log-level", {"debug", "warn", "trace"}},
      {"log-format", {"json", "text", "json"}},
      {"unix-socket-mode", {"660", "666", "770"}},
      {"output", {"json", "table", "json"}},
      {"tls", {"off", "allow", "require"}},
      {"tls-clients", {"off", "allow", "require"}},
      {"action", {"init", "node", "client"}},
      {"hosts", {"a", "b,10.0.0.1", "::1"}},
      {"workload", {"set", "get", "set"}},
      {"requirepass", {"red", "green", "blue"}},
      {"from-requirepass", {"red", "green", "blue"}},
      {"io", {"epoll", "io_uring", "epoll"}},
      {"applier", {"thread", "loop", "thread"}},
      {"max-feature-level", {"1", "2", "1"}},
      {"max-memory-policy", {"allkeys-lru", "volatile-ttl", "allkeys-lfu"}},
      {"memory-backstop", {"no", "yes", "no"}},
      {"enable-debug-command", {"yes", "local", "yes"}},
  };
  if (of.name == "peers" && of.form == setting::shape::count) // The demo's.
    return {"4", "5", "6"};
  if (of.name == "action" && of.value_name.starts_with("list")) // Of `troupe member`.
    return {"list", "add", "remove"};
  if (of.name == "action" && of.value_name.starts_with("status")) // Of `troupe shard`.
    return {"status", "rebalance", "status"};
  if (of.name == "action" && of.value_name == "finish") // Of `troupe upgrade`.
    return {"finish", "finish", "finish"};
  if (auto found = special.find(of.name); found != special.end())
    return found->second;
  if (of.is_path)
    return {"/a", "/b", "/c"};
  if (of.value_name == "NAME")
    return {"red", "green", "blue"};
  if (of.form == setting::shape::toggle)
    return {"true", "false", "true"};
  if (of.form == setting::shape::count)
    return {"11", "12", "13"};
  if (of.value_name == "TIME")
    return {"101ms", "102ms", "103ms"};
  if (of.value_name == "RANGES")
    return {"7", "0-50,77", "0-255"};
  if (of.value_name == "SECONDS")
    return {"11", "12s", "500ms"};
  if (of.value_name == "BYTES")
    return {"11", "12B", "13KiB"};
  if (of.value_name == "SIZE")
    return {"101KiB", "102KiB", "103KiB"};
  if (of.value_name == "HOST:PORT")
    return {"127.0.0.1:11", "127.0.0.1:12", "127.0.0.1:13"};
  return {};
}

inline const std::vector<std::string> good_node{
    "node",     "--id",           "2",      "--peers", "1=127.0.0.1:7101,2=127.0.0.1:7102,3=127.0.0.1:7103",
    "--client", "127.0.0.1:7002", "--data", "/data"};

inline std::vector<std::string> operator+(std::vector<std::string> a, const std::vector<std::string>& b) {
  a.insert(a.end(), b.begin(), b.end());
  return a;
}

} // namespace troupe
