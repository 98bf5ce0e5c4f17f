// Bursts of callbacks, answers that fill a link, and where a follower's reads go.
#include "actors/link/answer_gate.hpp"
#include "actors/port/read_deadlines.hpp"
#include "actors/port/time_slices.hpp"
#include "actors/requests/client_requests.hpp"
#include "messages/forwards.hpp"
#include "tests/unit/cores/lone_peer.hpp"

namespace troupe::bulk_test {

namespace {

using namespace test;
using lines = std::vector<std::string>;

forward_reply reply_of(std::uint64_t number, std::size_t bytes, std::optional<refusal> if_full) {
  forward_reply reply{{}, number, 3, 0, 1, std::string(bytes, 'a'), {static_cast<std::uint32_t>(bytes)}};
  if (if_full)
    reply.refused_if_full = static_cast<std::uint8_t>(*if_full);
  return reply;
}

/// Node 1, which follows node 2. Each read is one letter.
class reading_follower {
public:
  reading_follower() {
    core_.on_output = [this](const raft_output& out) {
      peer_.now = core_.now();
      requests_.handle(out);
    };
    requests_.begin();
    wait(10ms);
  }

  void read(std::string_view letters, read_policy::kind where = read_policy::kind::leader) {
    entry_block_builder block;
    for (const auto letter : letters)
      block.add(entry_kind::command, std::string(1, letter));
    requests_.handle(
        client_batch{{nullptr, ++submitted_}, operation::query, block.take(), {where}, false, {}, false, true});
  }
  void answer(std::size_t request, std::string_view letters, std::uint32_t offset = 0) {
    answer_list answers;
    for (const auto letter : letters)
      answers.add(std::string(1, letter));
    reply(request, offset, 0, answers);
  }
  void refuse_as_busy(std::size_t request, std::uint32_t offset) {
    reply(request, offset, static_cast<std::uint8_t>(refusal::busy), {});
  }
  /// Asks for a local read, and gets the commit index for it.
  void read_locally(std::string_view letters) {
    read(letters, read_policy::kind::local);
    collect();
    answer_list index;
    wire_writer{index.bytes}.put(std::uint64_t{1}).put(core_.last());
    index.end_answer();
    reply(requests_sent_.size() - 1, 0, 0, index);
  }
  void commit_entry() {
    const auto last = core_.last();
    auto request = sends_entries(2, 1, core_.state().log.last_position(), {batch(1, last + 1, {"x"})});
    request.commit = log_index{last + 1};
    core_.hears(request);
    core_.disk_catches_up();
  }
  void apply(std::uint64_t index, duration took) {
    core_.core().set_applied(log_index{index}, std::nullopt);
    requests_.note_applied(log_index{index}, took);
  }
  void note_progress() { requests_.note_progress(); }
  void wait(duration span) {
    for (const auto until = core_.now() + span; core_.now() < until;) {
      core_.wait(10ms);
      core_.hears(sends_entries(2, 1, {}));
      if (requests_.deadline() <= core_.now())
        requests_.tick();
    }
  }

  /// Returns what has happened since the last call, except requests for an index.
  lines events() {
    collect();
    return std::exchange(events_, {});
  }

private:
  static std::string letters_in(const entry_block& block) {
    std::string letters;
    for (entry_iterator next{block.payload.view(), {}}; next != entry_iterator{}; ++next)
      letters += (*next).content;
    return letters;
  }

  void reply(std::size_t request, std::uint32_t offset, std::uint8_t refused, const answer_list& answers) {
    collect();
    if (refused == 0)
      requests_.note_answers();
    const envelope about{{}, peer_id{2}, peer_id{1}, {}};
    requests_.handle(forward_reply{about, requests_sent_.at(request), offset, refused, 0, answers.bytes, answers.ends});
  }

  void collect() {
    for (const auto& action : std::exchange(peer_.out.actions, {}))
      if (const auto* sent = std::get_if<forward>(std::get_if<peer_message>(&action))) {
        requests_sent_.push_back(sent->number);
        if (std::holds_alternative<forwarded::batch>(meaning_of(*sent)))
          events_.push_back("asks " + letters_in(sent->block));
      } else if (const auto* here = std::get_if<answer_queries>(std::get_if<applier_request>(&action))) {
        events_.push_back("reads " + letters_in(here->block));
      } else if (const auto& [who, what] = std::get<client_reply>(action); what.index() > 0) {
        const auto* answers = std::get_if<answer_list>(&what);
        events_.push_back(std::to_string(who.number) + '@' + std::to_string(who.offset) + ' '
                          + (answers != nullptr ? answers->bytes : "refused"));
      }
  }

  lone_peer core_;
  peer_context peer_{core_.core(), core_.state(), core_.now()};
  client_requests requests_{peer_};
  std::uint64_t submitted_ = 0;
  std::vector<std::uint64_t> requests_sent_;
  lines events_;
};

} // namespace

TEST_CASE("Callbacks run in slices, and in order, as do the steps of a long list") {
  instant now{1h};
  int due = 0;
  time_slices slices{[&] { return now; }, [&] { ++due; }};
  int called = 0;
  for (int first = 0; first < 1000; first += 100)
    slices.receive([&, first] {
      for (int i = first; i < first + 100; ++i)
        slices.call([&, i] {
          CHECK(called++ == i);
          now += 100us;
        });
    });
  CHECK(called < 70);
  int steps = 0;
  slices.admit([&] {
    now += 100us;
    return called == 1000 && ++steps == 1000;
  });
  slices.admit([&] { return steps == 1000; });
  SUBCASE("each when the loop has turned") {
    while (slices.has_backlog()) {
      REQUIRE(std::exchange(due, 0) == 1);
      const auto before = now;
      slices.resume();
      CHECK(now - before < 7ms);
    }
  }
  SUBCASE("all at the end") {
    slices.finish();
  }
  CHECK(called + steps == 2000);
  CHECK_FALSE(slices.has_backlog());
}

TEST_CASE("A full link refuses the rest of a batch of reads, and takes more of what cannot be asked again") {
  constexpr std::size_t limit = 1 << 20;
  answer_gate gate;
  auto reply = reply_of(1, 2 * limit, refusal::busy);
  CHECK(gate.admit(reply, 0, limit));
  CHECK(reply.refused == 0);

  reply = reply_of(1, limit, refusal::busy);
  CHECK(gate.admit(reply, 1, limit));
  CHECK(reply.refused == static_cast<std::uint8_t>(refusal::busy));
  CHECK(reply.offset == 3);
  CHECK(reply.answers.empty());
  CHECK_FALSE(gate.admit(reply = reply_of(1, 1, refusal::busy), 0, limit));

  CHECK(gate.admit(reply = reply_of(2, limit, refusal::uncertain), 3 * limit, limit));
  CHECK(reply.refused == 0);
  CHECK(gate.admit(reply = reply_of(2, limit, refusal::uncertain), 4 * limit, limit));
  CHECK(reply.refused == static_cast<std::uint8_t>(refusal::uncertain));
  CHECK_FALSE(gate.admit(reply = reply_of(3, limit, std::nullopt), limit, limit));
}

TEST_CASE_FIXTURE(reading_follower,
                  "A port's reads whose answers fill the link go again in smaller batches, in order") {
  read("abcdef");
  read("g");
  answer(0, "A");
  refuse_as_busy(0, 1);
  answer(1, "G"); // It shows an older state than the next answer to `b` will.
  CHECK(events() == lines{"asks abcdef", "asks g", "1@0 A", "asks bcd"});
  answer(2, "BC");
  answer(2, "D", 2);
  CHECK(events() == lines{"1@1 BC", "1@3 D", "asks ef", "asks g"});
  answer(3, "EF");
  answer(4, "G");
  CHECK(events() == lines{"1@4 EF", "2@0 G"});
}

TEST_CASE_FIXTURE(reading_follower, "A port's reads get more time while answers to earlier ones come, and no longer") {
  read("abc");
  read("d");
  for (std::uint32_t offset = 0; offset < 3; ++offset) {
    wait(4s);
    answer(0, "A", offset);
  }
  wait(4s);
  CHECK(events() == lines{"asks abc", "asks d", "1@0 A", "1@1 A", "1@2 A"});
  wait(1200ms);
  CHECK(events() == lines{"2@0 refused"});
}

TEST_CASE("A port ends no read while the leader's answers to earlier ones come") {
  const instant start{1h};
  read_deadlines deadlines{5s};
  deadlines.add(1, start);
  deadlines.add(2, start);
  deadlines.note_answers(1, start + 4s);
  deadlines.forget_before(2);
  CHECK_FALSE(deadlines.take_overdue(start + 8s));
  SUBCASE("they stop") {
    CHECK(deadlines.take_overdue(start + 9s) == 2U);
  }
  SUBCASE("only later ones are answered") {
    deadlines.note_answers(3, start + 8s);
    CHECK(deadlines.take_overdue(start + 8s) == 2U);
  }
}

TEST_CASE_FIXTURE(reading_follower, "A read that meets a limit of the leader itself is refused at once") {
  read("ab");
  refuse_as_busy(0, 0);
  CHECK(events() == lines{"asks ab", "1@0 refused"});
}

TEST_CASE_FIXTURE(reading_follower, "A follower that lags sends its reads to the leader, unless they cause the lag") {
  read_locally("a");
  CHECK(events() == lines{"reads a"});
  commit_entry();
  SUBCASE("slow reads") {
    read_locally("b");
    for (const auto read_takes : {400ms, 1000ms, 2000ms}) {
      wait(read_takes);
      note_progress();
    }
    apply(1, 1ms);
    CHECK(events() == lines{"reads b"});
  }
  SUBCASE("slow reads, and between them an entry that looks slow") {
    commit_entry();
    read_locally("b");
    for (int turn = 0; turn < 4; ++turn) {
      wait(400ms);
      note_progress();
    }
    apply(1, 2s);
    wait(1s);
    apply(2, 1ms);
    CHECK(events() == lines{"reads b"});
  }
  SUBCASE("slow entries") {
    commit_entry();
    wait(300ms);
    apply(1, 300ms);
    read_locally("b");
    wait(300ms);
    CHECK(events() == lines{"asks b"});
  }
  SUBCASE("a hang") {
    read_locally("b");
    wait(800ms);
    CHECK(events() == lines{"asks b"});
  }
}

TEST_CASE_FIXTURE(reading_follower,
                  "Reads return to a follower that has caught up, though the leader always has some") {
  commit_entry();
  read_locally("a");
  wait(300ms);
  apply(1, 1ms);
  wait(1100ms);
  read("b", read_policy::kind::local);
  CHECK(events() == lines{"asks a"});
  answer(1, "A");
  CHECK(events() == lines{"1@0 A"}); // For `b` it asks only for the index.
}

} // namespace troupe::bulk_test
