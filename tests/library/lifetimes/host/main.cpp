// Gives an owner the storage duration that the variable STORAGE names. Exits with 0 if all goes well.
#include "tests/library/lifetimes/host/owners.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <future>
#include <thread>

namespace troupe::lifetimes {

namespace {

/// Does `work` on a new thread, which then idles until the process ends.
void on_pool_thread(const std::function<void()>& work) {
  const auto done = std::make_shared<std::promise<void>>();
  std::thread{[&work, done] {
    work();
    done->set_value();
    for (;;)
      ::pause();
  }}.detach();
  done->get_future().wait();
}

void call_from_pool(const call_list& calls) {
  for (const auto& each : calls)
    on_pool_thread(each);
}

/// Calls its owner once more on the thread that destroys it. A static holder does so after `main`.
struct holder {
  ~holder() {
    if (!held)
      return;
    for (const auto& each : held->calls())
      each();
    if (is_leaked)
      leaked = held.release();
  }

  void fill() {
    held = make_owner();
    call_from_pool(held->calls());
  }

  std::unique_ptr<owner> held;
  bool is_leaked = false;
  static inline owner* volatile leaked = nullptr;
};

/// It is made before the library's static objects, and so is destroyed after them.
[[gnu::init_priority(101)]] holder outermost;

/// The program's object files come first, so this runs before any initialiser of the library.
const bool is_made_early = variable("STORAGE") == "static, made before main" && (outermost.fill(), true);

void use_dynamic(bool does_maker_end) {
  std::unique_ptr<owner> held;
  const auto make = [&] { held = make_owner(); };
  if (does_maker_end)
    std::thread{make}.join();
  else
    on_pool_thread(make);
  call_from_pool(held->calls());
  call_from_pool(held->last_calls());
  on_pool_thread([&] { held.reset(); });
}

/// Makes a node log a warning, and then fail. The default `on_end` prints the reason, and exits with 1.
void write_to_stderr(bool is_closed) {
  std::signal(SIGPIPE, SIG_DFL);
  std::array<int, 2> ends{};
  require(::pipe(ends.data()) == 0 && ::dup2(ends[1], STDERR_FILENO) >= 0 && ::close(ends[0]) == 0, "pipe");
  if (is_closed)
    ::close(STDERR_FILENO);
  node one{lone_config(), new_machine()};
  require(one.submit("x").get().is_answered(), "submit");
  require(one.read("throw").get().refused.has_value(), "read");
  require(one.read("x").get().is_answered(), "read");

  struct stat stream {};
  require(::fstat(STDERR_FILENO, &stream) == 0, "fstat");
  require(is_closed ? S_ISCHR(stream.st_mode) : S_ISFIFO(stream.st_mode), "stderr's kind");
  sigset_t mask;
  ::pthread_sigmask(SIG_BLOCK, nullptr, &mask);
  require(::sigismember(&mask, SIGPIPE) == 0 && std::signal(SIGPIPE, SIG_DFL) == SIG_DFL, "the signal's state");
  static_cast<void>(one.submit("throw").get());
}

void exit_in_on_end() {
  auto config = lone_config();
  config.on_end = [](const node_end&) { std::exit(7); };
  static node one{config, new_machine()};
  one.submit("throw", [](const outcome&) {});
  for (;;)
    ::pause();
}

void run(const std::string& storage) {
  if (storage == "automatic") {
    holder{}.fill();
  } else if (storage == "dynamic" || storage == "dynamic, made by a thread that ends") {
    use_dynamic(storage != "dynamic");
  } else if (storage == "thread") {
    std::thread{[] {
      thread_local holder own;
      own.fill();
    }}.join();
  } else if (storage == "static" || storage == "static, with its actor system made by main"
             || storage == "never destroyed") {
    outermost.is_leaked = storage == "never destroyed";
    outermost.fill();
  } else if (storage == "stderr without a reader" || storage == "stderr closed") {
    write_to_stderr(storage == "stderr closed");
  } else if (storage == "static, with exit in on_end") {
    exit_in_on_end();
  } else {
    require(is_made_early, "STORAGE");
  }
}

} // namespace

} // namespace troupe::lifetimes

int main() {
  troupe::lifetimes::run(troupe::lifetimes::variable("STORAGE"));
}
