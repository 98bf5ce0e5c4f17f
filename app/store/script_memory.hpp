/// \file
/// Bounds what the scripts of one request allocate at the leader, so that they fail before their node does.
#pragma once

#include "messages/memory_shortage.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace troupe::commands {

inline constexpr std::string_view script_lacks_memory =
    "OOM the script needs more memory than its node has left; nothing was done";

class script_memory {
public:
  /// Without a gauge there is no bound. The gauge must outlive this object.
  explicit script_memory(const memory_gauge* gauge = nullptr) : gauge_{gauge != nullptr && *gauge ? gauge : nullptr} {}

  [[nodiscard]] bool has_gauge() const { return gauge_ != nullptr; }

  /// Returns whether `bytes` may stay beyond the request.
  [[nodiscard]] bool can_keep(std::uint64_t bytes) const {
    return gauge_ == nullptr || (*gauge_)(shortage::writes) > bytes;
  }

  /// Returns whether `bytes` more may be allocated. It measures the more often, the less is left.
  [[nodiscard]] bool take(std::uint64_t bytes) {
    if (gauge_ == nullptr)
      return true;
    if (bytes <= unmeasured_bytes_) {
      unmeasured_bytes_ -= bytes;
      return true;
    }
    // A script ends before it costs others a backup or a write. But a full node must still run one that deletes.
    if (stage_ == shortage::none)
      stage_ =
          (*gauge_)(shortage::backups) > (*gauge_)(shortage::critical) / 3 ? shortage::backups : shortage::critical;
    const auto left = (*gauge_)(stage_);
    most_left_bytes_ = std::max(most_left_bytes_, left);
    unmeasured_bytes_ = left > bytes ? (left - bytes) / 4 : 0;
    return left > bytes + least_left_bytes;
  }

  /// Returns whether Lua may hold `bytes`. Its garbage leaves holes, so half of the headroom stays untouched.
  [[nodiscard]] bool can_hold(std::uint64_t bytes) const {
    return stage_ == shortage::none || bytes <= most_left_bytes_ / 2;
  }

private:
  static constexpr std::uint64_t least_left_bytes = std::uint64_t{1} << 20;

  const memory_gauge* gauge_;
  shortage stage_ = shortage::none; ///< The one that ends the script.
  std::uint64_t most_left_bytes_ = 0;
  std::uint64_t unmeasured_bytes_ = std::uint64_t{4} << 20;
};

} // namespace troupe::commands
