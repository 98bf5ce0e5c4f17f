/// \file
/// The configurations that a peer knows. Pure.
#pragma once

#include "messages/membership.hpp"
#include "troupe/entry.hpp"

namespace troupe {

/// Two of them matter. The newest in the log decides quorums, committed or not (thesis 4.1). The newest that is known
/// to be committed decides who is heard. The second may come from another node's hello, and be far ahead of the first.
class member_history {
public:
  explicit member_history(const recovered_members& recovered);

  /// Has no members while a node that joined has not reached a configuration entry.
  [[nodiscard]] const membership& newest() const { return logged_.rbegin()->second; }
  [[nodiscard]] log_index newest_index() const { return logged_.rbegin()->first; }
  [[nodiscard]] const configuration& ids() const { return ids_; } ///< Of the newest.
  [[nodiscard]] const membership& at(log_index index) const;
  [[nodiscard]] const membership& committed() const { return committed_; }
  /// The newest configuration, or the committed one while the log lacks it.
  [[nodiscard]] const membership& latest() const { return is_behind() ? committed_ : newest(); }
  [[nodiscard]] const linked_members& linked() const { return linked_; }

  void append(const entry_batch& batch);
  /// The configuration before the cut counts again.
  void truncate_from(log_index index);
  /// A snapshot takes the place of the log up to `index`.
  void install(log_index index, const std::optional<membership>& of_snapshot);
  void forget_up_to(log_index index);
  void commit(log_index index) { learn(at(index)); }
  void hear(const linked_members& linked);

  /// Whether what comes from `id` comes from the disk that is that member now.
  [[nodiscard]] bool hears(peer_id id) const;
  /// Whether the log lacks a committed configuration. Its ids may then mean disks that are long gone, so the peer must
  /// count no votes and no acknowledgements. Nothing is lost by that: it could not be elected anyway.
  [[nodiscard]] bool is_behind() const;
  /// A voter whose removal is not committed still runs: it may be the only one with that entry (thesis 4.2.2).
  [[nodiscard]] bool may_run(peer_id self) const;

private:
  void add(log_index index, const membership& members);
  void learn(const membership& committed);

  std::map<log_index, membership> logged_; ///< There is always one at index 0.
  configuration ids_;
  membership committed_;
  linked_members linked_;
};

} // namespace troupe
