// The messages between clerks, groups and the controller.
#pragma once

#include <troupe/compat.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace shards {

inline constexpr std::size_t shard_count = 10;

inline std::size_t shard_of(const std::string& key) {
  return key.empty() ? 0 : static_cast<unsigned char>(key.front()) % shard_count;
}

using group_number = std::uint32_t; ///< 0 is no group.
using server_names = std::vector<std::string>;

/// Says which group serves which shard. The controller makes one for each change.
struct configuration {
  std::uint64_t number = 0;
  std::vector<group_number> owners = std::vector<group_number>(shard_count); ///< By shard.
  std::map<group_number, server_names> groups = {};

  friend bool operator==(const configuration&, const configuration&) = default;
};
auto inspect(auto& f, configuration& x) {
  return troupe::compat::fields(f, x, x.number, x.owners, x.groups);
}

/// Tells a retry from a new request. A clerk has one request under way at a time.
struct request_id {
  std::uint64_t clerk = 0;  ///< No two clerks have the same.
  std::uint64_t number = 0; ///< Rises with each new request of that clerk.
};
auto inspect(auto& f, request_id& x) {
  return troupe::compat::fields(f, x, x.clerk, x.number);
}

/// The number of each clerk's last executed request.
using duplicate_table = std::map<std::uint64_t, std::uint64_t>;

/// Records a request. Returns false if the table has it already.
inline bool record(duplicate_table& table, const request_id& id) {
  auto& last = table[id.clerk];
  return id.number > last && (last = id.number) != 0;
}

/// To the controller, which replies with that configuration, or with the latest if it has none of that number.
struct query {
  std::uint64_t number = ~std::uint64_t{0};
};
auto inspect(auto& f, query& x) {
  return troupe::compat::fields(f, x, x.number);
}

/// To the controller: the course's Join, Leave and Move. The reply is the latest configuration.
struct change {
  std::map<group_number, server_names> joining = {};
  std::vector<group_number> leaving = {};
  std::map<std::uint32_t, group_number> moves = {}; ///< By shard.
  request_id id = {};
};
auto inspect(auto& f, change& x) {
  return troupe::compat::fields(f, x, x.joining, x.leaving, x.moves, x.id);
}

enum class verb : std::uint8_t { get, put, append };

/// To a group, which replies with a `result`.
struct operation {
  verb what = verb::get;
  std::string key;
  std::string value = {};
  request_id id = {};
};
auto inspect(auto& f, operation& x) {
  return troupe::compat::fields(f, x, x.what, x.key, x.value, x.id);
}

struct result {
  bool is_done = false; ///< Otherwise the group does not have that shard, or cannot take it yet.
  std::string value = {};
};
auto inspect(auto& f, result& x) {
  return troupe::compat::fields(f, x, x.is_done, x.value);
}

/// From a shard's former group to its next one, which replies with a `result`.
struct hand_off {
  std::uint64_t number = 0; ///< Of the configuration that moves the shard.
  std::uint32_t shard = 0;
  group_number to = 0;
  std::map<std::string, std::string> values;
  duplicate_table duplicates;
};
auto inspect(auto& f, hand_off& x) {
  return troupe::compat::fields(f, x, x.number, x.shard, x.to, x.values, x.duplicates);
}

} // namespace shards

CAF_BEGIN_TYPE_ID_BLOCK(shard_types, first_custom_type_id)
CAF_ADD_TYPE_ID(shard_types, (shards::configuration))
CAF_ADD_TYPE_ID(shard_types, (shards::query))
CAF_ADD_TYPE_ID(shard_types, (shards::change))
CAF_ADD_TYPE_ID(shard_types, (shards::operation))
CAF_ADD_TYPE_ID(shard_types, (shards::result))
CAF_ADD_TYPE_ID(shard_types, (shards::hand_off))
CAF_END_TYPE_ID_BLOCK(shard_types)
