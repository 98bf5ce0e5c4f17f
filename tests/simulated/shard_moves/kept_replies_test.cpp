// The replies that a data group keeps: their bound, and the reads whose replies it does not keep.
#include "actors/shards/group/host.hpp"

#include <doctest/doctest.h>

namespace troupe::sharding::kept_replies_test {

namespace {

/// Answers an awaited command with its content.
struct echo final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    answers.add(commands.front().is_awaited ? commands.front().content : "skipped");
    return 1;
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add({}); }
  std::unique_ptr<state_view> save() override { return view_of("echo"); }
  void load(chunk_source& chunks) override { static_cast<void>(read_all(chunks)); }
};

struct echoes final : shard_factory {
  std::shared_ptr<state_machine> make(shard_id /*shard*/) override { return std::make_shared<echo>(); }
  [[nodiscard]] bool is_repeatable(std::string_view content) const override { return content == "read"; }
};

std::string answer_of(verdict what, std::string_view content = {}) {
  return static_cast<char>(what) + std::string{content};
}

struct replica {
  replica() {
    std::string step;
    put_step(step, {.move = 1, .epoch = 1});
    apply({operation_kind::activate}, {peer_id{9}, 1, 1, 1}, step);
    machine.limit_replies(2500);
  }
  std::string apply(const operation_header& header, const command_number& by, std::string_view content) {
    std::string entry;
    put_entry_header(entry, header, by);
    entry += content;
    const command one{log_index{++index}, {}, 0, entry, 2, is_awaited};
    answer_list answers;
    REQUIRE(machine.apply({&one, 1}, answers) == 1);
    return answers.bytes;
  }
  std::string send(std::uint64_t node, std::uint64_t number, std::string_view content, std::uint64_t oldest = 1) {
    return apply({operation_kind::client, 0, 1, level}, {peer_id{node}, 1, number, oldest}, content);
  }

  instant now{};
  std::uint64_t index = 0;
  feature_level level = 3;
  bool is_awaited = true;
  std::string large = std::string(1000, 'x');
  host machine{{1, {.factory = std::make_shared<echoes>(), .now = [this] { return now; }}, peer_id{1}, 1}};
};

} // namespace

TEST_CASE_FIXTURE(replica, "Kept replies stay within their share, and each command still gets its first reply") {
  replica roomy;
  roomy.machine.limit_replies(1'000'000);
  for (std::uint64_t number = 1; number <= 10; ++number)
    CHECK(send(1, number, large) == roomy.send(1, number, large));
  CHECK(machine.reply_bytes() == 2002);
  CHECK(machine.state_hash() == roomy.machine.state_hash());
  send(1, 11, "small");
  send(2, 1, large);
  machine.load(*machine.save());
  CHECK(send(1, 2, large) == answer_of(verdict::executed, large));
  CHECK(send(1, 3, large) == answer_of(verdict::reply_dropped));
  CHECK(send(1, 11, "small") == answer_of(verdict::executed, "small"));
  CHECK(send(2, 1, large) == answer_of(verdict::executed, large));
  send(1, 12, "small", 12);
  CHECK(machine.reply_bytes() == 1001);
}

TEST_CASE_FIXTURE(replica, "The large replies of a node that is gone expire, and its commands do not run again") {
  send(1, 1, large);
  send(2, 1, large);
  machine.expire_replies();
  now += reply_table::timeout;
  send(2, 2, "small");
  machine.expire_replies();
  CHECK(machine.reply_bytes() == 1001);
  CHECK(send(1, 1, large) == answer_of(verdict::reply_dropped));
  CHECK(send(2, 1, large) == answer_of(verdict::executed, large));
}

TEST_CASE_FIXTURE(replica, "The small replies of a node that is gone expire later, and the hash stays") {
  send(1, 1, "small");
  send(1, 2, "small");
  const auto before = machine.state_hash();
  machine.expire_replies();
  now += reply_table::small_reply_timeout;
  machine.expire_replies();
  CHECK(machine.state_hash() == before);
  replica loaded;
  loaded.machine.load(*machine.save());
  CHECK(loaded.machine.state_hash() == before);
  CHECK(send(1, 2, "small") == answer_of(verdict::reply_dropped));
  CHECK(send(1, 3, "next") == answer_of(verdict::executed, "next"));
}

TEST_CASE_FIXTURE(replica, "Only the leader runs a repeatable read, and nobody keeps its reply") {
  CHECK(send(1, 1, "read") == answer_of(verdict::executed, "read"));
  CHECK(send(1, 1, "read") == answer_of(verdict::repeat));
  is_awaited = false;
  CHECK(send(1, 2, "read") == answer_of(verdict::executed, "skipped"));
  CHECK(send(1, 2, "read") == answer_of(verdict::repeat));
  send(1, 3, "write");
  CHECK(send(1, 3, "write") == answer_of(verdict::executed, "write"));
}

TEST_CASE_FIXTURE(replica, "At level 2 a group keeps every reply, as release 0.3 does") {
  level = 2;
  is_awaited = false;
  for (std::uint64_t number = 1; number <= 10; ++number)
    send(1, number, large);
  send(1, 11, "read");
  machine.expire_replies();
  now += reply_table::timeout;
  machine.expire_replies();
  CHECK(send(1, 10, large) == answer_of(verdict::executed, large));
  CHECK(send(1, 11, "read") == answer_of(verdict::executed, "read"));
}

} // namespace troupe::sharding::kept_replies_test
