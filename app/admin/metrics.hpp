/// \file
/// The numbers that a node measures. The same rows feed both INFO and Prometheus.
#pragma once

#include "app/health/status.hpp"
#include "app/node/node_state.hpp"
#include "app/node/process_memory.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::resp {

/// All that metrics are read from.
class metric_source {
public:
  /// Both arguments must outlive it.
  metric_source(const node_status& status, const node_state& node) : status{status}, node{node} {}

  /// Measures at the first call only.
  [[nodiscard]] const process_memory& memory() const {
    if (!memory_)
      memory_ = read_process_memory(node.stores.live_bytes + buffer_bytes());
    return *memory_;
  }

  const node_status& status;
  const node_state& node;

private:
  [[nodiscard]] std::uint64_t buffer_bytes() const {
    return status.holders.sum() - status.holders.keys + node.stores.script_bytes + node.log_window_bytes;
  }

  mutable std::optional<process_memory> memory_;
};

/// Appends the INFO lines of the metrics in `section`, which is in lower case.
void append_info_metrics(std::string& out, std::string_view section, const metric_source& source);

/// Returns all metrics in Prometheus's text format. It holds no text that a client has chosen.
[[nodiscard]] std::string metrics_text(const metric_source& source);

} // namespace troupe::resp
