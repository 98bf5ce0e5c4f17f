// Which replica answers a read, and what becomes of a query that throws.
#include "tests/library/replicated/nodes.hpp"
#include "troupe/shards.hpp"

#include <atomic>
#include <future>
#include <stdexcept>

namespace troupe::library::reads_test {

/// A query returns itself, the number of commands, and the host. "throw" throws in the middle of its answer.
struct witness final : state_machine {
  witness(std::size_t at, std::atomic<int>& count) : host{at}, throws{count} {}

  std::size_t apply(std::span<const command>, answer_list& answers) override {
    answers.add(std::to_string(++commands));
    return 1;
  }
  void query(std::string_view content, answer_list& answers) override {
    answers.bytes += content;
    if (content == "throw") {
      ++throws;
      throw std::out_of_range{"no such key"};
    }
    answers.add(' ' + std::to_string(commands) + " at " + std::to_string(host));
  }
  std::unique_ptr<state_view> save() override { return view_of(std::to_string(commands)); }
  void load(chunk_source& chunks) override { commands = std::stoi(read_all(chunks)); }

  std::size_t host;
  std::atomic<int>& throws;
  int commands = 0;
};

struct witness_factory final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id) override { return std::make_shared<witness>(0, throws); }
  std::atomic<int> throws = 0;
};

struct witnesses : nodes_of<> {
  void start_all(const read_policy& reads) {
    adjust = [reads](node_config& config) { config.reads = reads; };
    for (std::size_t i = 0; i < 3; ++i)
      start(i, std::make_shared<witness>(i, throws));
    REQUIRE(eventually([&] { return (*this)[leader()].read("").get().is_answered(); }));
  }
  std::atomic<int> throws = 0;
};

/// Begins 60 reads at once, of which 24 throw.
void check_mixed_reads(const std::function<std::future<outcome>(std::string)>& read) {
  const auto query_of = [](int i) { return i % 5 == 0 || i % 5 == 4 ? "throw" : std::to_string(i); };
  std::vector<std::future<outcome>> all(60);
  for (int i = 0; auto& each : all)
    each = read(query_of(i++));
  for (int i = 0; auto& each : all) {
    const auto how = each.get();
    const auto query = query_of(i++);
    CHECK(how.refused == (query == "throw" ? std::optional{refusal::not_ready} : std::nullopt));
    CHECK(how.answer.starts_with(query == "throw" ? "the query has thrown" : query + ' '));
  }
}

TEST_CASE_FIXTURE(witnesses, "A query that throws is refused without a retry, and its batch's others are answered") {
  start_all({});
  for (std::size_t i = 0; i < 3; ++i)
    check_mixed_reads([&](std::string query) { return (*this)[i].read(std::move(query)); });
  CHECK(throws == 3 * 24);
  const auto first = leader();
  CHECK((*this)[first + 1].submit("").get().answer == "1");
  CHECK((*this)[first + 1].read("").get().answer == " 1 at " + std::to_string(first));
}

TEST_CASE("A shard's query that throws fails alone, and a sharded node takes no other reads") {
  nodes_of one{1};
  auto config = one.config(0);
  const shard_options shards{.shards = 1, .replicas = 1};
  const auto factory = std::make_shared<witness_factory>();
  sharded_node node{config, shards, factory};
  REQUIRE(eventually([&] { return node.read(0, "").get().is_answered(); }));
  check_mixed_reads([&](std::string query) { return node.read(0, std::move(query)); });
  config.reads = {read_policy::kind::local};
  CHECK_THROWS_WITH(sharded_node(config, shards, factory), doctest::Contains("leave reads unset"));
}

TEST_CASE_FIXTURE(witnesses, "A local read is answered at its own host, and sees every acknowledged command") {
  start_all({read_policy::kind::local});
  const auto follower = (leader() + 1) % 3;
  for (int i = 0; i < 10; ++i) {
    const auto count = (*this)[follower + 2].submit("").get().answer;
    CHECK((*this)[follower].read("").get().answer.starts_with(' ' + count + ' '));
  }
  CHECK(eventually([&] { return (*this)[follower].read("").get().answer == " 10 at " + std::to_string(follower); }));
}

TEST_CASE_FIXTURE(witnesses, "A stale read needs a bound, and no other host within it") {
  CHECK_THROWS_WITH(start_all({read_policy::kind::stale}), doctest::Contains("reads.max_age"));
  start_all({read_policy::kind::stale, 1h});
  const auto last = (leader() + 1) % 3;
  const auto sees_command = [&] { return (*this)[last].read("").get().answer == " 1 at " + std::to_string(last); };
  REQUIRE((*this)[last].submit("").get().is_answered());
  REQUIRE(eventually(sees_command));
  nodes[(last + 1) % 3].reset();
  nodes[(last + 2) % 3].reset();
  CHECK(sees_command());
  check_mixed_reads([&](std::string query) { return (*this)[last].read(std::move(query)); });
}

} // namespace troupe::library::reads_test
