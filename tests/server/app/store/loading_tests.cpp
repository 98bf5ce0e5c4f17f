// A snapshot's rows and deadlines are loaded in bulk.
#include "app/store/execute.hpp"
#include "messages/allocation_meter.hpp"
#include "tests/server/app/kv_world.hpp"

#include <random>

namespace troupe::kv::loading_tests {

namespace {

void call(store& at, std::uint8_t database, const std::vector<std::string>& words) {
  std::string content;
  append_opcode(content, opcode::call);

  commands::call_header header;
  header.database = database;
  commands::append_call(content, header, std::vector<std::string_view>{words.begin(), words.end()});
  answer_list answers;
  const command entry{log_index{at.last_index() + 1}, term_number{1}, 0, content, highest_feature_level};
  static_cast<void>(at.apply({&entry, 1}, answers));
  REQUIRE_FALSE(answers.bytes.starts_with('-'));
}

/// Returns a store whose keys and fields have deadlines in two databases. Many of them are equal.
store with_deadlines(int keys) {
  std::mt19937_64 random{1};
  store made;
  for (int i = 0; i < keys; ++i) {
    const auto key = std::to_string(i);
    const std::uint8_t database = i % 2 == 0 ? 0 : 7;
    const auto deadline = [&] { return std::to_string(1000 + random() % 50); };
    call(made, database, {"SET", "string" + key, "v", "PXAT", deadline()});
    call(made, database, {"HSET", "hash" + key, "a", "1", "b", "2"});
    call(made, database, {"HPEXPIREAT", "hash" + key, deadline(), "FIELDS", "1", "a"});
    if (i % 3 == 0)
      call(made, database, {"PEXPIREAT", "hash" + key, deadline()});
  }
  return made;
}

} // namespace

TEST_CASE("Loaded keys and fields expire in the same order as the saved ones") {
  auto saved = with_deadlines(2000);
  store loaded;
  loaded.load(*saved.save());
  auto wanted = saved.state().all.fork();
  auto found = loaded.state().all.fork();
  wanted.begin_entry(saved.last_index() + 1, 2000);
  found.begin_entry(saved.last_index() + 1, 2000);
  while (wanted.next_deadline() != 0) {
    REQUIRE(found.shared().expiring == wanted.shared().expiring);
    REQUIRE(found.next_deadline() == wanted.next_deadline());
    REQUIRE(found.at(7).mean_deadline() == wanted.at(7).mean_deadline());
    wanted.expire(1);
    found.expire(1);
    REQUIRE(found.state_hash() == wanted.state_hash());
  }
  CHECK(found.next_deadline() == 0);
}

TEST_CASE("Loading allocates each leaf of a row only once") {
  store saved;
  for (int i = 0; i < 5000; ++i)
    call(saved, 0, {"RPUSH", "list", std::to_string(i)});
  const auto view = saved.save();
  store loaded;
  const allocation_meter meter;
  loaded.load(*view);
  CHECK(meter.bytes() < loaded.state().all.live_bytes());
}

TEST_CASE("A snapshot with damaged rows or deadlines is refused, and the state stays") {
  auto saved = with_deadlines(2);
  call(saved, 0, {"RPUSH", "list", "a", "", "c"});
  call(saved, 0, {"ZADD", "sorted", "1", "a", "2", "b"});
  const auto whole = testing::dump(saved);
  auto present = with_deadlines(1);
  const auto before = testing::dump(present);
  for (std::size_t at = 0; at < whole.size(); ++at) {
    CAPTURE(at);
    testing::chunk_list cut{{whole.substr(0, at)}};
    CHECK_THROWS_AS(present.load(cut), std::runtime_error);
    auto damaged = whole;
    damaged[at] = static_cast<char>(~damaged[at]);
    testing::chunk_list chunks{{damaged}};
    CHECK_THROWS_AS(present.load(chunks), std::runtime_error);
  }
  CHECK(testing::dump(present) == before);
}

} // namespace troupe::kv::loading_tests
