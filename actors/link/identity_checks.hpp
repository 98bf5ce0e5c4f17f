/// \file
/// Who is at the other end of a link: a member with its own disk, in its newest start, or somebody who is refused.
#pragma once

#include "actors/link/hello.hpp"

#include <utility>

namespace troupe {

/// A node listens to another only once it has durably recorded that one's disk and start. So it recognises a wiped
/// disk, or an older copy, even after its own restart. Of each member one hello per direction waits for that record.
/// A newer start is recorded only from an outbound hello: see `judge_caller`.
/// Members and their addresses come from the log, from a recorded start, or from an outbound hello.
class identity_checks {
public:
  struct hello_heard {
    hello words;
    bool is_inbound = false;
    std::uint64_t link = 0; ///< The inbound connection, or the dialer's attempt.
  };
  /// As output it is to be made durable. As event it is durable.
  struct record {
    peer_id peer;
    acquaintance met;
  };
  struct verdict : hello_heard {
    std::optional<refusal_notice> refusal;
  };
  /// To be carried out in this order.
  struct output {
    std::optional<membership> former_members; ///< A newer configuration has replaced this one.
    std::vector<record> records;
    bool is_first_meeting = false;
    std::vector<verdict> verdicts;
  };

  /// `known` is durable. `me` takes on newer configurations, and must outlive this.
  identity_checks(link_identity& me, acquaintances known) : me_{&me}, known_{std::move(known)} {}

  /// No check depends on the time.
  [[nodiscard]] output step(const auto& event) {
    handle(event);
    return std::exchange(out_, {});
  }

  [[nodiscard]] const acquaintances& known() const { return known_; }

private:
  void handle(const hello_heard& heard);
  void handle(const record& durable);
  void handle(const membership& committed);
  [[nodiscard]] bool is_confirmed(const hello_heard& heard) const;
  [[nodiscard]] bool is_recorded(peer_id peer) const;

  link_identity* me_;
  acquaintances known_;
  acquaintances durable_ = known_;
  std::map<peer_id, std::map<bool, hello_heard>> waiting_;
  output out_;
};

} // namespace troupe
