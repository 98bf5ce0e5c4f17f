/// \file
/// A client that must see no error.
#pragma once

#include "actors/client/resp_client.hpp"
#include "tests/support/patience.hpp"

#include <atomic>
#include <thread>

namespace troupe {

/// Writes and reads through one node, one command after the other, and keeps what was no answer.
class steady_client {
public:
  /// Its first key is the node's address. With more `keys`, it takes them in turn.
  explicit steady_client(const endpoint& at, int keys = 1)
      : client_{resp_client::connect(at, std::chrono::seconds{5})}, thread_{[this, keys, name = to_string(at)] {
          work(name, keys);
        }} {}

  steady_client(const steady_client&) = delete;
  steady_client& operator=(const steady_client&) = delete;
  ~steady_client() { stop(); }

  /// What failed, each in its own words.
  std::vector<std::string> stop() {
    is_over_ = true;
    if (thread_.joinable())
      thread_.join();
    return failures_;
  }
  [[nodiscard]] int written() const { return written_; }

private:
  void work(const std::string& name, int keys) {
    for (int i = 1; !is_over_; ++i) {
      const auto key = i % keys == 0 ? name : name + '/' + std::to_string(i % keys);
      const auto value = std::to_string(i);
      const auto answers = client_.call_all({{"SET", key, value}, {"GET", key}}, testing::longest_wait);
      if (!answers[0].is_ok() || answers[1].text != value)
        failures_.push_back(answers[0].text + " / " + answers[1].text);
      if (answers[1].is_lost())
        return;
      ++written_;
    }
  }

  resp_client client_;
  std::atomic<bool> is_over_{false};
  std::atomic<int> written_{0};
  std::vector<std::string> failures_;
  std::thread thread_;
};

inline std::string listed(const std::vector<std::string>& failures) {
  std::string all;
  for (const auto& each : failures)
    all += each + '\n';
  return all;
}

} // namespace troupe
