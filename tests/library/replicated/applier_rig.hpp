/// \file
/// An applier without actors, fed by hand.
#pragma once

#include "actors/applier/applier_core.hpp"

namespace troupe::library {

struct applier_rig {
  using entries = std::vector<std::pair<entry_kind, std::string>>;

  explicit applier_rig(const std::shared_ptr<state_machine>& machine)
      : core{peer_id{1}, {}, machine, 10, 2, checkpoints::resume(*machine, 2)} {}

  void step(auto event) {
    take(core.step(std::move(event), {}));
    while (core.has_work())
      take(core.step(work_on{}, {}));
  }

  void take(applier_output out) {
    failure += out.failure;
    reports.insert(reports.end(), out.to_peer.begin(), out.to_peer.end());
    replies.insert(replies.end(), out.replies.begin(), out.replies.end());
    builds += out.build ? 1 : 0;
  }

  /// Returns the next batch of the log.
  entry_batch batch(std::int64_t time, const entries& all) {
    entry_block_builder builder;
    for (const auto& [kind, content] : all)
      builder.add(kind, content);
    return entry_batch::stamp(builder.take(), term_number{1}, std::exchange(next, next + all.size()), time);
  }

  void apply(std::int64_t time, const entries& all) { step(apply_entries{{batch(time, all)}, {}}); }

  applier_core core;
  log_index next{1};
  std::string failure;
  decltype(applier_output::to_peer) reports;
  std::vector<client_reply> replies;
  int builds = 0;
};

} // namespace troupe::library
