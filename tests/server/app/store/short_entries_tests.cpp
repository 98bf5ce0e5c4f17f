// What released logs hold replays as it did then. What no release has written stops the node.
#include "app/store/execute.hpp"
#include "app/store/transaction.hpp"
#include "tests/server/app/kv_world.hpp"

#include <random>

using namespace troupe;

namespace {

using words = std::vector<std::string>;

std::string embedded(const words& command) {
  std::string call;
  commands::append_call(call, {}, std::vector<std::string_view>{command.begin(), command.end()});
  return call;
}

std::string with_code(kv::opcode code, const std::string& content) {
  return static_cast<char>(code) + content;
}

/// Draws the entries of a log: every short form, among calls that give keys other types and deadlines.
class released_log {
public:
  std::string next() {
    using kv::opcode;
    using testing::encoded;
    const auto key = one_of({"a", "b", "c", "d"});
    const auto other = one_of({"a", "b", "c", "d"});
    const auto value = one_of({"", "7", "-3", "text", "9223372036854775807", "-9223372036854775808"});
    switch (dice_() % 18) {
    case 0: return encoded(opcode::set, {key, value});
    case 1: return encoded(opcode::set, {key, value, one_of({"\1", "\2", "\4", "\5", "\6"})});
    case 2: return encoded(opcode::set_nx, {key, value});
    case 3: return encoded(opcode::get_set, {key, value});
    case 4: return encoded(opcode::del, {key, other});
    case 5: return encoded(opcode::append, {key, value});
    case 6: return encoded(opcode::mset, {key, value, other, "1", "e", "2", "f", "3"});
    case 7: return add(key);
    case 8: return encoded(opcode::get, {key});
    case 9: return encoded(opcode::mget, {key, other, "e", "none", key, other, "f"});
    case 10: return encoded(opcode::exists, {key, other});
    case 11: return encoded(dice_() % 2 == 0 ? opcode::strlen : opcode::type, {key});
    case 12: return encoded(opcode::dbsize, {});
    case 13: return encoded(opcode::memory, {std::string(1, dice_() % 8 == 0 ? '\1' : '\0')});
    case 14: return with_code(opcode::call, embedded({"RPUSH", key, value}));
    case 15: return with_code(opcode::call, embedded({"PEXPIRE", key, "30"}));
    default: return with_code(opcode::call, embedded(subcommand(key)));
    }
  }

private:
  std::string one_of(const words& choices) { return choices[dice_() % choices.size()]; }

  std::string add(const std::string& key) {
    constexpr std::int64_t deltas[] = {1, -1, 40, INT64_MAX, INT64_MIN};
    auto entry = testing::encoded(kv::opcode::add, {key});
    kv::append_delta(entry, deltas[dice_() % std::size(deltas)]);
    return entry;
  }

  words subcommand(const std::string& key) {
    const std::vector<words> all{{"XGROUP", "CREATE", key, "g", "0", "MKSTREAM"},
                                 {"XGROUP", "destroy", key, "g"},
                                 {"XGROUP", "DESTROY", key},
                                 {"XGROUP", "nonsense", key},
                                 {"XGROUP", "HELP"},
                                 {"XGROUP", "HELP", key},
                                 {"XINFO", "GROUPS", key},
                                 {"OBJECT", "ENCODING", key},
                                 {"OBJECT", "nonsense"},
                                 {"DEBUG", "DIGEST"},
                                 {"DEBUG", "DIGEST-VALUE", key},
                                 {"MEMORY", "USAGE", "none"}};
    return all[dice_() % all.size()];
  }

  std::mt19937_64 dice_{1};
};

} // namespace

TEST_CASE("a log of release 0.2 replays to the replies and the state hash that it had there") {
  kv::store store;
  released_log log;
  std::uint64_t replies = 0;
  for (std::int64_t index = 1; index <= 20'000; ++index) {
    const auto content = log.next();
    const command entry{log_index{static_cast<std::uint64_t>(index)}, term_number{1}, 1000 * index, content};
    answer_list answers;
    REQUIRE(store.apply({&entry, 1}, answers) == 1);
    for (const auto byte : answers.bytes + std::to_string(store.state_hash().value_or(0)))
      replies = replies * 1'000'003 + static_cast<unsigned char>(byte);
  }
  // The same loop printed these with the store of release 0.2.
  CHECK(replies == 17658133266335345045U);
  CHECK(store.state_hash().value_or(0) == 2090288629902451024U);
}

TEST_CASE("an entry with a command that this release does not know stops the node, and a query gets an error") {
  const auto unknown = embedded({"XACKDEL", "k", "1"});
  const std::vector<commands::queued_command> queued{{false, embedded({"SET", "k", "v"})}, {false, unknown}};
  std::string transaction;
  commands::append_transaction(transaction, false, {}, queued);
  kv::store store;
  for (const auto& entry : {with_code(kv::opcode::call, unknown), with_code(kv::opcode::exec, transaction)})
    CHECK_THROWS_WITH(
        testing::apply_one(store, entry),
        "entry 1 has the command xackdel, which this release does not know; start the node with a newer release");
  CHECK(store.size() == 0);
  CHECK(testing::query(store, with_code(kv::opcode::ask, unknown))
        == "-ERR this node does not know the command xackdel; nothing was done\r\n");
}
