#include "app/node/process_memory.hpp"

#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>

#ifdef __GLIBC__
#include <gnu/libc-version.h>
#include <malloc.h>
#endif

namespace troupe::resp {

namespace {

std::uint64_t resident_bytes() {
  std::uint64_t all_pages = 0;
  std::uint64_t resident_pages = 0;
  std::ifstream{"/proc/self/statm"} >> all_pages >> resident_pages;
  return resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

void advise_whole_pages(std::string_view within, int advice) {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  void* first = const_cast<char*>(within.data());
  auto bytes = within.size();
  if (std::align(page, page, first, bytes) != nullptr)
    (void)::madvise(first, bytes / page * page, advice);
}

} // namespace

std::uint64_t memory_in_use(std::uint64_t bound) {
  const auto resident = resident_bytes();
  if (resident < bound / 2)
    return resident;
#ifdef __GLIBC__
  const auto figures = ::mallinfo2();
  return figures.uordblks + figures.hblkhd;
#else
  return resident;
#endif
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
  memory.used = figures.uordblks + figures.hblkhd;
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
