/// \file
/// What clients saw of keys of every type, and whether that is linearizable. Nothing is known here of the log, nor of
/// what time it was.
#pragma once

#include "app/workloads/data_request.hpp"
#include "troupe/history.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

/// What may be there, as far as clients know. A key or field with a deadline goes at any time, unannounced.
struct data_possibility {
  data_state keys;
  /// Who watches which key, and has not seen it change: by the operation that began it.
  std::vector<std::pair<operation_id, std::string>> watches;

  friend bool operator==(const data_possibility&, const data_possibility&) = default;
};
using data_possibilities = std::vector<data_possibility>;

struct data_operation {
  operation_id id;
  const data_request* request = nullptr;
  std::optional<std::string> answer;
  std::vector<std::string> keys; ///< All that it names or watches.
};

} // namespace troupe

template <>
struct std::hash<troupe::data_possibilities> {
  std::size_t operator()(const troupe::data_possibilities& all) const noexcept;
};

namespace troupe {

/// The keys of a group, for linearizability.hpp.
struct data_search_model {
  using state = data_possibilities;
  using operation = data_operation;

  /// To look at a key that may go is to learn something, so it matters when. Taking that for nothing is quicker, and
  /// all the same right where it finds an order.
  bool is_quick = true;

  [[nodiscard]] state initial() const { return state(1); }
  [[nodiscard]] std::optional<state> step(const state& before, const operation& what) const;
  [[nodiscard]] bool only_looks(const operation& what) const;
  [[nodiscard]] std::string words(const state& value) const;
  [[nodiscard]] std::string words(const operation& what) const;
};

/// Is told the same as a workload, but nothing of the log.
class data_history {
public:
  void asked(operation_id id, const data_request& request, event_ordinal at);
  void answered(operation_id id, std::string_view answer, event_ordinal at);
  /// It has not taken effect, or has said nothing: it is left out.
  void forget(operation_id id) { calls_.erase(id); }

  /// What is wrong with what clients saw. Searches that take too long decide nothing.
  [[nodiscard]] std::optional<std::string> trouble() const;

private:
  struct call {
    data_request request;
    event_ordinal invoked = 0;
    event_ordinal returned = never;
    std::optional<std::string> answer;
  };

  std::map<operation_id, call> calls_;
};

} // namespace troupe
