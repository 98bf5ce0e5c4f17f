// `troupe::client` against servers that fail as a script says.
#include "actors/client/resp_reply_reader.hpp"
#include "tests/support/free_ports.hpp"
#include "tests/support/patience.hpp"
#include "troupe/client.hpp"

#include <thread>

namespace troupe {

namespace {

using namespace std::chrono_literals;
using words = std::vector<std::string>;

constexpr auto hang_up = "hang up";
constexpr auto stay_silent = "stay silent";

/// Replies to each command but PING with the next line of its script. The last line repeats.
class scripted_server {
public:
  explicit scripted_server(words script) : script_{std::move(script)} {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at;
    REQUIRE(::bind(listener_, reinterpret_cast<sockaddr*>(&at), size) == 0);
    REQUIRE(::listen(listener_, 8) == 0);
    REQUIRE(::getsockname(listener_, reinterpret_cast<sockaddr*>(&at), &size) == 0);
    address = "127.0.0.1:" + std::to_string(ntohs(at.sin_port));
    thread_ = std::thread{[this] {
      for (int connection = 0; (connection = ::accept(listener_, nullptr, nullptr)) >= 0; ::close(connection))
        serve(connection);
    }};
  }
  ~scripted_server() {
    static_cast<void>(stop());
    ::close(listener_);
  }

  /// Waits until its client is gone, and returns the commands that it has received.
  [[nodiscard]] const std::vector<words>& stop() {
    ::shutdown(listener_, SHUT_RDWR);
    if (thread_.joinable())
      thread_.join();
    return received_;
  }

  std::string address;

private:
  void serve(int connection) {
    resp_reply_reader reader;
    std::string bytes(4096, '\0');
    for (ssize_t size = 0; (size = ::recv(connection, bytes.data(), bytes.size(), 0)) > 0;) {
      reader.feed({bytes.data(), static_cast<std::size_t>(size)});
      for (resp_reply command; reader.next(command) == resp_reply_reader::outcome::reply;) {
        const auto line = reply_to(command);
        if (line == hang_up)
          return;
        if (line != stay_silent)
          ::send(connection, (line + "\r\n").data(), line.size() + 2, MSG_NOSIGNAL);
      }
    }
  }

  std::string reply_to(const resp_reply& command) {
    if (command.elements.at(0).text == "PING")
      return "+PONG";
    auto& noted = received_.emplace_back();
    for (const auto& each : command.elements)
      noted.push_back(each.text);
    return script_[std::min(received_.size(), script_.size()) - 1];
  }

  words script_;
  std::vector<words> received_;
  int listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  std::thread thread_;
};

std::string unused_address() {
  return "127.0.0.1:" + std::to_string(testing::free_port());
}

/// No try of this client times out, however busy the machine is.
client patient_with(words addresses) {
  return client{{.addresses = std::move(addresses), .try_timeout = testing::longest_wait}};
}

} // namespace

TEST_CASE("client: a write goes to the next address unchanged, and the next write stays there") {
  for (const auto* failure : {hang_up, "-UNCERTAIN who knows", "-CLUSTERDOWN no leader", "-BUSY wait", "no RESP"}) {
    CAPTURE(failure);
    scripted_server failing{{failure}};
    scripted_server working{{":1", ":2"}};
    {
      auto nodes = patient_with({unused_address(), failing.address, working.address});
      CHECK(nodes.write({"INCR", "n"}, testing::longest_wait).number == 1);
      CHECK(nodes.write({"INCR", "n"}, duration::max()).number == 2);
    }
    REQUIRE(working.stop().size() == 2);
    auto first = working.stop()[0];
    CHECK(failing.stop() == std::vector<words>{first});
    CHECK(first == words{"TROUPE.ONCE", first.at(1), first.at(2), "1", "INCR", "n"});
    CHECK(first[1].size() == 16);
    first[3] = "2";
    CHECK(working.stop()[1] == first);
  }
}

TEST_CASE("client: a silent node is left, and a read is not wrapped") {
  scripted_server silent{{stay_silent}};
  scripted_server working{{"+value"}};
  CHECK(client{{.addresses = {silent.address, working.address}, .try_timeout = 50ms}}
            .read({"GET", "k"}, testing::longest_wait)
            .text
        == "value");
  CHECK(working.stop().back() == words{"GET", "k"});
}

TEST_CASE("client: each new connection logs in and selects the database") {
  scripted_server server{{"+OK", "+OK", hang_up, "+OK", "+OK", "+value"}};
  CHECK(client{{{server.address}, "app", "hush", 3, {}, testing::longest_wait}}
            .read({"GET", "k"}, testing::longest_wait)
            .text
        == "value");
  const words login{"AUTH", "app", "hush"};
  const words select{"SELECT", "3"};
  CHECK(server.stop() == std::vector<words>{login, select, {"GET", "k"}, login, select, {"GET", "k"}});
}

TEST_CASE("client: a write that fails reports whether it may have run") {
  const auto write_at = [](words script, duration timeout = testing::longest_wait) {
    const scripted_server server{std::move(script)};
    return patient_with({server.address}).write({"INCR", "n"}, timeout);
  };
  CHECK(write_at({"-OOM full"}).text == "OOM full");
  CHECK(write_at({hang_up, "-OOM full"}).is_error("UNCERTAIN"));
  CHECK(write_at({"-BUSY wait", "-OOM full"}).text == "OOM full");
  CHECK(write_at({hang_up, "-CLUSTERDOWN nothing was done"}, 500ms).is_error("UNCERTAIN"));
  CHECK(write_at({stay_silent}, 500ms).is_error("UNCERTAIN"));
  const auto nowhere = patient_with({unused_address(), unused_address()}).write({"INCR", "n"}, 100ms);
  CHECK(nowhere.is_error("CLUSTERDOWN"));
  CHECK(nowhere.text.ends_with("nothing was done"));
}

TEST_CASE("client: the write after an expired session takes a new one") {
  scripted_server server{{"-SESSIONEXPIRED over", ":1"}};
  {
    auto nodes = patient_with({server.address});
    CHECK(nodes.write({"INCR", "n"}, testing::longest_wait).is_error("SESSIONEXPIRED"));
    CHECK(nodes.write({"INCR", "n"}, testing::longest_wait).number == 1);
  }
  REQUIRE(server.stop().size() == 2);
  CHECK(server.stop()[0].at(1) != server.stop()[1].at(1));
}

TEST_CASE("client: a bad configuration throws, and a command that changes the connection is refused") {
  for (const auto& addresses : {words{}, words{"7001"}, words{"a:1,b:2"}, words{"a:1", "b:0"}})
    CHECK_THROWS_AS(client({addresses}), std::invalid_argument);
  CHECK_THROWS_WITH(client({words{"redis://ada:secret@a:1"}}), doctest::Contains{"\"redis://***@a:1\" is not"});
  const words one{unused_address()};
  CHECK_THROWS_AS(client({.addresses = one, .try_timeout = 0s}), std::invalid_argument);
  CHECK_THROWS_AS(client({.addresses = one, .certificates = {.certificate = "own.crt"}}), std::invalid_argument);
  CHECK_THROWS_AS(client({.addresses = one, .certificates = {.ca = "no-such.crt"}}), tls_error);
  client nodes{{one}};
  for (const auto& command : {words{}, words{"select", "1"}, words{"MULTI"}, words{"Subscribe", "news"}}) {
    CHECK(nodes.read(command).is_error("ERR"));
    CHECK(nodes.write(command).is_error("ERR"));
  }
}

} // namespace troupe
