/// \file
/// A small Redis client: one connection, blocking, every wait with an end. `troupe::client` is built on it, and `demo`
/// and the tests use it directly.
#pragma once

#include "actors/client/resp_reply_reader.hpp"
#include "actors/link/endpoint.hpp"
#include "actors/tls/session.hpp"
#include "messages/phrases.hpp"
#include "troupe/types.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace troupe {

class resp_client {
public:
  /// The `trouble` after bytes that are no reply.
  static constexpr const char* other_protocol = "what answers there does not speak RESP";

  /// Not connected.
  resp_client() = default;
  resp_client(resp_client&& other) noexcept;
  resp_client& operator=(resp_client&& other) noexcept;
  ~resp_client();

  /// Connects, trying every address of the host until one accepts or `timeout` has passed. Check `is_open`.
  /// With `credentials` it speaks TLS, and the server's certificate must be for that host.
  [[nodiscard]] static resp_client connect(const endpoint& to, duration timeout,
                                           const tls::shared_credentials& credentials = {});

  /// Shakes hands on a plain connection that has said nothing yet. Check `is_open`.
  void start_tls(const tls::shared_credentials& credentials, const tls::peer_rule& rule, duration timeout);

  [[nodiscard]] bool is_open() const { return socket_ >= 0; }
  /// Why it is not open; empty while it is.
  [[nodiscard]] const std::string& trouble() const { return trouble_; }

  /// Whether that is because TLS has refused one of the ends: to try again is of no use.
  [[nodiscard]] bool has_tls_failed() const { return trouble_.starts_with(phrases::tls_failed); }

  /// Says one command and waits for its answer.
  [[nodiscard]] resp_reply call(const std::vector<std::string>& words, duration timeout);

  /// Says several commands at once and waits for all answers: one for each, in order; from the first that is lost, all
  /// are.
  [[nodiscard]] std::vector<resp_reply> call_all(const std::vector<std::vector<std::string>>& commands,
                                                 duration timeout);

  /// Sends a command, and awaits no reply. Check `is_open`.
  void send(const std::vector<std::string>& words, duration timeout);
  /// Sends bytes as they are. Check `is_open`.
  void send_plain(std::string_view bytes, instant deadline);
  /// Returns the bytes that have arrived, unparsed. Waits up to `wait` for the first ones. Check `is_open`.
  [[nodiscard]] std::string receive_bytes(duration wait);

  void close();

private:
  bool send_all(std::string_view bytes, instant deadline);
  bool send_records(instant deadline);
  bool take_in(std::string_view bytes);
  bool receive_some(instant deadline);
  bool wait_for(short events, instant deadline);
  resp_reply read_reply(instant deadline);
  resp_reply lose(std::string why);

  int socket_ = -1;
  std::string trouble_ = "not connected";
  resp_reply_reader received_;
  std::unique_ptr<tls::session> tls_;
  std::vector<char> records_; ///< What TLS has to send.
};

} // namespace troupe
