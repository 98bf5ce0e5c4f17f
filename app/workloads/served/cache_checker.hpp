/// \file
/// Judges the order of a caching client's replies and invalidations (I36).
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace troupe::served {

/// One client's cache of counters that every write raises together. So each value is a version of all of them.
/// A value that is older than a reply shows has missed its invalidation. That comes too late, or it has overtaken the
/// reply that brought the value.
class cache_checker {
public:
  void keep(const std::string& key, std::int64_t version) { kept_[key] = version; }
  void invalidate(const std::string& key) { kept_.erase(key); }
  void invalidate_all() { kept_.clear(); }

  /// A reply shows the write of this version. Returns the violation, or nothing.
  [[nodiscard]] std::string shown(std::int64_t version) const {
    for (const auto& [key, its] : kept_)
      if (its < version)
        return "I36: a reply shows version " + std::to_string(version) + ", while the client still caches version "
            + std::to_string(its) + " of " + key;
    return {};
  }

private:
  std::map<std::string, std::int64_t> kept_;
};

} // namespace troupe::served
