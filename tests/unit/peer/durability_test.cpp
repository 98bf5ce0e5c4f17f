// A message waits until the write it rests on is durable.
#include "actors/peer/durability.hpp"
#include "tests/unit/cores/lone_peer.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

/// Begins in term 1, with three durable entries.
struct slow_disk {
  hard_state vote{term_number{1}, nobody};
  durability disk{vote, log_index{3}};
  std::vector<persist> writes;

  void acknowledge(std::uint64_t match, rests_on what) {
    append_reply reply;
    reply.about.term = vote.current_term;
    reply.success = true;
    reply.read_round = 15;
    reply.match = log_index{match};
    disk.send(reply, what);
  }

  /// Returns the messages that leave.
  std::vector<peer_message> end_step(std::uint64_t last) {
    std::vector<peer_message> sent;
    disk.write({}, vote, log_index{last}, {}, writes);
    disk.release(sent);
    return sent;
  }

  void complete(std::size_t write) { disk.complete(writes.at(write).id, vote.current_term, {}); }
};

} // namespace

TEST_CASE_FIXTURE(slow_disk, "A reply waits for the entries it names, and for no others") {
  disk.append(batch(1, 4, {"a"}));
  acknowledge(4, rests_on::log_up_to(log_index{4}));
  CHECK(end_step(4).empty());
  acknowledge(3, rests_on::log_up_to(log_index{3}));
  CHECK(end_step(4).size() == 1);
  complete(0);
  CHECK(std::get<append_reply>(end_step(4).at(0)).match == log_index{4});
  CHECK(writes.size() == 1);
}

TEST_CASE_FIXTURE(slow_disk, "A step makes one write of the term, the cut and the entries") {
  vote.current_term = term_number{2};
  acknowledge(2, rests_on::log_up_to(log_index{2})); // It is noted before the cut, and waits all the same.
  acknowledge(0, rests_on::nothing());
  disk.cut(log_index{2});
  disk.append(batch(2, 2, {"a"}));
  CHECK(end_step(2).size() == 1);
  REQUIRE(writes.size() == 1);
  CHECK(writes[0].what.vote == vote);
  CHECK(writes[0].what.truncate_from == log_index{2});
  CHECK(writes[0].what.append.size() == 1);
  CHECK(disk.durable_last() == log_index{1});
}

TEST_CASE_FIXTURE(slow_disk, "Unwritten entries behind a cut never reach the disk") {
  disk.append(batch(1, 4, {"stays", "goes"}));
  disk.append(batch(1, 6, {"goes"}));
  disk.cut(log_index{5});
  end_step(4);
  CHECK_FALSE(writes.at(0).what.truncate_from);
  CHECK(writes.at(0).what.append.back().last() == log_index{4});
}

TEST_CASE_FIXTURE(slow_disk,
                  "A late report of entries that were cut proves nothing, and their reply becomes a refusal") {
  disk.append(batch(1, 4, {"old"}));
  acknowledge(4, rests_on::log_up_to(log_index{4}));
  end_step(4);
  vote.current_term = term_number{2};
  disk.cut(log_index{4});
  disk.append(batch(2, 4, {"new"}));
  end_step(4);
  complete(0);
  CHECK(end_step(4).empty());
  CHECK(disk.durable_last() == log_index{3});
  complete(1);
  const auto reply = std::get<append_reply>(end_step(4).at(0));
  CHECK_FALSE(reply.success);
  CHECK(reply.read_round == 0);
  CHECK(reply.about.term == term_number{2});
  CHECK(disk.durable_last() == log_index{4});
}

// A re-elected leader must not take it for a round of its present term.
TEST_CASE("A follower echoes no read round of an earlier term") {
  lone_peer peer{1, 3, remembers({1}, 5)};
  for (const std::uint64_t term : {4, 5}) {
    auto request = sends_entries(2, term, at(1, 1));
    request.read_round = 15;
    peer.hears(request);
    CHECK(peer.says<append_reply>().read_round == (term == 5 ? 15 : 0));
  }
}
