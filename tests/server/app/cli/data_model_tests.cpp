// The simulator's model of the data model against the store itself: whatever is asked, both answer the same.
#include "app/store/execute.hpp"
#include "app/store/store.hpp"
#include "app/workloads/data_oracle.hpp"
#include "troupe/dice.hpp"

#include <doctest/doctest.h>

#include <map>
#include <set>

using namespace troupe;

namespace {

/// One store, one client, and a clock that jumps.
class played_store {
public:
  explicit played_store(std::uint64_t seed) : chance{seed} {}

  std::string apply(operation_id id, const std::string& content) {
    time += static_cast<std::int64_t>(chance.below(chance.chance(90) ? 50'000 : 5'000'000));
    const command entry{log_index{index += 1 + chance.below(2)}, term_number{1}, time, content};
    answer_list answers;
    REQUIRE(store.apply({&entry, 1}, answers) == 1);
    oracle.applied(id, entry.index, time, answers.at(0));
    return std::string{answers.at(0)};
  }

  std::string query(const std::string& content) {
    answer_list answers;
    store.query(content, answers);
    return std::string{answers.at(0)};
  }

  std::string ask(data_request request) {
    const operation_id id{++asked};
    request.asked_at = time / 1000 + static_cast<std::int64_t>(chance.below(4000)) - 1000;
    oracle.asked(id, request);
    auto answer = request.is_query() ? query(content_of(request)) : apply(id, content_of(request));
    oracle.answered(id, answer);
    if (!answer.starts_with(commands::ask_through_log))
      return answer;
    const operation_id again{++asked};
    oracle.asked(again, request);
    auto logged = apply(again, content_of(request));
    oracle.answered(again, logged);
    return logged;
  }

  dice chance;
  kv::store store;
  data_oracle oracle;
  std::uint64_t asked = 0;
  std::uint64_t index = 0;
  std::int64_t time = 1'700'000'000'000'000;
};

data_request request_of(std::vector<data_command> commands) {
  data_request request;
  request.what = commands.size() > 1 ? data_request::kind::transaction : data_request::kind::command;
  request.commands = std::move(commands);
  return request;
}

} // namespace

TEST_CASE("The simulator's model answers about keys of every type whatever the store answers") {
  played_store played{3};
  data_draw draw{4, 30, 40};
  std::map<std::string, std::set<std::string>> answers;
  std::optional<data_request> watched;
  std::size_t failed = 0;
  std::size_t carried_out = 0;
  for (int i = 0; i < 60'000; ++i) {
    auto request = draw.any(played.chance);
    if (!watched && played.chance.chance(5)) {
      watched = draw.watch(played.chance);
      const auto since = played.ask(*watched);
      REQUIRE(since.starts_with(':'));
      watched->since = std::stoull(since.substr(1));
      continue;
    }
    if (watched && played.chance.chance(20)) {
      request = draw.transaction(watched->group, played.chance);
      request.watched = watched->watched;
      request.since = watched->since;
      watched.reset();
    }
    const auto answer = played.ask(request);
    if (!request.watched.empty())
      ++(answer == not_executed ? failed : carried_out);
    answers[request.commands[0][0]].insert(answer);
    REQUIRE_MESSAGE(!played.oracle.broken(), *played.oracle.broken());
  }
  CHECK(answers.size() == 44);
  for (const auto& each : answers)
    CHECK_MESSAGE(each.second.size() > 1, each.first << " has been given one answer only");
  CHECK(failed > 100);
  CHECK(carried_out > 100);
}

TEST_CASE("The simulator's oracle notices a key that expires too early, or comes back") {
  played_store played{4};
  data_oracle& oracle = played.oracle;
  const auto tell = [&](const data_request& request, std::int64_t time, std::string_view answer) {
    const operation_id id{++played.asked};
    oracle.asked(id, request);
    oracle.applied(id, log_index{++played.index}, time * 1000, answer);
    oracle.answered(id, answer);
  };
  const auto tell_query = [&](data_request request, std::int64_t asked_at, std::string_view answer) {
    const operation_id id{++played.asked};
    request.asked_at = asked_at;
    oracle.asked(id, request);
    oracle.answered(id, answer);
  };
  tell(request_of({{"SET", "g0a", "v", "PX", "100"}}), 5000, "+OK\r\n");
  tell_query(request_of({{"GET", "g0a"}}), 5050, "$1\r\nv\r\n");
  CHECK_FALSE(oracle.broken());
  SUBCASE("a node's own clock is behind the deadline, the log is not") {
    tell_query(request_of({{"GET", "g0a"}}), 5101, "$-1\r\n");
    CHECK(oracle.broken());
  }
  SUBCASE("the log alone can say") {
    tell_query(request_of({{"GET", "g0a"}}), 5101, std::string{commands::ask_through_log} + "...");
    CHECK_FALSE(oracle.broken());
  }
  SUBCASE("it is there behind an entry that is past its deadline") {
    tell(request_of({{"INCRBY", "g0b", "1"}}), 5101, ":1\r\n");
    tell_query(request_of({{"GET", "g0a"}}), 5000, "$1\r\nv\r\n");
    CHECK(oracle.broken());
  }
  SUBCASE("the log's time goes back") {
    tell(request_of({{"INCRBY", "g0b", "1"}}), 4999, ":1\r\n");
    CHECK(oracle.broken());
  }
}

TEST_CASE("The simulator's oracle notices half a transaction, and a watched change that is missed") {
  played_store played{5};
  data_oracle& oracle = played.oracle;
  const auto tell = [&](const data_request& request, std::string_view answer) {
    const operation_id id{++played.asked};
    oracle.asked(id, request);
    oracle.applied(id, log_index{++played.index}, 5000, answer);
  };
  tell(request_of({{"INCRBY", "g0a", "1"}}), ":1\r\n");
  auto both = request_of({{"INCRBY", "g0a", "1"}, {"INCRBY", "g0b", "1"}});
  SUBCASE("half") {
    tell(both, "*2\r\n:2\r\n:1\r\n");
    tell(request_of({{"INCRBY", "g0b", "1"}}), ":1\r\n");
    CHECK(oracle.broken());
  }
  both.watched = {"g0a"};
  SUBCASE("a change is missed") {
    both.since = 0;
    tell(both, "*2\r\n:2\r\n:1\r\n");
    CHECK(oracle.broken());
  }
  SUBCASE("there is none") {
    both.since = 1;
    tell(both, "*2\r\n:2\r\n:1\r\n");
    CHECK_FALSE(oracle.broken());
  }
  SUBCASE("it is not carried out") {
    both.since = 0;
    tell(both, not_executed);
    tell(request_of({{"INCRBY", "g0b", "1"}}), ":1\r\n");
    CHECK_FALSE(oracle.broken());
  }
}
