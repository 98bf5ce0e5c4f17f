/// \file
/// The course's key/value harness on virtual time. Servers are counted from 0; server i is peer i + 1.
#pragma once

#include "app/workloads/served/simulated_nodes.hpp"
#include "stage/checkers/register_model.hpp"
#include "stage/cluster/node.hpp"
#include "stage/network/network.hpp"
#include "tests/support/logs.hpp"
#include "troupe/history.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::labs {

struct service_options {
  int servers = 3;
  bool is_reliable = true;
  std::size_t log_limit = 0; ///< A snapshot is due at so many bytes of log. 0: none may be taken.
};

class kv_service final : private served::simulated_lines {
public:
  /// Receives the bytes of a reply, or nothing if the call has failed. The command may have run even then.
  using reply_handler = std::function<void(const std::optional<std::string>&)>;

  kv_service(std::uint64_t seed, service_options options);
  ~kv_service() override;

  [[nodiscard]] stage_runtime& runtime() { return runtime_; }
  [[nodiscard]] dice& chance() { return chance_; }
  [[nodiscard]] std::vector<int> all_servers() const;
  /// Returns the time of all clocks, in microseconds since 1970.
  [[nodiscard]] std::int64_t wall_time() const;

  /// Servers reach each other if both are in `side`, or neither is.
  void partition(const std::vector<int>& side);
  void connect_all() { partition({}); }
  void crash_all();
  void start_all();
  /// Returns the server that leads the highest term. Fails if none leads.
  [[nodiscard]] int leader();

  /// Sends one command on a connection of its own. An unreliable network loses requests and replies.
  void call(int server, const std::vector<std::string>& words, reply_handler on_reply);

  /// Returns the next instant for the history.
  [[nodiscard]] event_ordinal next_event() { return ++events_; }
  void record(const std::string& key, client_call<register_operation> call);

  /// Fails if a log is over 8 times its limit, or if a snapshot was taken without a limit.
  void check_logs();
  [[nodiscard]] std::uint64_t largest_snapshot_bytes();
  /// Fails if the history is not linearizable, or if the run has taken over 120 s.
  void end();
  void expect(bool holds, const std::string& otherwise) const;

private:
  struct open_call {
    int server = 0;
    reply_handler on_reply;
    std::string received = {};
  };

  [[nodiscard]] stage_node& node(int server) { return *nodes_.at(static_cast<std::size_t>(server)); }
  [[nodiscard]] peer_state state(int server);
  [[nodiscard]] bool loses() { return !options_.is_reliable && chance_.chance(10); }
  void write(std::uint64_t line, std::string_view bytes) override;
  void read(std::uint64_t /*line*/, bool /*is_wanted*/) override {}
  void end_output(std::uint64_t /*line*/) override {}
  [[nodiscard]] bool has_unread_input(std::uint64_t /*line*/) const override { return false; }
  void end_call(std::uint64_t line, const std::optional<std::string>& reply);

  service_options options_;
  dice chance_;
  stage_runtime runtime_;
  story_logs logs_{runtime_};
  stage_network network_;
  safety_checker checker_;
  std::vector<std::unique_ptr<stage_node>> nodes_;
  served::simulated_nodes gateways_{runtime_, *this};
  std::map<std::uint64_t, open_call> calls_; ///< By line.
  std::uint64_t last_line_ = 0;
  event_ordinal events_ = 0;
  std::map<std::string, std::vector<client_call<register_operation>>> history_; ///< By key.
};

} // namespace troupe::labs
