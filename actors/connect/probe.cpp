#include "actors/connect/probe.hpp"

#include "actors/link/socket.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>

namespace troupe {

prober::prober() : cancelled_{::eventfd(0, EFD_CLOEXEC)} {
  if (cancelled_ < 0)
    throw std::system_error{errno, std::generic_category(), "connect: there is no descriptor for the handle"};
}

prober::~prober() {
  ::close(cancelled_);
}

void prober::cancel() const {
  ::eventfd_write(cancelled_, 1);
}

// The kernel of a frozen host accepts connections, too. So a probe waits for the first bytes of CAF's handshake.
std::expected<endpoint, std::string> prober::probe(const endpoint& where) const {
  constexpr int most_milliseconds = 3000;
  const auto resolved = resolve_addresses(where);
  if (const auto* why = std::get_if<std::string>(&resolved))
    return std::unexpected{*why};
  std::string trouble = "it has no address";
  for (const auto& address : std::get<std::vector<socket_address>>(resolved)) {
    const auto begun = begin_connect(address, {});
    if (const auto* why = std::get_if<std::string>(&begun)) {
      trouble = *why;
      continue;
    }
    std::array<pollfd, 2> waits{{{std::get<int>(begun), POLLIN, 0}, {cancelled_, POLLIN, 0}}};
    while (::poll(waits.data(), waits.size(), most_milliseconds) < 0 && errno == EINTR) {
    }
    int fault = ETIMEDOUT;
    if (socklen_t size = sizeof fault; waits[0].revents != 0)
      ::getsockopt(waits[0].fd, SOL_SOCKET, SO_ERROR, &fault, &size);
    ::close(waits[0].fd);
    if (fault == 0)
      return parse_endpoint(to_string(address)).value_or(where);
    trouble = fault == ETIMEDOUT ? "it does not reply, or is no published actor's port"
                                 : std::generic_category().message(fault);
  }
  return std::unexpected{trouble};
}

} // namespace troupe
