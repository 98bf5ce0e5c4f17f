/// \file
/// A connection to redis-server or to a node, which gives replies as the bytes that came.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::testing {

class server_connection {
public:
  /// Takes over a blocking socket.
  explicit server_connection(int socket = -1) : socket_{socket} {}
  server_connection(const server_connection&) = delete;
  server_connection& operator=(const server_connection&) = delete;
  ~server_connection();

  /// Its reply to a command, byte for byte. Throws std::runtime_error if it is gone.
  [[nodiscard]] std::string ask(const std::vector<std::string>& arguments);

  /// Returns the next reply or message.
  [[nodiscard]] std::string receive();

  struct answers {
    std::int64_t time = 0; ///< In milliseconds since 1970, when they were carried out; 0: they were not.
    std::vector<std::string> replies;
  };
  /// Its replies to commands that it carries out at one time, as a transaction.
  [[nodiscard]] answers ask_at_once(const std::vector<std::vector<std::string>>& commands);

protected:
  int socket_;

private:
  void send(const std::vector<std::string>& arguments);

  std::string heard_;
};

} // namespace troupe::testing
