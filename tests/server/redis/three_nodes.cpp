#include "tests/server/clients/clients.hpp"
#include "tests/server/redis/connection.hpp"
#include "tests/server/redis/contestant.hpp"
#include "tests/server/redis/replies.hpp"
#include "tests/server/redis/rules.hpp"

#include <deque>

namespace troupe::testing {

namespace {

bool may_block(const std::vector<std::string>& words) {
  const auto name = name_of(words);
  return name.starts_with("bl") || name.starts_with("br") || name.starts_with("bz")
      || (name.starts_with("xread") && has_word(words, "BLOCK"));
}

class cluster_client final : public contestant {
public:
  cluster_client(served_cluster& nodes, bool resp3) {
    for (const auto& each : nodes.cluster.members()) {
      auto& connection = connections_.emplace_back(raw_connection{each.client.port}.release());
      REQUIRE_FALSE(connection.ask({"HELLO", resp3 ? "3" : "2"}).starts_with('-'));
    }
    REQUIRE_EQ(next().ask({"FLUSHALL"}), "+OK\r\n");
  }

  void select(const std::string& database) override {
    for (auto& each : connections_)
      REQUIRE_EQ(each.ask({"SELECT", database}), "+OK\r\n");
  }

  std::string ask(const std::vector<std::string>& words, std::int64_t) override {
    // Within a transaction nothing waits; redis-server is asked so, too.
    return may_block(words) ? next().ask_at_once({words}).replies.front() : next().ask(words);
  }

  std::string ask_at_once(const std::vector<std::vector<std::string>>& transaction, std::int64_t) override {
    const auto replies = next().ask_at_once(transaction).replies;
    auto all = "*" + std::to_string(replies.size()) + "\r\n";
    for (const auto& each : replies)
      all += each;
    return all;
  }

  [[nodiscard]] bool has_own_clock() const override { return true; }

private:
  server_connection& next() { return connections_[asked_++ % connections_.size()]; }

  std::deque<server_connection> connections_;
  std::size_t asked_ = 0;
};

} // namespace

contestant_maker three_nodes() {
  // The nodes also take snapshots and compare their states meanwhile.
  const auto nodes = std::make_shared<served_cluster>(
      std::vector<std::string>{"--snapshot-log-entries", "2000", "--state-hash-entries", "100", "--max-feature-level",
                               std::to_string(level_of_oracle(3))});
  return [nodes](bool resp3) { return std::make_unique<cluster_client>(*nodes, resp3); };
}

} // namespace troupe::testing
