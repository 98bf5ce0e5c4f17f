/// \file
/// A redis-server of the test's own, which knows what each reply should be.
#pragma once

#include "tests/server/redis/connection.hpp"
#include "tests/server/redis/replies.hpp"
#include "troupe/types.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::testing {

/// Returns whether TROUPE_REDIS_7_2 names a redis-server 7.2, which then takes the place of Debian's.
[[nodiscard]] bool is_oracle_7_2();
/// Returns the program of the usual oracle.
[[nodiscard]] const char* usual_oracle();
/// Returns the feature level at which Troupe has that program's results.
[[nodiscard]] inline unsigned level_of_oracle(unsigned for_7_0) {
  return is_oracle_7_2() ? highest_feature_level : for_7_0;
}

/// Debian's redis-server 7.0 or a newer server, on a socket in a directory of its own; it ends with this.
class oracle : public server_connection {
public:
  explicit oracle(const char* program = usual_oracle());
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
