// Commands that wait for elements of lists, served later from the key that has got some.
#include "app/commands/collections/list_pops.hpp"
#include "app/store/execute.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace troupe;

namespace {

class waiting_client {
public:
  explicit waiting_client(std::vector<std::string_view> command) : command_{std::move(command)} {
    all_.begin_entry(1, 1000);
  }

  std::string run(std::vector<std::string_view> command) {
    std::string out;
    commands::execute(all_, {}, command, true, out);
    return out;
  }
  /// What the client gets when this key has got elements; nothing if it goes on waiting.
  std::string serve(std::string_view key) {
    std::string out;
    commands::call c{command_, all_, 0, commands::reply_writer{out, false}, 0, false};
    const bool is_served = commands::pop_from(c, commands::list_pop_of(c), key);
    CHECK(is_served != out.empty());
    return out;
  }

private:
  kv::databases all_;
  std::vector<std::string_view> command_;
};

} // namespace

TEST_CASE("a client that waits is served from the key that has got elements, not from its first") {
  waiting_client client{{"BLPOP", "a", "b", "0"}};
  client.run({"rpush", "a", "1"});
  client.run({"rpush", "b", "2"});
  CHECK(client.serve("b") == "*2\r\n$1\r\nb\r\n$1\r\n2\r\n");
  CHECK(client.serve("b").empty());
  CHECK(client.run({"llen", "a"}) == ":1\r\n");
}

TEST_CASE("a key that has become something else leaves a client waiting") {
  waiting_client client{{"BLMPOP", "0", "2", "a", "b", "RIGHT", "COUNT", "2"}};
  client.run({"set", "a", "1"});
  client.run({"rpush", "b", "1", "2", "3"});
  CHECK(client.serve("a").empty());
  CHECK(client.serve("b") == "*2\r\n$1\r\nb\r\n*2\r\n$1\r\n3\r\n$1\r\n2\r\n");
}

TEST_CASE("an element that cannot go where a client wants it stays where it is") {
  waiting_client client{{"BLMOVE", "a", "b", "LEFT", "LEFT", "0"}};
  client.run({"set", "b", "1"});
  client.run({"rpush", "a", "1"});
  CHECK_THROWS_AS(client.serve("a"), commands::refused);
  CHECK(client.run({"llen", "a"}) == ":1\r\n");
}
