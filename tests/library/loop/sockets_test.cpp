#include "actors/loop/sockets.hpp"
#include "tests/library/loop/forbidden_calls.hpp"
#include "tests/support/resource_limit.hpp"

#include <doctest/doctest.h>

#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <utility>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

/// Notes what it hears, and does what the test says when it hears bytes.
struct listener final : stream_owner {
  void on_stream_connection(stream&) override { heard += "+"; }
  void hear_bytes(stream& from, std::string_view bytes) override {
    heard += bytes;
    if (on_bytes)
      on_bytes(from);
  }
  void on_stream_sent(stream&, std::size_t bytes) override { sent += bytes; }
  void on_stream_end_of_input(stream&) override { heard += "|"; }
  void on_stream_end(stream&) override { heard += "!"; }

  std::string heard;
  std::size_t sent = 0;
  std::function<void(stream&)> on_bytes;
};

/// Returns both ends of a connection over loopback. Reads of the second one block.
std::array<int, 2> tcp_pair() {
  const int listening = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in name{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
  auto* address = reinterpret_cast<sockaddr*>(&name);
  socklen_t size = sizeof name;
  REQUIRE(::bind(listening, address, size) == 0);
  REQUIRE(::getsockname(listening, address, &size) == 0);
  REQUIRE(::listen(listening, 1) == 0);
  const int dialing = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  REQUIRE(::connect(dialing, address, size) == 0);
  const int accepted = ::accept4(listening, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  ::close(listening);
  return {accepted, dialing};
}

/// A stream, and its other end in the hands of the test.
struct pair_of_ends {
  explicit pair_of_ends(sockets& on, stream_owner& owner, int family = AF_UNIX) {
    std::array<int, 2> ends{};
    if (family == AF_UNIX)
      REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) == 0);
    else
      ends = tcp_pair();
    ours = &on.add(ends[0], owner);
    other = ends[1];
  }
  ~pair_of_ends() { hang_up(); }
  pair_of_ends(const pair_of_ends&) = delete;
  pair_of_ends& operator=(const pair_of_ends&) = delete;

  void say(std::string_view bytes) const {
    REQUIRE(::write(other, bytes.data(), bytes.size()) == ssize_t(bytes.size()));
  }
  [[nodiscard]] std::string take() const {
    auto all = std::string{};
    std::array<char, 65536> some{};
    for (ssize_t got = 0; (got = ::read(other, some.data(), some.size())) > 0;)
      all.append(some.data(), static_cast<std::size_t>(got));
    return all;
  }
  [[nodiscard]] bool has_ended() const {
    pollfd asked{other, POLLRDHUP, 0};
    return ::poll(&asked, 1, 0) == 1;
  }
  void hang_up() {
    if (other >= 0)
      ::close(std::exchange(other, -1));
  }

  stream* ours = nullptr;
  int other = -1;
};

/// Has the test run once with each.
io_interface each_interface() {
  auto which = io_interface::io_uring;
  SUBCASE("io_uring") {}
  SUBCASE("epoll") {
    which = io_interface::epoll;
  }
  return which;
}

/// Leaves a connection in the backlog of a new listening socket.
stream& connect_once(sockets& all, stream_owner& owner) {
  const int listening = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  sockaddr_un name{AF_UNIX, {}};
  auto* address = reinterpret_cast<sockaddr*>(&name);
  socklen_t size = sizeof name;
  REQUIRE(::bind(listening, address, sizeof name.sun_family) == 0); // The kernel picks a name.
  REQUIRE(::getsockname(listening, address, &size) == 0);
  REQUIRE(::listen(listening, 1) == 0);
  const int dialing = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  REQUIRE(::connect(dialing, address, size) == 0);
  ::close(dialing);
  return all.listen(listening, owner);
}

void turn(sockets& all) {
  all.wait(instant{});
  all.send_flushed();
}

} // namespace

TEST_CASE("Bytes are heard and sent, once for all that is said in a turn") {
  sockets all{each_interface()};
  listener owner;
  pair_of_ends ends{all, owner};
  ends.say("ab");
  turn(all);
  CHECK(owner.heard == "ab");
  for (const char each : {'x', 'y'}) {
    ends.ours->output().push_back(each);
    ends.ours->flush();
  }
  CHECK(ends.take() == "");
  all.send_flushed();
  CHECK(ends.take() == "xy");
  CHECK(owner.sent == 2);
}

TEST_CASE("Whoever is not to be read waits, and says nothing twice") {
  sockets all{each_interface()};
  listener owner;
  pair_of_ends ends{all, owner};
  ends.ours->read(false);
  ends.say("a");
  turn(all);
  CHECK(owner.heard == "");
  ends.ours->read(true);
  ends.ours->read(false);
  ends.ours->read(true); // The last word counts.
  turn(all);
  CHECK(owner.heard == "a");
  ::shutdown(ends.other, SHUT_WR);
  turn(all);
  turn(all);
  CHECK(owner.heard == "a|");
  ends.ours->output() = {'z'};
  ends.ours->flush();
  turn(all);
  CHECK(ends.take() == "z"); // It has ended its input, and still listens.
}

TEST_CASE("What the kernel has no room for leaves when there is some, in order") {
  sockets all{each_interface()};
  listener owner;
  pair_of_ends ends{all, owner};
  auto said = std::string{};
  auto heard = std::string{};
  for (int i = 0; i < 200; ++i) {
    const auto piece = std::string(10'000, static_cast<char>('a' + i % 26));
    said += piece;
    auto& out = ends.ours->output();
    out.insert(out.end(), piece.begin(), piece.end());
    ends.ours->flush();
    turn(all);
    if (i % 50 == 49)
      heard += ends.take();
  }
  CHECK(ends.ours->unsent() > 0);
  for (int i = 0; i < 1000 && heard.size() < said.size(); ++i) {
    turn(all);
    heard += ends.take();
  }
  CHECK((heard == said));
  CHECK(owner.sent == said.size());
  CHECK(ends.ours->unsent() == 0);
}

TEST_CASE("Its end is heard behind its last bytes, and a stream that was closed says nothing") {
  sockets all{each_interface()};
  listener owner;
  pair_of_ends one{all, owner};
  one.say("last");
  one.hang_up();
  turn(all);
  turn(all);
  turn(all);
  CHECK(owner.heard.starts_with("last"));
  CHECK(owner.heard.find_first_of("|!") == 4);

  listener other;
  pair_of_ends two{all, other};
  pair_of_ends three{all, other};
  other.on_bytes = [&](stream&) { // Whoever is heard first closes both.
    two.ours->close();
    three.ours->close();
  };
  two.say("x");
  three.say("x");
  turn(all);
  CHECK(other.heard == "x");
  CHECK(two.ours->is_closed());
  turn(all); // From here on the streams are gone.
  CHECK(other.heard == "x");
}

TEST_CASE("A send that fails on a healthy socket ends the stream behind its input, and leaves no hole in its output") {
  for (const int family : {AF_UNIX, AF_INET})
    for (const unsigned error : {ENOBUFS, ENOMEM, EPERM}) {
      INFO("family ", family, ", error ", error);
      sockets all{io_interface::epoll};
      listener owner;
      pair_of_ends ends{all, owner, family};
      const auto send = [&](char byte) {
        ends.ours->output().push_back(byte);
        ends.ours->flush();
        all.send_flushed();
      };
      send('a');
      ends.say("last");
      pollfd input{ends.ours->descriptor(), POLLIN, 0};
      REQUIRE(::poll(&input, 1, 30'000) == 1);
      bool is_forbidden = false;
      std::thread{[&] {
        is_forbidden = forbid_call(SYS_sendto, error);
        send('b');
      }}.join();
      if (!is_forbidden) {
        MESSAGE("skipped: this test needs seccomp");
        return;
      }
      send('c');
      for (int i = 0; i < 3; ++i)
        turn(all);
      REQUIRE(owner.heard == "last|!");
      CHECK(ends.take() == "a");
    }
}

TEST_CASE("wait ends when it is woken, before or meanwhile, and at its time") {
  sockets all{each_interface()};
  all.wake();
  all.wait(std::nullopt);
  const auto begin = std::chrono::steady_clock::now();
  all.wait(begin + 20ms);
  CHECK(std::chrono::steady_clock::now() >= begin + 20ms);
}

TEST_CASE("Without a spare descriptor the loop sleeps, serves its streams, and accepts later") {
  sockets all{each_interface()};
  listener owner;
  static_cast<void>(all.interface()); // The ring needs a descriptor, too.
  pair_of_ends ends{all, owner};
  connect_once(all, owner);
  auto& closed_meanwhile = connect_once(all, owner);
  {
    const testing::resource_limit none_left{RLIMIT_NOFILE, 3};
    const auto until = std::chrono::steady_clock::now() + 300ms;
    int turns = 0;
    for (; std::chrono::steady_clock::now() < until; ++turns)
      all.wait(until);
    CHECK(turns < 20);
    ends.say("a");
    turn(all);
    CHECK(owner.heard == "a");
    closed_meanwhile.close();
  }
  while (owner.heard == "a")
    all.wait(std::nullopt); // Nothing but the end of the pause wakes it.
  CHECK(owner.heard == "a+");
}

TEST_CASE("Hundreds of connections that all echo much at once each get their own bytes back") {
  sockets all{each_interface()};
  constexpr std::size_t count = 200;
  const auto text_of = [](std::size_t i) { return std::string(30'000 + i, static_cast<char>(i)) + "."; };
  std::deque<listener> owners(count);
  std::deque<pair_of_ends> ends;
  for (std::size_t i = 0; i < count; ++i) {
    ends.emplace_back(all, owners[i]).say(text_of(i));
    owners[i].on_bytes = [&heard = owners[i].heard](stream& from) {
      from.output().insert(from.output().end(), heard.begin(), heard.end());
      from.flush();
      heard.clear();
    };
  }
  turn(all);
  std::size_t in_first_turn = 0;
  for (const auto& each : owners)
    in_first_turn += each.sent;
  CHECK(in_first_turn == sockets::turn_bytes);
  for (int i = 0; i < 20; ++i)
    all.wait(instant{});
  all.send_flushed(); // More sends than the ring holds.
  for (std::size_t i = 0; i < count; ++i)
    CHECK((ends[i].take() == text_of(i)));
}

TEST_CASE("A connection that was sent much once does not keep the room") {
  sockets all{each_interface()};
  listener owner;
  pair_of_ends ends{all, owner};
  ends.ours->output().assign(60'000, 'x');
  ends.ours->flush();
  turn(all);
  REQUIRE(owner.sent == 60'000);
  CHECK(ends.ours->output().capacity() < 60'000);
}

TEST_CASE("A stream that brings much gets nearly a whole read among many that bring little") {
  sockets all{each_interface()};
  listener of_link;
  listener of_clients;
  pair_of_ends link{all, of_link};
  link.say(std::string(2 * sockets::read_bytes, 'l'));
  turn(all);
  of_link.heard.clear();
  std::deque<pair_of_ends> clients;
  while (clients.size() + 1 < sockets::turn_sockets)
    clients.emplace_back(all, of_clients).say("c");
  turn(all);
  CHECK(of_clients.heard.size() == clients.size());
  CHECK(of_link.heard.size() > sockets::read_bytes * 9 / 10);
}

TEST_CASE("Hundreds of streams that are closed at once end over several turns, and others are served meanwhile") {
  std::deque<pair_of_ends> crowd;
  const auto count_ended = [&crowd] {
    return static_cast<std::size_t>(std::ranges::count_if(crowd, &pair_of_ends::has_ended));
  };
  listener of_crowd;
  listener of_link;
  std::optional<sockets> all{std::in_place};
  pair_of_ends link{*all, of_link};
  while (crowd.size() < 5 * sockets::turn_sockets)
    crowd.emplace_back(*all, of_crowd).say("never heard");
  for (auto& each : crowd)
    each.ours->close();
  CHECK(count_ended() == sockets::turn_sockets);
  link.say("a");
  turn(*all);
  CHECK(of_link.heard == "a");
  CHECK(count_ended() == 2 * sockets::turn_sockets);

  SUBCASE("one more does not wait behind them") {
    link.ours->close();
    CHECK(link.has_ended());
  }
  SUBCASE("a listener and a stream with priority never queue") {
    auto& port = connect_once(*all, of_link);
    while (crowd.size() < 6 * sockets::turn_sockets)
      crowd.emplace_back(*all, of_crowd).ours->close();
    link.ours->prioritize();
    link.ours->close();
    CHECK(link.has_ended());
    port.close();
    CHECK(::fcntl(port.descriptor(), F_GETFD) == -1);
  }
  SUBCASE("a new connection takes the descriptor of one of them") {
    connect_once(*all, of_link);
    turn(*all);
    CHECK(of_link.heard == "a+");
    CHECK(count_ended() > 3 * sockets::turn_sockets);
  }
  SUBCASE("the loop does not sleep before the last has ended") {
    const auto late = std::chrono::steady_clock::now() + 20s;
    for (int i = 0; i < 3; ++i)
      all->wait(late);
    CHECK(std::chrono::steady_clock::now() < late);
    CHECK(count_ended() == crowd.size());
  }
  SUBCASE("a loop that ends leaves none open") {
    all.reset();
    CHECK(count_ended() == crowd.size());
  }
  CHECK(of_crowd.heard == "");
}

TEST_CASE("A stream with priority does not wait behind hundreds that were ready before it") {
  sockets all;
  listener of_crowd;
  listener of_link;
  pair_of_ends link{all, of_link};
  link.ours->prioritize();
  const int room = 64 << 10;
  REQUIRE(::setsockopt(link.ours->descriptor(), SOL_SOCKET, SO_SNDBUF, &room, sizeof room) == 0);
  link.ours->output().assign(std::size_t{1} << 20, 'x'); // More than the kernel takes.
  link.ours->flush();
  turn(all);
  const auto sent_at_first = of_link.sent;
  std::deque<pair_of_ends> crowd;
  while (crowd.size() < 5 * sockets::turn_sockets)
    crowd.emplace_back(all, of_crowd).say("c");
  turn(all);
  std::this_thread::sleep_for(sockets::priority_wait);

  SUBCASE("it is read") {
    link.say("a");
    turn(all);
    CHECK(of_link.heard == "a");
    CHECK(of_crowd.heard.size() == 2 * sockets::turn_sockets);
    std::this_thread::sleep_for(sockets::priority_wait);
    link.say("b");
    turn(all);
    CHECK(of_link.heard == "ab");
  }
  SUBCASE("a listener with priority accepts") {
    connect_once(all, of_link).prioritize();
    turn(all);
    CHECK(of_link.heard == "+");
  }
  SUBCASE("it sends when there is room again") {
    REQUIRE(link.take().size() == sent_at_first);
    turn(all);
    CHECK(of_link.sent > sent_at_first);
  }
  SUBCASE("its end is heard") {
    link.hang_up();
    turn(all);
    CHECK(of_link.heard == "!");
    listener of_next;
    pair_of_ends next{all, of_next}; // It gets the link's descriptor, and not its priority.
    next.say("n");
    std::this_thread::sleep_for(sockets::priority_wait);
    turn(all);
    CHECK(of_link.heard == "!");
    CHECK(of_next.heard == "");
  }
  SUBCASE("it is not read against its owner's will") {
    link.ours->read(false);
    link.say("a");
    turn(all);
    CHECK(of_link.heard == "");
  }
}

TEST_CASE("A stream with priority that epoll reports too is read once in a turn") {
  sockets all;
  listener of_crowd;
  listener of_link;
  pair_of_ends link{all, of_link};
  link.ours->prioritize();
  std::size_t reads = 0;
  of_link.on_bytes = [&reads](stream&) { ++reads; };
  std::deque<pair_of_ends> crowd;
  while (crowd.size() < sockets::turn_sockets)
    crowd.emplace_back(all, of_crowd).say("c");
  turn(all);
  std::this_thread::sleep_for(sockets::priority_wait);
  link.say(std::string(sockets::read_bytes, 'l'));
  crowd.front().ours->close(); // So the link is the last of a full turn.
  crowd.pop_front();
  for (const auto& each : crowd)
    each.say("c");
  turn(all);
  CHECK(of_crowd.heard.size() == 2 * sockets::turn_sockets - 1);
  CHECK(reads == 1);
}

TEST_CASE("Output to hundreds of streams leaves over several turns, in order, and that with priority first") {
  sockets all;
  listener of_crowd;
  listener of_link;
  std::deque<pair_of_ends> crowd;
  const auto send_to = [](const pair_of_ends& ends) {
    ends.ours->output().push_back('x');
    ends.ours->flush();
  };
  while (crowd.size() < sockets::turn_sends + 10)
    send_to(crowd.emplace_back(all, of_crowd));
  pair_of_ends link{all, of_link};
  link.ours->prioritize();
  send_to(link);
  all.send_flushed();
  CHECK(link.take() == "x");
  CHECK(of_crowd.sent == sockets::turn_sends - 1);
  CHECK(crowd.front().take() == "x");
  CHECK(crowd.back().take() == "");
  REQUIRE(all.has_flushed());

  send_to(crowd.back());
  crowd[crowd.size() - 2].ours->close(); // While its output waits.
  turn(all);
  CHECK(crowd.back().take() == "xx");
  CHECK(of_crowd.sent == crowd.size());
  CHECK_FALSE(all.has_flushed());
}
