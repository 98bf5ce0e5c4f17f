/// \file
/// The sockets of an event loop.
#pragma once

#include "actors/loop/socket_calls.hpp"
#include "actors/loop/stream.hpp"
#include "troupe/types.hpp"

#include <poll.h>
#include <sys/epoll.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

namespace troupe {

/// All sockets of one loop, watched with epoll. Everything but `wake` is called on the loop's thread.
///
/// A turn reads each readable socket once, `turn_sockets` of them at most, and they share `turn_bytes`. So
/// megabytes from many clients hold up neither heartbeats nor timers. The next turn goes on with those that were left.
/// Streams with priority may pass the others: see `stream::prioritize`.
///
/// Sends and closes are limited, too. The first `turn_sockets` connections that a turn closes end immediately; further
/// ones queue. Each later turn ends as many from the queue, and one more before each accept.
class sockets {
public:
  /// Throws `std::system_error` if the kernel gives no descriptors.
  explicit sockets(io_interface wanted = io_interface::io_uring);
  ~sockets();
  sockets(const sockets&) = delete;
  sockets& operator=(const sockets&) = delete;

  /// Takes over a connected socket, or one whose connection is under way.
  stream& add(int descriptor, stream_owner& owner);
  /// Takes over a listening socket; `owner` hears of connections.
  stream& listen(int descriptor, stream_owner& owner);
  /// Closes all sockets of `owner`.
  void close_all(const stream_owner& owner);
  /// Gives reloaded credentials to the TLS streams of `owner`. None encrypts or decrypts another byte before its
  /// trust is checked. Each turn also checks `turn_renewals` streams, so idle ones that are no longer trusted end, too.
  void renew_tls(const stream_owner& owner, const tls::shared_credentials& mine);

  /// Waits until a socket has something to say, `wake` is called or `until` has come, and tells the owners.
  /// Nothing: however long. A time that is past: not at all.
  void wait(std::optional<instant> until);
  /// While paused, `wait` serves no socket, and only `wake` or its time ends it. Flushed output is still sent.
  void pause(bool is_paused) { is_paused_ = is_paused; }
  /// Ends `wait`, or the next one, from any thread.
  void wake();
  /// Sends what was flushed, once for each stream, and to `turn_sends` streams at most.
  void send_flushed();
  /// Whether anything is left to send.
  [[nodiscard]] bool has_flushed() const { return !flushed_.empty(); }

  /// Returns the time since the last `wait` woke up.
  [[nodiscard]] duration turn_time() const { return std::chrono::steady_clock::now() - iteration_began_; }
  [[nodiscard]] instant turn_began() const { return iteration_began_; }
  /// Returns how many sockets the last `wait` has found ready: those with priority, or the others.
  [[nodiscard]] std::size_t ready_count(bool with_priority) const { return ready_counts_[with_priority ? 1 : 0]; }
  /// Returns whether a `wait` would return at once, for a socket or a `wake`.
  [[nodiscard]] bool has_input() const;
  /// Counts the sends to streams with priority.
  [[nodiscard]] std::uint64_t priority_sends() const { return priority_sends_; }

  /// Returns the number of streams whose other end is unknown: during a TLS handshake, or with `read_little`.
  [[nodiscard]] std::size_t stranger_count() const { return stranger_count_; }

  /// Returns how many descriptors of streams have been closed so far, and whether more wait for that.
  [[nodiscard]] std::uint64_t closed_count() const { return last_id_ - streams_.size() - closing_.size(); }
  [[nodiscard]] bool is_closing() const { return !closing_.empty(); }

  /// The interface in use, which is `epoll` where the kernel forbids io_uring.
  [[nodiscard]] io_interface interface() { return calls().interface(); }

  /// What one read brings at most.
  static constexpr std::size_t read_bytes = std::size_t{64} << 10;
  /// The same during a TLS handshake, and for `stream::read_little`.
  static constexpr std::size_t little_read_bytes = std::size_t{4} << 10;
  static constexpr std::size_t turn_bytes = std::size_t{1} << 20;
  static constexpr std::size_t turn_sockets = 64;
  static constexpr std::size_t turn_sends = 256;
  static constexpr std::size_t turn_renewals = 256;
  /// Well below an election timeout. With less, a leader with thousands of clients would write smaller batches.
  static constexpr duration priority_wait = std::chrono::milliseconds{20};

private:
  friend class stream;

  socket_calls& calls();
  void forget_closed();
  void collect_events(std::optional<instant> until);
  void add_priority_events();
  stream& take(int descriptor, stream_owner& owner, bool is_listening);
  void accept_from(stream& listener);
  void hear(stream& from, std::uint32_t events);
  void receive_all();
  void on_stream_received(stream& from, const socket_call& call);
  void note_sent(stream& to, std::ptrdiff_t result);
  void watch(stream& which);
  void count_stranger(stream& which);
  void end(stream& which);
  void flush(stream& which);
  void close(stream& which);
  [[nodiscard]] std::unique_ptr<stream> remove(stream& which);
  void await_wake(std::optional<instant> until);
  void close_waiting(std::size_t most);
  void close_descriptor(std::unique_ptr<stream> which);
  [[nodiscard]] int refuse_one(const stream& listener);
  void suspend(stream& listener);
  void resume_listeners();
  void end_input(stream& of);
  static void release(std::vector<char>& output);

  struct handshake_step {
    std::uint64_t stream_id;
    std::string bytes;
  };
  struct renewal {
    const stream_owner* owner;
    tls::shared_credentials credentials;
    std::uint64_t last_stream_id; ///< Later streams have their own credentials.
  };
  [[nodiscard]] bool has_handshakes() const { return !handshakes_[0].empty() || !handshakes_[1].empty(); }
  void renew_some();
  void renew(stream& which);
  void queue_handshake(stream& from, std::string_view bytes);
  void run_handshakes();
  void decrypt(stream& from, std::string_view bytes);
  void encrypt(stream& to);
  static void send_last_record(stream& to);

  int epoll_;
  int wake_;
  int spare_; ///< Given up for a moment when there are no descriptors left.
  bool is_paused_ = false;
  std::uint64_t last_id_ = 0;
  std::size_t stranger_count_ = 0;
  std::vector<char> input_;
  std::string decrypted_;
  std::array<std::deque<handshake_step>, 2> handshakes_; ///< Of nodes and of clients: neither waits behind the other.
  std::vector<renewal> renewals_;                        ///< The newest of each owner, until all streams are checked.
  std::uint64_t next_renewed_ = 0;                       ///< The id at which that check resumes.
  io_interface wanted_;
  std::optional<socket_calls> calls_;
  instant iteration_began_;
  std::array<std::size_t, 2> ready_counts_{};
  std::uint64_t priority_sends_ = 0;
  std::vector<epoll_event> events_;      ///< Of this turn.
  std::vector<stream*> prioritized_;     ///< Open ones only.
  std::vector<pollfd> priority_polls_;   ///< One for each of them.
  std::optional<instant> priority_due_;  ///< While more sockets are ready than a turn takes.
  std::vector<stream*> batch_;           ///< The streams that are received from, or sent to, together.
  std::vector<socket_call> batch_calls_; ///< One for each of them.
  std::map<std::uint64_t, std::unique_ptr<stream>> streams_;
  std::vector<std::uint64_t> suspended_; ///< The ids of listeners that could not accept.
  instant resume_at_;                    ///< When they are watched again.
  std::vector<stream*> flushed_;
  std::vector<stream*> failed_;                 ///< TLS or epoll has refused them: they end in the next turn.
  std::size_t closes_left_ = turn_sockets;      ///< So many more descriptors are closed immediately in this turn.
  std::deque<std::unique_ptr<stream>> closing_; ///< Closed for their owners; their descriptors are still open.
  std::vector<std::unique_ptr<stream>> closed_; ///< Until nobody can be about to look at them.
};

} // namespace troupe
