// When a leader notifies its followers of a commit.
#include "tests/unit/cores/lone_peer.hpp"

namespace commit_notices_test {

using namespace troupe;
using namespace troupe::test;

/// A leader that counts the updates for its replicators that carry a new commit index, and no entries.
struct notifying_leader {
  notifying_leader() {
    peer.becomes_leader();
    peer.disk_catches_up();
    peer.receives_reply(2, 1);
    peer.wait(50ms);
    peer.on_output = [this](const raft_output& out) {
      if (out.news && std::exchange(sent, out.news->commit) != out.news->commit && out.news->appended.empty())
        ++notices;
    };
  }

  void commit_one() {
    REQUIRE(peer.proposes("a").first);
    peer.disk_catches_up();
    peer.receives_reply(2, peer.last());
  }

  lone_peer peer;
  log_index sent{1};
  int notices = 0;
};

TEST_CASE_FIXTURE(notifying_leader, "frequent commits travel with the next entries, and the last one follows soon") {
  for (int i = 0; i < 1000; ++i) {
    REQUIRE(peer.proposes("a").first);
    peer.wait(1ms);
    peer.disk_catches_up();
    peer.receives_reply(2, peer.last());
  }
  CHECK(notices == 3);
  REQUIRE(peer.core().next_deadline() <= peer.now() + timing{}.commit_notice);
  peer.wait(timing{}.commit_notice);
  CHECK(sent.value() == peer.last());
  peer.wait(30ms);
  commit_one();
  CHECK(sent.value() == peer.last());
}

TEST_CASE_FIXTURE(notifying_leader, "On a busy host even a rare commit waits for entries, for a fifth of a heartbeat") {
  peer.core().set_host_busy(true);
  commit_one();
  peer.wait(timing{}.heartbeat / 5 - 1ms);
  CHECK(notices == 0);
  CHECK(peer.core().next_deadline() == peer.now() + 1ms);
  peer.wait(1ms);
  CHECK(sent.value() == peer.last());
}

} // namespace commit_notices_test
