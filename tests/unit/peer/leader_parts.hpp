/// \file
/// A leader with a committed log, and the context that the parts around Raft work in.
#pragma once

#include "actors/peer/peer_context.hpp"
#include "tests/unit/cores/lone_peer.hpp"

namespace troupe::test {

/// A state machine without a state, for tests to derive from.
struct empty_machine : state_machine {
  std::size_t apply(std::span<const command> /*commands*/, answer_list& answers) override {
    answers.end_answer();
    return 1;
  }
  void query(std::string_view /*content*/, answer_list& answers) override { answers.end_answer(); }
  std::unique_ptr<state_view> save() override { return view_of({}); }
  void load(chunk_source& /*chunks*/) override {}
};

struct leader_parts {
  /// Commits `count` entries of `bytes` each, behind the leader's empty first one.
  leader_parts(peer_options options, int count, std::size_t bytes) : leader{1, 3, {}, std::move(options)} {
    leader.becomes_leader();
    for (int i = 0; i < count; ++i)
      leader.proposes(std::string(bytes, 'x'));
    leader.disk_catches_up();
    leader.hears_of_follower(2, leader.last());
    context.now = leader.now();
  }

  /// The one action since the last call, log lines aside.
  template <class Action>
  Action only() {
    REQUIRE(actions() == 1);
    return std::get<Action>(std::exchange(context.out.actions, {}).front());
  }

  std::size_t actions() {
    std::erase_if(context.out.actions, [](const auto& each) { return std::holds_alternative<fact>(each); });
    return context.out.actions.size();
  }

  lone_peer leader;
  peer_context context{leader.core()};
};

} // namespace troupe::test
