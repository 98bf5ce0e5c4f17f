/// \file
/// A blocking client of the `troupe` server. It fails over between nodes, and runs each write at most once.
#pragma once

#include "troupe/resp_reply.hpp"
#include "troupe/tls.hpp"
#include "troupe/types.hpp"

#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

struct client_config {
  /// Client addresses of one cluster's nodes, as `HOST:PORT` or `[V6]:PORT`. They are tried in this order.
  std::vector<std::string> addresses = {};
  /// Empty: the user `default`.
  std::string user = {};
  /// Without user and password, the client does not log in.
  std::string password = {};
  unsigned database = 0;
  /// With a `ca`, the client uses TLS. Each node's certificate must then name the host of its address.
  tls_files certificates = {};
  /// How long a node may take before the client tries the next. Within one call, each timeout doubles it.
  duration try_timeout = std::chrono::seconds{1};
};

/// Keeps one connection, and moves to the next address when a node fails, is busy, or knows no leader.
/// A client serves one thread of one process: make a new one after `fork`.
///
/// A call ends within its `timeout`, unless resolving a host name takes longer. It reports failures as error replies.
/// Commands that change the connection, such as `SELECT`, `MULTI` or `SUBSCRIBE`, get an `ERR`.
class client {
public:
  /// Does not connect yet. Throws `std::invalid_argument` for a bad `config`, and `tls_error` for bad files.
  explicit client(const client_config& config);
  client(client&& other) noexcept;
  client& operator=(client&& other) noexcept;
  ~client();

  /// Sends `command` as it is, perhaps several times. So it must be harmless to repeat. Reads are linearizable.
  /// After `timeout`, returns a node's refusal, or `CLUSTERDOWN` if no node replied.
  [[nodiscard]] resp_reply read(const std::vector<std::string>& command, duration timeout = std::chrono::seconds{10});

  /// Runs `command` at most once, however often it is sent. Any reply but an error means that it is durable.
  ///  - `UNCERTAIN`: it may have run, or may yet. Calling `write` again could run it twice.
  ///  - `REPLYLOST`: it ran, but its reply was too large to keep for a retry.
  ///  - Any other error is the command's own, or means that it did not run.
  ///
  /// Needs feature level 2. **The first write raises an upgraded cluster to it**, which rules out a downgrade.
  /// If a member prevents that, the write does not run, and its `ERR` names the member.
  /// This machine's clock must be within five minutes of the cluster's.
  [[nodiscard]] resp_reply write(const std::vector<std::string>& command, duration timeout = std::chrono::seconds{10});

private:
  struct parts;
  std::unique_ptr<parts> parts_;
};

} // namespace troupe
