/// \file
/// The course's clerk: one operation at a time, repeated until a server replies.
#pragma once

#include "tests/server/kv_labs/kv_service.hpp"

namespace troupe::labs {

/// Must outlive each run of its service's runtime.
class clerk {
public:
  using verb = register_command::verb;
  /// Receives the value of a `get`. That is empty for an absent key, and for a write.
  using continuation = std::function<void(const std::string& value)>;

  explicit clerk(kv_service& service);
  clerk(const clerk&) = delete;
  clerk& operator=(const clerk&) = delete;

  /// From now on, the clerk calls only these servers.
  void connect(std::vector<int> servers);

  /// Begins a `get`, `set` or `append`. The clerk must be idle.
  void begin(verb what, const std::string& key, const std::string& text, continuation then = {});
  [[nodiscard]] bool is_idle() const { return !open_; }
  /// Lets time pass until the clerk is idle. Fails after `patience`.
  void finish(duration patience = std::chrono::seconds{60});

  // These let time pass until they are done.
  void put(const std::string& key, const std::string& text);
  void append(const std::string& key, const std::string& text);
  [[nodiscard]] std::string get(const std::string& key);
  void check(const std::string& key, const std::string& expected);

private:
  struct open_operation {
    std::string key;
    std::vector<std::string> words;
    client_call<register_operation> call;
    continuation then;
  };

  void send();
  void receive(const std::optional<std::string>& reply);

  kv_service& service_;
  std::string id_;
  std::int64_t end_; ///< Of its session, in milliseconds since 1970.
  std::uint64_t number_ = 0;
  std::vector<int> servers_;
  std::size_t failures_ = 0; ///< Each moves the clerk on to its next server.
  std::optional<open_operation> open_;
};

} // namespace troupe::labs
