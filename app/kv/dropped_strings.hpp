/// \file
/// Large strings that have left the keys, and that the node frees later.
#pragma once

#include "app/kv/record.hpp"

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

namespace troupe::kv {

/// Any thread may hold and drop it.
using dropped_string = std::shared_ptr<const record>;

/// Keeps replaced and erased strings that are slow to free. Belongs to the store's thread.
class dropped_strings {
public:
  /// Of all strings that were kept and still exist, whoever has them now. Further ones are freed at once.
  static constexpr std::size_t most_bytes = std::size_t{128} << 20;

  void offer(const record& old) {
    if (!old.is_slow_to_free())
      return;
    std::erase_if(kept_, [](const kept& each) { return each.string.expired(); });
    auto bytes = old.value().size();
    for (const auto& each : kept_)
      bytes += each.bytes;
    if (bytes <= most_bytes)
      kept_.push_back({untaken_.emplace_back(std::make_shared<const record>(old)), old.value().size()});
  }

  /// Those that were kept since the last call.
  [[nodiscard]] std::vector<dropped_string> take() { return std::exchange(untaken_, {}); }

private:
  struct kept {
    std::weak_ptr<const record> string;
    std::size_t bytes;
  };

  std::vector<dropped_string> untaken_;
  std::vector<kept> kept_;
};

} // namespace troupe::kv
