#include "app/server/unix_socket.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace troupe::resp {

namespace {

int open_unix_socket() {
  return ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

/// Removes the socket file of a process that has ended. Returns why the path stays taken, or nothing if it is free.
std::string clear_stale_socket(const sockaddr_un& address) {
  struct stat found {};
  if (::lstat(address.sun_path, &found) != 0)
    return {};
  if (!S_ISSOCK(found.st_mode))
    return "a file that is no socket is there; name another path";
  const int probe = open_unix_socket();
  const int fault = ::connect(probe, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 ? 0 : errno;
  ::close(probe);
  if (fault == 0 || fault == EAGAIN)
    return "another process listens there; stop it, or name another path";
  if (fault != ECONNREFUSED)
    return std::strerror(fault);
  return ::unlink(address.sun_path) == 0 ? "" : std::strerror(errno);
}

} // namespace

std::expected<int, std::string> listen_on_unix_socket(const std::string& path, mode_t mode) {
  const auto cannot = "cannot listen on " + path + ": ";
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.copy(address.sun_path, sizeof address.sun_path - 1) < path.size())
    return std::unexpected{cannot + std::strerror(ENAMETOOLONG)};
  if (const auto why = clear_stale_socket(address); !why.empty())
    return std::unexpected{cannot + why};
  // Nobody can connect before `listen`, so the mode holds for the first client.
  const int socket = open_unix_socket();
  if (socket >= 0 && ::bind(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0
      && ::chmod(address.sun_path, mode) == 0 && ::listen(socket, SOMAXCONN) == 0)
    return socket;
  const int fault = errno;
  ::close(socket);
  return std::unexpected{cannot + std::strerror(fault) + (fault == ENOENT ? "; make its directory first" : "")};
}

bool is_unix_socket(int socket) {
  int domain = 0;
  socklen_t size = sizeof domain;
  return ::getsockopt(socket, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 && domain == AF_UNIX;
}

} // namespace troupe::resp
