/// \file
/// The state machine without a log: each write is an entry, and each read is asked by a node whose clock is right.
#pragma once

#include "app/kv/databases.hpp"
#include "tests/server/redis/contestant.hpp"
#include "tests/server/redis/oracle.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::testing {

class state_machine final : public contestant {
public:
  /// `waits`: a command that waits is asked as by a client of its own, whose time is over at once; else as in a
  /// transaction.
  explicit state_machine(bool resp3, bool waits = false) : resp3_{resp3}, waits_{waits} {
    all_.context().level = level_of_oracle(1);
  }

  void select(const std::string& database) override { database_ = static_cast<std::uint8_t>(std::stoi(database)); }

  [[nodiscard]] std::string ask(const std::vector<std::string>& words, std::int64_t now = 0) override;

  [[nodiscard]] kv::databases& all() { return all_; }

  [[nodiscard]] std::string ask_at_once(const std::vector<std::vector<std::string>>& transaction,
                                        std::int64_t now) override;

private:
  kv::databases all_;
  bool resp3_;
  bool waits_;
  std::uint8_t database_ = 0;
  std::uint64_t index_ = 0;
};

} // namespace troupe::testing
