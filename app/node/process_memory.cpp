#include "app/node/process_memory.hpp"

#include "app/node/heap_trimmer.hpp"
#include "app/node/spare_memory.hpp"

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <limits>
#include <memory>
#include <utility>

#ifdef __GLIBC__
#include <gnu/libc-version.h>
#include <malloc.h>
#endif

#ifdef __SANITIZE_ADDRESS__
extern "C" std::size_t __sanitizer_get_current_allocated_bytes();
#endif

namespace troupe::resp {

mapped_memory read_mapped_memory() {
  std::array<std::uint64_t, 6> pages{};
  std::ifstream figures{"/proc/self/statm"};
  for (auto& each : pages)
    figures >> each;
  const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  return {.all = pages[0] * page, .resident = pages[1] * page, .writable = pages[5] * page};
}

std::uint64_t resident_bytes() {
  return read_mapped_memory().resident;
}

namespace {

/// Returns the lowest limit in `file` of the cgroup at `path`, and of those above it.
std::uint64_t limit_of_cgroups(const std::string& root, std::string path, const std::string& file) {
  auto least = std::numeric_limits<std::uint64_t>::max();
  for (;; path.resize(path.rfind('/'))) {
    if (std::uint64_t bytes = 0; std::ifstream{(root + path).append("/").append(file)} >> bytes) // `max` is no number.
      least = std::min(least, bytes);
    if (path.find('/') == std::string::npos)
      return least;
  }
}

std::uint64_t limit_of_cgroups() {
  constexpr std::string_view version_1 = ":memory:";
  auto least = std::numeric_limits<std::uint64_t>::max();
  std::ifstream own{"/proc/self/cgroup"};
  for (std::string line; std::getline(own, line);)
    if (line.starts_with("0::"))
      least = std::min(least, limit_of_cgroups("/sys/fs/cgroup", line.substr(3), "memory.max"));
    else if (const auto at = line.find(version_1); at != std::string::npos)
      least = std::min(
          least,
          limit_of_cgroups("/sys/fs/cgroup/memory", line.substr(at + version_1.size()), "memory.limit_in_bytes"));
  return least;
}

/// Returns what the resource limits leave for malloc. They count whole stacks and other mappings, too.
std::uint64_t limit_of_resources() {
  const auto memory = read_mapped_memory();
  auto least = std::numeric_limits<std::uint64_t>::max();
  for (const auto& [resource, mapped] : {std::pair{RLIMIT_AS, memory.all}, std::pair{RLIMIT_DATA, memory.writable}})
    if (rlimit limit{}; ::getrlimit(resource, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
      const auto others = mapped - std::min(mapped, read_process_memory().held);
      least = std::min<std::uint64_t>(least, limit.rlim_cur - std::min<std::uint64_t>(limit.rlim_cur, others));
    }
  return least;
}

#ifdef __SANITIZE_ADDRESS__
std::uint64_t allocated_by(const struct mallinfo2&) {
  return __sanitizer_get_current_allocated_bytes(); // The sanitizer replaces malloc.
}
#elif defined(__GLIBC__)
std::uint64_t allocated_by(const struct mallinfo2& figures) {
  const std::uint64_t all = figures.uordblks + figures.hblkhd;
  return all - std::min(all, heap_trimmer::borrowed_bytes());
}
#endif

void advise_whole_pages(std::string_view within, int advice) {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  void* first = const_cast<char*>(within.data());
  auto bytes = within.size();
  if (std::align(page, page, first, bytes) != nullptr)
    (void)::madvise(first, bytes / page * page, advice);
}

} // namespace

std::uint64_t memory_in_use(std::uint64_t bound) {
  constexpr std::uint64_t small_heap_bytes = std::uint64_t{64} << 20; // It is measured quickly.
  const auto resident = resident_bytes();
  if (resident < bound / 2 && resident > small_heap_bytes)
    return resident;
  if (free_spare_buffers != nullptr) // They would take the room of keys.
    free_spare_buffers();
#ifdef __GLIBC__
  const auto figures = ::mallinfo2();
  return allocated_by(figures);
#else
  return resident;
#endif
}

std::uint64_t memory_allowed() {
  constexpr std::uint64_t step = std::uint64_t{8} << 20;
  const auto machine =
      static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  return std::max(std::min({machine, limit_of_cgroups(), limit_of_resources()}) / step * step, step);
}

std::uint64_t memory_left() {
  const auto allowed = memory_allowed();
  const auto usable = allowed - std::min(allowed / 16, std::uint64_t{64} << 20);
  return usable - std::min(usable, read_process_memory().used);
}

process_memory read_process_memory() {
  auto memory = process_memory{};
  const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  memory.resident = resident_bytes();
  memory.machine = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) * page;
  rusage usage{};
  (void)::getrusage(RUSAGE_SELF, &usage);
  memory.peak = std::max(static_cast<std::uint64_t>(usage.ru_maxrss) << 10, memory.resident);
#ifdef __GLIBC__
  const auto figures = ::mallinfo2();
  memory.used = allocated_by(figures);
  memory.held = figures.arena + figures.hblkhd;
#else
  memory.used = memory.held = memory.resident;
#endif
  return memory;
}

std::string allocator_name() {
#ifdef __GLIBC__
  return std::string{"glibc-"} + ::gnu_get_libc_version();
#else
  return "libc";
#endif
}

void give_back_memory() {
#ifdef __GLIBC__
  (void)::malloc_trim(0);
#endif
}

void give_back_pages(std::string_view unused) {
  advise_whole_pages(unused, MADV_DONTNEED); // If it fails, `free` does the work.
}

void prefer_small_pages(std::string_view unused) {
  advise_whole_pages(unused, MADV_NOHUGEPAGE);
}

std::string allocator_report() {
#ifdef __GLIBC__
  char* text = nullptr;
  std::size_t size = 0;
  if (auto* file = ::open_memstream(&text, &size)) {
    (void)::malloc_info(0, file);
    (void)std::fclose(file);
    auto report = std::string{text, size};
    std::free(text);
    return report;
  }
#endif
  return "The allocator tells nothing of itself.\n";
}

process_time read_process_time() {
  rusage usage{};
  (void)::getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  return {seconds(usage.ru_stime), seconds(usage.ru_utime)};
}

} // namespace troupe::resp
