/// \file
/// The keeper's calls to group 0. Each ends once the keeper has followed the catalog up to its effect. Pure.
#pragma once

#include "actors/groups/catalog.hpp"
#include "troupe/client_messages.hpp"

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace troupe::groups {

/// A reply comes from the leader, and may overtake its entry. A program could then not make the group that it has
/// just created. So each continuation runs in `step`, once the keeper's own catalog shows the effect.
class catalog_client {
public:
  using result = std::expected<catalog_answer, refusal>;
  using continuation = std::function<void(const result&)>;
  using result_handler = std::function<void(group_result)>;
  using refusal_handler = std::function<void(std::string)>;

  /// The keeper keeps `present` and `hosts` up to date. A call ends within about `deadline`.
  catalog_client(const catalog& present, const membership& hosts, duration deadline)
      : catalog_{present}, hosts_{hosts}, deadline_{deadline} {}

  void command(std::string content, continuation then);
  /// Continues once the catalog and the hosts here are as new as they are now at the leader.
  void read(continuation then);

  /// These three are `create`, `find` and `remove` of `group_host`.
  void ask(const group_spec& spec, const result_handler& then, bool has_read = false);
  void ask(const std::string& name, const result_handler& then);
  void ask(group_id id, const result_handler& then);
  /// Passes on why the disk of that host must stay. That is empty if it may go.
  void check_leaving(peer_id host, bool is_replaced, const refusal_handler& then, int looks = looks_at_leaving_host);

  /// These members are committed in that group. `inform` copies them into the catalog.
  void note_members(group_id id, const membership& members);
  /// Sends `commands`, and the members that the catalog lacks. One such round may be under way at a time.
  void inform(std::vector<std::string> commands, const std::function<void()>& on_refusal);
  [[nodiscard]] bool is_informing() const { return informing_ > 0; }

  void note_reply(std::uint64_t number, const outcome& reply);

  struct request {
    std::uint64_t number = 0;
    operation what = operation::query;
    std::string content;
  };
  /// Returns the calls to send. Their deadlines count from `now`.
  [[nodiscard]] std::vector<request> take_requests(instant now);

  /// Runs the continuations that are due. The keeper has followed the catalog up to that `version`.
  /// A call that is late ends as `uncertain`, because nothing here shows its effect.
  void step(std::uint64_t version, instant now);

  /// Returns whether `retry` and `step` must follow even if nothing else happens.
  [[nodiscard]] bool waits() const { return !replied_.empty() || !next_looks_.empty(); }
  void retry();

  /// Ends all open calls as `uncertain`, and later ones at once as `stopped`.
  void close();

private:
  /// A group that has just moved may still be on its way into the catalog. So a refusal takes several looks.
  static constexpr int looks_at_leaving_host = 4;

  struct open_call {
    continuation then;
    instant deadline = {};
    result reply = {};
  };

  void add(operation what, std::string content, continuation then);
  void change(std::string content, const result_handler& then);
  [[nodiscard]] group_result result_of(group_id id) const;

  const catalog& catalog_;
  const membership& hosts_;
  duration deadline_;
  bool is_closed_ = false;
  std::uint64_t last_number_ = 0;
  std::map<group_id, membership> unrecorded_;
  std::size_t informing_ = 0; ///< Calls of `inform` that are under way.
  std::vector<request> unsent_;
  std::map<std::uint64_t, open_call> open_;
  std::vector<open_call> replied_;
  std::vector<std::function<void()>> next_looks_; ///< Of `check_leaving`.
};

} // namespace troupe::groups
