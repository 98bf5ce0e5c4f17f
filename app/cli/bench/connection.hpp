/// \file
/// A client's socket, which never blocks.
#pragma once

#include "actors/tls/session.hpp"
#include "app/cli/bench/outgoing.hpp"
#include "app/cli/bench/poller.hpp"

#include <netinet/in.h>
#include <sys/socket.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace troupe::bench {

/// One numeric address, looked up once.
struct server_address {
  sockaddr_storage at{};
  socklen_t size = 0;
  tls::shared_credentials credentials = {}; ///< Null: connections are plain.
  std::string host = {};                    ///< What its certificate must name.
};

class connection {
public:
  connection(poller& waits, std::uint32_t name) : waits_{&waits}, name_{name} {}
  connection(connection&& other) noexcept;
  connection& operator=(connection&&) = delete;
  ~connection() { close(); }

  /// Begins to connect. All three say why they failed, and nothing if they did not; then it has to be closed.
  [[nodiscard]] std::string begin(const server_address& to);
  /// To be asked once it takes bytes.
  [[nodiscard]] std::string finish_connecting() const;

  /// Sends what it takes now. A connection that has ended is noticed by `receive`, behind what the server said last.
  void send(outgoing& from);

  struct input {
    std::string_view bytes; ///< Valid until the next call; none if nothing has come.
    std::string trouble;    ///< Why nothing can come any more.
  };
  [[nodiscard]] input receive(std::span<char> buffer);

  void close();

private:
  /// Both return whether the socket takes more.
  bool send_plain(outgoing& from);
  bool send_encrypted(outgoing& from);

  std::unique_ptr<tls::session> tls_;
  std::vector<char> records_; ///< Encrypted, and not sent yet.
  std::string decrypted_;
  poller* waits_;
  std::uint32_t name_;
  int socket_ = -1;
  bool watches_output_ = false;
};

} // namespace troupe::bench
