// Keys that are past their deadline, and not removed yet, are gone for every command.
#include "app/store/execute.hpp"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

using namespace troupe;

namespace {

class expiring_keys {
public:
  /// An entry of that time.
  std::string writes(std::int64_t now, const std::vector<std::string_view>& words) {
    all_.begin_entry(++index_, now);
    return apply_one({}, words, true);
  }
  std::string reads(std::uint64_t seed, const std::vector<std::string_view>& words) {
    commands::call_header header;
    header.seed = seed;
    return apply_one(header, words, false);
  }

private:
  std::string apply_one(const commands::call_header& header, const std::vector<std::string_view>& words,
                        bool may_write) {
    std::string reply;
    commands::execute(all_, header, words, may_write, reply);
    return reply;
  }

  kv::databases all_;
  std::uint64_t index_ = 0;
};

} // namespace

TEST_CASE("RANDOMKEY ends, and finds what is there, however many keys are past their deadline") {
  expiring_keys keys;
  for (int i = 0; i < 1000; ++i)
    keys.writes(1000, {"set", std::to_string(i), "v", "pxat", "2000"});
  keys.writes(3000, {"del", "none"}); // It removes a few.
  REQUIRE(keys.reads(0, {"dbsize"}) != ":0\r\n");
  for (std::uint64_t i = 0; i < 16; ++i)
    CHECK(keys.reads(i << 60, {"randomkey"}) == "$-1\r\n");
  keys.writes(3000, {"set", "stays", "v"});
  for (std::uint64_t i = 0; i < 16; ++i)
    CHECK(keys.reads(i << 60, {"randomkey"}) == "$5\r\nstays\r\n");
}
