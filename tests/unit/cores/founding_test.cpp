#include "actors/founding/founding.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace std::chrono_literals;

namespace {

uuid disk(std::uint8_t n) {
  return {{0xd1, n}};
}

/// What node `id` says on disk `of`.
hello words_of(std::uint64_t id, std::uint8_t of, const founding_standing& standing) {
  return introduce({"blue", peer_id{id}, disk(of), 1, {7}}, peer_id{1}, standing);
}

const member_disks all{{peer_id{1}, disk(1)}, {peer_id{2}, disk(2)}, {peer_id{3}, disk(3)}};
const founding_standing fresh{founding_step::fresh, all};
const founding_standing agreed{founding_step::agreed, all};
const founding_standing founded{founding_step::founded, all};

/// Node 1 of three, on a disk that has noted `noted`.
struct node_one {
  explicit node_one(founding_standing noted = {})
      : core{{"blue", peer_id{1}, disk(1), 1, {7}}, addresses, std::move(noted)} {}

  founding_output hears(std::uint64_t id, std::uint8_t of, const founding_standing& standing) {
    return core.step(founding_answer{peer_id{id}, words_of(id, of, standing)}, now);
  }
  [[nodiscard]] bool says(std::string_view what) const { return core.waits_for().find(what) != std::string::npos; }

  std::map<peer_id, std::string> addresses{{peer_id{1}, "a:1"}, {peer_id{2}, "b:2"}, {peer_id{3}, "c:3"}};
  founding core;
  instant now{1h};
};

} // namespace

TEST_CASE("a fresh node agrees when all members hear each other, is founded when all have agreed, and then begins") {
  node_one one;
  CHECK_FALSE(one.core.step(founding_tick{}, one.now).note);
  CHECK(one.says("no answer yet from node 2 (b:2), node 3 (c:3)"));
  const auto first = one.hears(2, 2, fresh);
  CHECK(first.tell); // The others hear that node 2 is heard here.
  CHECK(one.core.standing().disks == member_disks{{peer_id{1}, disk(1)}, {peer_id{2}, disk(2)}, {peer_id{3}, {}}});
  CHECK(one.says("no answer yet from node 3 (c:3)"));
  const auto second = one.hears(3, 3, fresh);
  REQUIRE(second.note);
  CHECK(*second.note == agreed);
  CHECK_FALSE(second.begin);
  CHECK(one.core.standing().step == founding_step::fresh); // Not before it is durable.
  CHECK(one.core.step(founding_noted{}, one.now).tell);
  CHECK(one.core.standing() == agreed);
  CHECK_FALSE(one.hears(2, 2, agreed).note);
  const auto last = one.hears(3, 3, agreed);
  REQUIRE(last.note);
  CHECK(*last.note == founded);
  CHECK_FALSE(last.begin);
  CHECK(one.core.step(founding_noted{}, one.now).begin);
  CHECK(one.core.waits_for().empty());
}

TEST_CASE("a node alone in its cluster founds it at once") {
  founding alone{{"blue", peer_id{1}, disk(1), 1, {7}}, {{peer_id{1}, "a:1"}}, {}};
  CHECK(alone.step(founding_tick{}, instant{}).note->step == founding_step::agreed);
  CHECK(alone.step(founding_noted{}, instant{}).note->step == founding_step::founded);
  CHECK(alone.step(founding_noted{}, instant{}).begin);
}

TEST_CASE("a fresh node does not agree while some member does not hear another, or was heard too long ago") {
  node_one one;
  auto deaf = fresh;
  deaf.disks[peer_id{3}] = {};
  CHECK_FALSE(one.hears(2, 2, deaf).note);
  CHECK_FALSE(one.hears(3, 3, fresh).note);
  CHECK(one.says("node 2 (b:2) does not hear node 3 (c:3) yet"));
  one.now += founding::heard_for + 1ms;
  CHECK_FALSE(one.hears(2, 2, fresh).note);
  CHECK(one.says("no answer yet from node 3 (c:3)"));
  CHECK(one.hears(3, 3, fresh).note);
}

TEST_CASE("who was started with another list, in another cluster, or as another node, is named by address") {
  node_one one;
  static_cast<void>(one.hears(3, 3, fresh));
  CHECK_FALSE(one.hears(2, 2, {founding_step::fresh, {{peer_id{2}, disk(2)}}}).note);
  CHECK(one.says("node 2 (b:2) was started with the nodes 2, this node with 1,2,3"));
  CHECK_FALSE(one.hears(2, 2, {founding_step::founded, {{peer_id{2}, disk(2)}}}).note);
  CHECK(one.says("node 2 (b:2) has founded a cluster with the nodes 2, this node"));
  CHECK(one.says(
      "keep that cluster's data. To join it, stop this node, call change_members at a member to add node 1 a:1,"));
  CHECK(one.says("If it has a ticket already, only config.ticket is missing"));
  CHECK_FALSE(one.hears(2, 2, {founding_step::founded, {{peer_id{1}, disk(1)}, {peer_id{2}, disk(2)}}}).note);
  CHECK(one.says("with the nodes 1,2, this node with 1,2,3: give this node that cluster's list of peers"));
  auto green = words_of(2, 2, fresh);
  green.cluster = "gr\nn";
  CHECK_FALSE(one.core.step(founding_answer{peer_id{2}, green}, one.now).note);
  CHECK(one.says(R"(node 2 (b:2) belongs to cluster "gr?n", this node to "blue")"));
  CHECK_FALSE(one.core.step(founding_answer{peer_id{2}, words_of(3, 3, fresh)}, one.now).note);
  CHECK(one.says("at b:2 answers node 3, where node 2 is expected"));
  CHECK_FALSE(one.hears(2, 1, fresh).note);
  CHECK(one.says("node 2 (b:2) runs on a copy of this node's data directory"));
  CHECK(one.hears(2, 2, fresh).note);
}

TEST_CASE("an id that two nodes claim shuts neither out: they are named, and once one is gone all goes on") {
  node_one one;
  static_cast<void>(one.core.step(founding_call{"d", words_of(3, 9, fresh)}, one.now));
  static_cast<void>(one.hears(2, 2, fresh));
  CHECK_FALSE(one.hears(3, 3, fresh).note);
  CHECK(one.says("two nodes claim to be node 3, the one at c:3 and one that calls from d"));
  one.now += founding::heard_for + 1ms;
  static_cast<void>(one.hears(2, 2, fresh));
  CHECK(one.hears(3, 3, fresh).note);
}

TEST_CASE("one that agreed is founded when one other says that it is founded on the same disks") {
  node_one one{agreed};
  SUBCASE("in answer") {
    auto words = words_of(2, 2, founded);
    words.cluster_id = cluster_id_of("blue", all);
    CHECK(one.core.step(founding_answer{peer_id{2}, words}, one.now).note == founded);
  }
  SUBCASE("as a peer that wants to be linked") {
    const link_identity two{"blue", peer_id{2}, disk(2), 1, {7}, cluster_id_of("blue", all)};
    CHECK(one.core.step(founding_call{"b", introduce(two, peer_id{1})}, one.now).note == founded);
  }
  SUBCASE("and not if it is founded on others") {
    const link_identity two{"blue", peer_id{2}, disk(2), 1, {7}, cluster_id_of("blue", all) + 1};
    CHECK_FALSE(one.core.step(founding_call{"b", introduce(two, peer_id{1})}, one.now).note);
  }
}

TEST_CASE("a disk that is lost between the steps is told, and that nothing was served if that is sure") {
  node_one one{agreed};
  static_cast<void>(one.hears(2, 2, agreed));
  CHECK_FALSE(one.hears(3, 4, fresh).note);
  CHECK(one.says("node 3 (c:3) came back with another disk"));
  CHECK(one.says("Nothing was ever served"));
  CHECK_FALSE(one.hears(2, 5, fresh).note); // Two of three disks: a quorum may have served on them.
  CHECK(one.says("node 2 (b:2) and node 3 (c:3) came back with another disk"));
  CHECK_FALSE(one.says("Nothing was ever served"));
}

TEST_CASE("a fresh node that a founded cluster knows by another disk must end, whatever else it hears") {
  node_one one;
  founding_answer answer{peer_id{2}, words_of(2, 2, founded)};
  answer.refused = refusal_notice{link_refusal::changed_disk, "wiped"};
  SUBCASE("by one of its own list") {
    CHECK(one.core.step(answer, one.now).end == "wiped");
  }
  SUBCASE("but not by one of another cluster, or of another list") {
    answer.words.cluster = "green";
    CHECK_FALSE(one.core.step(answer, one.now).end);
    answer.words.cluster = "blue";
    answer.words.standing.disks.erase(peer_id{3});
    CHECK_FALSE(one.core.step(answer, one.now).end);
  }
}

TEST_CASE("a fresh node joins members that were founded before that was noted, once it hears all") {
  node_one one;
  const member_disks disks{{peer_id{1}, uuid{}}, {peer_id{2}, disk(2)}, {peer_id{3}, uuid{}}};
  const auto old = introduce({"blue", peer_id{2}, disk(2), 1, {7}}, peer_id{1}, {founding_step::founded, disks});
  CHECK_FALSE(one.core.step(founding_answer{peer_id{2}, old}, one.now).begin);
  const auto out = one.hears(3, 3, fresh);
  CHECK(out.begin);
  CHECK_FALSE(out.note);
}
