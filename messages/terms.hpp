/// \file
/// The settings and calls that advice names. For example, a refused start advises to "set config.insecure".
#pragma once

#include <string>

namespace troupe {

/// The defaults are the library's own. `troupe cert` and `troupe recover` need no term, since they work on files.
/// Advice that another node sends has that node's terms.
struct advice_terms {
  std::string same_shards = "give all nodes the same number of shards";
  std::string start_sharded = "Start it as a sharded_node with that number of shards";
  std::string add_member_flags = {};
  std::string new_directory = "one new directory";
  std::string make_for_hosts = "make one with troupe cert and --hosts";
  std::string raise_memory = "give it more memory";
  std::string early_deadlines = "fixed deadlines pass too early";
  std::string reload_certificates = "call reload_certificates";
  std::string accept_loss = "set shard_change::accepts_loss";
  std::string set_insecure = "set config.insecure";
  std::string insecure = "config.insecure";
  std::string ca = "certificates.ca";
  std::string certificate_and_key = "config.certificates";
  std::string tls = "config.tls";
  std::string ticket = "config.ticket";
  std::string peers = "config.peers";
  std::string listen_at = "config.listen = ";
  std::string cluster_is = "config.cluster = ";
  std::string id_is = "config.id = ";
  std::string add_node = "call change_members at a member to add node";
  std::string remove_each = "call change_members to remove each";
  std::string replace_node = "call change_members to replace node";
  std::string by_drain = "with a drain of change_shards";
  std::string add_or_remove = "change_members";
  std::string add_member = "change_members";
  std::string change_members = "change_members";
  std::string finish_upgrade = "raise config.max_feature_level on all hosts";
  std::string see_upgrade = "raise config.max_feature_level on all hosts";
  std::string transfer = "call transfer";
  std::string restore = "node::restore";
  std::string repair_help = "shard_change::kind::repair";
  std::string shard_status = "read_map";
  std::string rebalance_nodes = "see shard_change::nodes";
  std::string status = "the status";
  std::string start_unsharded = "Start it as a plain node: sharding is chosen at founding";
  std::string sets_time_back = "it runs 1 % slow until the clocks catch up. A replicated actor must wait for that. "
                               "Only a state machine with a time_offset has it set back";
  std::string recovery_help = "docs/develop/production.md";
};

/// Returns the terms of this process.
[[nodiscard]] const advice_terms& terms();

/// A program with flags and verbs of its own calls this before it starts a thread.
void use_terms(advice_terms own);

} // namespace troupe
