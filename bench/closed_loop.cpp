// Clients that each send a pipeline of SETs or GETs, wait for its replies, and send the next. Prints requests a second.
// With set-wait, each pipeline ends in a WAIT 1 0 that is not counted; redis-benchmark cannot send that.
// With watch, a request is a transaction in three round trips: WATCH, GET, and MULTI with SET and EXEC.
#include "bench/loopback.hpp"

#include <chrono>
#include <random>
#include <string>
#include <unordered_map>

namespace {

using namespace loopback;

/// Requests for random keys, named as redis-benchmark names them.
class pipeline {
public:
  pipeline(std::string_view kind, int depth, int keys, int value_bytes) : depth_{depth}, replies_{depth}, keys_{keys} {
    std::string request = kind == "get" ? "*2\r\n$3\r\nGET\r\n" : "*3\r\n$3\r\nSET\r\n";
    request += "$16\r\nkey:" + std::string(digits, '0');
    key_end_ = request.size();
    request += "\r\n";
    if (kind != "get")
      request += "$" + std::to_string(value_bytes) + "\r\n" + std::string(value_bytes, 'x') + "\r\n";
    request_bytes_ = request.size();
    for (int i = 0; i < depth; ++i)
      bytes_ += request;
    if (kind == "set-wait") {
      bytes_ += "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n";
      ++replies_;
    }
  }

  /// Returns how many replies will come.
  int send(int fd) {
    for (int i = 0; i < depth_; ++i)
      for (int digit = 1, key = random_() % keys_; digit <= digits; ++digit, key /= 10)
        bytes_[i * request_bytes_ + key_end_ - digit] = '0' + key % 10;
    write_all(fd, bytes_);
    return replies_;
  }

private:
  static constexpr int digits = 12;
  int depth_, replies_, keys_;
  std::size_t key_end_, request_bytes_;
  std::string bytes_;
  std::minstd_rand random_{std::random_device{}()};
};

/// One client's transactions on a key of its own.
struct transactions {
  int step = 0; ///< The round trip that comes next.

  /// Returns how many replies will come.
  int send(int fd, int value_bytes) {
    const auto key = "watched:" + std::to_string(fd);
    const std::array trips{"WATCH " + key, "GET " + key,
                           "MULTI\r\nSET " + key + ' ' + std::string(value_bytes, 'x') + "\r\nEXEC"};
    write_all(fd, trips.at(step) + "\r\n");
    step = (step + 1) % 3;
    return step == 0 ? 3 : 1;
  }
};

struct client {
  transactions watching;
  int missing = 0; ///< Replies.
  std::string input;

  /// Values have no line ends, so each line ends a reply, unless it gives the length of a value or an array.
  void take(std::string_view bytes) {
    require(!bytes.empty(), "the server has closed a connection");
    input += bytes;
    std::size_t at = 0;
    for (auto end = input.find('\n'); end != input.npos; at = end + 1, end = input.find('\n', at)) {
      require(input[at] != '-', &input[at]);
      if ((input[at] != '$' && input[at] != '*') || input[at + 1] == '-')
        --missing;
    }
    input.erase(0, at);
  }
};

} // namespace

int main(int count, char** words) {
  const auto* usage = "usage: closed_loop get|set|set-wait|watch PORT CLIENTS DEPTH REQUESTS KEYS VALUE_BYTES";
  const std::string_view kind = count == 8 ? words[1] : "";
  require(kind == "get" || kind == "set" || kind == "set-wait" || kind == "watch", usage);
  std::array<int, 6> numbers{};
  for (std::size_t i = 0; i < numbers.size(); ++i)
    require((numbers[i] = std::atoi(words[i + 2])) > 0, usage);
  const auto [port, connections, depth, requests, keys, value_bytes] = numbers;

  pipeline load{kind, depth, keys, value_bytes};
  poller sockets;
  std::unordered_map<int, client> clients;
  for (int i = 0; i < connections; ++i)
    clients.try_emplace(sockets.watch(connect_to(port)));
  long sent = 0;
  const auto send_next = [&, count = kind == "watch" ? 1 : depth, bytes = value_bytes](int fd, client& from) {
    sent += from.watching.step == 0 ? count : 0;
    return kind == "watch" ? from.watching.send(fd, bytes) : load.send(fd);
  };
  const auto began = std::chrono::steady_clock::now();
  for (auto& [fd, each] : clients)
    each.missing = send_next(fd, each);
  for (int busy = connections; busy > 0;) {
    const auto events = sockets.readable(30'000);
    require(!events.empty(), "no reply for 30 s");
    for (const auto& event : events) {
      const int fd = event.data.fd;
      auto& each = clients[fd];
      each.take(read_some(fd));
      if (each.missing > 0)
        continue;
      if (sent < requests || each.watching.step != 0)
        each.missing = send_next(fd, each);
      else
        --busy;
    }
  }
  std::printf("%f\n", sent / std::chrono::duration<double>{std::chrono::steady_clock::now() - began}.count());
}
