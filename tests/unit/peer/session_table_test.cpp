// An applier runs each numbered command at most once, and in order, whatever copies the log holds.
#include "actors/applier/applier_core.hpp"
#include "messages/feature_level.hpp"
#include "messages/single_entry.hpp"
#include "messages/snapshot_content.hpp"
#include "troupe/snapshot.hpp"

#include <doctest/doctest.h>

namespace troupe::session_table_test {

namespace {

const session_id ours{uuid_of_name("ours"), 3, 77};
const session_id theirs{uuid_of_name("theirs"), 1, 5};

/// Records its commands, and answers each awaited one with itself.
struct echo final : state_machine {
  std::size_t apply(std::span<const command> commands, answer_list& answers) override {
    for (const auto& each : commands) {
      ran += each.content;
      answers.add(each.is_awaited ? each.content : "-");
    }
    return commands.size();
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.add({}); }
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source& /*chunks*/) override {}
  [[nodiscard]] std::optional<std::uint64_t> state_hash() const override { return 1; }

  std::string ran;
};

struct empty_state final : built_state {
  void take_place() override {}
};

/// Returns a header and one command for each letter. The letter `a` has the number 1.
entry_block copy_of(const session_id& id, std::string_view letters, std::uint64_t ack = 1) {
  entry_block_builder commands;
  for (const auto letter : letters)
    commands.add(entry_kind::command, std::string(1, letter));
  const auto first = static_cast<std::uint64_t>(letters.front() - 'a') + 1;
  return with_header({id, first, commands.count(), ack}, commands.payload());
}

struct replica {
  replica() { apply({append(single_entry(entry_kind::level, encode_level(2)))}); }

  entry_batch append(entry_block block) {
    auto batch = entry_batch::stamp(std::move(block), term, next, 0);
    next = batch.last().next();
    return batch;
  }
  /// Returns the block's first `entries`. The rest is lost with its leader.
  entry_batch append_part(entry_block block, std::uint64_t entries) {
    const auto whole = append(std::move(block));
    next = whole.first() + entries;
    term = term.next();
    return whole.slice(whole.first(), next.before());
  }
  void apply(std::vector<entry_batch> batches, std::vector<awaiting> waiting = {}) {
    step(apply_entries{std::move(batches), std::move(waiting), own});
  }
  void step(auto event) {
    take(core.step(std::move(event), {}));
    while (core.has_work())
      take(core.step(work_on{}, {}));
  }
  void take(applier_output out) {
    failure += out.failure;
    replies.insert(replies.end(), out.replies.begin(), out.replies.end());
    for (auto& each : out.to_peer) {
      const auto* report = std::get_if<applied>(&each);
      if (const auto* part = report && report->answers ? &*report->answers : std::get_if<session_answers>(&each))
        reported += std::to_string(part->first) + part->answers.bytes;
      if (const auto* view = std::get_if<state_view_taken>(&each))
        saved = view->sessions;
      if (report && report->hashed)
        hash = report->hashed->hash;
    }
  }

  std::shared_ptr<echo> machine = std::make_shared<echo>();
  applier_core core{peer_id{1}, {}, machine, 10, 2};
  term_number term{1};
  log_index next{1};
  awaited_commands own;
  std::vector<client_reply> replies;
  std::string reported;
  std::string failure;
  session_table saved;
  std::uint64_t hash = 0;
};

} // namespace

TEST_CASE("I13: of overlapping copies, each command runs once") {
  replica one;
  one.apply({one.append(copy_of(theirs, "abc")), one.append(copy_of(theirs, "abc")),
             one.append(copy_of(theirs, "bcde")), one.append(copy_of(ours, "ab"))});
  CHECK(one.machine->ran == "abcdeab");
}

TEST_CASE("I13: commands behind a gap are refused, until an ack passes the gap") {
  replica one;
  one.apply({one.append(copy_of(theirs, "a"))});
  const awaiting follower{.address = nullptr, .number = 9, .count = 2, .first = one.next.next()};
  one.apply({one.append(copy_of(theirs, "cd", 2))}, {follower});
  CHECK(one.machine->ran == "a");
  REQUIRE(one.replies.size() == 1);
  CHECK(std::get<refusal>(one.replies.front().what) == refusal::no_leader);
  one.apply({one.append(copy_of(theirs, "cd", 3)), one.append(copy_of(theirs, "b", 2))});
  CHECK(one.machine->ran == "acd");
}

TEST_CASE("I13: a header ends with its term, and the rest of its batch runs with the next copy") {
  replica one;
  one.apply({one.append_part(copy_of(theirs, "abcd"), 3), one.append(single_entry(entry_kind::command, "X")),
             one.append(copy_of(theirs, "abcd"))});
  CHECK(one.machine->ran == "abXcd");
}

TEST_CASE("I13: a later boot begins anew, and copies of an earlier one no longer run") {
  replica one;
  const session_id later{ours.disk, ours.boot + 1, 78};
  one.apply({one.append(copy_of(ours, "ab")), one.append(copy_of(later, "a")), one.append(copy_of(ours, "bc")),
             one.append(copy_of(later, "b"))});
  CHECK(one.machine->ran == "abab");
}

TEST_CASE("An applier reports the answers that its own node awaits, and no others") {
  replica one;
  one.own = {ours, 3};
  const session_id copy_of_the_disk{ours.disk, ours.boot, 78};
  one.apply({one.append(copy_of(copy_of_the_disk, "abcd")), one.append(copy_of(ours, "ab")),
             one.append(copy_of(theirs, "abc")), one.append(copy_of(ours, "cd")), one.append(copy_of(ours, "cde"))});
  CHECK(one.reported == "3cd5e");
}

TEST_CASE("I13: a snapshot within a batch keeps the rows and the open header") {
  replica one;
  one.apply({one.append(copy_of(theirs, "ab"))});
  const auto repeated = one.append(copy_of(theirs, "abc"));
  const auto middle = repeated.first().next();
  one.apply({repeated.slice(repeated.first(), middle)});
  one.step(take_state_view{});

  const snapshot_head head{configuration::of({peer_id{1}}), {}, 2, {}, one.saved};
  const auto bytes = one.saved.encode();
  CHECK(encode(head).find(bytes) != std::string::npos);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK(session_table::decode(bytes.substr(0, size)) != one.saved);
  CHECK_FALSE(session_table::decode(bytes + 'x'));

  replica other;
  other.step(load_snapshot{{{one.term, middle}, 0, 1}});
  other.step(state_built{std::make_shared<empty_state>(), {}, 2, session_table::decode(bytes).value()});
  other.apply({repeated.slice(middle.next(), repeated.last())});
  CHECK(other.machine->ran == "c");
}

TEST_CASE("The state hash covers the sessions") {
  const auto hash_after = [](std::string_view letters) {
    replica one;
    one.apply({one.append(copy_of(theirs, letters)), one.append(single_entry(entry_kind::state_hash))});
    return one.hash;
  };
  CHECK(hash_after("ab") == hash_after("ab"));
  CHECK(hash_after("ab") != hash_after("abc"));
}

TEST_CASE("The applier stops at a session header that it cannot read") {
  for (const auto& content : {std::string{"x"}, encode(session_header{theirs, 1, 1, 2}),
                              encode(session_header{theirs, ~std::uint64_t{}, 1, 1})}) {
    replica one;
    one.apply({one.append(single_entry(entry_kind::session, content))});
    CHECK(one.failure.starts_with("entry 2 holds a session that this program cannot read"));
  }
}

} // namespace troupe::session_table_test
