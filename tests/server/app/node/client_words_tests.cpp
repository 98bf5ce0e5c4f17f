// COMMAND GETKEYS, and whom CLIENT KILL and CLIENT LIST mean.
#include "app/connection/dispatch.hpp"
#include "app/node/client_filter.hpp"

#include <doctest/doctest.h>

#include <string>

using namespace troupe::resp;
using views = std::vector<std::string_view>;

namespace {

/// `key:flags key:flags`, or `?`.
std::string keys_found(const views& arguments) {
  const auto found = troupe::commands::find_keys(all_commands().find(arguments)->key_specs(), arguments);
  if (!found)
    return "?";
  auto text = std::string{};
  for (const auto& [key, flags] : *found) {
    text.append(text.empty() ? "" : ", ").append(key);
    for (std::size_t bit = 0; bit < 8; ++bit)
      if ((flags >> bit & 1) != 0)
        text.append(" ").append(troupe::commands::key_flag_names[bit]);
  }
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
  CHECK(keys_found({"xgroup", "create", "a", "b", "c"}) == "a RW insert");
  CHECK(keys_found({"bitfield", "a", "get", "u8", "0"}) == "a RO access");
  CHECK(keys_found({"georadius", "a", "0", "0", "1", "m", "store", "b", "storedist", "c"})
        == "a RO access, b OW update, c OW update");
  CHECK(keys_found({"blpop", "a", "b", "0"}) == "a RW access delete, b RW access delete");
  CHECK(keys_found({"ping"}) == "");
}

TEST_CASE("the first key, last key and step of COMMAND follow from the key specs") {
  const auto positions = [](std::string_view name) {
    const auto found = troupe::commands::fixed_positions(all_commands().find(name)->key_specs());
    return std::array{found.first, found.last, found.step};
  };
  CHECK(positions("get") == std::array{1, 1, 1});
  CHECK(positions("mset") == std::array{1, -1, 2});
  CHECK(positions("lmove") == std::array{1, 2, 1});
  CHECK(positions("bitop") == std::array{2, -1, 1});
  CHECK(positions("zunionstore") == std::array{1, 1, 1});
  CHECK(positions("xread") == std::array{0, 0, 0});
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
