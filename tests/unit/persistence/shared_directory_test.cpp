// What the tools make of a real directory whose log has copies.
#include "real_directory.hpp"
#include "support.hpp"

#include "persistence/log_dump.hpp"
#include "persistence/log_inspection.hpp"
#include "troupe/durable_log.hpp"

#include <doctest/doctest.h>

#include <sstream>

namespace troupe::test {

namespace {

constexpr std::uint64_t busy_entries = 12;

/// Group 1 gets two entries, of which only copies are left in the end.
void write_copies(const std::string& directory) {
  const auto log = open_durable_log(directory, {.node = peer_id{1}, .members = {peer_id{1}}}, 4096);
  submit(*log, {voting(g0, 1), voting(g1, 2), appending(g1, {batch(1, 1, {"one"}), batch(2, 2, {"two"})})});
  for (std::uint64_t index = 1; index <= busy_entries; ++index) {
    submit(*log, {appending(g0, {batch(1, index, {std::string(3000, 'x')})}), beginning(g0, 1, index, index)});
    while (const auto work = log->next_chore()) {
      (*work)();
      log->chore_done();
    }
  }
  REQUIRE_FALSE(std::filesystem::exists(directory + "/log/" + segment_name(1)));
}

} // namespace

TEST_CASE("verify counts copies as their group's entries, and dump names them") {
  const real_directory scratch;
  write_copies(scratch / "data");
  const auto files = real_file_system();
  const auto found = verify_log(*files, scratch / "data");
  CHECK(found.verdict == log_verdict::intact);
  REQUIRE(found.ends.size() == 2);
  CHECK(found.ends[1].at == log_position{term_number{2}, log_index{2}});
  CHECK(found.ends[1].is_whole);
  std::ostringstream out;
  CHECK(dump_log(*files, scratch / "data", out));
  CHECK(out.str().find("group=1 kind=copy term=2 first=2 last=2") != std::string::npos);
}

} // namespace troupe::test
