/// \file
/// What a node tells about itself.
#pragma once

#include "actors/link/traffic.hpp"
#include "actors/shards/map/shard_view.hpp"
#include "app/health/memory_holders.hpp"
#include "app/health/memory_report.hpp"
#include "app/health/problem.hpp"
#include "troupe/client_messages.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::resp {

struct health_records;

struct tls_status {
  std::string_view nodes = "off"; ///< The modes for both kinds of connection.
  std::string_view clients = "off";
  std::optional<std::int64_t> expires_at; ///< Of the certificate, if there is one, in seconds since 1970.
  std::string warning;                    ///< From 14 days before that on.
  std::size_t plain_clients = 0;          ///< Connected now, and known not to use TLS.
};

/// Everything INFO and TROUPE STATUS tell.
struct node_status {
  peer_state peer;
  std::size_t clients = 0;
  std::size_t max_clients = 0;
  std::uint16_t port = 0;
  std::chrono::seconds uptime{};
  std::int64_t process = 0; ///< Its id in the operating system.
  std::size_t blocked_clients = 0;
  tls_status tls = {};
  bool is_importing = false;
  bool is_memory_full = false;
  // The rest is a second or two old at most, and empty in the simulator.
  std::optional<std::uint64_t> disk_free_bytes = {}; ///< In the data directory.
  std::vector<link_traffic> links = {};
  std::shared_ptr<const health_records> health = {};
  std::shared_ptr<const sharding::shard_view> shards = {}; ///< Null unless the node is sharded.
  memory_holders holders = {};
  instant now = {};                             ///< When `peer` had arrived.
  std::map<peer_id, memory_report> memory = {}; ///< The recent reports, this node's included.
  audience reader = audience::server;

  /// Sets these three. `records` may be null.
  void set_health(std::shared_ptr<const health_records> records);
};

/// Returns the reply to TROUPE STATUS, in one line, with the diagnosis. docs/reference/fields.md lists its fields.
[[nodiscard]] std::string status_json(const node_status& status);

} // namespace troupe::resp
