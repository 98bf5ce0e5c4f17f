/// \file
/// The members of a cluster, and how they are changed while it serves. See docs/operate/members.md.
#pragma once

#include "troupe/types.hpp"
#include "troupe/uuid.hpp"

#include <cstdint>
#include <string>

namespace troupe {

enum class member_role : std::uint8_t {
  invited,     ///< The member has not used its ticket yet, and receives nothing.
  catching_up, ///< The member receives the log, and becomes a voter by itself.
  learner,     ///< The member receives the log, and has no vote until it is promoted.
  voter,
  leaving, ///< A voter whose removal has begun.
};

/// A member is an id with its disk. The same id with another disk is another member.
struct member_info {
  peer_id id;
  member_role role = member_role::voter;
  std::string address; ///< Where other nodes reach it.
  uuid disk;           ///< All zeros if it is not known yet.
};

struct member_change {
  enum class kind : std::uint8_t {
    add,     ///< Invites `id` at `address`. For an id that is invited already, the new ticket replaces the old.
    remove,  ///< Removes `id`. Its disk can never rejoin.
    promote, ///< Makes a learner a voter.
    replace, ///< Removes the disk of `id`, and then invites `id` again. Without `address`, at the old one.
    move,    ///< Gives `id` another `address`.
  };

  kind what = kind::add;
  peer_id id;
  std::string address = {};   ///< `HOST:PORT` or `[V6]:PORT`.
  bool stays_learner = false; ///< Of `add` and `replace`: it does not become a voter by itself.
};

struct change_result {
  enum class kind : std::uint8_t {
    done,     ///< Committed: durable on a majority.
    not_done, ///< Nothing has changed, and nothing will.
    unknown,  ///< It may have been done, in part or whole, or may yet be. The same change may be asked for again.
  };

  kind what = kind::not_done;
  std::string why = {};    ///< For the operator, unless it is done.
  std::string ticket = {}; ///< After `add` and `replace`: a secret line of text that lets one disk join.
};

} // namespace troupe
