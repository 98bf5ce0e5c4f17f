#include "tests/server/redis/oracle.hpp"

#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <stdexcept>
#include <thread>

namespace troupe::testing {

namespace {

constexpr auto patience = std::chrono::seconds{20};

int connected_to(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  std::strncpy(address.sun_path, path.c_str(), sizeof address.sun_path - 1);
  const int opened = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (opened >= 0 && ::connect(opened, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
    return opened;
  ::close(opened);
  return -1;
}

bool is_installed_redis_7_0() {
  std::string version(100, ' ');
  if (auto* output = ::popen("redis-server --version", "r")) {
    version.resize(std::fread(version.data(), 1, version.size(), output));
    ::pclose(output);
  }
  return version.empty() || version.find(" v=7.0.") != std::string::npos; // A missing one fails the test later.
}

} // namespace

bool is_oracle_7_2() {
  return std::getenv("TROUPE_REDIS_7_2") != nullptr;
}

const char* usual_oracle() {
  if (static const bool is_usable = is_oracle_7_2() || is_installed_redis_7_0(); !is_usable)
    throw std::runtime_error{"skipped: this test needs Redis 7.0; script/test redis-7.2 compares on any system"};
  return is_oracle_7_2() ? std::getenv("TROUPE_REDIS_7_2") : "redis-server";
}

oracle::oracle(const char* program) {
  auto pattern = (std::filesystem::temp_directory_path() / "troupe-oracle-XXXXXX").string();
  if (::mkdtemp(pattern.data()) == nullptr)
    throw std::runtime_error{"no directory for redis-server"};
  directory_ = pattern;
  const auto path = directory_ + "/s";
  const auto log = directory_ + "/log";
  process_ = ::fork();
  if (process_ == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL); // It ends with a test that is killed, too.
    ::execlp(program, program, "--port", "0", "--unixsocket", path.c_str(), "--save", "", "--appendonly", "no", "--dir",
             directory_.c_str(), "--logfile", log.c_str(), "--enable-debug-command", "yes", nullptr);
    ::_exit(127);
  }
  const auto begun = std::chrono::steady_clock::now();
  while ((socket_ = connected_to(path)) < 0) {
    if (::waitpid(process_, nullptr, WNOHANG) != 0 || std::chrono::steady_clock::now() - begun > patience)
      throw std::runtime_error{"redis-server does not start (package redis-server)"};
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }
}

int oracle::connect() {
  return connected_to(directory_ + "/s");
}

oracle::~oracle() {
  ::kill(process_, SIGKILL);
  ::waitpid(process_, nullptr, 0);
  std::error_code ignored;
  std::filesystem::remove_all(directory_, ignored);
}

} // namespace troupe::testing
