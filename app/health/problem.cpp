#include "app/health/problem.hpp"

namespace troupe::resp {

namespace {

struct action_words {
  std::string_view server;
  std::string_view embedder;
};

action_words words_of(remedy action) {
  switch (action) {
  case remedy::none: break;
  case remedy::match_founders:
    return {"with the same --peers, --cluster and --sharded",
            "with the same config.peers, config.cluster and number of shards"};
  case remedy::raise_election_timeout:
    return {"raise --election-timeout", "raise the election timeouts in config.options.times"};
  case remedy::check_listen: return {"the --listen of node", "the config.listen of node"};
  case remedy::reload_certificates: return {"send that node SIGHUP", "call reload_certificates there"};
  case remedy::remove_member: return {"run troupe member remove", "call change_members to remove node"};
  case remedy::replace_member: return {"see troupe member --help", "call change_members to replace it"};
  case remedy::recover: return {"see troupe recover --help", "see docs/develop/production.md"};
  case remedy::back_up_and_replace:
    return {"back up now with troupe backup, and do not restart that node; then run troupe member replace",
            "back up now with node::backup, and do not restart that node; then call change_members to replace node"};
  case remedy::back_up_and_restore:
    return {"back up now with troupe backup, and do not restart any node; then fill a new cluster with troupe restore",
            "back up now with node::backup, and do not restart any node; then make a new cluster with node::restore"};
  case remedy::finish_upgrade:
    return {"see troupe upgrade finish --help", "raise config.max_feature_level on all hosts"};
  case remedy::upgrade_and_rebalance:
    return {"run troupe upgrade finish, and then troupe shard rebalance",
            "raise config.max_feature_level on all hosts, and then call change_shards to rebalance"};
  case remedy::set_zone:
    return {"restart it with --zone NAME, and run troupe shard rebalance",
            "restart it with shard_options::zone, and call change_shards to rebalance"};
  case remedy::rebalance: return {"run troupe shard rebalance", "call change_shards to rebalance"};
  case remedy::repair_group: return {"see troupe shard repair", "call change_shards to repair group"};
  case remedy::follow_repair:
    return {"follow the progress with troupe shard repair", "follow the shards that leave group"};
  }
  return {};
}

} // namespace

std::string remedy_text(const cluster_problem& problem, audience reader) {
  auto text = problem.advice;
  const auto words = words_of(problem.action);
  if (problem.action != remedy::none)
    text.append(text.empty() ? "" : " ").append(reader == audience::server ? words.server : words.embedder);
  return problem.subject ? text + ' ' + std::to_string(*problem.subject) : text;
}

} // namespace troupe::resp
