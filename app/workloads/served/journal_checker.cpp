#include "app/workloads/served/journal_checker.hpp"

#include <algorithm>

namespace troupe::served {

journal_checker::begun journal_checker::begin_write() {
  auto token = 't' + std::to_string(++writes_);
  token.resize(token_bytes, '.');
  places_[token] = 0;
  return {token, floor_};
}

std::string journal_checker::sees_length(const begun& operation, std::size_t bytes) {
  const auto count = bytes / token_bytes;
  if (bytes % token_bytes != 0 || count > places_.size())
    return "has " + std::to_string(bytes) + " bytes, which its writes do not explain";
  if (count < operation.floor + (operation.token.empty() ? 0 : 1))
    return "has " + std::to_string(count) + " tokens behind an operation, and had " + std::to_string(operation.floor)
        + " before that began";
  floor_ = std::max(floor_, count);
  return operation.token.empty() ? "" : sees_token(operation.token, count);
}

std::string journal_checker::sees_value(const begun& read, std::string_view value) {
  for (std::size_t at = 0; at < value.size(); at += token_bytes)
    if (auto wrong = sees_token(std::string{value.substr(at, token_bytes)}, at / token_bytes + 1); !wrong.empty())
      return wrong;
  return sees_length(read, value.size());
}

std::string journal_checker::refused(const begun& write) {
  const auto known = places_.extract(write.token);
  return known && known.mapped() != 0 ? "has " + write.token + ", whose write was refused" : "";
}

std::string journal_checker::sees_token(const std::string& token, std::size_t place) {
  const auto known = places_.find(token);
  if (known == places_.end())
    return "has " + token + ", whose write was refused";
  if (known->second != 0 && known->second != place)
    return "has " + token + " at place " + std::to_string(known->second) + " and at place " + std::to_string(place);
  known->second = place;
  const auto& there = tokens_.try_emplace(place, token).first->second;
  return there == token ? "" : "has " + token + " at place " + std::to_string(place) + ", where " + there + " was";
}

} // namespace troupe::served
