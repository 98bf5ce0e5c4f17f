// COMMAND GETKEYS, and whom CLIENT KILL and CLIENT LIST mean.
#include "app/node/client_filter.hpp"
#include "app/node/commands.hpp"
#include "app/node/key_places.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace troupe::resp;
using views = std::vector<std::string_view>;

namespace {

/// `key:flags key:flags`, or `?`.
std::string keys_found(const views& arguments, std::string_view name = {}) {
  const auto found = find_keys(name.empty() ? arguments.front() : name, arguments);
  if (!found)
    return "?";
  auto text = std::string{};
  for (const auto& [key, flags] : *found)
    text.append(text.empty() ? "" : ", ").append(key).append(" ").append(flags);
  return text;
}

} // namespace

TEST_CASE("keys are found where redis-server finds them") {
  CHECK(keys_found({"set", "a", "b"}) == "a OW update");
  CHECK(keys_found({"set", "a", "b", "get"}) == "a RW access update");
  CHECK(keys_found({"lmove", "a", "b", "left", "left"}) == "a RW access delete, b RW insert");
  CHECK(keys_found({"mset", "a", "b", "c", "d"}) == "a OW update, c OW update");
  CHECK(keys_found({"sort", "a", "by", "b", "store", "c"}) == "a RO access, c OW update");
  CHECK(keys_found({"sort", "a", "store"}) == "a RO access");
  CHECK(keys_found({"zunionstore", "a", "2", "b", "c"}) == "a OW update, b RO access, c RO access");
  CHECK(keys_found({"zunionstore", "a", "x", "b", "c"}) == "?");
  CHECK(keys_found({"zunionstore", "a", "5", "b", "c"}) == "?");
  CHECK(keys_found({"xread", "count", "1", "streams", "a", "b", "0", "0"}) == "a RO access, b RO access");
  CHECK(keys_found({"xgroup", "create", "a", "b", "c"}, "xgroup|create") == "a RW insert");
  CHECK(keys_found({"bitfield", "a", "get", "u8", "0"}) == "a RO access");
  CHECK(keys_found({"georadius", "a", "0", "0", "1", "m", "store", "b", "storedist", "c"})
        == "a RO access, b OW update, c OW update");
  CHECK(keys_found({"blpop", "a", "b", "0"}) == "a RW access delete, b RW access delete");
  CHECK(keys_found({"ping"}) == "");
}

TEST_CASE("every command whose description names a key has its place here") {
  for (const auto& each : all_commands())
    if (each.first_key > 0) {
      REQUIRE_MESSAGE(!key_places(each.name).empty(), each.name);
      CHECK_MESSAGE(key_places(each.name).front().first == each.first_key, each.name);
    }
}

TEST_CASE("CLIENT KILL reads filters, and words Redis's errors") {
  const auto wrong = [](const views& given) { return read_kill_filter(given, 7).wrong; };
  CHECK(wrong({"id", "x"}) == "ERR client-id should be greater than 0");
  CHECK(wrong({"type", "foo"}) == "ERR Unknown client type 'foo'");
  CHECK(read_kill_filter(views{"user", "foo"}, 7).filter.user == "foo");
  CHECK(wrong({"skipme", "foo"}) == "ERR syntax error");
  CHECK(wrong({"id", "1", "type"}) == "ERR syntax error");
  CHECK(read_list_filter(views{"id", "a"}).wrong == "ERR Invalid client ID");
  CHECK(read_list_filter(views{"id"}).wrong == "ERR syntax error");
  const auto one = client_traits{3, "1.1.1.1:5", "2.2.2.2:6"};
  const auto self = client_traits{7, "1.1.1.1:5", "2.2.2.2:6"};
  const auto fits = [](const views& given, const client_traits& who) {
    return read_kill_filter(given, 7).filter.fits(who);
  };
  CHECK(fits({"addr", "1.1.1.1:5"}, one));
  CHECK_FALSE(fits({"addr", "1.1.1.1:5"}, self));
  CHECK(fits({"addr", "1.1.1.1:5", "skipme", "no"}, self));
  CHECK(fits({"1.1.1.1:5"}, self));
  CHECK_FALSE(fits({"addr", "1.1.1.1:5", "id", "4"}, one));
  CHECK_FALSE(fits({"type", "pubsub"}, one));
  CHECK(read_list_filter(views{"id", "1", "3"}).filter.fits(one));
}
