/// \file
/// Judges each entry of a limited run by the data of its store, when the first replica applies it.
#pragma once

#include "app/store/store.hpp"
#include "app/workloads/served/simulated_memory.hpp"
#include "messages/machine_visit.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::served {

/// Checks I38 to I40 and I45. A shard does not know the data of its nodes, so `memory_story` checks the rest there.
class memory_checker final : private machine_visitor {
public:
  /// `memory` must outlive it.
  explicit memory_checker(const simulated_memory& memory) : memory_{memory} {}

  /// `machine` holds one store, and is about to apply `entry`. Only a shard has its group's account.
  void begin_entry(state_machine& machine, const command& entry, const memory_account* of_group);
  /// Returns the violation, or nothing.
  [[nodiscard]] std::string end_entry(std::string_view answer);

  /// Returns the keys that the last entry may have evicted. Some may have expired, or were deleted.
  [[nodiscard]] const std::vector<std::string>& victims() const { return victims_; }
  /// Returns how many keys all entries have evicted.
  [[nodiscard]] std::uint64_t evicted_keys() const { return evicted_keys_; }
  /// Returns whether some store has applied limits. Before that, nothing bounds a pipeline.
  [[nodiscard]] bool has_limits() const { return has_limits_; }
  [[nodiscard]] feature_level level() const { return level_; }

private:
  void visit(state_machine& machine) override;
  [[nodiscard]] std::int64_t live_bytes() const;
  void find_victims();
  [[nodiscard]] std::string judge_growth() const;
  [[nodiscard]] std::string judge_eviction() const;
  [[nodiscard]] std::string judge_refusal() const;

  const simulated_memory& memory_;
  std::uint64_t evicted_keys_ = 0;
  bool has_limits_ = false;
  bool has_waiting_writes_ = false; ///< Some write has asked for more budget than the margin.
  feature_level level_ = 0;
  std::int64_t most_live_bytes_ = 0;

  // The present entry:
  kv::store_state* state_ = nullptr;
  const memory_account* account_ = nullptr;
  bool is_shard_ = false;
  command entry_;
  std::int64_t live_bytes_before_ = 0;
  std::uint64_t evicted_before_ = 0;
  std::vector<std::string> keys_before_; ///< Of database 0 in a cache.
  std::vector<std::string> victims_;
};

} // namespace troupe::served
