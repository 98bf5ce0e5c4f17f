// The options of a link's socket.
#include "tests/library/links/host.hpp"
#include "tests/library/links/raw_end.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>

using namespace troupe;
using namespace troupe::testing;

TEST_CASE("a link leaves its send buffer to the kernel, and bounds only the unsent bytes") {
  const auto option_of = [](int socket, int level, int name) {
    int value = 0;
    socklen_t size = sizeof value;
    REQUIRE(::getsockopt(socket, level, name, &value, &size) == 0);
    return static_cast<std::size_t>(value);
  };
  raw_door door;
  const auto address = numeric_addresses({"127.0.0.1", door.port()}).at(0);
  const int link = begin_connect(address, {}).value();
  const auto accepted = door.accept();
  const int plain = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  REQUIRE(::connect(plain, reinterpret_cast<const sockaddr*>(&address.bytes), address.size) == 0);
  CHECK(option_of(link, SOL_SOCKET, SO_SNDBUF) == option_of(plain, SOL_SOCKET, SO_SNDBUF));
  CHECK(option_of(link, IPPROTO_TCP, TCP_NOTSENT_LOWAT) == link_options{}.kernel_unsent_bytes);
  ::close(link);
  ::close(plain);
}
