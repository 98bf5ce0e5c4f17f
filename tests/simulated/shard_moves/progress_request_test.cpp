// A node without a replica learns from the group's leader that commands finish there.
#include "actors/shards/routing/progress_request.hpp"
#include "actors/shards/routing/router.hpp"

#include <doctest/doctest.h>

#include <functional>

namespace troupe::sharding::progress_request_test {

namespace {

using namespace std::chrono_literals;

answer_list progress(duration backlog_age, duration last_apply_ago) {
  peer_state leader;
  leader.apply_wait = backlog_age;
  leader.last_apply_ago = last_apply_ago;
  return progress_answer(leader);
}

/// The router of an embedding program. Its group's leader is another node. Times count from the submission.
class lone_router {
public:
  explicit lone_router(duration deadline = 5s)
      : deadline_{deadline}, routes_{{1, {peer_id{1}, 1}, 0, {1000, 1000, 500ms, deadline}, 1000, 1000}} {
    routes_.set_leader(group_id{1}, peer_id{2});
    routes_.set_epoch(0, group_id{1}, 1);
  }

  void submit(operation what) { routes_.submit({origin::caller, what, {}, {}, {}, 0, {}, began + deadline_}); }

  /// Plays until an operation ends, and returns when that is. `leader` answers the requests, unless it is null.
  duration play(const std::function<answer_list(duration)>& leader) {
    for (; now_ < began + 1h; now_ = routes_.deadline(now_)) {
      routes_.tick(now_);
      routes_.flush(now_);
      const auto out = routes_.take_output();
      if (const auto& ended = out.outcomes.at(static_cast<std::size_t>(origin::caller)).items; !ended.empty()) {
        refused = ended.front().refused;
        break;
      }
      for (const auto& each : out.sends)
        if (each.what == operation::command)
          last_batch_ = each.number;
        else if (leader && is_progress_request(each.what, each.block))
          REQUIRE(routes_.receive(each.number, 0, leader(now_ - began), now_));
    }
    return now_ - began;
  }

  void answer_first_command() {
    answer_list answer;
    answer.add(std::string(1, static_cast<char>(verdict::executed)));
    REQUIRE(routes_.receive(last_batch_, 0, answer, now_));
  }

  std::optional<refusal> refused;

private:
  static constexpr instant began{1h};

  duration deadline_;
  router routes_;
  instant now_ = began;
  std::uint64_t last_batch_ = 0;
};

/// An import began with the submission, and hangs after a minute.
answer_list import_for_a_minute(duration now) {
  return progress(now, now - std::min<duration>(now, 1min));
}

} // namespace

TEST_CASE("A command waits behind another node's import, until that hangs for a deadline") {
  for (const duration deadline : {5000ms, 400ms}) {
    lone_router node{deadline};
    node.submit(operation::command);
    CHECK(node.play(import_for_a_minute) == 1min + deadline);
    CHECK(node.refused == refusal::uncertain);
  }
}

TEST_CASE("A command gets no time from a leader that shows no progress ahead of it") {
  lone_router node;
  node.submit(operation::command);
  SUBCASE("it hangs") {
    CHECK(node.play([](duration now) { return progress(now, now); }) == 5s);
  }
  SUBCASE("it keeps up, so the command is lost") {
    CHECK(node.play([](duration) { return progress(10ms, {}); }) == 5s);
  }
  SUBCASE("it is always 20 s behind") {
    CHECK(node.play([](duration) { return progress(20s, {}); }) == 29500ms);
  }
  SUBCASE("it runs release 0.7, and names a read index") {
    answer_list index;
    wire_writer{index.bytes}.put(std::uint64_t{'p'}).put(std::uint64_t{1'000'000});
    index.end_answer();
    CHECK(node.play([&](duration) { return index; }) == 5s);
  }
  CHECK(node.refused == refusal::uncertain);
}

TEST_CASE("What is committed until a deadline after the last answer is ahead of the next command") {
  lone_router node;
  node.submit(operation::command);
  node.submit(operation::command);
  const auto leader = [&](duration now) {
    if (now == 20s)
      node.answer_first_command();
    return progress(std::min<duration>(now, 20s), {});
  };
  CHECK(node.play(leader) <= 20500ms);
  CHECK_FALSE(node.refused);
  CHECK(node.play(leader) == 49500ms);
}

TEST_CASE("A read behind an import keeps its deadline, and is not ready unless the leader is silent") {
  lone_router node;
  node.submit(operation::query);
  SUBCASE("the leader answers") {
    CHECK(node.play(import_for_a_minute) == 5s);
    CHECK(node.refused == refusal::not_ready);
  }
  SUBCASE("it is silent") {
    CHECK(node.play(nullptr) == 5s);
    CHECK(node.refused == refusal::no_leader);
  }
}

} // namespace troupe::sharding::progress_request_test
