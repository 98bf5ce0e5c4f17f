#include "tests/server/app/fake_node.hpp"

#include "app/health/version.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using namespace troupe::resp;
using namespace std::string_literals;

SCENARIO("a read behind its own client's unanswered write goes through the log and sees it") {
  GIVEN("a client that sends SET, GET and PING in one go") {
    auto node = fake_node{};
    const auto client = node.connect();
    node.tell(client, "SET k 1\r\nGET k\r\nPING\r\n");
    node.submit();
    THEN("all that is replicated is one lot of commands, and nothing is said yet, not even to PING") {
      CHECK_EQ(under_way(node), words{"command 2"});
      CHECK_EQ(node.hears(client), "");
      AND_WHEN("the lot is answered") {
        node.answer(1);
        THEN("the GET has seen the SET, and the replies stand in order") {
          CHECK_EQ(node.hears(client), "+OK\r\n$1\r\n1\r\n+PONG\r\n");
        }
      }
    }
  }
}

SCENARIO("a read that nothing of its client precedes goes by read-index") {
  auto node = fake_node{};
  const auto writer = node.connect();
  const auto reader = node.connect();
  GIVEN("another client's write under way") {
    node.tell(writer, "SET k 1\r\n");
    node.tell(reader, "GET k\r\nGET k\r\n");
    node.submit();
    CHECK_EQ(under_way(node), words{"command 1", "query 2"});
    WHEN("the reads are answered first") {
      node.answer(2);
      THEN("the reader hears them, and the writer nothing yet") {
        CHECK_EQ(node.hears(reader), "$-1\r\n$-1\r\n");
        CHECK_EQ(node.hears(writer), "");
      }
    }
  }
  GIVEN("its own write, answered") {
    CHECK_EQ(node.ask(writer, "SET k 1\r\n"), "+OK\r\n");
    node.tell(writer, "GET k\r\n");
    node.submit();
    CHECK_EQ(under_way(node), words{"query 1"});
  }
}

SCENARIO("a write behind its own client's reads waits for them, so that they do not see it") {
  GIVEN("a client that sends GET, SET, GET in one go") {
    auto node = fake_node{};
    const auto client = node.connect();
    node.tell(client, "GET k\r\nSET k 1\r\nGET k\r\n");
    node.submit();
    THEN("only the first GET is under way") {
      CHECK_EQ(under_way(node), words{"query 1"});
      AND_WHEN("it is answered") {
        node.answer(1);
        node.batches.clear();
        node.submit();
        THEN("the SET goes, and the second GET behind it through the log") {
          CHECK_EQ(node.hears(client), "$-1\r\n");
          CHECK_EQ(under_way(node), words{"command 2"});
          node.answer(2);
          CHECK_EQ(node.hears(client), "+OK\r\n$1\r\n1\r\n");
        }
      }
    }
    AND_WHEN("another client writes meanwhile") {
      const auto other = node.connect();
      node.tell(other, "SET k 2\r\n");
      node.submit();
      THEN("that one does not wait") {
        CHECK_EQ(under_way(node), words{"query 1", "command 1"});
      }
    }
  }
}

SCENARIO("commands gather across clients while a lot is unaccepted") {
  GIVEN("a lot that the peer has not accepted yet") {
    auto node = fake_node{};
    const auto a = node.connect();
    const auto b = node.connect();
    const auto c = node.connect();
    node.tell(a, "INCR n\r\n");
    node.submit();
    WHEN("three clients send commands") {
      node.tell(a, "INCR n\r\nINCR n\r\n");
      node.submit();
      node.tell(b, "INCR n\r\n");
      node.submit();
      node.tell(c, "SET c 1\r\n");
      node.tell(a, "INCR n\r\n");
      node.submit();
      THEN("nothing more is submitted until the lot is accepted; then all of it goes as one") {
        CHECK_EQ(under_way(node), words{"command 1"});
        node.accept(1);
        node.submit();
        CHECK_EQ(under_way(node), words{"command 1", "command 5"});
        AND_THEN("answers that come in parts find their clients") {
          node.answer(1);
          node.answer(2, 0, 1);
          CHECK_EQ(node.hears(a), ":1\r\n:2\r\n");
          node.answer(2, 1, 2);
          CHECK_EQ(node.hears(a), ":3\r\n");
          CHECK_EQ(node.hears(b), ":4\r\n");
          CHECK_EQ(node.hears(c), "");
          node.answer(2, 3);
          CHECK_EQ(node.hears(c), "+OK\r\n");
          CHECK_EQ(node.hears(a), ":5\r\n");
          CHECK_FALSE(node.book.holds_any());
        }
      }
    }
  }
}

SCENARIO("a client that hangs up leaves its operations to the others' order") {
  auto node = fake_node{};
  const auto a = node.connect();
  const auto b = node.connect();
  node.tell(a, "INCR n\r\n");
  node.tell(b, "INCR n\r\n");
  node.tell(a, "INCR n\r\n");
  node.submit();
  node.clients.erase(a);
  node.answer(1);
  CHECK_EQ(node.hears(b), ":2\r\n");
}

SCENARIO("refusals tell what is known and keep their place") {
  auto node = fake_node{};
  const auto client = node.connect();
  const auto starts = [](const std::string& text, std::string_view code) { return text.rfind(code, 0) == 0; };

  GIVEN("a write that is refused for want of a leader while an earlier one is under way") {
    node.tell(client, "SET a 1\r\n");
    node.submit();
    node.accept(1);
    node.tell(client, "SET b 1\r\n");
    node.submit();
    node.refuse(2, refusal::no_leader);
    THEN("its error waits for the earlier reply") {
      CHECK_EQ(node.hears(client), "");
      node.answer(1);
      const auto text = node.hears(client);
      CHECK(starts(text, "+OK\r\n-CLUSTERDOWN "));
    }
  }
  GIVEN("a lot of which the first part is answered, and whose leader is then lost") {
    node.tell(client, "SET a 1\r\nSET b 1\r\nGET a\r\n");
    node.submit();
    node.answer(1, 0, 1);
    CHECK_EQ(node.hears(client), "+OK\r\n");
    node.refuse(1, refusal::uncertain, 1);
    THEN("the write is uncertain, and the logged read, which changes nothing, is not") {
      const auto text = node.hears(client);
      CHECK(starts(text, "-UNCERTAIN "));
      CHECK(starts(text.substr(text.find("\r\n") + 2), "-CLUSTERDOWN "));
    }
    AND_THEN("the connection goes on") {
      CHECK_EQ(node.ask(client, "PING\r\n").substr(0, 11), "-UNCERTAIN ");
    }
  }
  GIVEN("reads that could not be confirmed") {
    for (const auto why : {refusal::not_ready, refusal::uncertain, refusal::no_leader, refusal::stopped}) {
      node.tell(client, "GET a\r\n");
      node.submit();
      node.refuse(node.batches.rbegin()->first, why);
      CHECK(starts(node.hears(client), "-CLUSTERDOWN "));
    }
  }
  GIVEN("a peer that is busy, or a command too large for it") {
    node.tell(client, "SET a 1\r\n");
    node.submit();
    node.refuse(1, refusal::busy);
    CHECK(starts(node.hears(client), "-BUSY "));
    node.tell(client, "SET a 1\r\n");
    node.submit();
    node.refuse(2, refusal::too_large);
    CHECK(starts(node.hears(client), "-ERR "));
  }
}

TEST_CASE("a peer that is gone leaves submitted writes uncertain, and the ones behind them certainly undone") {
  auto node = fake_node{};
  const auto client = node.connect();
  node.tell(client, "SET a 1\r\n");
  node.submit();
  node.tell(client, "SET b 1\r\n");
  node.book.abandon([&](const operation_outcome& ended) { node.clients.at(ended.tag.client)->core.receive(ended); });
  const auto text = node.hears(client);
  CHECK_EQ(text.substr(0, 11), "-UNCERTAIN ");
  CHECK_EQ(text.substr(text.find("\r\n") + 2, 13), "-CLUSTERDOWN ");
  CHECK_FALSE(node.book.holds_any());
}

TEST_CASE("a protocol error comes in its place, ends that connection, and what follows it is not carried out") {
  auto node = fake_node{};
  const auto broken = node.connect();
  const auto other = node.connect();
  auto& core = node.clients.at(broken)->core;
  node.tell(broken, "SET k 1\r\n*1\r\nx\r\nSET k 2\r\n");
  CHECK_FALSE(core.is_over());
  CHECK_FALSE(core.wants_input());
  node.settle();
  CHECK(core.is_over());
  CHECK_EQ(node.hears(broken), "+OK\r\n-ERR Protocol error: expected '$', got 'x'\r\n");
  node.tell(broken, "SET k 3\r\n");
  CHECK_EQ(node.ask(other, "GET k\r\n"), "$1\r\n1\r\n");
}

TEST_CASE("QUIT is answered behind everything else, and ends the connection") {
  auto node = fake_node{};
  const auto client = node.connect();
  CHECK_EQ(node.ask(client, "SET k 1\r\nQUIT\r\nSET k 2\r\n"), "+OK\r\n+OK\r\n");
  CHECK(node.clients.at(client)->core.is_over());
  CHECK_EQ(node.ask(node.connect(), "GET k\r\n"), "$1\r\n1\r\n");
}

TEST_CASE("each reply is in the protocol that was spoken when its command came") {
  auto node = fake_node{};
  const auto client = node.connect();
  node.tell(client, "SET k 1\r\nGET x\r\nHELLO 3\r\nGET x\r\nMGET k x k\r\nSET k 2 NX\r\nHELLO 2\r\nGET x\r\n");
  node.settle();
  const auto greeting = [](const std::string& opening, const std::string& proto) {
    return opening + "\r\n$6\r\nserver\r\n$5\r\nredis\r\n$7\r\nversion\r\n$5\r\n7.2.4\r\n$5\r\nproto\r\n:" + proto
        + "\r\n$2\r\nid\r\n:1\r\n$4\r\nmode\r\n$10\r\nstandalone\r\n$4\r\nrole\r\n$6\r\nmaster\r\n$7\r\nmodules\r\n*"
          "0\r\n";
  };
  CHECK_EQ(node.hears(client),
           "+OK\r\n$-1\r\n" + greeting("%7", "3") + "_\r\n*3\r\n$1\r\n1\r\n_\r\n$1\r\n1\r\n_\r\n" + greeting("*14", "2")
               + "$-1\r\n");
}

TEST_CASE("in RESP3 maps are maps and texts are verbatim") {
  auto node = fake_node{};
  const auto client = node.connect();
  node.ask(client, "HELLO 3 AUTH default secret SETNAME me\r\n");
  CHECK_EQ(node.ask(client, "CLIENT GETNAME\r\n"), "$2\r\nme\r\n");
  CHECK_EQ(node.ask(client, "CONFIG GET save\r\n"), "%1\r\n$4\r\nsave\r\n$0\r\n\r\n");
  CHECK_EQ(node.ask(client, "INFO nothing\r\n"), "=4\r\ntxt:\r\n");
  CHECK_EQ(node.ask(client, "COMMAND INFO nope\r\n"), "*1\r\n_\r\n");
  CHECK_EQ(node.ask(client, "CLIENT LIST\r\n").substr(0, 1), "=");
  CHECK_EQ(node.ask(client, "COMMAND DOCS get\r\n").substr(0, 4), "%1\r\n");
}

SCENARIO("while a member may run an older release, MULTI is refused, and nothing behind it is carried out") {
  auto node = fake_node{};
  node.known.level = 0;
  const auto client = node.connect();
  node.ask(client, "SET balance 100\r\n");
  const auto said = [&](std::string_view bytes) {
    auto codes = words{};
    const auto text = node.ask(client, bytes);
    for (std::size_t at = 0; at < text.size(); at = text.find("\r\n", at) + 2)
      codes.push_back(text.substr(at, text.find_first_of(" \r", at) - at));
    return codes;
  };
  CHECK(node.ask(client, "WATCH balance\r\n").starts_with("-ERR WATCH is not served yet: "));
  GIVEN("a transaction that comes in one go") {
    const auto text = node.ask(client, "MULTI\r\nDECRBY balance 10\r\nPING\r\nfoo\r\nEXEC\r\n");
    CHECK_NE(text.find("MULTI is not served yet"), std::string::npos);
    CHECK_NE(text.find("-EXECABORT "), std::string::npos);
    THEN("none of it was done, and what follows is") {
      CHECK_EQ(node.ask(client, "GET balance\r\n"), "$3\r\n100\r\n");
    }
  }
  GIVEN("one that is given up") {
    CHECK_EQ(said("MULTI\r\nSET balance 0\r\nMULTI\r\nDISCARD\r\nPING\r\n"),
             words{"-ERR", "+QUEUED", "-ERR", "+OK", "+PONG"});
    CHECK_EQ(node.ask(client, "GET balance\r\n"), "$3\r\n100\r\n");
  }
  GIVEN("the end of one that never began") {
    CHECK_EQ(node.ask(client, "EXEC\r\n"), "-ERR EXEC without MULTI\r\n");
    CHECK_EQ(node.ask(client, "DISCARD\r\n"), "-ERR DISCARD without MULTI\r\n");
    CHECK_EQ(node.ask(client, "MULTI now\r\nPING\r\n"),
             "-ERR wrong number of arguments for 'multi' command\r\n+PONG\r\n");
  }
  GIVEN("a client that leaves") {
    CHECK_EQ(said("MULTI\r\nQUIT\r\n"), words{"-ERR", "+OK"});
    CHECK(node.clients.at(client)->core.is_over());
  }
}

SCENARIO("a transaction is carried out as a whole, or not at all") {
  auto node = fake_node{};
  const auto client = node.connect();
  const auto other = node.connect();
  node.ask(client, "SET balance 100\r\n");
  GIVEN("commands of state machine and node, one of which fails") {
    CHECK_EQ(node.ask(client, "MULTI\r\nDECRBY balance 10\r\nPING\r\nLPUSH balance x\r\nHSET h a 1\r\nEXEC\r\n"),
             "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*4\r\n:90\r\n+PONG\r\n"
             "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n:1\r\n");
    CHECK_EQ(node.ask(client, "HGET h a\r\n"), "$1\r\n1\r\n");
  }
  GIVEN("a command that cannot be queued") {
    const auto text = node.ask(client, "MULTI\r\nSET balance 0\r\nGET\r\nEXEC\r\nGET balance\r\n");
    CHECK(text.ends_with("-EXECABORT Transaction discarded because of previous errors.\r\n$3\r\n100\r\n"));
  }
  GIVEN("another database within it") {
    CHECK_EQ(node.ask(client, "MULTI\r\nSELECT 3\r\nSET k v\r\nEXEC\r\nGET k\r\nSELECT 0\r\nGET k\r\n"),
             "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n$1\r\nv\r\n+OK\r\n$-1\r\n");
  }
  GIVEN("a key that is watched") {
    CHECK_EQ(node.ask(client, "WATCH balance\r\n"), "+OK\r\n");
    WHEN("nobody changes it") {
      CHECK_EQ(node.ask(client, "MULTI\r\nINCR balance\r\nEXEC\r\n"), "+OK\r\n+QUEUED\r\n*1\r\n:101\r\n");
    }
    WHEN("somebody does, and back") {
      node.ask(other, "SET balance 1\r\nSET balance 100\r\n");
      CHECK_EQ(node.ask(client, "MULTI\r\nINCR balance\r\nEXEC\r\n"), "+OK\r\n+QUEUED\r\n*-1\r\n");
      CHECK_EQ(node.ask(client, "MULTI\r\nINCR balance\r\nEXEC\r\n"), "+OK\r\n+QUEUED\r\n*1\r\n:101\r\n");
    }
    WHEN("it is not watched any more") {
      node.ask(other, "SET balance 1\r\n");
      CHECK_EQ(node.ask(client, "UNWATCH\r\nMULTI\r\nINCR balance\r\nEXEC\r\n"),
               "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n");
    }
  }
  GIVEN("another database within one that fails") {
    node.ask(client, "WATCH balance\r\n");
    node.ask(other, "SET balance 1\r\n");
    CHECK_EQ(node.ask(client, "MULTI\r\nSELECT 3\r\nEXEC\r\nGET balance\r\n"), "+OK\r\n+QUEUED\r\n*-1\r\n$1\r\n1\r\n");
    CHECK_EQ(node.ask(client, "WATCH balance\r\nMULTI\r\nSELECT 3\r\nEXEC\r\nGET balance\r\n"),
             "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n$-1\r\n");
  }
  GIVEN("all of it in one go") {
    CHECK_EQ(node.ask(client, "WATCH balance\r\nMULTI\r\nINCR balance\r\nEXEC\r\n"),
             "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:101\r\n");
  }
}

TEST_CASE("CLIENT REPLY OFF, SKIP and ON are obeyed, in a pipeline, too") {
  auto node = fake_node{};
  const auto client = node.connect();
  CHECK_EQ(node.ask(client, "CLIENT REPLY OFF\r\n"), "");
  CHECK_EQ(node.ask(client, "SET a 1\r\nGET a\r\nPING\r\nfoo\r\nINFO\r\nMULTI\r\nEXEC\r\n"), "");
  CHECK_EQ(node.ask(client, "CLIENT REPLY ON\r\nGET a\r\n"), "+OK\r\n$1\r\n1\r\n");
  CHECK_EQ(node.ask(client, "CLIENT REPLY SKIP\r\nINCR a\r\nINCR a\r\n"), ":3\r\n");
  CHECK_EQ(node.ask(client, "CLIENT REPLY SKIP\r\nPING\r\nPING 1\r\nCLIENT REPLY SKIP\r\nGET a\r\nGET a\r\n"),
           "$1\r\n1\r\n$1\r\n3\r\n");
  // Replies before and behind it are whole, whatever is answered first.
  CHECK_EQ(node.ask(client, "SET a 1\r\nCLIENT REPLY OFF\r\nPING\r\nINCR a\r\nINFO\r\nCLIENT REPLY ON\r\nGET a\r\n"),
           "+OK\r\n+OK\r\n$1\r\n2\r\n");
  // Commands that wait for the client's reader keep what SKIP said of them.
  node.limits.output_pause_bytes = 10;
  const auto slow = node.connect();
  CHECK_EQ(node.ask(slow, "ECHO 0123456789\r\nCLIENT REPLY SKIP\r\nPING 1\r\nPING 2\r\n"),
           "$10\r\n0123456789\r\n$1\r\n2\r\n");
}

TEST_CASE("what Redis understands and this node does not is said not to be supported, and is not done") {
  auto node = fake_node{};
  node.known.level = 0; // Then keys cannot expire.
  const auto client = node.connect();
  for (const std::string request : {"SET k v EX 10", "SET k v NX PX 30000", "SET k v get exat 1999999999",
                                    "SET k v PXAT 1999999999000 XX", "CONFIG REWRITE"}) {
    CAPTURE(request);
    const auto reply = node.ask(client, request + "\r\n");
    CHECK(reply.starts_with("-ERR "));
    CHECK_NE(reply.find("not supported"), std::string::npos);
  }
  CHECK_EQ(node.ask(client, "EXISTS k\r\n"), ":0\r\n");
  CHECK(node.ask(client, "CLIENT TRACKING on\r\n").starts_with("-ERR CLIENT TRACKING ON is not served yet"));
  CHECK_EQ(node.ask(client, "SET k v EX ten\r\n"), "-ERR value is not an integer or out of range\r\n");
  CHECK_EQ(node.ask(client, "SET k v EX 0\r\n"), "-ERR invalid expire time in 'set' command\r\n");
  CHECK_EQ(node.ask(client, "SET k v EX 10 PX 10\r\n"), "-ERR syntax error\r\n");
  CHECK_EQ(node.ask(client, "SET k v KEEPTTL EX 10\r\n"), "-ERR syntax error\r\n");
  CHECK_EQ(node.ask(client, "SET k v KEEPTTL\r\n"), "+OK\r\n"); // No key has a time that could be lost.
  for (const std::string container : {"CLIENT", "CONFIG", "COMMAND", "TROUPE"})
    CHECK_NE(node.ask(client, container + " HELP\r\n").find("\r\n+HELP\r\n"), std::string::npos);
}

TEST_CASE("a client library's greeting is understood: SETINFO, NO-TOUCH, ID, LIST") {
  auto node = fake_node{};
  node.connect();
  const auto client = node.connect();
  CHECK_EQ(node.ask(client, "CLIENT SETINFO LIB-NAME lib\r\nCLIENT SETINFO lib-ver 1.2\r\nCLIENT NO-TOUCH ON\r\n"),
           "+OK\r\n+OK\r\n+OK\r\n");
  CHECK_EQ(node.ask(client, "CLIENT SETINFO FOO x\r\n"), "-ERR Unrecognized option 'FOO'\r\n");
  CHECK_EQ(node.ask(client, "CLIENT ID\r\n"), ":2\r\n");
  const auto list = node.ask(client, "CLIENT LIST\r\n");
  CHECK_NE(list.find("id=1 addr=127.0.0.1:9 laddr=127.0.0.1:7001 fd=1 name= age=7 "), std::string::npos);
  CHECK_NE(list.find("id=2 "), std::string::npos);
  CHECK_NE(list.find(" resp=2 lib-name=lib lib-ver=1.2\n"), std::string::npos);
}

TEST_CASE("what COMMAND says agrees with itself: count, list, descriptions, all that the gateway serves") {
  auto node = fake_node{};
  const auto client = node.connect();
  const auto count = std::to_string(all_commands().commands().size());
  CHECK_EQ(node.ask(client, "COMMAND COUNT\r\n"), ":" + count + "\r\n");
  CHECK_EQ(node.ask(client, "COMMAND LIST\r\n").substr(0, 4), "*" + std::to_string(all_commands().listed().size()));
  CHECK_EQ(node.ask(client, "COMMAND\r\n").substr(0, count.size() + 3), "*" + count + "\r\n");
  CHECK_EQ(node.ask(client, "COMMAND INFO mset\r\n"),
           "*1\r\n*10\r\n$4\r\nmset\r\n:-3\r\n*2\r\n+write\r\n+denyoom\r\n:1\r\n:-1\r\n:2\r\n"
           "*3\r\n+@write\r\n+@string\r\n+@slow\r\n"
           "*2\r\n$26\r\nrequest_policy:multi_shard\r\n$29\r\nresponse_policy:all_succeeded\r\n"
           "*1\r\n*6\r\n$5\r\nflags\r\n*2\r\n+OW\r\n+update\r\n"
           "$12\r\nbegin_search\r\n*4\r\n$4\r\ntype\r\n$5\r\nindex\r\n$4\r\nspec\r\n*2\r\n$5\r\nindex\r\n:1\r\n"
           "$9\r\nfind_keys\r\n*4\r\n$4\r\ntype\r\n$5\r\nrange\r\n$4\r\nspec\r\n*6\r\n$7\r\nlastkey\r\n:-1\r\n"
           "$7\r\nkeystep\r\n:2\r\n$5\r\nlimit\r\n:0\r\n*0\r\n");
}

SCENARIO("INFO and TROUPE STATUS wait for what the peer says, in their place") {
  auto node = fake_node{};
  node.status.peer.id = peer_id{2};
  node.status.peer.role = "leader";
  node.status.peer.term = term_number{3};
  node.status.peer.leader = peer_id{2};
  node.status.peer.commit = log_index{10};
  node.status.peer.applied = log_index{9};
  node.status.peer.last = log_index{12};
  node.status.peer.log_start = log_index{3};
  node.status.peer.snapshot = log_index{6};
  node.status.peer.snapshot_bytes = 700;
  node.status.peer.followers = {{peer_id{1}, log_index{12}, true}, {peer_id{3}, log_index{4}, false, false}};
  node.status.clients = 1;
  node.status.max_clients = 10;
  const auto client = node.connect();

  GIVEN("a pipeline with a status in the middle") {
    node.tell(client, "SET k 1\r\nTROUPE STATUS\r\nPING\r\n");
    CHECK_EQ(node.hears(client), "");
    node.settle();
    const auto json = R"({"id":2,"version":")" + std::string{troupe::release_version}
        + R"(","role":"leader","term":3,"leader":2,"commit":10,"applied":9,"last":12,"log_start":3,)"
          R"("snapshot":{"index":6,"bytes":700},"disk_full":false,"disk_full_cause":"none","can_vote":true,"longest_leader_silence_us":0,)"
          R"("memory_held_by":{"keys":0,"sessions":0,"kept_replies":0,"client_output":0,"client_input":0},"followers":)"
          R"([{"id":1,"match":12,"lag":0,"connected":true,"can_vote":true},)"
          R"({"id":3,"match":4,"lag":8,"connected":false,"can_vote":false}],"waits_for":null,)"
          R"("feature_level":1,"promised_level":1,"supported_level":1,"time_ahead_ms":0,"clocks_off":[],"cluster":[)"s;
    const auto replies = node.hears(client);
    CHECK(replies.starts_with("+OK\r\n$"));
    CHECK_NE(replies.find("\r\n" + json), std::string::npos);
    CHECK(replies.ends_with("]}\r\n+PONG\r\n"));
  }
  GIVEN("no leader") {
    node.status.peer = peer_state{};
    node.status.peer.role = "follower";
    const auto said = node.ask(client, "troupe status\r\n");
    CHECK_NE(said.find(R"("leader":null)"), std::string::npos);
    CHECK_NE(said.find(R"("followers":[])"), std::string::npos);
  }
  GIVEN("a peer whose log is to be repaired first") {
    node.status.peer.has_say = false;
    CHECK_NE(node.ask(client, "INFO raft\r\n").find("raft_can_vote:0\r\n"), std::string::npos);
    CHECK_NE(node.ask(client, "TROUPE STATUS\r\n").find(R"("can_vote":false,"longest)"), std::string::npos);
  }
  GIVEN("sections of INFO") {
    CHECK_EQ(node.ask(client, "INFO clients KEYSPACE\r\n"),
             "$228\r\n# Clients\r\nconnected_clients:1\r\nmaxclients:10\r\nblocked_clients:0\r\ntracking_clients:0\r\n"
             "cluster_connections:0\r\ntotal_watched_keys:0\r\nclients_in_timeout_table:0\r\n"
             "total_blocking_keys:0\r\ntotal_blocking_keys_on_nokey:0\r\n\r\n# Keyspace\r\n\r\n");
    const auto raft = node.ask(client, "INFO raft\r\n");
    CHECK_NE(raft.find("raft_role:leader\r\n"), std::string::npos);
    CHECK_NE(raft.find("raft_can_vote:1\r\n"), std::string::npos);
    CHECK_NE(raft.find("raft_follower0:id=1,match=12,connected=1,can_vote=1\r\n"), std::string::npos);
    CHECK_NE(raft.find("raft_follower1:id=3,match=4,connected=0,can_vote=0\r\n"), std::string::npos);
    for (const auto* section : {"# Server", "# Clients", "# Replication", "# Raft", "# Keyspace"})
      CHECK_NE(node.ask(client, "INFO\r\n").find(section), std::string::npos);
  }
  GIVEN("a peer that does not say") {
    node.tell(client, "INFO\r\nPING\r\n");
    auto& one = *node.clients.at(client);
    one.core.notify(pending_command::status_received{nullptr});
    CHECK_EQ(node.hears(client).substr(0, 13), "-CLUSTERDOWN ");
  }
  GIVEN("words that are no status") {
    CHECK_EQ(node.ask(client, "TROUPE\r\n"), "-ERR wrong number of arguments for 'troupe' command\r\n");
    CHECK_EQ(node.ask(client, "TROUPE FOO\r\n"), "-ERR unknown subcommand 'FOO'. Try TROUPE HELP.\r\n");
  }
}
