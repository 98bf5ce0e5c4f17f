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
  kind_levels(peer_id self, const uuid& disk, std::uint64_t boot) : self_{self}, disk_{disk}, boot_{boot} {}

  /// The program has made a group of that kind.
  void note_supported(const std::string& kind, versioned_level supported);
  /// Returns whether that changes which start of its host is connected.
  bool note(const link_sighting& seen);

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

  peer_id self_;
  uuid disk_;
  std::uint64_t boot_;
  std::map<std::string, versioned_level> supported_; ///< By kind.
  std::map<peer_id, link_boots> links_;
};

/// Returns what a disk with these `promises` has promised for a kind.
[[nodiscard]] versioned_level promise_for(const std::string& kind,
                                          const std::map<std::string, versioned_level>& promises);

} // namespace troupe::groups
