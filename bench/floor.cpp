// The least that three durable replicas can do: no store, no checksums, no elections.
//   floor ID PORT FILE    node 0 leads; node ID listens on PORT + ID
// A write is answered when nodes 0 and 1 have synced it, a read after a round trip to node 1. Node 2 gets the writes
// each 4 ms. The leader syncs on a second thread, a follower on its only one.
// It serves closed_loop.cpp: requests are counted by their '*', those of two words are reads, and replies are fixed.
#include "bench/loopback.hpp"

#include <fcntl.h>
#include <sys/eventfd.h>

#include <chrono>
#include <cstdint>
#include <cstring>
#include <string>
#include <thread>
#include <vector>

namespace {

using namespace loopback;

/// A file that is written beforehand and used round and round, so that a sync changes no metadata.
class log_file {
public:
  explicit log_file(const char* path) : fd_{::open(path, O_RDWR | O_CREAT, 0600)} {
    const std::string block(4096, '\0');
    for (std::size_t at = 0; at < size; at += block.size())
      write_all(fd_, block);
    require(::fsync(fd_) == 0, "cannot sync");
  }

  void store(std::string_view bytes) {
    if (at_ + bytes.size() > size)
      at_ = 0;
    require(::pwrite(fd_, bytes.data(), bytes.size(), at_) == std::ssize(bytes) && ::fdatasync(fd_) == 0,
            "cannot store");
    at_ += bytes.size();
  }

private:
  static constexpr std::size_t size = 32 << 20;
  int fd_;
  std::size_t at_ = 0;
};

/// A follower answers a frame of writes with 'w', and an empty one with 'r'.
void send_frame(int follower, std::string_view writes) {
  const std::uint32_t size = writes.size();
  write_all(follower, std::string{reinterpret_cast<const char*>(&size), sizeof size}.append(writes));
}

void follow(int port, log_file& log) {
  const int leader = ::accept(listen_at(port), nullptr, nullptr);
  std::string input;
  for (auto bytes = read_some(leader); !bytes.empty(); bytes = read_some(leader)) {
    input += bytes;
    for (std::uint32_t size = 0; input.size() >= sizeof size; input.erase(0, sizeof size + size)) {
      std::memcpy(&size, input.data(), sizeof size);
      if (input.size() < sizeof size + size)
        break;
      if (size > 0)
        log.store({input.data() + sizeof size, size});
      write_all(leader, size > 0 ? "w" : "r");
    }
  }
}

/// Requests of one kind. One batch is under way while the next gathers.
class batches {
public:
  explicit batches(std::string reply) : reply_{std::move(reply)} {}

  void add(int client, std::size_t requests) {
    next_.emplace_back(client, requests * reply_.size());
    while (replies_.size() < next_.back().second)
      replies_ += reply_;
  }

  /// Returns whether a batch begins, which then waits for so many confirmations.
  bool begin(int confirmations) {
    if (missing_ > 0 || next_.empty())
      return false;
    under_way_.swap(next_);
    missing_ = confirmations;
    return true;
  }

  void confirm() {
    if (--missing_ > 0)
      return;
    for (const auto& [client, bytes] : under_way_)
      write_all(client, {replies_.data(), bytes});
    under_way_.clear();
  }

private:
  std::string reply_, replies_;
  std::vector<std::pair<int, std::size_t>> next_, under_way_; ///< Clients, and the bytes that they get.
  int missing_ = 0;
};

class leader {
public:
  explicit leader(int port)
      : needed_{poller_.watch(connect_to(port + 1))}, spare_{poller_.watch(connect_to(port + 2))},
        listener_{poller_.watch(listen_at(port))} {}

  [[noreturn]] void run(log_file& log) {
    const std::jthread disk{[&] {
      for (eventfd_t count = 0; ::eventfd_read(to_disk_, &count) == 0; ::eventfd_write(from_disk_, 1))
        log.store(syncing_);
    }};
    for (;;) {
      for (const auto& event : poller_.readable())
        if (event.data.fd == listener_)
          poller_.watch(::accept(listener_, nullptr, nullptr));
        else
          take(event.data.fd, read_some(event.data.fd));
      if (reads_.begin(1))
        send_frame(needed_, "");
      if (writes_.begin(2))
        replicate();
    }
  }

private:
  void take(int from, std::string_view bytes) {
    if (bytes.empty()) {
      require(from != needed_ && from != spare_, "a follower has ended");
      ::close(from);
    } else if (from == from_disk_) {
      writes_.confirm();
    } else if (from == needed_) {
      for (const char answer : bytes)
        (answer == 'w' ? writes_ : reads_).confirm();
    } else if (from != spare_) {
      std::size_t requests = 0;
      for (auto at = bytes.find('*'); at != bytes.npos; at = bytes.find('*', at + 1))
        ++requests;
      const bool is_read = bytes.starts_with("*2");
      (is_read ? reads_ : writes_).add(from, requests);
      if (!is_read)
        gathered_ += bytes;
    }
  }

  void replicate() {
    syncing_.swap(gathered_);
    gathered_.clear();
    send_frame(needed_, syncing_);
    ::eventfd_write(to_disk_, 1);
    for_spare_ += syncing_;
    if (const auto now = std::chrono::steady_clock::now(); now >= spare_due_ || for_spare_.size() > 256 << 10) {
      send_frame(spare_, for_spare_);
      for_spare_.clear();
      spare_due_ = now + std::chrono::milliseconds{4};
    }
  }

  poller poller_;
  int needed_, spare_, listener_;
  int to_disk_ = ::eventfd(0, 0), from_disk_ = poller_.watch(::eventfd(0, 0));
  batches writes_{"+OK\r\n"}, reads_{"$128\r\n" + std::string(128, 'x') + "\r\n"};
  std::string gathered_, syncing_, for_spare_;
  std::chrono::steady_clock::time_point spare_due_;
};

} // namespace

int main(int count, char** words) {
  require(count == 4, "usage: floor ID PORT FILE");
  const int id = std::atoi(words[1]), port = std::atoi(words[2]);
  log_file log{words[3]};
  if (id == 0)
    leader{port}.run(log);
  follow(port + id, log);
}
