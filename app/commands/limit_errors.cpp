#include "app/commands/limit_errors.hpp"

#include "app/commands/call.hpp"

#include <algorithm>
#include <utility>

namespace troupe::commands {

namespace {

std::string_view smaller_request_for(const command& row) {
  static constexpr std::pair<std::string_view, std::string_view> by_group[] = {
      {"list", "fewer elements at a time, with a shorter range, or LPOP with a lower count"},
      {"hash", "fewer fields at a time, as with HSCAN and a lower COUNT"},
      {"set", "fewer members at a time, as with SSCAN or SPOP and a lower count"},
      {"sorted-set", "fewer members at a time, with a shorter range, or ZPOPMIN with a lower count"},
      {"stream", "fewer entries or streams at a time, with a lower COUNT"},
      {"geo", "fewer members at a time, with a lower COUNT"},
      {"string", "fewer keys at a time, or for a part with GETRANGE"}};
  for (const auto& [group, request] : by_group)
    if (group == row.group)
      return request;
  return "fewer keys or elements at a time, as with SCAN and a lower COUNT, or SORT with LIMIT";
}

} // namespace

std::string limit_error(kv::passed_limit passed, const command& row, std::string_view reply,
                        std::size_t most_reply_bytes) {
  auto name = upper_case(row.name);
  std::ranges::replace(name, '|', ' ');
  if (passed == kv::passed_limit::reply_size)
    return "ERR the reply would exceed the limit of " + std::to_string(most_reply_bytes >> 20) + " MiB at " + name
        + "; nothing was done; ask for " + std::string{smaller_request_for(row)};
  std::string error{reply.substr(1, reply.size() - 3)};
  if (error == too_long)
    error += "; spread the data over several keys";
  return error + " (at " + name + "; no command has had an effect)";
}

} // namespace troupe::commands
