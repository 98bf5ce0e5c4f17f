#include "app/server/socket_buffers.hpp"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace troupe::resp {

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

} // namespace troupe::resp
