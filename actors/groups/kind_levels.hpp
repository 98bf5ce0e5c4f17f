/// \file
/// The versions of each kind of group. The catalog takes the place of the links' level reports. Pure.
#pragma once

#include "actors/groups/catalog.hpp"
#include "messages/sighting.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::groups {

/// Every host supports this level for a state machine, and has promised it from its first start.
inline constexpr versioned_level first_host_level = 7;

class kind_levels {
public:
  /// `most` is this host's `max_program_version`. Another host's is awaited for `patience` at most.
  kind_levels(peer_id self, const uuid& disk, std::uint64_t boot, program_version most, duration patience)
      : self_{self}, disk_{disk}, boot_{boot}, most_{most}, patience_{patience} {}

  /// The program has made a group of that kind.
  void note_supported(const std::string& kind, versioned_level supported);
  /// Returns whether that changes which start of its host is connected.
  bool note(const link_sighting& seen, instant now);
  /// Returns whether a link to that host is open, or it is this host.
  [[nodiscard]] bool is_connected(peer_id host) const { return boot_of(host) != 0; }

  /// Finds out how far each kind may switch. Returns the kinds for which that has changed.
  [[nodiscard]] std::vector<std::string> update_holds(const catalog& present, const membership& hosts, instant now);
  /// Returns null unless the program has a later version of that kind.
  [[nodiscard]] const version_hold* hold_of(const std::string& kind) const {
    return holds_.contains(kind) ? &holds_.at(kind) : nullptr;
  }
  /// Returns the lowest setting of all hosts.
  [[nodiscard]] const version_hold& lowest_setting() const { return lowest_; }
  /// Returns whether `update_holds` must follow even if nothing else happens.
  [[nodiscard]] bool awaits_setting() const { return awaits_setting_ && !holds_.empty(); }

  /// Returns the commands that the catalog lacks. `promises` are durable, by kind.
  [[nodiscard]] std::vector<std::string> publications(const catalog& present,
                                                      const std::map<std::string, versioned_level>& promises) const;
  /// Returns what a peer of that kind must know of the other members.
  [[nodiscard]] std::vector<level_report> reports(const catalog& present, const std::string& kind,
                                                  const membership& members) const;
  /// Returns whether a report of that kind may change with a link. That is so only during an upgrade.
  [[nodiscard]] bool is_upgrading(const catalog& present, const std::string& kind, const member_record& host) const;

  [[nodiscard]] const std::map<std::string, versioned_level>& supported() const { return supported_; }

private:
  /// The start at the other end of each link; 0 while it is closed.
  struct link_boots {
    std::uint64_t inward = 0;
    std::uint64_t outward = 0;
    friend bool operator==(const link_boots&, const link_boots&) = default;
  };

  /// Returns the start of that host that is connected; 0 if none is.
  [[nodiscard]] std::uint64_t boot_of(peer_id host) const;

  peer_id self_;
  uuid disk_;
  std::uint64_t boot_;
  program_version most_;
  duration patience_;
  instant patient_until_{};
  bool awaits_setting_ = true;
  version_hold lowest_;
  std::map<std::string, version_hold> holds_;        ///< By kind.
  std::map<std::string, versioned_level> supported_; ///< By kind.
  std::map<peer_id, link_boots> links_;
};

/// Returns what a disk with these `promises` has promised for a kind.
[[nodiscard]] versioned_level promise_for(const std::string& kind,
                                          const std::map<std::string, versioned_level>& promises);

} // namespace troupe::groups
