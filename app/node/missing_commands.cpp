#include "app/node/missing_commands.hpp"

namespace troupe::resp {

namespace {

/// Commands that Redis 7.0 has and Troupe serves in part at most, and why.
struct missing_command {
  std::string_view name;
  std::string_view why;
};
constexpr std::string_view by_raft = "the nodes that --peers names replicate to each other";
constexpr std::string_view copy_keys = "copy keys with DUMP and RESTORE";
constexpr missing_command missing[] = {
    {"failover", by_raft},
    {"lolwut", "Troupe draws nothing"},
    {"migrate", copy_keys},
    {"module", "Troupe loads no modules"},
    {"psync", by_raft},
    {"replconf", by_raft},
    {"replicaof", by_raft},
    {"restore-asking", copy_keys},
    {"shutdown", "end the node's process with SIGTERM; killing it costs nothing that was acknowledged, either"},
    {"slaveof", by_raft},
    {"sync", by_raft},
};
constexpr std::string_view of_redis_cluster[] = {"asking", "cluster", "readonly", "readwrite"};

std::string why_not_served(std::string_view name) {
  for (const auto each : of_redis_cluster)
    if (is_word(name, each))
      return "ERR This instance has cluster support disabled";
  for (const auto& each : missing)
    if (is_word(name, each.name))
      return "ERR '" + std::string{each.name} + "' is not supported: " + std::string{each.why};
  return {};
}

} // namespace

bool is_missing_and_never_queued(std::string_view name) {
  return is_word(name, "shutdown") || is_word(name, "psync");
}

bool is_only_of_redis(std::string_view name) {
  return !why_not_served(name).empty();
}

std::string unknown_command(command_words arguments) {
  if (auto why = why_not_served(arguments.front()); !why.empty())
    return why;
  constexpr std::size_t shown = 128;
  // Redis prints with %s: a NUL ends what is shown of an argument.
  const auto printed = [](std::string_view text, std::size_t most) {
    return text.substr(0, std::min(most, text.find('\0')));
  };
  auto rest = std::string{};
  for (const auto one : arguments.subspan(1)) {
    if (rest.size() >= shown)
      break;
    rest += '\'';
    rest += printed(one, shown - (rest.size() - 1));
    rest += "' ";
  }
  auto text = std::string{"ERR unknown command '"};
  text += printed(arguments.front(), shown);
  text += "', with args beginning with: ";
  return text + rest;
}

} // namespace troupe::resp
