/// \file
/// Gathers the commands of small keys, and cuts them into pipelines. No sockets.
#pragma once

#include "app/cli/backup/key_commands.hpp"
#include "app/protocol/slots.hpp"

#include <utility>
#include <vector>

namespace troupe::backup {

/// A node makes one entry of a pipeline's commands for the same shard. In the order of a file, those would be few.
/// So many keys are sorted by shard first. A pipeline then has large batches, and several for each data group.
class key_batches {
public:
  using pipeline = std::vector<words>;

  explicit key_batches(bool is_sharded = false) : stores_(is_sharded ? shard_count : 1) {}

  void add(words command) {
    ++keys_;
    bytes_ += bytes_of(command);
    stores_[is_sharded() ? shard_of(slot_of(command[1])) : 0].push_back(std::move(command));
  }

  [[nodiscard]] bool is_full() const {
    const std::size_t pipelines = is_sharded() ? 16 : 1;
    return keys_ >= pipelines * pipeline_keys() || bytes_ >= pipelines * pipeline_bytes;
  }

  [[nodiscard]] std::vector<pipeline> take() {
    constexpr std::size_t stride = 97; // A group has neighbouring shards. An odd stride visits each shard once.
    std::vector<pipeline> all;
    for (std::size_t i = 0, bytes = 0; i < stores_.size(); ++i) {
      for (auto& each : std::exchange(stores_[i * stride % stores_.size()], {})) {
        if (all.empty() || all.back().size() >= pipeline_keys() || bytes >= pipeline_bytes) {
          all.emplace_back();
          bytes = 0;
        }
        bytes += bytes_of(each);
        all.back().push_back(std::move(each));
      }
    }
    keys_ = bytes_ = 0;
    return all;
  }

private:
  static constexpr std::size_t pipeline_bytes = 4 * part_bytes;

  [[nodiscard]] bool is_sharded() const { return stores_.size() > 1; }
  [[nodiscard]] std::size_t pipeline_keys() const { return is_sharded() ? 4000 : 500; }

  [[nodiscard]] static std::size_t bytes_of(const words& command) {
    std::size_t sum = 0;
    for (const auto& each : command)
      sum += each.size();
    return sum;
  }

  std::vector<std::vector<words>> stores_;
  std::size_t keys_ = 0;
  std::size_t bytes_ = 0;
};

} // namespace troupe::backup
