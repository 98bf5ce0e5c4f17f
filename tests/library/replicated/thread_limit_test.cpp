// A program makes a node while it may start only so many more threads.
#include "tests/library/replicated/guests.hpp"
#include "troupe/http.hpp"

#include <dlfcn.h>
#include <pthread.h>

namespace troupe::library::thread_limit_test {

namespace {

/// How many more threads this thread may start; any number if it is negative. `ulimit -u` would not bind root.
thread_local int threads_left = -1;

/// Returns what the constructor has thrown; empty if it has succeeded.
std::string failure_with(int threads, const std::function<void()>& make) {
  std::string words;
  threads_left = threads;
  try {
    make();
  } catch (const std::system_error& failure) {
    words = failure.what();
  }
  threads_left = -1;
  return words;
}

} // namespace

TEST_CASE("A constructor that cannot start a thread throws, and leaves nothing locked or running") {
  for (const auto kind : guest_kinds) {
    CAPTURE(std::to_underlying(kind));
    nodes_of<> one{1}; // Its actor system ends only if nothing is left.
    auto config = one.config(0);
    config.http = serve_http(free_addresses(1).front());
    config.applier = applier_mode::thread;
    const auto threads_before = threads_now();
    const auto files_before = open_files_now();
    std::optional<guest> made;
    for (const bool is_restart : {false, true}) { // At a restart, a sharded node also opens its data groups.
      CAPTURE(is_restart);
      int threads = 0;
      for (; !made; ++threads) {
        CAPTURE(threads);
        REQUIRE(eventually([&] { return threads_now() <= threads_before && open_files_now() <= files_before; }));
        const auto words = failure_with(threads, [&] { made.emplace(kind, one.system, config); });
        REQUIRE_MESSAGE((made || words.contains("raise ulimit -u")), words);
      }
      CHECK(threads > 7);
      REQUIRE(eventually([&] { return !made->submit(); }));
      made.reset();
    }
  }
}

} // namespace troupe::library::thread_limit_test

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*run)(void*),
                              void* argument) noexcept {
  static const auto real = reinterpret_cast<decltype(&pthread_create)>(::dlsym(RTLD_NEXT, "pthread_create"));
  auto& left = troupe::library::thread_limit_test::threads_left;
  if (left == 0)
    return EAGAIN;
  left -= left > 0 ? 1 : 0;
  return real(thread, attributes, run, argument);
}
