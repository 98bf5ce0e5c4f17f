#include "app/node/subcommands.hpp"

#include "app/node/commands.hpp"

#include <algorithm>

namespace troupe::resp {

namespace {

constexpr subcommand subcommand_table[] = {
    {"acl", "cat", -2, "noscript loading stale"},
    {"acl", "deluser", -3, "admin noscript loading stale"},
    {"acl", "dryrun", -4, "admin noscript loading stale"},
    {"acl", "genpass", -2, "noscript loading stale"},
    {"acl", "getuser", 3, "admin noscript loading stale"},
    {"acl", "help", 2, "loading stale"},
    {"acl", "list", 2, "admin noscript loading stale"},
    {"acl", "load", 2, "admin noscript loading stale"},
    {"acl", "log", -2, "admin noscript loading stale"},
    {"acl", "save", 2, "admin noscript loading stale"},
    {"acl", "setuser", -3, "admin noscript loading stale"},
    {"acl", "users", 2, "admin noscript loading stale"},
    {"acl", "whoami", 2, "noscript loading stale"},
    {"client", "caching", 3, "noscript loading stale"},
    {"client", "getname", 2, "noscript loading stale"},
    {"client", "getredir", 2, "noscript loading stale"},
    {"client", "help", 2, "loading stale"},
    {"client", "id", 2, "noscript loading stale"},
    {"client", "info", 2, "noscript loading stale"},
    {"client", "kill", -3, "admin noscript loading stale"},
    {"client", "list", -2, "admin noscript loading stale"},
    {"client", "no-evict", 3, "admin noscript loading stale"},
    {"client", "no-touch", 3, "noscript loading stale"},
    {"client", "pause", -3, "admin noscript loading stale"},
    {"client", "reply", 3, "noscript loading stale"},
    {"client", "setinfo", 4, "noscript loading stale"},
    {"client", "setname", 3, "noscript loading stale"},
    {"client", "tracking", -3, "noscript loading stale"},
    {"client", "trackinginfo", 2, "noscript loading stale"},
    {"client", "unblock", -3, "admin noscript loading stale"},
    {"client", "unpause", 2, "admin noscript loading stale"},
    {"command", "count", 2, "loading stale"},
    {"command", "docs", -2, "loading stale"},
    {"command", "getkeys", -4, "loading stale"},
    {"command", "getkeysandflags", -4, "loading stale"},
    {"command", "help", 2, "loading stale"},
    {"command", "info", -2, "loading stale"},
    {"command", "list", -2, "loading stale"},
    {"config", "get", -3, "admin noscript loading stale"},
    {"config", "help", 2, "loading stale"},
    {"config", "resetstat", 2, "admin noscript loading stale"},
    {"config", "rewrite", 2, "admin noscript loading stale"},
    {"config", "set", -4, "admin noscript loading stale"},
    {"function", "delete", 3, "write noscript"},
    {"function", "dump", 2, "noscript"},
    {"function", "flush", -2, "write noscript"},
    {"function", "help", 2, "loading stale"},
    {"function", "kill", 2, "noscript allow_busy"},
    {"function", "list", -2, "noscript"},
    {"function", "load", -3, "write denyoom noscript"},
    {"function", "restore", -3, "write denyoom noscript"},
    {"function", "stats", 2, "noscript allow_busy"},
    {"latency", "doctor", 2, "admin noscript loading stale"},
    {"latency", "graph", 3, "admin noscript loading stale"},
    {"latency", "help", 2, "loading stale"},
    {"latency", "histogram", -2, "admin noscript loading stale"},
    {"latency", "history", 3, "admin noscript loading stale"},
    {"latency", "latest", 2, "admin noscript loading stale"},
    {"latency", "reset", -2, "admin noscript loading stale"},
    {"memory", "doctor", 2, ""},
    {"memory", "help", 2, "loading stale"},
    {"memory", "malloc-stats", 2, ""},
    {"memory", "purge", 2, ""},
    {"memory", "stats", 2, ""},
    {"memory", "usage", -3, "readonly"},
    {"object", "encoding", 3, "readonly"},
    {"object", "freq", 3, "readonly"},
    {"object", "help", 2, "loading stale"},
    {"object", "idletime", 3, "readonly"},
    {"object", "refcount", 3, "readonly"},
    {"raft.cluster", "help", 2, "loading stale"},
    {"raft.cluster", "init", -2, "admin"},
    {"raft.cluster", "join", -3, "admin"},
    {"raft.node", "add", 4, "admin"},
    {"raft.node", "help", 2, "loading stale"},
    {"raft.node", "remove", 3, "admin"},
    {"script", "debug", 3, "noscript"},
    {"script", "exists", -3, "noscript"},
    {"script", "flush", -2, "noscript"},
    {"script", "help", 2, "loading stale"},
    {"script", "kill", 2, "noscript allow_busy"},
    {"script", "load", 3, "noscript stale"},
    {"slowlog", "get", -2, "admin loading stale"},
    {"slowlog", "help", 2, "loading stale"},
    {"slowlog", "len", 2, "admin loading stale"},
    {"slowlog", "reset", 2, "admin loading stale"},
    {"troupe", "backup", -3, "admin"},
    {"troupe", "help", 2, "loading stale"},
    {"troupe", "join", 4, "loading stale no_auth"},
    {"troupe", "member", -3, "admin"},
    {"troupe", "reads", -3, "loading stale"},
    {"troupe", "status", 2, "loading stale"},
    {"troupe", "transfer", -2, "admin"},
    {"troupe", "wait", 2, "loading stale"},
    {"xgroup", "create", -5, "write denyoom"},
    {"xgroup", "createconsumer", 5, "write denyoom"},
    {"xgroup", "delconsumer", 5, "write"},
    {"xgroup", "destroy", 4, "write"},
    {"xgroup", "help", 2, "loading stale"},
    {"xgroup", "setid", -5, "write"},
    {"xinfo", "consumers", 4, "readonly"},
    {"xinfo", "groups", 3, "readonly"},
    {"xinfo", "help", 2, "loading stale"},
    {"xinfo", "stream", -3, "readonly"},
};

} // namespace

std::span<const subcommand> all_subcommands() {
  return subcommand_table;
}

std::span<const subcommand> subcommands_of(std::string_view container) {
  const auto is_its = [container](const subcommand& each) { return each.container == container; };
  const auto* first = std::find_if(std::begin(subcommand_table), std::end(subcommand_table), is_its);
  return {first, std::find_if_not(first, std::end(subcommand_table), is_its)};
}

const subcommand* find_subcommand(std::string_view container, std::string_view name) {
  for (const auto& each : subcommands_of(container))
    if (is_word(name, each.name))
      return &each;
  return nullptr;
}

} // namespace troupe::resp
