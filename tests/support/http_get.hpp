/// \file
/// One request to a node's HTTP port.
#pragma once

#include "actors/client/resp_client.hpp"

namespace troupe::testing {

/// Returns the whole response, with its head; empty if the port is closed. `credentials` turn TLS on.
inline std::string http_get(const std::string& address, const std::string& path, const std::string& headers = {},
                            const tls::shared_credentials& credentials = {}) {
  constexpr std::chrono::seconds timeout{60};
  auto line = resp_client::connect(parse_endpoint(address).value(), timeout, credentials);
  line.send_plain("GET " + path + " HTTP/1.0\r\n" + headers + "\r\n", instant::clock::now() + timeout);
  std::string response;
  while (line.is_open())
    response += line.receive_bytes(timeout);
  return response;
}

} // namespace troupe::testing
