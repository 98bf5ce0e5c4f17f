// Replicas agree on what depends on more than the data: on times, and on what was changed when.
#include "app/store/execute.hpp"
#include "app/store/transaction.hpp"
#include "tests/server/app/kv_world.hpp"

#include <stdexcept>

using namespace troupe;
using namespace troupe::kv;
using namespace troupe::testing;

namespace {

std::string apply(store& to, std::uint64_t index, std::int64_t milliseconds, std::string_view content) {
  auto answers = answer_list{};
  const auto one = command{log_index{index}, term_number{1}, milliseconds * 1000, content};
  REQUIRE_EQ(to.apply({&one, 1}, answers), 1);
  return answers.bytes;
}

std::string call(const std::vector<std::string_view>& arguments) {
  auto content = encoded(opcode::call, {});
  commands::append_call(content, {}, arguments);
  return content;
}

/// SET k behind WATCH k.
std::string transaction(std::uint64_t watched_since) {
  const auto watched = commands::watched_key{0, watched_since, "k"};
  auto step = commands::queued_command{};
  commands::append_call(step.content, {}, std::vector<std::string_view>{"set", "k", "in a transaction"});
  auto content = encoded(opcode::exec, {});
  commands::append_transaction(content, false, {&watched, 1}, {&step, 1});
  return content;
}

std::string get_at(std::int64_t milliseconds) {
  auto content = encoded(opcode::get, {"k"});
  append_time(content, milliseconds);
  return content;
}

void load(store& to, const std::string& snapshot) {
  auto chunks = chunk_list{{snapshot}};
  to.load(chunks);
}

} // namespace

SCENARIO("a replica that begins with a snapshot carries transactions out as the others do") {
  auto first = store{};
  auto late = store{};
  const auto watch = encoded(opcode::watch, {});
  apply(first, 1, 0, encoded(opcode::set, {"k", "1"}));

  GIVEN("a key that is watched before anything was done that old releases do not know") {
    const auto told = query(first, watch);
    THEN("it is an entry that says from when on") {
      REQUIRE_EQ(told, std::string{commands::ask_through_log} + watch);
      CHECK_EQ(apply(first, 2, 0, watch), ":2\r\n");
      CHECK_EQ(query(first, watch), ":2\r\n");
      AND_WHEN("the key is changed, and a snapshot taken") {
        apply(first, 3, 0, encoded(opcode::set, {"k", "2"}));
        load(late, dump(first));
        THEN("all know that it was changed") {
          CHECK_EQ(apply(first, 4, 0, transaction(2)), "*-1\r\n");
          CHECK_EQ(apply(late, 4, 0, transaction(2)), "*-1\r\n");
          CHECK_EQ(dump(late), dump(first));
        }
      }
    }
  }
  GIVEN("a snapshot that does not tell what was changed when") {
    load(late, dump(first));
    THEN("nobody leans on it") {
      CHECK_EQ(apply(late, 2, 0, transaction(0)), apply(first, 2, 0, transaction(0)));
      CHECK_EQ(dump(late), dump(first));
    }
  }
}

TEST_CASE("a read that comes through the log goes by the log's time, whatever the asking node's clock says") {
  auto machine = store{};
  apply(machine, 1, 1000, call({"set", "k", "v", "px", "500"}));
  const auto late = get_at(1600);
  REQUIRE_EQ(query(machine, late), std::string{commands::ask_through_log} + late);
  CHECK_EQ(apply(machine, 2, 1400, encoded(opcode::get, {"k"})), "$1\r\nv\r\n");
  CHECK_EQ(apply(machine, 3, 1400, late), "$1\r\nv\r\n");
  CHECK_EQ(apply(machine, 4, 1501, late), "$-1\r\n");
}

TEST_CASE("a damaged snapshot of any data is refused, its clock included, and the state stays") {
  auto original = store{};
  apply(original, 1, 1000, call({"set", "s", "v", "px", "500"}));
  apply(original, 2, 1000, call({"rpush", "l", "a", "b"}));
  apply(original, 3, 1000, call({"sadd", "t", "a", "1"}));
  apply(original, 4, 1000, call({"zadd", "z", "1", "a", "2", "b"}));
  apply(original, 5, 1000, call({"hset", "h", "a", "1"}));
  apply(original, 6, 1000, call({"xadd", "x", "1-1", "a", "1"}));
  const auto whole = dump(original);
  auto present = store{};
  const auto before = dump(present);
  for (std::size_t bit = 0; bit < whole.size() * 8; ++bit) {
    CAPTURE(bit);
    auto flipped = whole;
    flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ 1 << bit % 8);
    CHECK_THROWS_AS(load(present, flipped), std::runtime_error);
    CHECK_THROWS_AS(load(present, whole.substr(0, bit / 8)), std::runtime_error);
  }
  CHECK_EQ(dump(present), before);
  load(present, whole);
  CHECK_EQ(dump(present), whole);
}
