/// \file
/// Troupe's side of a contest with redis-server: the state machine alone, or three nodes.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::testing {

class contestant {
public:
  virtual ~contestant() = default;

  virtual void select(const std::string& database) = 0;
  /// Its reply to a command; `now`: milliseconds since 1970, 0 for what the clock says.
  [[nodiscard]] virtual std::string ask(const std::vector<std::string>& words, std::int64_t now = 0) = 0;
  /// Its reply to a transaction as a whole.
  [[nodiscard]] virtual std::string ask_at_once(const std::vector<std::vector<std::string>>& transaction,
                                                std::int64_t now) = 0;
  /// Whether it ignores `now`.
  [[nodiscard]] virtual bool has_own_clock() const { return false; }
};

/// Makes one whose databases are empty.
using contestant_maker = std::function<std::unique_ptr<contestant>(bool resp3)>;

/// Starts three node processes, which end with the maker. Its contestants send each command to the next node in turn.
[[nodiscard]] contestant_maker three_nodes();

} // namespace troupe::testing
