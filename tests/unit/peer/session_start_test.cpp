// What a node sends after a restart, before it has applied its feature level again.
#include "actors/peer/peer_core.hpp"
#include "messages/single_entry.hpp"
#include "tests/unit/cores/lone_peer.hpp"

namespace troupe::session_start_test {

namespace {

/// Node 1 has promised level 4, has one entry of that kind, and gets one command. Node 2 leads.
struct restarted_node {
  explicit restarted_node(entry_kind logged) : peer{parts_with(logged), now} {
    step(member_introduced{peer_id{2}, {}});
    step(member_introduced{peer_id{3}, {}});
    step(raft_event::begin{});
    step(test::sends_entries(2, 1, {}));
    step(client_batch{{nullptr, 1}, operation::command, single_entry(entry_kind::command, "a")});
  }

  static peer_core_parts parts_with(entry_kind logged) {
    peer_core_parts parts{peer_id{1}, {}, {}, {}, {}};
    parts.members.known = membership::of(configuration::of({peer_id{1}, peer_id{2}, peer_id{3}}));
    parts.levels.own = {4, 4};
    parts.session = {{}, 2, 1};
    parts.recovered = test::remembers({1}, 1);
    parts.recovered.tail = {entry_batch::stamp(single_entry(logged), term_number{1}, log_index{1}, 0)};
    return parts;
  }

  void step(auto event) {
    const auto out = peer.step(event, now);
    for (const auto& each : out.actions)
      if (const auto* copy = std::get_if<forward>(std::get_if<peer_message>(&each)))
        sent += (has_header(copy->block) ? "numbered to " : "plain to ") + std::to_string(copy->about.to.value()) + ';';
  }

  instant now{std::chrono::seconds{1}};
  peer_core peer;
  std::string sent;
};

} // namespace

TEST_CASE("A restarted node whose log has a session entry retries from its first command on") {
  restarted_node node{entry_kind::session};
  node.step(test::sends_entries(3, 2, {}));
  CHECK(node.sent == "numbered to 2;numbered to 3;");
}

TEST_CASE("A restarted node's commands wait for its promised level, but only for an election timeout") {
  restarted_node node{entry_kind::no_op};
  CHECK(node.sent == "");
  SUBCASE("the level comes") {
    node.step(applied{.group = {}, .up_to = {}, .level = 4});
    CHECK(node.sent == "numbered to 2;");
  }
  SUBCASE("it does not") {
    node.now += peer_options{}.times.election_timeout_max;
    node.step(test::sends_entries(2, 1, {}));
    CHECK(node.sent == "plain to 2;");
  }
}

} // namespace troupe::session_start_test
