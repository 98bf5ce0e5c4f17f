// When a call to the catalog of a group_host returns, and with what.
#include "actors/groups/catalog_client.hpp"

#include <doctest/doctest.h>

#include <optional>

namespace catalog_client_test {

using namespace troupe;
using namespace std::chrono_literals;
using ending = change_result::kind;

/// One host, whose catalog follows that of the leader only when a test says so.
struct lagging_host {
  lagging_host() { hosts.members[peer_id{1}] = {.disk = uuid{{1}}, .votes = true}; }

  void create() {
    client.ask(group_spec{"room", "lobby", {peer_id{1}}}, [this](group_result m) { result = std::move(m); });
  }
  /// Returns the command that the leader has applied.
  std::string reply_as_leader() {
    const auto request = client.take_requests(instant{}).at(0);
    outcome reply;
    reply.answer = encode(at_leader.apply(log_index{5}, request.content).answer);
    client.note_reply(request.number, reply);
    return request.content;
  }

  membership hosts;
  groups::catalog own;
  groups::catalog at_leader;
  groups::catalog_client client{own, hosts, 10s};
  std::optional<group_result> result;
};

TEST_CASE_FIXTURE(lagging_host, "catalog: a create returns only once this host's catalog has the group") {
  create();
  const auto command = reply_as_leader();
  client.step(own.version(), instant{9s});
  CHECK_FALSE(result);
  CHECK(client.waits());
  static_cast<void>(own.apply(log_index{5}, command));
  client.step(own.version(), instant{9s});
  CHECK(result.value().is_done());
  CHECK(result.value().members == std::vector{peer_id{1}});
}

TEST_CASE_FIXTURE(lagging_host, "catalog: a create whose entry does not arrive in time has an unknown outcome") {
  create();
  reply_as_leader();
  client.step(own.version(), instant{10s});
  CHECK(result.value().what == ending::unknown);
}

TEST_CASE_FIXTURE(lagging_host, "catalog: a stop ends an open call as unknown, and a later one as not done") {
  create();
  static_cast<void>(client.take_requests(instant{}));
  client.close();
  CHECK(result.value().what == ending::unknown);
  create();
  CHECK(result.value().what == ending::not_done);
  CHECK(client.take_requests(instant{}).empty());
}

} // namespace catalog_client_test
