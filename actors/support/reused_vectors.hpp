/// \file
/// Empties the vectors of an output that each step uses again.
#pragma once

#include <cstddef>
#include <vector>

namespace troupe {

/// Each keeps its memory, unless a burst has made that large.
template <class... T>
void clear_all(std::vector<T>&... all) {
  constexpr std::size_t kept_bytes = 2048;
  const auto clear = []<class One>(std::vector<One>& each) {
    if (each.empty())
      return;
    each.clear();
    if (each.capacity() * sizeof(One) > kept_bytes)
      each = std::vector<One>{};
  };
  (clear(all), ...);
}

} // namespace troupe
