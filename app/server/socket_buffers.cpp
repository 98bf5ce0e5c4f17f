#include "app/server/socket_buffers.hpp"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>

namespace troupe::resp {

namespace {

/// Replaces the kernel's limit on retransmissions by a longer one, or restores it.
/// A lasting TCP_USER_TIMEOUT would end a slow reader, and keep a vanished idle client or a closed socket for too long.
void prolong_retransmissions(int socket, std::optional<duration> by) {
  constexpr std::chrono::minutes usual_limit{16};
  const int limit = by ? static_cast<int>((usual_limit + *by) / std::chrono::milliseconds{1}) : 0;
  static_cast<void>(::setsockopt(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, &limit, sizeof limit));
}

} // namespace

void bound_unsent_output(int socket) {
  const int bytes = 128 << 10;
  static_cast<void>(::setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes));
}

void drop_unsent_at_close(int socket) {
  const linger none{.l_onoff = 1, .l_linger = 0};
  if (unsent_bytes_in(socket) > 0)
    static_cast<void>(::setsockopt(socket, SOL_SOCKET, SO_LINGER, &none, sizeof none));
}

std::int64_t unsent_bytes_in(int socket) {
  int bytes = 0;
  return ::ioctl(socket, SIOCOUTQNSD, &bytes) == 0 ? bytes : 0;
}

std::int64_t unread_bytes_in(int socket) {
  int bytes = 0;
  return ::ioctl(socket, FIONREAD, &bytes) == 0 ? bytes : 0;
}

std::optional<pending_output> check_pending_output(int socket, duration keepalive) {
  int bytes = 0;
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::ioctl(socket, SIOCOUTQ, &bytes) != 0 || bytes == 0
      || ::getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) {
    prolong_retransmissions(socket, std::nullopt);
    return std::nullopt;
  }
  using std::chrono::milliseconds;
  const milliseconds silent_for{std::min(info.tcpi_last_ack_recv, info.tcpi_last_data_recv)};
  const milliseconds stalled_for{info.tcpi_last_data_sent};
  const bool is_awaited = info.tcpi_retransmits > 0 && stalled_for < silent_for && silent_for < keepalive;
  prolong_retransmissions(socket, is_awaited ? std::optional{keepalive} : std::nullopt);
  // A full reader may drop what is in flight, and still reply to each of the ever rarer retransmissions.
  const bool is_unanswered = info.tcpi_unacked > 0 && stalled_for < silent_for && stalled_for >= milliseconds{500};
  return pending_output{silent_for, stalled_for, is_unanswered || info.tcpi_probes >= 2};
}

} // namespace troupe::resp
