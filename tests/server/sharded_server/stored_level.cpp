#include "tests/server/sharded_server/stored_level.hpp"

#include "actors/shards/group/host.hpp"
#include "app/cli/recover/examination.hpp"
#include "app/cli/recover/log_source.hpp"
#include "app/protocol/slots.hpp"
#include "app/store/shard_store.hpp"
#include "persistence/replica_directory.hpp"

#include <algorithm>

namespace troupe::sharded_tests {

std::optional<feature_level> stored_level(const std::vector<std::string>& data_directories, group_id group,
                                          shard_id shard) {
  const auto files = real_file_system();
  const auto end_in = [&](const std::string& each) { return verify_log(*files, each, group).ends.at(0).at; };
  const auto best = std::ranges::max(data_directories, {}, end_in);
  const auto host = std::make_shared<sharding::host>(sharding::host::parts{shard_count, {kv::make_shard_factory({})}});
  replay_log({*files, replica_directory::path_of(best, group), examine(*files, best).copy.owner, group},
             end_in(best).index, host);
  const auto& held = host->shards().at(shard);
  return held.is_owned() ? std::optional{held.level()} : std::nullopt;
}

} // namespace troupe::sharded_tests
