/// \file
/// Sets the options of a node's stores, and sums up their statistics.
#pragma once

#include "app/store/key_changes.hpp"
#include "app/store/store.hpp"
#include "messages/machine_visit.hpp"

#include <cstdint>
#include <utility>

namespace troupe::sharding {
class host;
}

namespace troupe::resp {

class store_visitor final : public machine_visitor {
public:
  /// For the arguments, see `kv::store::set_options`.
  store_visitor(const commands::replica_options& options, commands::event_listener notify_keys)
      : options_{options}, notify_keys_{std::move(notify_keys)} {}

  void visit(state_machine& machine) override;

  std::uint64_t memory_limit = 0;
  bool sheds_caches = false;
  bool sheds_backups = false; ///< And moves.
  commands::store_statistics found;

private:
  void visit_group(sharding::host& group);

  commands::replica_options options_;
  commands::event_listener notify_keys_;
};

} // namespace troupe::resp
