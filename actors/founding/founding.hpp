/// \file
/// How the members of a new cluster found it, once and all together. Decisions only: no CAF, no sockets, no disk.
#pragma once

#include "actors/link/hello.hpp"
#include "messages/founding.hpp"

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace troupe {

/// What came of a call at the address of the member `asked`.
struct founding_answer {
  peer_id asked;
  /// How whoever is there introduced itself.
  hello words;
  /// It refuses this node, and says why.
  std::optional<refusal_notice> refused = {};
};

/// Somebody has called this node, from `address`, to say where it stands or to be linked as a peer.
struct founding_call {
  std::string address;
  hello words;
};

/// What was last asked to be noted is durable.
struct founding_noted {};

/// Time has passed.
struct founding_tick {};

using founding_event = std::variant<founding_answer, founding_call, founding_noted, founding_tick>;

/// What is to be done now.
struct founding_output {
  /// To be made durable, and said with `founding_noted`.
  std::optional<founding_standing> note;
  /// `standing` has changed: the others are to hear of it at once.
  bool tell = false;
  /// Raft begins: the cluster is founded.
  bool begin = false;
  /// The node must end: the cluster is founded, and knows this member by another disk.
  std::optional<std::string> end;
};

/// The rule, in two durable steps, so that a crash at any point is gone on from:
///
///   - A fresh node agrees when it hears every member at the same time, each of them hears all the others, all were
///     started with the same ids, and each id has one disk; and whoever has agreed already did so on these very disks.
///   - A node that agreed is founded when every other member says that it agreed on the same disks, or one says that it
///     is founded on them.
///
/// A disk agrees once. So no two clusters that are founded share a disk, and every member knows every disk before the
/// first vote: one that is lost later is refused by all others.
///
/// Members of a cluster that was founded before there was this rule (their disks hold votes and no agreement) count as
/// founded. A fresh node joins them when it hears all members and none refuses it.
class founding {
public:
  /// `members` are the addresses of all, this node's included, and `noted` is what its disk says of the founding.
  founding(link_identity me, std::map<peer_id, std::string> members, founding_standing noted);

  [[nodiscard]] founding_output step(const founding_event& event, instant now);

  /// What the others are told.
  [[nodiscard]] const founding_standing& standing() const { return standing_; }

  /// For people: whom the node waits for, or who disagrees, by address. Empty once it is founded.
  [[nodiscard]] const std::string& waits_for() const { return waits_for_; }

  /// What was said counts for so long.
  static constexpr duration heard_for = std::chrono::seconds{3};

private:
  struct heard {
    instant at;
    std::string address;
    hello words;
  };

  void hear(const founding_answer& answer, instant now, founding_output& out);
  void hear(const founding_call& call, instant now, founding_output& out);
  void look(founding_output& out);
  void look_fresh(bool reaches_all, founding_output& out);
  void look_agreed(founding_output& out);
  void note(founding_step step, const member_disks& disks, founding_output& out);
  [[nodiscard]] bool is_founded_on_mine(const hello& words) const;
  [[nodiscard]] std::string trouble_with(peer_id member) const;
  [[nodiscard]] std::string doubled(peer_id id, const uuid& disk) const;
  [[nodiscard]] std::string lost_disk() const;
  [[nodiscard]] std::string name_of(peer_id member) const;

  link_identity me_;
  std::map<peer_id, std::string> members_;
  founding_standing standing_;
  std::map<peer_id, heard> answers_;                  ///< Of who answers at a member's address.
  std::map<std::pair<peer_id, uuid>, heard> callers_; ///< By whom they claim to be, and their disk.
  std::optional<founding_standing> noting_;           ///< On its way to the disk.
  bool is_over_ = false;
  std::string waits_for_;
};

} // namespace troupe
