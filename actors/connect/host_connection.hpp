/// \file
/// A handle's end of one connection: its hello, and what the host's frames mean.
#pragma once

#include "actors/connect/client_channel.hpp"
#include "actors/connect/host_watch.hpp"

namespace troupe {

class host_connection {
public:
  /// What some bytes have brought, in this order.
  struct output {
    bool is_accepted = false;
    std::vector<std::string> messages;
    std::optional<host_trouble> end;
  };

  /// Queues the hello.
  explicit host_connection(std::string_view cluster);

  /// Takes no more bytes after an `end`.
  [[nodiscard]] output step(std::string_view bytes);
  /// Returns why the connection has ended, if its socket has. See `stream::tls_trouble`.
  [[nodiscard]] host_trouble trouble_at_end(const std::string& tls_trouble, bool was_answered_plainly) const;

  [[nodiscard]] client_channel& channel() { return channel_; }

private:
  client_channel channel_;
  std::string first_bytes_;
  bool is_accepted_ = false;
};

} // namespace troupe
