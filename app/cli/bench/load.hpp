/// \file
/// Many clients of one server, on one thread.
#pragma once

#include "app/cli/bench/connection.hpp"
#include "app/cli/bench/due_times.hpp"
#include "app/cli/bench/measurement.hpp"
#include "app/cli/bench/poller.hpp"
#include "app/cli/bench/reply_counter.hpp"
#include "app/cli/bench/requests.hpp"
#include "app/cli/bench/waiting_requests.hpp"

#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <vector>

namespace troupe::bench {

/// Keeps its clients connected and asks what it is told to. Nothing is allocated for a request.
class load {
public:
  load(const server_address& server, const bench_settings& settings, requests& asks);

  /// Connects all clients, and has the server answer each. Says why one could not; nothing if all could.
  [[nodiscard]] std::string connect();

  static constexpr std::uint64_t always_possible = 16;

  /// What to ask, and when to stop.
  struct task {
    bool writes_all_keys = false; ///< A SET of every key, from the first on, until one fails; else the workload.
    std::uint64_t most = std::numeric_limits<std::uint64_t>::max(); ///< Requests.
    duration lasts = std::chrono::hours{24};
    std::uint64_t rate = 0;     ///< Requests per second; 0: as fast as replies come.
    std::uint64_t pipeline = 1; ///< Requests that each client has under way at a time; at most that of the settings,
                                ///< or `always_possible`.
  };

  /// Is called many times a second, and ends the run early by saying false.
  using watcher = std::function<bool(instant now, const measurement& so_far)>;

  /// Plays it, and waits for the last replies. With a rate, requests that are due are asked as soon as a client has
  /// room, and their latency counts from when they were due. Without, each client asks as many as its pipeline takes,
  /// and the next ones when all are answered.
  [[nodiscard]] measurement run(const task& what, const watcher& goes_on);

  /// Requests that were due and that no client had room for, in the last run.
  [[nodiscard]] std::uint64_t never_asked() const { return never_asked_; }
  /// Why nobody is connected; empty if somebody is.
  [[nodiscard]] std::string trouble() const { return open_ == 0 ? trouble_ : std::string{}; }

private:
  struct client {
    enum class stage { closed, connecting, greeting, open };

    client(poller& waits, std::uint32_t name, std::size_t most_waiting) : line{waits, name}, waiting{most_waiting} {}

    connection line;
    stage at = stage::closed;
    outgoing out;
    reply_counter replies;
    waiting_requests waiting;
    std::uint64_t to_ask = 0;   ///< Of the pipeline that it fills now.
    unsigned greetings = 0;     ///< Answers to AUTH and PING that have not come.
    std::string greeting_error; ///< The first.
    instant lost_at;
    bool is_asking = false; ///< Has requests to send that were due.
  };

  struct running {
    const task& what;
    measurement& into;
    std::uint64_t most; ///< Requests to ask.
    std::optional<due_times> due;
    std::uint64_t asked = 0;
    bool is_over = false; ///< Nothing more is asked.

    [[nodiscard]] bool asks_more() const { return !is_over && asked < most; }
    [[nodiscard]] bool is_due(instant now) const { return asks_more() && due->of(asked) <= now; }
  };

  void begin_connecting(client& who);
  void connect_lost_ones(instant now);
  void lose(client& who, const std::string& why);

  void take_events(instant now, instant until, bool exactly);
  void go_on(client& who, const poller::event& event);
  void read_from(client& who);
  // Both say why the connection is of no use any more; nothing if it is.
  [[nodiscard]] std::string take_greeting(client& who, std::string_view& bytes);
  [[nodiscard]] std::string take_replies(client& who, std::string_view bytes, instant now);

  void ask(client& who, instant since);
  void fill(client& who, instant now);
  void fill_due(client& who, instant now);
  [[nodiscard]] bool has_room(const client& who) const;
  void hand_out_due(instant now);
  void give_up_waiting();

  server_address server_;
  requests& asks_;
  duration timeout_; ///< For connections, and for the last replies.
  poller poller_;
  std::vector<client> clients_;
  std::vector<char> buffer_;
  std::string greeting_;   ///< What each client says first.
  unsigned greetings_ = 0; ///< How many answers that has.
  std::string trouble_;
  std::size_t open_ = 0;            ///< Clients that are connected and greeted.
  std::size_t waiting_ = 0;         ///< Requests of all clients that have no reply.
  std::size_t next_ = 0;            ///< The client whose turn is next, if there is a rate.
  std::vector<std::size_t> asking_; ///< Clients with requests to send that were due.
  bool all_are_busy_ = false;
  std::uint64_t never_asked_ = 0;
  running* running_ = nullptr;
};

} // namespace troupe::bench
