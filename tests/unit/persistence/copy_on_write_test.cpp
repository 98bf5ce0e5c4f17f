// Real file systems that write elsewhere what is overwritten, or share blocks between copies: on a full disk the log
// goes on, or holds what comes until there is room.
#include "support.hpp"
#include "tests/unit/persistence/support.hpp"

#include <doctest/doctest.h>

#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace troupe::test {

namespace {

constexpr std::size_t copied_segment_bytes = std::size_t{1} << 20;

bool succeeds(const std::string& command) {
  return std::system((command + " >/dev/null 2>&1").c_str()) == 0;
}

/// A file system of 320 MiB in a file, mounted for this process and its children alone.
class small_file_system {
public:
  explicit small_file_system(const std::string& kind) {
    auto pattern = (std::filesystem::temp_directory_path() / "troupe-cow-XXXXXX").string();
    REQUIRE(::mkdtemp(pattern.data()) != nullptr);
    place_ = pattern;
    std::filesystem::create_directory(place_ + "/m");
    is_mounted_ = ::unshare(CLONE_NEWNS) == 0 && ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0
        && succeeds("truncate -s 320M " + place_ + "/image") && succeeds("mkfs." + kind + " -q " + place_ + "/image")
        && succeeds("mount -o loop " + place_ + "/image " + path());
  }
  small_file_system(const small_file_system&) = delete;
  small_file_system& operator=(const small_file_system&) = delete;
  ~small_file_system() {
    if (is_mounted_)
      succeeds("umount " + path()); // The loop device goes with it.
    std::filesystem::remove_all(place_);
  }

  [[nodiscard]] bool is_mounted() const { return is_mounted_; }
  [[nodiscard]] std::string path() const { return place_ + "/m"; }

  void fill() const {
    for (const auto* size : {"1M", "4096"}) {
      succeeds("dd if=/dev/zero of=" + path() + "/fill" + size + " bs=" + size);
      succeeds("sync -f " + path());
    }
  }
  void empty() const { succeeds("rm " + path() + "/fill*; sync -f " + path()); }

private:
  std::string place_;
  bool is_mounted_ = false;
};

/// Fills the disk under a log, adds entries, and starts again on the full disk. `is_shared`: somebody copied the log.
void fill_and_go_on(const std::string& kind, bool is_shared) {
  const small_file_system disk{kind};
  if (!disk.is_mounted()) {
    std::printf("skipped: this test needs root, loop devices and mkfs.%s\n", kind.c_str());
    return;
  }
  const auto files = real_file_system();
  const auto options = small_segments(copied_segment_bytes);
  auto log = std::make_unique<log_storage>(*files, disk.path() + "/log", options);
  log->submit({voting(g0, 1)}, [] {});
  run_chores(*log);
  if (is_shared)
    REQUIRE(succeeds("cp -r --reflink=always " + disk.path() + "/log " + disk.path() + "/copy"));
  disk.fill();
  std::uint64_t done = 0;
  std::uint64_t index = 0;
  while (index < 20 && !log->is_holding()) {
    ++index;
    log->submit({appending(g0, {batch(1, index, {std::string(20'000, 'x')})})}, [&done, index] { done = index; });
  }
  if (is_shared) {
    CHECK(log->is_holding());
  } else {
    CHECK(done == 20);
    log.reset(); // It starts on the full disk, too.
    log = std::make_unique<log_storage>(*files, disk.path() + "/log", options);
    CHECK(log->recover(g0, 0).last.value() == done);
  }
  disk.empty();
  run_chores(*log);
  CHECK(done == index);
  log.reset();
  log = std::make_unique<log_storage>(*files, disk.path() + "/log", options);
  CHECK(log->recover(g0, 0).last.value() == index);
  ++index;
  log->submit({appending(g0, {batch(1, index, {"y"})})}, [&done, index] { done = index; });
  CHECK(done == index);
}

} // namespace

TEST_CASE("Z3: on btrfs a log needs no room for what it has set aside") {
  fill_and_go_on("btrfs", false);
}

TEST_CASE("direct writes: XFS gets them, and btrfs does not") {
  for (const std::string kind : {"xfs", "btrfs"}) {
    const small_file_system disk{kind};
    if (!disk.is_mounted()) {
      std::printf("skipped: this test needs root, loop devices and mkfs.%s\n", kind.c_str());
      return;
    }
    const auto target = real_file_system()->open(disk.path() + "/file", open_mode::create);
    target->use_direct_writes();
    CHECK(target->has_direct_writes() == (kind == "xfs"));
  }
}

TEST_CASE("Z3: on XFS a log whose blocks are shared with a copy outlives a full disk") {
  fill_and_go_on("xfs", true);
}

} // namespace troupe::test
