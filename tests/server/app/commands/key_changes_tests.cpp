// What the databases remember of when keys were written to.
#include "app/store/execute.hpp"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

using namespace troupe;

namespace {

std::string reply_to(kv::databases& all, std::int64_t now, bool is_entry, const std::vector<std::string_view>& words) {
  commands::call_header header;
  header.asked_at = is_entry ? 0 : now;
  if (is_entry)
    all.begin_entry(all.clock().index + 1, now);
  std::string reply;
  commands::execute(all, header, words, is_entry, reply);
  return reply;
}

} // namespace

TEST_CASE("OBJECT IDLETIME counts from the last write or TOUCH, which needs an entry") {
  kv::databases all;
  const auto idle_at = [&](std::int64_t now) { return reply_to(all, now, false, {"object", "idletime", "k"}); };
  reply_to(all, 1'999, true, {"set", "k", "v"});
  CHECK(idle_at(1'999) == ":0\r\n");
  CHECK(idle_at(2'000) == ":1\r\n");
  CHECK(idle_at(61'000) == ":60\r\n");
  CHECK(reply_to(all, 61'000, false, {"touch", "none"}) == ":0\r\n");
  CHECK(reply_to(all, 61'000, false, {"touch", "k"}) == commands::ask_through_log);
  CHECK(idle_at(61'000) == ":60\r\n");
  CHECK(reply_to(all, 61'000, true, {"touch", "k"}) == ":1\r\n");
  CHECK(idle_at(61'000) == ":0\r\n");
}

TEST_CASE("Databases that are emptied or change places do so for the keys that are there, not for others") {
  for (const auto& whole : std::vector<std::vector<std::string_view>>{{"flushall"}, {"swapdb", "0", "1"}}) {
    kv::databases all;
    reply_to(all, 1'000, true, {"set", "there", "v"});
    const auto since = all.clock().index;
    reply_to(all, 1'000, true, whole);
    CHECK(all.has_changed(0, "there", since));
    CHECK_FALSE(all.has_changed(0, "elsewhere", since));
    CHECK(all.has_changed(1, "there", since) == (whole.size() > 1));
  }
}
