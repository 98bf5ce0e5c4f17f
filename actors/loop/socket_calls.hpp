/// \file
/// Receives from many sockets, or sends to many, with one system call where the kernel allows io_uring.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

struct io_uring;

namespace troupe {

/// How a loop moves the bytes of its sockets. Either way epoll tells which sockets are ready.
enum class io_interface {
  io_uring, ///< One system call for all receives of a turn, and one for all sends.
  epoll,    ///< One system call for each.
};

[[nodiscard]] std::string_view to_string(io_interface which);

/// One receive or send.
struct socket_call {
  int descriptor = -1;
  std::span<char> bytes;     ///< What to send, or the room to receive into.
  std::ptrdiff_t result = 0; ///< Bytes moved, or a negated `errno`. `-EAGAIN`: the call would have had to wait.
};

/// No call waits for its socket, and all have ended when `receive` or `send` returns. So the kernel holds no buffer and
/// no socket in between: any thread may take the next turn, and a killed process frees its ports at once.
class socket_calls {
public:
  /// Falls back to `epoll` if the kernel forbids io_uring, or is older than Linux 5.18.
  explicit socket_calls(io_interface wanted);

  /// The interface in use. It changes to `epoll` for good if the kernel ever refuses a submission.
  [[nodiscard]] io_interface interface() const { return ring_ ? io_interface::io_uring : io_interface::epoll; }

  void receive(std::span<socket_call> calls) { run(direction::receive, calls); }
  void send(std::span<socket_call> calls) { run(direction::send, calls); }

private:
  enum class direction { receive, send };
  struct ring_closer {
    void operator()(::io_uring* ring) const;
  };

  void run(direction way, std::span<socket_call> calls);
  /// Returns how many of the first calls it has made.
  std::size_t run_in_ring(direction way, std::span<socket_call> calls);

  std::unique_ptr<::io_uring, ring_closer> ring_;
};

} // namespace troupe
