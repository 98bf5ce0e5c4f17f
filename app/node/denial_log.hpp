/// \file
/// ACL LOG: the commands and logins that this node has recently refused.
#pragma once

#include "troupe/types.hpp"

#include <algorithm>
#include <chrono>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::resp {

class denial_log {
public:
  struct entry {
    std::string_view reason;
    std::string_view context; ///< `toplevel`, `multi` or `lua`.
    std::string object;
    std::string user;
    std::string client; ///< The client's line in CLIENT LIST.
    instant at;
    std::uint64_t count = 1;
    std::uint64_t id = 0;
    std::int64_t created = 0; ///< In milliseconds since 1970.
    std::int64_t updated = 0; ///< Likewise.
  };

  /// Adds an entry and keeps the `most` newest. Merges it with an equal entry among the last ten, if that is at most a
  /// minute old.
  void add(entry one, std::size_t most) {
    ++totals_[one.reason];
    constexpr std::size_t longest = 1024; // Untrusted clients choose these texts.
    for (auto* text : {&one.object, &one.user, &one.client})
      *text = text->substr(0, longest);
    const auto end = entries_.begin() + std::min<std::ptrdiff_t>(10, std::ssize(entries_));
    const auto alike = std::find_if(entries_.begin(), end, [&](const entry& each) {
      return each.reason == one.reason && each.context == one.context && each.object == one.object
          && each.user == one.user && one.at - each.at <= std::chrono::minutes{1};
    });
    one.id = alike != end ? alike->id : next_id_++;
    one.created = alike != end ? alike->created : one.updated;
    if (alike != end) {
      one.count += alike->count;
      entries_.erase(alike);
    }
    entries_.push_front(std::move(one));
    entries_.resize(std::min(entries_.size(), most));
  }

  void clear() { entries_.clear(); }
  /// Returns the entries, newest first.
  [[nodiscard]] const std::deque<entry>& entries() const { return entries_; }

  /// Returns how many denials have had this reason since `reset_totals`. `clear` does not change that.
  [[nodiscard]] std::uint64_t total(std::string_view reason) const {
    return totals_.contains(reason) ? totals_.at(reason) : 0;
  }
  void reset_totals() { totals_.clear(); }

private:
  std::map<std::string_view, std::uint64_t> totals_;
  std::deque<entry> entries_;
  std::uint64_t next_id_ = 0;
};

} // namespace troupe::resp
