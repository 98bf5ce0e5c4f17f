/// \file
/// A redis-server of the test's own, which knows what each reply should be.
#pragma once

#include "tests/redis/connection.hpp"
#include "tests/redis/replies.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::testing {

/// Debian's redis-server 7.0 or a newer server, on a socket in a directory of its own; it ends with this.
class oracle : public server_connection {
public:
  explicit oracle(const char* program = "redis-server");
  oracle(const oracle&) = delete;
  oracle& operator=(const oracle&) = delete;
  ~oracle();

  /// Returns the socket of a further connection.
  [[nodiscard]] int connect();

private:
  std::string directory_;
  int process_ = -1;
};

} // namespace troupe::testing
