// Code that takes the structs of release 0.1 apart, or fills them by position, still compiles and means the same.
#include "troupe/actors.hpp"
#include "troupe/client_messages.hpp"
#include "troupe/node.hpp"

#include <doctest/doctest.h>

#include <tuple>
#include <type_traits>

namespace troupe::test::released_fields_test {

using namespace std::chrono_literals;

// Other tuples are left alone, even those that only list types and could never be made.
static_assert(std::is_void_v<std::tuple_element_t<0, std::tuple<void, state_machine>>>);

TEST_CASE("A structured binding of a reply names the released members, by value or by reference") {
  start_reply reply{log_index{7}, term_number{2}, true};
  auto [index, term, is_leader] = reply;
  static_assert(std::is_same_v<decltype(index), log_index>);
  CHECK_EQ(index.value(), 7);
  CHECK_EQ(term.value(), 2);
  is_leader = false;
  CHECK(reply.is_leader);

  answer_list answers;
  auto& [bytes, ends] = answers;
  bytes += "yes";
  ends.push_back(3);
  CHECK(answers.at(0) == "yes");

  const auto& [why, words] = node_end{node_end::reason::bad_data, "another disk"};
  static_assert(std::is_same_v<decltype(words), const std::string>);
  CHECK(why == node_end::reason::bad_data);
  CHECK_EQ(words, "another disk");
}

TEST_CASE("A command is filled and taken apart in its released order") {
  const command given{log_index{7}, term_number{2}, 5, 0, "text"};
  const auto& [index, term, leader_time, session, content] = given;
  CHECK(content == "text");
  CHECK_EQ(given.level, 1);
}

TEST_CASE("Options are filled and taken apart in their released order") {
  const peer_options options{{1ms, 2ms, 3ms, 4ms}, {}, false, {}, 5, 6s, 42};
  const auto& [times, limits, no_op, snapshots, hash_entries, deadline, seed] = options;
  const auto [heartbeat, least, most, notice] = times;
  CHECK_EQ(options.seed, 42);
  CHECK_EQ(seed, 42);
  CHECK(deadline == 6s);
  CHECK(heartbeat == 1ms);
  CHECK(notice == 4ms);

  const node_config config{peer_id{1}, {}, "data"};
  const auto& [id, peers, directory, cluster, listen, insecure, segment_bytes, its_options, keep_seed, gather, on_end] =
      config;
  CHECK_EQ(directory, "data");
  CHECK_EQ(&on_end, &config.on_end);
}

TEST_CASE("A submission and a peer's state are taken apart in their released order") {
  const submit batch{};
  const auto& [from, number, what, block] = batch;
  CHECK_EQ(&block, &batch.block);

  const peer_state state{};
  const auto& [id, role, term, is_leader, leader, commit, applied, last, log_start, snapshot, snapshot_bytes, is_full,
               can_vote, followers, stale_replies, elections, leader_changes, longest_silence] = state;
  CHECK_EQ(&applied, &state.applied);
  CHECK_EQ(&longest_silence, &state.longest_leader_silence);
}

} // namespace troupe::test::released_fields_test
