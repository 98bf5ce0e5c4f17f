// The sessions of remote clients, at a replicated actor's state machine.
#include "actors/applier/timers.hpp"
#include "messages/client_sessions.hpp"
#include "messages/handle_protocol.hpp"
#include "troupe/replicated_machine.hpp"

#include <doctest/doctest.h>

namespace troupe::library::sessions_test {

/// Replies with as many bytes as it is asked for.
struct filler {
  using messages = tags<tag<"fill", int>, tag<"watch", std::string>>;
  using timers = tags<tag<"down", monitor_down>>;
  std::string handle(int bytes) { return ++runs, std::string(static_cast<std::size_t>(bytes), 'x'); }
  bool handle(const std::string& name, handler_context<filler>& with) {
    return !with.monitor(name, std::chrono::hours{1});
  }
  void handle(const monitor_down& m) { downs.push_back(m.reason); }
  friend auto inspect(auto& f, filler& x) { return f(x.runs, x.downs); }
  int runs = 0;
  std::vector<down_reason> downs;
};

std::string answer_of(session_verdict which) {
  return std::string{static_cast<char>(which)};
}

struct replica {
  std::string apply(const session_command& asked) {
    const auto content = encode(asked);
    const command one{log_index{1}, term_number{1}, now, content, level};
    fire_timers(machine, its_agenda, one);
    answer_list answers;
    REQUIRE(machine.apply({&one, 1}, answers) == 1);
    return answers.bytes;
  }
  /// Returns 0 if the table is full.
  std::uint64_t open() {
    const auto answer = apply({session_step::open});
    return answer == answer_of(session_verdict::table_full) ? 0
                                                            : number_reader{std::string_view{answer}.substr(1)}.next();
  }
  std::string send(std::uint64_t session, std::uint64_t number, const auto& message, std::uint64_t oldest = 1) {
    return apply({session_step::command, session, number, oldest, 1, replicated_machine<filler>::encode(message)});
  }
  void reload() { its_agenda = load_agenda(its_agenda.encode(), its_agenda.id_floor(), true); }
  [[nodiscard]] int runs() const { return machine.state().runs; }

  replicated_machine<filler> machine;
  agenda& its_agenda = *machine.effects_and_timers();
  std::int64_t now = 1'000'000;
  feature_level level = 7;
};

TEST_CASE_FIXTURE(replica, "A session's command runs once and in order, and a given-up number never runs later") {
  const auto id = open();
  const auto reply = send(id, 1, 3);
  CHECK(send(id, 3, 5) == answer_of(session_verdict::out_of_sequence));
  reload();
  CHECK(send(id, 1, 3) == reply);
  CHECK(send(id, 3, 5, 3).size() > reply.size());
  CHECK(send(id, 2, 4) == answer_of(session_verdict::out_of_sequence));
  CHECK(send(id + 1, 1, 3) == answer_of(session_verdict::unknown_session));
  CHECK(its_agenda.sessions().count() == 1);
  CHECK(runs() == 2);
  level = 6;
  CHECK_THROWS_AS(send(id, 4, 5), std::runtime_error);
}

TEST_CASE_FIXTURE(replica, "100,000 clients send one command each, and a full table evicts no session") {
  constexpr int clients = 100'000;
  bool closes = true;
  SUBCASE("they close their sessions") {}
  SUBCASE("they vanish") {
    closes = false;
  }
  const auto first = open();
  const auto reply = send(first, 1, 3);
  std::uint64_t last = first;
  int refused = 0;
  for (int i = 1; i < clients; ++i, now += 10) {
    const auto id = open();
    refused += id == 0 ? 1 : 0;
    if (id == 0)
      continue;
    REQUIRE(std::exchange(last, id) < id);
    send(id, 1, 3);
    if (closes)
      apply({session_step::close, id, 2, 2});
  }
  CHECK(refused == (closes ? 0 : clients - int{client_sessions::most_sessions}));
  reload();
  CHECK(send(first, 1, 3) == reply);
  CHECK(runs() == clients - refused);
  now += client_sessions::timeout;
  CHECK(open() > last);
  CHECK(its_agenda.sessions().count() == 1);
  CHECK(its_agenda.sessions().reply_bytes() == 0);
}

TEST_CASE_FIXTURE(replica, "Replies stay within their bound, enter no hash, and never keep a command from running") {
  constexpr int large = 10 << 20;
  replica small;
  std::vector<std::uint64_t> ids;
  for (int i = 0; i < 5; ++i, small.now = ++now) {
    ids.push_back(open());
    CHECK(send(ids.back(), 1, large).size() > large);
    small.send(small.open(), 1, 1);
    CHECK(its_agenda.sessions().reply_bytes() <= client_sessions::most_reply_bytes);
  }
  small.its_agenda.advance_to(now), its_agenda.advance_to(now);
  CHECK(its_agenda.checksum() == small.its_agenda.checksum());
  CHECK(send(ids[4], 2, 4 * large, 2).size() > 4 * large);
  reload();
  CHECK(send(ids[0], 1, large) == answer_of(session_verdict::reply_dropped));
  CHECK(send(ids[4], 2, 4 * large, 2) == answer_of(session_verdict::reply_dropped));
  CHECK(send(ids[3], 1, large).size() > large);
  CHECK(runs() == 6);
  CHECK(its_agenda.checksum() != small.its_agenda.checksum());
}

TEST_CASE_FIXTURE(replica,
                  "A restore ends all sessions and their monitors, and repeats no id even behind a fast clock") {
  now = 2'000'000'000'000'000;
  const auto id = open();
  send(id, 1, std::string{"only"});
  const auto backup = its_agenda.encode();
  const auto lost = open();
  its_agenda = load_agenda(backup, 1'800'000'000'000'000, true);
  reload();
  CHECK(its_agenda.next_due() == now);
  CHECK(send(id, 2, 1) == answer_of(session_verdict::unknown_session));
  CHECK(machine.state().downs == std::vector{down_reason::node_restarted});
  CHECK(open() > lost + 1'000'000'000);
  CHECK_FALSE(its_agenda.next_due().has_value());
}

TEST_CASE("A host takes no request from a handle that would end others' sessions or leave its window") {
  const auto is_taken = [](const session_command& one) {
    std::string bytes;
    add_request(bytes, 1, one);
    return std::holds_alternative<handle_requests>(decode_handle_message(bytes));
  };
  CHECK(is_taken({session_step::command, 1, most_open_commands, 1}));
  CHECK_FALSE(is_taken({session_step::command, 1, most_open_commands + 1, 1}));
  CHECK_FALSE(is_taken({session_step::command, 1, 1, 2}));
  CHECK_FALSE(is_taken({session_step::end_all, 1, 1, 1}));
  std::string whole;
  add_request(whole, 1, {session_step::command, 1, 1, 1, 1, "content"});
  CHECK(std::holds_alternative<std::monostate>(
      decode_handle_message(std::string_view{whole}.substr(0, whole.size() - 1))));
}

} // namespace troupe::library::sessions_test
