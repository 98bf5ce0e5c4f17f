// Clients that cache on one node hear what others write on another one.
#include "tests/server/clients/clients.hpp"

#include <map>
#include <random>

using namespace troupe;
using namespace std::string_literals;

namespace {

std::string changed(const std::string& key) {
  return ">2\r\n$10\r\ninvalidate\r\n*1\r\n$" + std::to_string(key.size()) + "\r\n" + key + "\r\n";
}

/// A connection on which all is heard that is expected, and in this order.
struct client : raw_connection {
  using raw_connection::raw_connection;
  void expects(const std::string& text) { CHECK_EQ(hear(text.size()), text); }
  void asks(const std::string& commands, const std::string& text) {
    say(commands);
    expects(text);
  }
  /// The next line, without its end.
  std::string line() {
    auto text = std::string{};
    while (!ended && !text.ends_with("\r\n"))
      text += hear(1);
    return text.substr(0, text.size() - std::min<std::size_t>(text.size(), 2));
  }
};

/// Speaks RESP3 from now on.
void greet(client& one) {
  one.say("HELLO 3\r\nECHO end-of-greeting\r\n");
  while (!one.ended && one.line() != "end-of-greeting") {
  }
}

} // namespace

TEST_CASE("A client that caches on one node hears what is written on another") {
  served_cluster three;
  client reader{three.port(three.follower)};
  client writer{three.port(three.leader)};
  greet(reader);
  reader.asks("CLIENT TRACKING ON\r\nGET k\r\n", "+OK\r\n_\r\n");
  writer.asks("SET other 1\r\nSET k 1\r\n", "+OK\r\n+OK\r\n");
  reader.expects(changed("k"));
  reader.asks("GET k\r\n", "$1\r\n1\r\n");
  writer.asks("FLUSHALL\r\n", "+OK\r\n");
  reader.expects(">2\r\n$10\r\ninvalidate\r\n_\r\n");
  reader.asks("GET k\r\n", "_\r\n");
  writer.asks("SET k 2 PX 50\r\n", "+OK\r\n");
  reader.expects(changed("k"));
  reader.say("GET k\r\n"); // Its value, or that it is gone again: then nothing is left to hear.
  if (reader.line() == "$1") {
    reader.expects("2\r\n");
    reader.expects(changed("k"));
  }
}

TEST_CASE("No reply overtakes the invalidation of the write that it shows, at the leader or a follower") {
  served_cluster three;
  client writer{three.port(three.leader)};
  for (const auto at : {three.leader, three.follower}) {
    client reader{three.port(at)};
    greet(reader);
    writer.asks("SET price 100\r\n", "+OK\r\n");
    reader.asks("CLIENT TRACKING ON\r\n", "+OK\r\n");
    for (int round = 100; round < 140; ++round) {
      const auto next = std::to_string(round + 1);
      const auto offer = "offer" + next;
      reader.asks("GET price\r\n", "$3\r\n" + std::to_string(round) + "\r\n");
      writer.asks("MSET price " + next + ' ' + offer + ' ' + next + "\r\n", "+OK\r\n");
      const auto* read = round % 2 == 0 ? "GET " : "GETDEL "; // A query, or an entry.
      reader.asks(read + offer + "\r\n", changed("price") + "$3\r\n" + next + "\r\n");
    }
  }
}

TEST_CASE("However fast others write, a client that caches ends with what is there") {
  served_cluster three;
  client reader{three.port(three.follower)};
  client writer{three.port(three.leader)};
  greet(reader);
  reader.asks("CLIENT TRACKING ON NOLOOP\r\n", "+OK\r\n");
  auto chance = std::mt19937_64{1};
  auto cache = std::map<std::string, std::string>{};
  auto there = std::map<std::string, std::string>{};
  const auto hear_message = [&] { // Behind its first line.
    for (int i = 0; i < 4; ++i)
      reader.line();
    cache.erase(reader.line());
  };
  for (int round = 0; round < 300; ++round) {
    auto writes = std::string{};
    const auto count = 1 + chance() % 5;
    for (std::size_t i = 0; i < count; ++i) {
      const auto key = "k"s + static_cast<char>('0' + chance() % 5);
      there[key] = std::to_string(1000 + round);
      writes += "SET " + key + " " + there[key] + "\r\n";
    }
    const auto key = "k"s + static_cast<char>('0' + chance() % 5);
    writer.say(writes);
    reader.say("GET " + key + "\r\n");
    auto first = reader.line();
    for (; first == ">2"; first = reader.line())
      hear_message();
    cache[key] = first == "$4" ? reader.line() : "";
    for (std::size_t i = 0; i < count; ++i)
      writer.expects("+OK\r\n");
  }
  // Behind a last write, of a key that is read anew, nothing is on its way any more.
  reader.say("GET last\r\n");
  for (auto first = reader.line(); first == ">2"; first = reader.line())
    hear_message();
  cache["last"];
  writer.asks("SET last 1\r\n", "+OK\r\n");
  while (!reader.ended && cache.contains("last")) {
    REQUIRE_EQ(reader.line(), ">2");
    hear_message();
  }
  for (const auto& [key, value] : cache)
    CHECK_EQ(value, there[key]);
}
