#include "tests/server/app/fake_gateway.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::resp;
using namespace std::string_literals;

namespace {

/// The code words of replies, in order: `+OK`, `-UNCERTAIN`.
words codes(std::string_view replies) {
  auto all = words{};
  while (!replies.empty()) {
    all.emplace_back(replies.substr(0, replies.find_first_of(" \r")));
    replies.remove_prefix(replies.find("\r\n") + 2);
  }
  return all;
}

} // namespace

TEST_IN_BOTH_MODES("what several clients say in one turn goes to the peer as one lot, and each hears its own answers") {
  GIVEN("two clients, both of whom are heard before the turn ends") {
    auto house = fake_gateway{};
    const auto ann = house.client_comes();
    const auto bob = house.client_comes();
    house.says(ann, "SET a 1\r\n");
    house.says(bob, "INCR b\r\n");
    house.says(ann, "APPEND a 23\r\n");
    CHECK_EQ(house.handed_in(), words{});
    house.turn_ends();
    CHECK_EQ(house.handed_in(), words{"command 3"});
    WHEN("the lot is answered") {
      house.answers(1);
      THEN("each hears what it has asked for, in order, and in one piece") {
        CHECK_EQ(house.connections.at(ann).pieces, 1);
        CHECK_EQ(house.hears(ann), "+OK\r\n:3\r\n");
        CHECK_EQ(house.hears(bob), ":1\r\n");
      }
    }
    WHEN("the lot is answered in parts") {
      house.answers(1, 0, 2);
      CHECK_EQ(house.hears(ann), "+OK\r\n");
      CHECK_EQ(house.hears(bob), ":1\r\n");
      house.answers(1, 2, 1);
      CHECK_EQ(house.hears(ann), ":3\r\n");
    }
  }
}

SCENARIO("while a lot is not accepted, what comes gathers behind it") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  house.says(ann, "SET a 1\r\n");
  house.turn_ends();
  house.says(ann, "SET a 2\r\n");
  house.turn_ends();
  house.says(ann, "SET a 3\r\n");
  house.turn_ends();
  CHECK_EQ(house.handed_in(), words{"command 1"});
  WHEN("it is accepted") {
    house.accepts(1);
    THEN("the rest goes as one lot, without anybody's help") {
      CHECK_EQ(house.handed_in(), words{"command 1", "command 2"});
    }
  }
  WHEN("it is refused") {
    house.refuses(1, refusal::busy);
    THEN("its client hears that, and the rest goes") {
      CHECK_EQ(codes(house.hears(ann)), words{"-BUSY"});
      CHECK_EQ(house.handed_in(), words{"command 1", "command 2"});
    }
  }
}

TEST_IN_BOTH_MODES("a client that takes its replies lets its own later reads go") {
  auto limits = server_limits{};
  limits.each.output_pause_bytes = 20;
  auto house = fake_gateway{limits};
  const auto ann = house.client_comes();
  GIVEN("a client that has been told more than it may leave untaken") {
    house.says(ann, "ECHO 0123456789012345678901\r\nINCR a\r\n");
    house.turn_ends();
    CHECK_EQ(house.handed_in(), words{});
    THEN("what it has asked behind that goes as soon as it has taken it") {
      CHECK_EQ(house.hears(ann), "$22\r\n0123456789012345678901\r\n");
      CHECK_EQ(house.handed_in(), words{"command 1"});
    }
  }
}

TEST_IN_BOTH_MODES("a client sends all of its commands before it takes a reply") {
  auto limits = server_limits{};
  limits.each.output_pause_bytes = 1000;
  limits.each.output_bytes = 100'000;
  limits.each.read_ahead_bytes = 100;
  const auto shout = "ECHO " + std::string(500, 'x') + "\r\n";
  const auto reply = "$500\r\n" + std::string(500, 'x') + "\r\n";
  const auto send_all = [&](fake_gateway& house, std::uint64_t who, int commands) {
    auto& at = house.connections.at(who);
    int sent = 0;
    for (int looks = 0; sent < commands && looks < 100; ++looks) {
      for (; sent < commands && at.is_read && house.is_there(who); ++sent)
        house.says(who, shout);
      at.has_unread_input = sent < commands;
      house.looks();
    }
    return sent;
  };
  GIVEN("replies that are more than it may leave untaken, and less than its connection may cost") {
    auto house = fake_gateway{limits};
    const auto ann = house.client_comes();
    CHECK_EQ(send_all(house, ann, 150), 150);
    THEN("all of it is read, and in the end it has all replies") {
      auto all = std::string{};
      for (int i = 0; i < 150; ++i)
        all += reply;
      CHECK(house.hears(ann) == all);
      CHECK(house.is_there(ann));
      AND_THEN("it has to read again from then on") {
        while (house.connections.at(ann).is_read)
          house.says(ann, shout);
        CHECK_LE(house.core.find(ann)->core.output_bytes(), 1000 + reply.size());
      }
    }
  }
  GIVEN("replies that are more than its connection may cost") {
    auto house = fake_gateway{limits};
    const auto ann = house.client_comes();
    CHECK_LT(send_all(house, ann, 300), 300);
    THEN("it is left alone with what it has been told, which is nearly all it may be owed") {
      CHECK(house.is_there(ann));
      CHECK_GT(house.core.find(ann)->core.output_bytes(), 80'000);
    }
  }
  GIVEN("a client that asks for much in few words, and has nothing more to say") {
    auto house = fake_gateway{limits};
    const auto ann = house.client_comes();
    for (int i = 0; i < 3; ++i)
      house.says(ann, shout);
    for (int i = 0; i < 10; ++i)
      house.looks();
    CHECK_LE(house.core.find(ann)->core.output_bytes(), 1000 + reply.size());
  }
  GIVEN("replies of others that take half of what all may take") {
    limits.together.output_bytes = 3000;
    auto house = fake_gateway{limits};
    const auto ann = house.client_comes();
    CHECK_LT(send_all(house, ann, 150), 150);
    CHECK(house.is_there(ann));
  }
}

TEST_IN_BOTH_MODES("a client asks for large values, and reads none") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  constexpr std::size_t value_bytes = std::size_t{1} << 20;
  house.asks(ann, "SETRANGE k " + std::to_string(value_bytes - 1) + " x\r\nGET k\r\n");
  house.looks(); // It has taken that reply.
  house.connections.at(ann).has_unread_input = true;
  const auto values_kept_after = [&](int looks, const std::string& asks) {
    for (; looks >= 0; --looks) {
      while (house.connections.at(ann).is_read || house.batches.contains(house.answered + 1)) {
        house.connections.at(ann).is_read ? house.says(ann, asks) : house.answers(++house.answered);
        house.turn_ends();
      }
      if (looks > 0)
        house.looks();
    }
    return house.core.find(ann)->core.output_bytes() / value_bytes;
  };
  GIVEN("no other client") {
    THEN("twice as many are kept for it at each look") {
      CHECK_GE(values_kept_after(5, "GET k\r\n"), 32);
    }
  }
  GIVEN("another client that asks") {
    house.asks(house.client_comes(), "GET other\r\n");
    THEN("one more is kept at each look") {
      CHECK_EQ(values_kept_after(5, "GET k\r\n"), 6);
    }
    THEN("twice as many are kept if that frees much of its input") {
      CHECK_GE(values_kept_after(5, "GET k\r\nSET other " + std::string(5000, 'x') + "\r\n"), 32);
    }
  }
}

TEST_IN_BOTH_MODES("a client hangs up in the middle") {
  GIVEN("operations of two clients under way in one lot") {
    auto house = fake_gateway{};
    const auto ann = house.client_comes();
    const auto bob = house.client_comes();
    house.says(ann, "INCR n\r\n");
    house.says(bob, "INCR n\r\n");
    house.turn_ends();
    house.hangs_up(ann);
    CHECK_EQ(house.core.size(), 1);
    THEN("the other hears its answer, and what it asked for was carried out behind what the first had asked for") {
      house.answers(1);
      CHECK_EQ(house.hears(bob), ":2\r\n");
      CHECK_EQ(house.connections.at(ann).wire, "");
    }
    THEN("the other hears a refusal") {
      house.refuses(1, refusal::no_leader);
      CHECK_EQ(codes(house.hears(bob)), words{"-CLUSTERDOWN"});
    }
  }
}

TEST_IN_BOTH_MODES("a client ends its input and listens") {
  GIVEN("a client with a write under way that says no more") {
    auto house = fake_gateway{};
    const auto ann = house.client_comes();
    house.says(ann, "SET a 1\r\n");
    house.turn_ends();
    house.ends_input(ann);
    CHECK(house.is_there(ann));
    CHECK_FALSE(house.connections.at(ann).is_read);
    WHEN("the write is answered") {
      house.answers(1);
      CHECK(house.is_there(ann)); // It has not taken the reply yet.
      CHECK_EQ(house.hears(ann), "+OK\r\n");
      THEN("its connection ends, and nothing is wrong") {
        CHECK_EQ(house.connections.at(ann).ended, "");
        CHECK_FALSE(house.is_there(ann));
      }
    }
  }
}

TEST_IN_BOTH_MODES("a client says QUIT") {
  GIVEN("a client that says QUIT behind a write, and something behind that") {
    auto house = fake_gateway{};
    const auto ann = house.client_comes();
    house.says(ann, "SET a 1\r\nQUIT\r\nSET a 2\r\n");
    house.turn_ends();
    CHECK_EQ(house.handed_in(), words{"command 1"});
    CHECK_FALSE(house.connections.at(ann).is_told_all);
    WHEN("the write is answered") {
      house.answers(1);
      THEN("the last word is said, and out once the client has taken it") {
        CHECK(house.connections.at(ann).is_told_all);
        CHECK_FALSE(house.connections.at(ann).is_shut);
        CHECK_EQ(house.hears(ann), "+OK\r\n+OK\r\n");
        CHECK(house.connections.at(ann).is_shut);
        AND_THEN("what it still says is dropped") {
          house.says(ann, "PING\r\n");
          CHECK_EQ(house.hears(ann), "");
        }
        AND_THEN("the connection ends with its input") {
          CHECK(house.is_there(ann));
          house.ends_input(ann);
          CHECK_EQ(house.connections.at(ann).ended, "");
          CHECK_FALSE(house.is_there(ann));
        }
      }
    }
  }
}

SCENARIO("the peer is lost") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  const auto bob = house.client_comes();
  GIVEN("a write that the peer has, one that waits for it, and a question for its state") {
    house.says(ann, "SET a 1\r\n");
    house.turn_ends();
    house.says(ann, "SET a 2\r\nSET a 3\r\n");
    house.says(bob, "INFO\r\n");
    CHECK_EQ(house.questions, 1);
    CHECK_EQ(house.core.open_batches(), 1);
    house.step(resp::event::peer_lost{});
    THEN("the first is uncertain, and the others were certainly not carried out") {
      CHECK_EQ(codes(house.hears(ann)), words{"-UNCERTAIN", "-CLUSTERDOWN", "-CLUSTERDOWN"});
      CHECK_EQ(house.core.open_batches(), 0);
    }
    THEN("whoever waits for the state hears that nobody tells it when its time is over") {
      house.step(resp::event::no_status{});
      CHECK_EQ(codes(house.hears(bob)), words{"-CLUSTERDOWN"});
    }
    THEN("an answer that comes late is nobody's") {
      house.answers(1);
      CHECK_EQ(codes(house.hears(ann)).size(), 3);
    }
  }
  GIVEN("no peer any more") {
    house.step(resp::event::peer_lost{});
    THEN("whatever is asked is answered with an error, and nothing is handed in") {
      CHECK_EQ(codes(house.asks(ann, "SET a 1\r\nGET a\r\nSET a 2\r\nINFO\r\nPING\r\n")),
               words{"-CLUSTERDOWN", "-CLUSTERDOWN", "-CLUSTERDOWN", "-CLUSTERDOWN", "+PONG"});
      CHECK_EQ(house.handed_in(), words{});
      CHECK_EQ(house.questions, 0);
    }
  }
}

TEST_CASE("a client that may not be told even that there is no peer is parted from, once") {
  auto limits = server_limits{};
  limits.each.output_bytes = 10;
  auto house = fake_gateway{limits};
  const auto ann = house.client_comes();
  house.step(resp::event::peer_lost{});
  house.says(ann, "INFO\r\n");
  CHECK_EQ(house.connections.at(ann).ended, "it does not take its replies");
  CHECK_FALSE(house.is_there(ann));
}

SCENARIO("the peer's state is asked for once, whoever wants to know") {
  GIVEN("a question under way for one client, and two more who have asked meanwhile") {
    auto house = fake_gateway{};
    const auto ann = house.client_comes();
    const auto bob = house.client_comes();
    const auto eve = house.client_comes();
    house.says(ann, "INFO cluster\r\n");
    house.says(bob, "INFO cluster\r\n");
    house.says(eve, "INFO cluster\r\n");
    CHECK_EQ(house.questions, 1);
    WHEN("the state is told") {
      house.step(resp::node_status{});
      THEN("the first hears it, and it is asked for anew: the others asked later than this state was") {
        CHECK(house.hears(ann).starts_with("$"));
        CHECK_EQ(house.hears(bob), "");
        CHECK_EQ(house.questions, 2);
        house.step(resp::node_status{});
        CHECK(house.hears(bob).starts_with("$"));
        CHECK(house.hears(eve).starts_with("$"));
        CHECK_EQ(house.questions, 2);
      }
    }
    WHEN("it is not told in time") {
      house.step(resp::event::no_status{});
      THEN("the first hears that, and for the others, who asked later, the question is put again") {
        CHECK_EQ(codes(house.hears(ann)), words{"-CLUSTERDOWN"});
        CHECK_EQ(house.questions, 2);
        CHECK_EQ(house.hears(bob), "");
        house.step(resp::event::no_status{});
        CHECK_EQ(codes(house.hears(bob)), words{"-CLUSTERDOWN"});
        CHECK_EQ(codes(house.hears(eve)), words{"-CLUSTERDOWN"});
        CHECK_EQ(house.questions, 2);
        house.says(ann, "INFO cluster\r\n");
        CHECK_EQ(house.questions, 3);
        house.step(resp::node_status{});
        CHECK(house.hears(ann).starts_with("$"));
      }
    }
  }
}

TEST_CASE("an answer that waits for the peer's state keeps its place between others") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  house.says(ann, "SET a 1\r\nTROUPE STATUS\r\nPING\r\n");
  house.turn_ends();
  house.step(resp::event::no_status{});
  CHECK_EQ(house.hears(ann), "");
  house.answers(1);
  CHECK_EQ(codes(house.hears(ann)), words{"+OK", "-CLUSTERDOWN", "+PONG"});
}

TEST_IN_BOTH_MODES("clients hold more input together than they may") {
  auto limits = server_limits{};
  limits.together.input_bytes = 1000;
  auto house = fake_gateway{limits};
  const auto ann = house.client_comes();
  const auto bob = house.client_comes();
  GIVEN("one that holds much, and one that holds little") {
    house.says(ann, "*2\r\n$4\r\nECHO\r\n$900\r\n" + std::string(600, 'x'));
    house.says(bob, "*2\r\n$4\r\nECHO\r\n$900\r\n" + std::string(100, 'x'));
    CHECK_FALSE(house.connections.at(ann).is_told_all);
    WHEN("the little one says the byte too many") {
      house.says(bob, std::string(300, 'x'));
      THEN("the one that holds most hears that it is BUSY and is dismissed, and the other goes on") {
        CHECK_EQ(codes(house.hears(ann)), words{"-BUSY"});
        CHECK(house.connections.at(ann).is_told_all);
        CHECK_FALSE(house.connections.at(bob).is_told_all);
        house.says(bob, std::string(500, 'x') + "\r\n");
        CHECK_EQ(codes(house.hears(bob)).front(), "$900");
      }
    }
  }
}

TEST_IN_BOTH_MODES("clients do not take their replies") {
  const auto echo = "ECHO " + std::string(50, 'x') + "\r\n";
  GIVEN("a bound for each") {
    auto limits = server_limits{};
    limits.each.output_bytes = 100;
    auto house = fake_gateway{limits};
    const auto ann = house.client_comes();
    house.says(ann, echo);
    CHECK(house.is_there(ann));
    house.says(ann, echo);
    CHECK_EQ(house.connections.at(ann).ended, "it does not take its replies");
  }
  GIVEN("a bound for all together") {
    auto limits = server_limits{};
    limits.together.output_bytes = 190;
    auto house = fake_gateway{limits};
    const auto ann = house.client_comes();
    const auto bob = house.client_comes();
    house.says(bob, echo + echo);
    house.says(ann, echo);
    CHECK(house.is_there(bob));
    house.says(ann, "ECHO " + std::string(20, 'x') + "\r\n");
    THEN("whoever has most of them goes, and there is room again") {
      CHECK_EQ(house.connections.at(bob).ended, "replies of all clients exceed their bound");
      CHECK(house.is_there(ann));
      house.says(ann, echo);
      CHECK(house.is_there(ann));
    }
  }
  GIVEN("a client that is far ahead of its answers") {
    auto limits = server_limits{};
    limits.each.pipeline = 1;
    auto house = fake_gateway{limits};
    const auto ann = house.client_comes();
    house.says(ann, "INCR a\r\n");
    house.turn_ends();
    house.says(ann, "INCR a\r\n" + std::string(std::size_t{64} << 10, '\n'));
    THEN("its bytes are wanted again when it has caught up") {
      CHECK_FALSE(house.connections.at(ann).is_read);
      house.answers(1);
      CHECK_FALSE(house.connections.at(ann).is_read);
      house.answers(2);
      CHECK(house.connections.at(ann).is_read);
    }
  }
}

TEST_CASE("CLIENT LIST shows who is there, in the order of their coming") {
  auto house = fake_gateway{};
  const auto ann = house.client_comes();
  const auto bob = house.client_comes();
  const auto eve = house.client_comes();
  house.hangs_up(bob);
  const auto list = house.asks(eve, "CLIENT LIST\r\n");
  const auto first = list.find("id=" + std::to_string(ann));
  const auto second = list.find("id=" + std::to_string(eve));
  CHECK_LT(first, second);
  CHECK_NE(second, std::string::npos);
  CHECK_EQ(list.find("id=" + std::to_string(bob)), std::string::npos);
}

TEST_CASE("sixteen writes do not wait for the batch before them, but sixteen reads do") {
  auto limits = server_limits{};
  limits.batch_wait = usual_batch_wait;
  auto house = fake_gateway{limits};
  const auto write_and_read = [&] {
    house.says(house.client_comes(), "SET a 1\r\n");
    house.says(house.client_comes(), "GET a\r\n");
    house.turn_ends();
  };
  write_and_read();
  house.accepts(1);
  house.accepts(2);
  for (int i = 0; i < 16; ++i)
    write_and_read();
  CHECK_EQ(house.handed_in(), (words{"command 1", "query 1", "command 16"}));
}

TEST_IN_BOTH_MODES("a few commands wait a moment for the answer to the batch before them") {
  auto limits = server_limits{};
  limits.batch_wait = usual_batch_wait;
  auto house = fake_gateway{limits};
  const auto says = [&](const std::string& commands) {
    house.says(house.client_comes(), commands);
    house.turn_ends();
  };
  says("SET a 1\r\n");
  house.accepts(1);
  says("SET b 1\r\n");
  says("SET c 1\r\n");
  REQUIRE_EQ(house.handed_in(), words{"command 1"});
  WHEN("that batch is answered") {
    house.answers(1);
    CHECK_EQ(house.handed_in(), (words{"command 1", "command 2"}));
  }
  WHEN("that batch is refused") {
    house.refuses(1, refusal::uncertain);
    CHECK_EQ(house.handed_in(), (words{"command 1", "command 2"}));
  }
  WHEN("no answer comes") {
    house.passed += usual_batch_wait;
    CHECK(house.wake_ups.contains(house.now()));
    house.wakes();
    CHECK_EQ(house.handed_in(), (words{"command 1", "command 2"}));
  }
  WHEN("many more come") {
    std::string many;
    for (int i = 0; i < 600; ++i)
      many += "INCR n\r\n";
    says(many);
    CHECK_EQ(house.handed_in(), (words{"command 1", "command 602"}));
  }
  WHEN("another client reads") {
    says("GET z\r\n");
    CHECK_EQ(house.handed_in(), (words{"command 1", "query 1"}));
  }
}

TEST_IN_BOTH_MODES("operations beyond the bound of those without an answer are refused") {
  auto limits = server_limits{};
  limits.gather.unanswered_bytes = 3 * operation_cost_bytes;
  auto house = fake_gateway{limits};
  const auto ann = house.client_comes();
  CHECK_EQ(codes(house.asks(ann, "INCR a\r\nINCR b\r\nINCR c\r\n")), words{":1", ":1", "-BUSY"});
  CHECK_EQ(codes(house.asks(ann, "INCR c\r\nINCR c\r\n")), words{":1", ":2"});
}

TEST_IN_BOTH_MODES("operations beyond the bound of those that gather are refused") {
  auto limits = server_limits{};
  limits.gather.waiting_bytes = 1000;
  auto house = fake_gateway{limits};
  const auto ann = house.client_comes();
  const auto write = "SET k " + std::string(600, 'x') + "\r\n";
  CHECK_EQ(codes(house.asks(ann, write + write)), words{"+OK", "-BUSY"});
  CHECK_EQ(codes(house.asks(ann, write)), words{"+OK"});
}

TEST_IN_BOTH_MODES("reads wait while the expected answers are at their bound") {
  auto limits = server_limits{};
  limits.gather.answer_bytes = 20'000; // A client's first value counts as 16 KiB.
  auto house = fake_gateway{limits};
  const auto bob = house.client_comes();
  house.says(house.client_comes(), "GET a\r\n");
  house.turn_ends();
  house.accepts(1);
  house.says(bob, "GET b\r\n");
  house.says(house.client_comes(), "INCR c\r\n");
  house.turn_ends();
  CHECK_EQ(house.handed_in(), words{"query 1", "command 1"});
  house.answers(1);
  REQUIRE_EQ(house.handed_in(), words{"query 1", "command 1", "query 1"});
  house.answers(3);
  CHECK_EQ(house.hears(bob), "$-1\r\n");
}

TEST_CASE("without a peer, a transaction with INFO behind an open read gets its error") {
  auto house = fake_gateway{};
  const auto client = house.client_comes();
  house.step(resp::event::peer_lost{});
  const auto replies = house.asks(client, "GET a\r\nMULTI\r\nINFO\r\nEXEC\r\nPING\r\n");
  CHECK(replies.find("+QUEUED\r\n-CLUSTERDOWN ") != std::string::npos);
  CHECK(replies.ends_with("+PONG\r\n"));
}

TEST_CASE("the commands of a client that is killed in the same step still take effect") {
  auto house = fake_gateway{};
  const auto killer = house.client_comes();
  const auto killed = house.client_comes();
  const auto third = house.client_comes();
  house.says(killer, "MULTI\r\nCLIENT KILL ID 2\r\nEXEC\r\n");
  house.says(killed, "MULTI\r\nCLIENT KILL ID 3\r\nEXEC\r\n");
  house.turn_ends();
  REQUIRE_EQ(house.handed_in(), words{"command 2"});
  house.answers(1);
  CHECK(house.is_there(killer));
  CHECK_FALSE(house.is_there(killed));
  CHECK_FALSE(house.is_there(third));
}
