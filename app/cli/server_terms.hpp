/// \file
/// The flags, verbs and signals by which the program `troupe` words the library's advice.
#pragma once

#include "messages/terms.hpp"

namespace troupe {

[[nodiscard]] inline advice_terms server_terms() {
  return {
      .same_shards = "give --sharded to all nodes or to none",
      .start_sharded = "Start it with --sharded",
      .add_member_flags = " --at CLIENT-ADDRESS-OF-A-MEMBER --ticket FILE",
      .new_directory = "one new --data DIR",
      .make_for_hosts = "make one with --hosts",
      .raise_memory = "raise its --max-memory",
      .early_deadlines = "keys expire too early",
      .reload_certificates = "send SIGHUP",
      .accept_loss = "add --accept-loss",
      .set_insecure = "pass --insecure",
      .insecure = "--insecure",
      .ca = "--tls-ca",
      .certificate_and_key = "--tls-cert and --tls-key",
      .tls = "--tls",
      .ticket = "--ticket",
      .peers = "--peers",
      .listen_at = "--listen ",
      .cluster_is = "--cluster ",
      .id_is = "--id ",
      .add_node = "run troupe member add",
      .remove_each = "run troupe member remove for each",
      .replace_node = "run troupe member replace",
      .by_drain = "as troupe member remove does",
      .add_or_remove = "troupe member add or remove",
      .add_member = "troupe member add",
      .change_members = "troupe member",
      .finish_upgrade = "run troupe upgrade finish",
      .see_upgrade = "see troupe upgrade finish",
      .transfer = "run troupe transfer",
      .restore = "troupe restore",
      .repair_help = "troupe shard repair --help",
      .shard_status = "troupe shard status",
      .rebalance_nodes = "TROUPE SHARD REBALANCE NODE ...",
      .status = "troupe status",
      .start_unsharded = "Leave --sharded out: sharding is chosen at founding. To shard this cluster's data, "
                         "start new nodes on empty directories with --sharded, and fill them with troupe "
                         "restore --at",
      .sets_time_back = "the leader sets it back",
      .recovery_help = "troupe recover",
  };
}

} // namespace troupe
