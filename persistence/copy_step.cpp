#include "persistence/copy_step.hpp"

#include "persistence/record.hpp"

#include <algorithm>
#include <new>
#include <utility>

namespace troupe {

namespace {

/// Writes wait while a step's copies are synced, so a step is no larger than a large group commit.
constexpr std::uint64_t copy_step_bytes = std::uint64_t{1} << 20;

} // namespace

std::uint64_t copy_step::wanted_bytes() const {
  return copy_step_bytes - std::min(bytes_, copy_step_bytes);
}

void copy_step::add(resolved_read records) {
  for (const auto& each : records.records)
    bytes_ += record_bytes(each.place.payload_bytes);
  reads_.push_back(std::move(records));
}

void copy_step::read() try {
  unless_full([this] {
    for (const auto& each : reads_) {
      auto batches = read_records(files_, each);
      for (std::size_t i = 0; i < batches.size(); ++i)
        copies_.push_back({each.group, each.records[i].place, std::move(batches[i])});
    }
  });
} catch (const std::bad_alloc&) {
  copies_.clear(); // A later step tries again.
}

std::vector<record_copy> copy_step::take() {
  reads_.clear(); // The chore's own thread may keep the step a little longer.
  return std::exchange(copies_, {});
}

} // namespace troupe
