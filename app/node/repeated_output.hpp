/// \file
/// Counts the output that takes no memory of its own, because several replies share one large value.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

namespace troupe::resp {

class repeated_output {
public:
  /// Counts one more reply with `value`, until the result is destroyed. `value` and this object must outlive it.
  [[nodiscard]] std::shared_ptr<void> add(std::string_view value) {
    const auto found = replies_.try_emplace({value.data(), value.size()}, 0).first;
    if (++found->second > 1)
      bytes_ += value.size();
    return {nullptr, [this, found](void* /*none*/) {
              if (--found->second > 0)
                bytes_ -= found->first.second;
              else
                replies_.erase(found);
            }};
  }

  /// Returns the size of each value's second and further replies.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

private:
  std::map<std::pair<const void*, std::size_t>, std::size_t> replies_; ///< By a value's address and size.
  std::size_t bytes_ = 0;
};

} // namespace troupe::resp
