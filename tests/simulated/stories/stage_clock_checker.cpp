// The simulator's check of jumps in log time (T1).
#include "messages/application.hpp"
#include "stage/checkers/clock_checker.hpp"

#include <doctest/doctest.h>

TEST_CASE("T1: A jump of log time needs a second clock, or a logged offset") {
  using namespace troupe;
  constexpr std::int64_t now = 1'000'000;
  constexpr std::int64_t jump = 60'000'000;
  clock_checker checker;
  checker.note_clock(peer_id{1}, jump);
  checker.note_clock(peer_id{2}, 0);
  append_entries request;
  request.times.log_time = now;
  REQUIRE_FALSE(checker.check(request, now).has_value());
  request.times.log_time = now + jump;

  SUBCASE("one clock alone is caught") {
    CHECK(checker.check(request, now).has_value());
  }
  SUBCASE("two clocks agree") {
    checker.note_clock(peer_id{2}, jump);
    CHECK_FALSE(checker.check(request, now).has_value());
  }
  SUBCASE("the offset comes in a request without log time") {
    entry_block_builder block;
    block.add(entry_kind::time_offset, encode_time_offset(jump));
    append_entries earlier;
    earlier.batches.push_back(entry_batch::stamp(block.take(), term_number{1}, log_index{1}, 0));
    REQUIRE_FALSE(checker.check(earlier, now).has_value());
    CHECK_FALSE(checker.check(request, now).has_value());
  }
}
