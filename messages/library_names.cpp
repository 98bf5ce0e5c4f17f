#include "messages/library_names.hpp"

#include <string_view>

namespace troupe {

namespace {

struct renaming {
  std::string_view from;
  std::string_view to;
  std::string_view through = {}; ///< The replaced text goes on to the end of these words.
};

/// They are replaced in this order.
constexpr renaming library_names[] = {
    {"give --sharded to all nodes or to none", "give all nodes the same number of shards"},
    {"Start it with --sharded", "Start it as a sharded_node with that number of shards"},
    {"Leave --sharded out", "Start it as a plain node: sharding is chosen at founding", "troupe restore --at"},
    {" --at CLIENT-ADDRESS-OF-A-MEMBER --ticket FILE", ""},
    {"one new --data DIR", "one new directory"},
    {"make one with --hosts", "make one with troupe cert and --hosts"},
    {"raise its --max-memory", "give it more memory"},
    {"keys expire too early", "fixed deadlines pass too early"},
    {sets_time_back,
     "it runs 1 % slow until the clocks catch up. A replicated actor must wait for that. "
     "Only a state machine with a time_offset has it set back"},
    {"send SIGHUP", "call reload_certificates"},
    {"add --accept-loss", "set shard_change::accepts_loss"},
    {"pass --insecure", "set config.insecure"},
    {"--insecure", "config.insecure"},
    {"--tls-ca", "config.certificates.ca"},
    {"--tls-cert and --tls-key", "config.certificates"},
    {"--tls", "config.tls"},
    {"--ticket", "config.ticket"},
    {"--peers", "config.peers"},
    {"--listen ", "config.listen = "},
    {"--cluster ", "config.cluster = "},
    {"--id ", "config.id = "},
    {"run troupe member add", "call change_members at a member to add node"},
    {"run troupe member remove for each", "call change_members to remove each"},
    {"run troupe member replace", "call change_members to replace node"},
    {"as troupe member remove does", "with a drain of change_shards"},
    {"troupe member add or remove", "change_members"},
    {"troupe member add", "change_members"},
    {"troupe member", "change_members"},
    {"run troupe upgrade finish", "raise config.max_feature_level on all hosts"},
    {"see troupe upgrade finish", "raise config.max_feature_level on all hosts"},
    {"run troupe transfer", "call transfer"},
    {"lost for good, see troupe recover)", "lost for good, see docs/develop/production.md)"},
    {"troupe restore", "node::restore"},
    {"troupe shard repair --help", "shard_change::kind::repair"},
    {"troupe shard status", "read_map"},
    {"TROUPE SHARD REBALANCE NODE ...", "see shard_change::nodes"},
    {"troupe status", "the status"},
};

} // namespace

std::string with_library_names(std::string text) {
  for (const auto& [from, to, through] : library_names)
    for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at)) {
      const auto end = text.find(through, at + from.size());
      const bool is_within_name = from.starts_with("--") && at > 0 && text[at - 1] != ' ' && text[at - 1] != '(';
      if (is_within_name || end == std::string::npos) {
        ++at;
      } else {
        text.replace(at, end + through.size() - at, to);
        at += to.size();
      }
    }
  return text;
}

} // namespace troupe
