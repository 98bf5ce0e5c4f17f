#include "app/cli/bench/error_counts.hpp"

#include "app/cli/options/shown.hpp"
#include "messages/phrases.hpp"

#include <algorithm>
#include <array>

namespace troupe::bench {

namespace {

constexpr std::size_t most_different = 16;
constexpr std::string_view the_others = "other errors";

struct remedy {
  std::string_view part; ///< Of the error.
  std::string_view words;
};

constexpr std::string_view of_redis_cluster =
    "; this is a Redis Cluster, whose nodes have a part of the keys each: bench asks one node for all";

/// The first that fits counts.
constexpr std::array remedies{
    remedy{"NOAUTH", "; give the server's password as TROUPE_REQUIREPASS or with --password-file"},
    remedy{"WRONGPASS", "; give the server's password as TROUPE_REQUIREPASS or with --password-file"},
    remedy{"without any password configured", "; the server has no password: give none"},
    remedy{"invalid bulk length", "; the server takes no value of this size: give a smaller --value-size"},
    remedy{"WRONGTYPE", "; a key that begins with troupe-bench: holds something else: rename it"},
    remedy{"READONLY", "; this server is a replica: name its master with --at, or only read with --workload get"},
    remedy{"MOVED", of_redis_cluster},
    remedy{"Hash slot not served", of_redis_cluster},
    remedy{"max number of clients", "; give fewer --clients, or have the server take more"},
    remedy{"OOM", "; the server's memory is full: give fewer --keys or a smaller --value-size"},
    remedy{"BUSY", "; the server is at a bound of its own: give fewer --clients, a smaller --pipeline or --value-size"},
    remedy{"leader was lost", "; another node may lead by now: try again"},
    remedy{phrases::timed_out, "; give a longer --timeout, fewer --clients or a smaller --value-size"},
    remedy{"CLUSTERDOWN", "; the node knows no leader: look at the nodes with `troupe status`"},
    remedy{"LOADING", "; the server is still reading its data: try again later"},
    remedy{"NOPERM", "; give a --user who may PING, and GET and SET troupe-bench:*"},
};

} // namespace

void error_counts::add(std::string_view words, std::uint64_t requests) {
  if (requests == 0)
    return;
  total_ += requests;
  const auto find = [&] {
    return std::find_if(counts_.begin(), counts_.end(), [&](const auto& each) { return each.first == words; });
  };
  auto found = find();
  if (found == counts_.end() && counts_.size() >= most_different) {
    words = the_others;
    found = find();
  }
  if (found == counts_.end())
    found = counts_.emplace(counts_.end(), words, 0);
  found->second += requests;
}

std::vector<std::pair<std::string, std::uint64_t>> error_counts::sorted() const {
  auto result = counts_;
  std::stable_sort(result.begin(), result.end(), [](const auto& a, const auto& b) { return a.second > b.second; });
  return result;
}

std::string with_remedy(std::string_view error) {
  for (const auto& each : remedies)
    if (error.find(each.part) != std::string_view::npos)
      return in_plain(error.ends_with('.') ? error.substr(0, error.size() - 1) : error, most_error_bytes)
          + std::string{each.words};
  return in_plain(error, most_error_bytes);
}

} // namespace troupe::bench
