#include "app/cli/recover/lock_holder.hpp"

#include <doctest/doctest.h>

#include <sstream>

using namespace troupe;

TEST_CASE("the holder of a lock is who has locked the file and written his id there") {
  const auto holder = [](std::uint64_t inode, std::uint64_t written_id) {
    std::istringstream locks{"1: FLOCK  ADVISORY  WRITE 19525 fe:00:8898622 0 EOF\n"
                             "1: -> FLOCK  ADVISORY  WRITE 19526 fe:00:8898622 0 EOF\n"
                             "2: POSIX  ADVISORY  WRITE 19607 fe:00:8898623 0 EOF\n"
                             "3: OFDLCK ADVISORY  WRITE -1 fe:00:9118793 0 EOF\n"
                             "4: FLOCK  ADVISORY  WRITE 19700 fe:00:8898624 0 EOF\n"};
    return holder_in(locks, inode, written_id);
  };
  CHECK(holder(8898622, 19525) == 19525);
  CHECK(holder(8898624, 19700) == 19700);
  CHECK_FALSE(holder(8898622, 19700)); // A copy of the file, with an id that is in use again.
  CHECK_FALSE(holder(8898622, 19526)); // Waits for it.
  CHECK_FALSE(holder(8898623, 19607));
  CHECK_FALSE(holder(98622, 19525));
}
