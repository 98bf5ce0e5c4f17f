/// \file
/// The decisions of a handle from `connect` (docs/decisions/0050-client-handles.md).
#pragma once

#include "actors/connect/host_watch.hpp"
#include "actors/connect/request_line.hpp"
#include "messages/handle_protocol.hpp"
#include "troupe/client_messages.hpp"

#include <map>
#include <utility>

namespace troupe {

namespace handle_event {

/// It ends with exactly one reply.
struct request {
  std::uint64_t waiter = 0; ///< Not 0.
  std::uint64_t actor = 0;  ///< Counts the senders from 1. 0 for an anonymous message.
  /// With a signature, `content` has only the fields. A host names the tag.
  std::optional<std::size_t> signature = {};
  std::string content = {};
};
struct actor_exited {
  std::uint64_t actor = 0;
  std::string reason;
};
/// Each lookup ends with the name's numeric addresses, or with the reason why there are none.
struct looked_up {
  std::size_t name = 0;
  std::expected<std::vector<std::string>, std::string> addresses;
};
/// Each dial ends with one of these two, unless the core closes it. `disconnected` also ends a connection.
struct connected {
  std::size_t host = 0;
};
struct disconnected {
  std::size_t host = 0;
  host_trouble why;
};
/// Bytes of the host have arrived, or the backlog for it has shrunk.
struct alive {
  std::size_t host = 0;
};
/// A connection delivers all messages in order, until it ends.
struct received {
  std::size_t host = 0;
  std::string_view bytes;
};
/// No more requests come.
struct released {};
/// Must follow any other event. Only this one sends, so several events make one message.
struct flush {};
struct timer {
  instant due;
};

} // namespace handle_event

struct handle_output {
  struct message {
    std::size_t host = 0;
    std::string bytes;
  };
  std::vector<std::size_t> closes; ///< These come first. A closed connection brings no more events.
  std::vector<std::size_t> lookups;
  std::vector<std::pair<std::size_t, std::string>> dials; ///< Each host, and its numeric address.
  std::vector<message> messages;
  /// Each waiter's outcome. A refusal may have its cause in `answer`.
  std::vector<std::pair<std::uint64_t, outcome>> replies;
  std::optional<instant> timer;
  bool has_ended = false;
};

/// Sends all open requests to one host. After a failure it begins a new *attempt*, and sends them all again.
class handle_core {
public:
  /// Further requests are refused as `busy`.
  static constexpr std::size_t most_waiting = std::size_t{1} << 18;

  handle_core(const std::vector<std::string>& addresses, std::vector<std::string> signatures, duration timeout,
              std::uint64_t seed = 1)
      : hosts_{addresses, seed}, signatures_{std::move(signatures)}, tags_(signatures_.size()), timeout_{timeout} {}

  template <class Event>
  // NOLINTNEXTLINE(performance-unnecessary-value-param): other events are moved from.
  [[nodiscard]] handle_output step(Event event, instant now) {
    note_time(now);
    handle(std::move(event));
    return std::exchange(out_, {});
  }

private:
  struct unsorted {
    handle_entry entry;
    std::optional<std::size_t> signature;
  };
  /// What a host's first status has shown of its program.
  struct host_program {
    std::vector<std::string> tags;
    bool has_monitors = false;
  };

  void note_time(instant now);
  void handle(handle_event::request&& request);
  void handle(handle_event::actor_exited&& exit);
  void handle(const handle_event::looked_up& event) { hosts_.note_addresses(event.name, event.addresses, now_); }
  void handle(handle_event::connected event) { hosts_.note_connected(event.host, now_); }
  void handle(handle_event::disconnected&& event);
  void handle(handle_event::alive event) { hosts_.note_life(event.host, now_); }
  void handle(handle_event::received event);
  void handle(handle_event::released) { is_released_ = true; }
  void handle(handle_event::flush);
  void handle(handle_event::timer event) { timer_due_ = event.due == timer_due_ ? instant::max() : timer_due_; }

  void receive(std::size_t host, const host_status& status);
  void receive(const host_answer& answer);
  void receive_session(const host_answer& answer);
  void note_failure(refusal why, std::string_view cause);

  void follow_cluster();
  void sort_arrivals();
  void sort(unsorted next);
  void check_idle_session();
  void end_overdue();
  void release_reads();
  void finish(handle_entry& entry, handle_entry::fate end, outcome how);
  /// Returns the outcome of a request that is given up.
  [[nodiscard]] outcome outcome_of(const handle_entry& entry, refusal why, std::string_view cause) const;
  /// Returns the outcome of a request that has waited too long since that time, or that the hosts refuse.
  [[nodiscard]] std::optional<outcome> give_up(const handle_entry& entry, instant since) const;
  void close_if_done();

  [[nodiscard]] instant watch_hosts();
  void begin_attempt();
  void leave_session();
  void send_to(std::size_t host);
  void add_requests(request_line& line, std::string& bytes);
  [[nodiscard]] std::size_t count_waiting() const {
    return arrivals_.size() + commands_.size() + reads_.size() + held_reads_.size();
  }

  host_watch hosts_;
  std::vector<std::string> signatures_;
  std::vector<std::string> tags_; ///< Of each signature; empty while no host takes it.
  duration timeout_;
  std::map<std::size_t, host_program> programs_; ///< Of the hosts that are not known to be in the handle's cluster.
  bool has_status_ = false;                      ///< A host of that cluster has taken this handle.
  bool has_monitors_ = false;

  std::deque<unsorted> arrivals_; ///< Only a host's status tells commands from reads.
  request_line commands_;
  request_line reads_;
  std::multimap<std::uint64_t, handle_entry> held_reads_; ///< By the number of their sender's last command.
  std::map<std::uint64_t, std::uint64_t> last_commands_;  ///< Of each actor.

  std::uint64_t session_ = 0;
  instant session_used_at_{};
  std::uint64_t session_check_ = 0; ///< Later commands wait until this one has shown that the session still exists.
  bool is_session_over_ = false;    ///< A host has reported that. The attempt's other answers are still awaited.

  std::uint64_t attempt_ = 1;
  std::optional<std::size_t> target_; ///< The host of this attempt, once it has sent anything.
  std::size_t unanswered_ = 0;
  std::size_t sent_bytes_ = 0;
  bool is_opening_ = false;
  bool has_failed_ = false; ///< The attempt sends no more, and ends when its copies are back.
  bool wants_other_host_ = false;
  duration next_pause_{};
  instant paused_until_{};
  outcome hindrance_{refusal::no_leader, {}}; ///< Why requests wait.

  bool is_released_ = false;
  std::optional<instant> ends_at_;
  instant timer_due_ = instant::max();
  instant now_{};
  instant resumed_at_{}; ///< When the last pause of this process has ended.
  handle_output out_;
};

} // namespace troupe
