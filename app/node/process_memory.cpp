#include "app/node/process_memory.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <sstream>
#include <utility>

#ifdef __GLIBC__
#include <gnu/libc-version.h>
#include <malloc.h>
#endif

namespace troupe::resp {

// The file stays open, so that the guard also measures while the process is out of descriptors.
mapped_memory read_mapped_memory() {
  static const int file = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  std::array<char, 256> text{};
  std::array<std::uint64_t, 6> pages{};
  std::istringstream figures{::pread(file, text.data(), text.size() - 1, 0) > 0 ? text.data() : ""};
  for (auto& each : pages)
    figures >> each;
  const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  return {
      .all = pages[0] * page, .resident = pages[1] * page, .of_files = pages[2] * page, .writable = pages[5] * page};
}

std::uint64_t resident_bytes() {
  return read_mapped_memory().resident;
}

namespace {

/// Returns nothing if the resource has no limit.
std::optional<std::int64_t> limit_of_resource(decltype(RLIMIT_AS) resource) {
  rlimit limit{};
  const bool is_set = ::getrlimit(resource, &limit) == 0 && limit.rlim_cur < rlim_t{1} << 60;
  return is_set ? std::optional{static_cast<std::int64_t>(limit.rlim_cur)} : std::nullopt;
}

/// Returns what the stacks of all threads but the first have mapped.
std::int64_t mapped_stack_bytes() {
  struct stat threads {};
  const bool is_known = ::stat("/proc/self/task", &threads) == 0 && threads.st_nlink >= 3;
  return is_known ? static_cast<std::int64_t>(threads.st_nlink - 3) * thread_stack_bytes() : 0;
}

/// Returns the free bytes that malloc keeps mapped in large blocks, as far as writes can rely on them.
/// A value may fit into none but the largest. So the others count only beside `unmapped` bytes.
/// Half is left out, since one burst can cut the blocks into useless pieces.
std::int64_t reusable_bytes(std::int64_t unmapped) {
  constexpr std::int64_t large_bytes = std::int64_t{512} << 10;
  std::int64_t sum = 0;
  std::int64_t largest = 0;
  std::istringstream report{allocator_report()};
  for (std::string line; std::getline(report, line);) {
    const auto number = [&line](std::string_view name) -> std::int64_t {
      const auto at = line.find(name);
      return at == std::string::npos ? 0 : std::strtoll(line.c_str() + at + name.size(), nullptr, 10);
    };
    const auto most = number(" to=\""); // Each line has the blocks from one size to another.
    if (most < large_bytes)
      continue;
    const auto small_blocks = number(" from=\"") >= large_bytes ? 0 : number(" count=\"");
    sum += std::max(most, number(" total=\"") - small_blocks * large_bytes);
    largest = std::max(largest, most);
  }
  return std::min(sum, largest + std::max<std::int64_t>(unmapped, 0)) / 2;
}

#ifdef __GLIBC__
// The C++ runtime has allocated by now, and the heap is still quick to walk.
const bool is_glibc_malloc_in_use = ::mallinfo2().arena != 0;
#endif

void advise_whole_pages(std::string_view within, int advice) {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  void* first = const_cast<char*>(within.data());
  auto bytes = within.size();
  if (std::align(page, page, first, bytes) != nullptr)
    (void)::madvise(first, bytes / page * page, advice);
}

} // namespace

std::int64_t thread_stack_bytes() {
  pthread_attr_t defaults;
  std::size_t bytes = 0;
  if (::pthread_attr_init(&defaults) == 0) {
    (void)::pthread_attr_getstacksize(&defaults, &bytes);
    (void)::pthread_attr_destroy(&defaults);
  }
  return static_cast<std::int64_t>(bytes);
}

system_memory read_system_memory(const resident_bound& bound) {
  const auto mapped = read_mapped_memory();
  system_memory memory{.allowed = static_cast<std::int64_t>(bound.bytes),
                       .resident = static_cast<std::int64_t>(mapped.resident),
                       .sockets = read_socket_bytes(bound)};
  memory.left = memory.allowed - memory.resident + static_cast<std::int64_t>(mapped.of_files) - memory.sockets;
  for (const auto& [resource, bytes] : {std::pair{RLIMIT_AS, mapped.all}, std::pair{RLIMIT_DATA, mapped.writable}})
    if (const auto limit = limit_of_resource(resource)) {
      const auto unmapped = *limit - static_cast<std::int64_t>(bytes);
      if (*limit < memory.allowed) {
        memory.allowed = *limit;
        memory.stacks = mapped_stack_bytes();
      }
      // Asking malloc takes longer the more memory is used.
      memory.left = std::min(memory.left, unmapped + (unmapped < *limit / 2 ? reusable_bytes(unmapped) : 0));
    }
  return memory;
}

std::uint64_t memory_before(shortage stage) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(read_system_memory().before(stage), 0));
}

void fit_allocator_to_limits() {
#ifdef __GLIBC__
  if (!limit_of_resource(RLIMIT_AS) && !limit_of_resource(RLIMIT_DATA))
    return;
  (void)::mallopt(M_ARENA_MAX, 1);
  // Large values would leave holes faster than the guard measures.
  (void)::mallopt(M_MMAP_THRESHOLD, 256 << 10);
  (void)::mallopt(M_MMAP_MAX, 32'768); // Half of what the kernel allows by default.
  (void)::mallopt(M_TRIM_THRESHOLD, 2 << 20);
#endif
}

process_memory read_process_memory(std::uint64_t counted_bytes) {
  constexpr std::uint64_t bytes_of_idle_node = std::uint64_t{2} << 20;
  auto memory = process_memory{};
  const auto page = static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
  const auto mapped = read_mapped_memory();
  memory.used = bytes_of_idle_node + counted_bytes;
  memory.held = std::max(mapped.resident - mapped.of_files, memory.used);
  memory.resident = mapped.resident;
  memory.machine = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) * page;
  rusage usage{};
  (void)::getrusage(RUSAGE_SELF, &usage);
  memory.peak = std::max(static_cast<std::uint64_t>(usage.ru_maxrss) << 10, memory.resident);
  return memory;
}

std::string allocator_name() {
#ifdef __GLIBC__
  if (is_glibc_malloc_in_use)
    return std::string{"glibc-"} + ::gnu_get_libc_version();
#endif
  return "libc";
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
