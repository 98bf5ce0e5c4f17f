// What a node's session sends, and what its clients receive, while leaders change and replies are lost.
#include "actors/requests/node_session.hpp"
#include "tests/unit/cores/lone_peer.hpp"

namespace troupe::node_session_test {

namespace {

using namespace test;
using lines = std::vector<std::string>;

answer_list answers_of(std::string_view letters) {
  answer_list all;
  for (const auto letter : letters)
    all.add(std::string(1, letter));
  return all;
}

/// Node 1. Each command is one letter.
class numbering_node {
public:
  explicit numbering_node(peer_options options = {}) : core_{1, 3, {}, std::move(options)} {
    core_.on_output = [this](const raft_output& out) {
      peer_.now = core_.now();
      requests_.handle(out);
      if (out.leadership_ended)
        session_.end_leadership(*out.leadership_ended);
    };
    requests_.begin();
    follow(2, 1);
  }

  void set_phase(session_start::phase present) { session_.set_phase(present); }
  void submit(std::string_view letters, bool is_of_port = false) {
    entry_block_builder block;
    for (const auto letter : letters)
      block.add(entry_kind::command, std::string(1, letter));
    session_.submit({.who = {nullptr, ++submitted_}, .block = block.take(), .is_of_port = is_of_port});
    finish_step();
  }
  void follow(std::uint64_t id, std::uint64_t term) {
    core_.hears(sends_entries(id, term, {}));
    finish_step();
  }
  void lead() {
    core_.forgets_what_it_said();
    core_.disk_catches_up();
    core_.becomes_leader();
    REQUIRE(core_.core().is_leader());
    finish_step();
  }
  void commit_all() {
    core_.flushes();
    core_.disk_catches_up();
    core_.hears_of_follower(2, core_.last());
  }
  /// The leader stays, if it is another node.
  void wait(duration span) {
    for (const auto until = core_.now() + span; core_.now() < until;) {
      core_.wait(10ms);
      if (!core_.core().is_leader() && core_.state().leader != nobody)
        core_.hears(sends_entries(core_.state().leader.value(), core_.term(), {}));
      if (session_.deadline() <= core_.now())
        session_.tick();
      finish_step();
    }
  }
  void refuse(std::size_t copy, refusal why, std::uint32_t offset = 0) {
    auto reply = reply_to(copy, offset);
    reply.refused = static_cast<std::uint8_t>(why);
    CHECK(session_.handle(reply));
    finish_step();
  }
  void answer(std::size_t copy, std::string_view letters, std::uint32_t offset = 0) {
    auto reply = reply_to(copy, offset);
    auto answers = answers_of(letters);
    reply.answers = std::move(answers.bytes);
    reply.ends = std::move(answers.ends);
    CHECK(session_.handle(reply));
    finish_step();
  }
  void apply(std::uint64_t first, std::string_view letters) {
    session_.handle({first, answers_of(letters)});
    finish_step();
  }
  void receive_entry() {
    core_.hears(sends_entries(2, 1, {}, {batch(1, 1, {"x"})}));
    finish_step();
  }
  /// The leader commits an entry, which this node's applier does not finish.
  void receive_backlog() {
    auto request = sends_entries(2, 1, {}, {batch(1, 1, {"x"})});
    request.commit = log_index{1};
    core_.hears(request);
    core_.disk_catches_up();
    finish_step();
  }
  void note_apply_progress() { core_.core().note_apply_progress(core_.now()); }
  void end_backlog() { core_.core().set_applied(log_index{core_.last()}, std::nullopt); }
  void note_applied() { session_.note_applied(log_index{core_.last()}); }
  void postpone(duration by) { session_.postpone(by); }
  void stop() {
    session_.close();
    finish_step();
  }

  /// Returns the copies since the last call, such as `to 2: 3 ack 1 cd`, or `to 2: cd` without a header.
  lines sent() { return std::exchange(sent_, {}); }
  /// Returns the replies since the last call: batch, offset, and answers or refusal.
  lines received() { return std::exchange(received_, {}); }
  [[nodiscard]] std::uint64_t log_entries() const { return core_.last(); }

private:
  [[nodiscard]] forward_reply reply_to(std::size_t copy, std::uint32_t offset) const {
    forward_reply reply;
    reply.about = {{}, copies_.at(copy).about.to, peer_id{1}, {}};
    reply.number = copies_.at(copy).number;
    reply.offset = offset;
    return reply;
  }

  void record(const forward& copy) {
    entry_iterator next{copies_.emplace_back(copy).block.payload.view(), {}};
    auto line = fact::of({}, "to ", copy.about.to, ": ").what;
    if (has_header(copy.block)) {
      const auto header = decode_session_header((*next).content).value();
      line += fact::of({}, header.first, " ack ", header.ack, " ").what;
      ++next;
    }
    for (; next != entry_iterator{}; ++next)
      line += (*next).content;
    sent_.push_back(line);
  }

  void record(const client_reply& reply) {
    const auto place = std::to_string(reply.who.number) + '@' + std::to_string(reply.who.offset) + ' ';
    if (const auto* answers = std::get_if<answer_list>(&reply.what))
      received_.push_back(place + answers->bytes);
    else if (const auto* why = std::get_if<refusal>(&reply.what))
      received_.push_back(place + std::string{names.at(static_cast<std::size_t>(*why))});
  }

  void finish_step() {
    session_.send();
    for (const auto& action : std::exchange(peer_.out.actions, {}))
      if (const auto* message = std::get_if<peer_message>(&action))
        record(std::get<forward>(*message));
      else
        record(std::get<client_reply>(action));
  }

  static constexpr std::array names{"", "no_leader", "busy", "too_large", "uncertain", "not_ready", "stopped"};

  lone_peer core_;
  peer_context peer_{core_.core(), core_.state(), core_.now()};
  client_requests requests_{peer_};
  node_session session_{peer_, requests_, {{}, 1, 1}};
  std::uint64_t submitted_ = 0;
  std::vector<forward> copies_;
  lines sent_;
  lines received_;
};

using phase = session_start::phase;
constexpr bool of_port = true;

/// Two batches of one command fill the way to the leader.
peer_options with_little_room() {
  peer_options options;
  options.limits.forwarded_bytes = 2 * (entry_overhead_bytes + 1);
  return options;
}

} // namespace

TEST_CASE("A session sends what is unanswered to the next leader at once, in order") {
  numbering_node node;
  node.submit("ab");
  node.submit("cd");
  CHECK(node.sent() == lines{"to 2: 1 ack 1 ab", "to 2: 3 ack 1 cd"});
  node.answer(0, "A");
  node.follow(3, 2);
  CHECK(node.sent() == lines{"to 3: 2 ack 2 b", "to 3: 3 ack 2 cd"});
  node.answer(2, "B");
  node.answer(3, "CD");
  CHECK(node.received() == lines{"1@0 A", "1@1 B", "2@0 CD"});
}

TEST_CASE("A client receives each answer once, from the leader or from the node's own applier") {
  numbering_node node;
  node.submit("abcd");
  node.answer(0, "D", 3); // The leader has skipped three repeated commands.
  node.answer(0, "A");
  node.apply(1, "ABC");
  node.answer(0, "B", 1);
  node.apply(4, "D");
  node.apply(4, "D");
  CHECK(node.received() == lines{"1@0 A", "1@1 BC", "1@3 D"});
}

TEST_CASE("A refused batch ends at once, and later ones go again when all copies have come back") {
  numbering_node node;
  for (const auto* letters : {"a", "b", "c", "d"})
    node.submit(letters);
  CHECK(node.sent().size() == 4);
  node.refuse(1, refusal::busy);
  CHECK(node.received() == lines{"2@0 busy"});
  node.refuse(2, refusal::no_leader); // It has met the gap.
  node.submit("e");
  node.wait(50ms);
  node.refuse(3, refusal::no_leader);
  node.wait(50ms);
  CHECK(node.sent().empty()); // No ack can pass the gap while the first batch is open.
  node.answer(0, "A");
  CHECK(node.sent() == lines{"to 2: 3 ack 3 c", "to 2: 4 ack 3 d", "to 2: 5 ack 3 e"});
  CHECK(node.received() == lines{"1@0 A"});
}

TEST_CASE(
    "A batch whose answers are lost holds up no command behind a gap, once a later answer shows that it has run") {
  numbering_node node;
  for (const auto* letters : {"a", "b", "c"})
    node.submit(letters);
  CHECK(node.sent().size() == 3);
  node.refuse(2, refusal::busy);
  node.submit("d");
  CHECK(node.sent().empty());
  node.answer(1, "B");
  CHECK(node.sent() == lines{"to 2: 4 ack 4 d"});
  node.wait(1200ms);
  CHECK(node.sent() == lines{"to 2: 1 ack 1 a", "to 2: 4 ack 4 d"});
}

TEST_CASE("I13: a refused retry does not hide that the first try may have run") {
  numbering_node node;
  node.submit("a");
  node.follow(3, 2);
  node.refuse(1, refusal::busy);
  node.wait(20ms);
  CHECK(node.sent().size() == 3);
  node.refuse(2, refusal::busy);
  CHECK(node.received().empty());
  node.stop();
  CHECK(node.received() == lines{"1@0 uncertain"});
}

TEST_CASE("I13: the refusal of a copy's second part does not count for the next copy") {
  numbering_node node;
  node.submit("ab");
  node.refuse(0, refusal::no_leader);
  node.wait(20ms);
  CHECK(node.sent().size() == 2);
  node.refuse(0, refusal::no_leader, 1);
  node.stop();
  CHECK(node.received() == lines{"1@0 uncertain"});
}

TEST_CASE("A batch whose every copy was refused has certainly not run") {
  numbering_node node;
  node.submit("a");
  node.refuse(0, refusal::no_leader);
  node.stop();
  CHECK(node.received() == lines{"1@0 stopped"});
}

TEST_CASE("A session sends again what a link has lost, and gives up at the deadline") {
  numbering_node node;
  node.submit("a");
  node.wait(900ms);
  CHECK(node.sent().size() == 1);
  node.wait(300ms);
  CHECK(node.sent() == lines{"to 2: 1 ack 1 a"});
  node.wait(4s);
  CHECK(node.received() == lines{"1@0 uncertain"});
  node.sent();
  node.submit("b");
  CHECK(node.sent() == lines{"to 2: 2 ack 2 b"});
}

TEST_CASE("A session sends no further copy while its applier is behind, and ever fewer to a silent leader") {
  peer_options options;
  options.client_deadline = 60s;
  numbering_node node{options};
  node.submit("a");
  node.receive_entry();
  node.wait(4s);
  CHECK(node.sent().size() == 1);
  node.note_applied();
  node.wait(15s);
  CHECK(node.sent().size() == 4); // At once, and after 2, 4 and 8 more seconds.
}

TEST_CASE("While the leader reports an evaluation, a session neither resends nor gives up") {
  numbering_node node;
  node.submit("a");
  for (int i = 0; i < 100; ++i) {
    node.wait(100ms);
    node.postpone(100ms);
  }
  CHECK(node.sent().size() == 1);
  node.wait(4s);
  CHECK_FALSE(node.sent().empty());
  CHECK(node.received().empty());
  node.wait(1200ms);
  CHECK(node.received() == lines{"1@0 uncertain"});
}

TEST_CASE("A node that becomes leader appends its open batches, and awaits its applier beyond the deadline") {
  numbering_node node;
  node.submit("ab");
  node.lead();
  CHECK(node.log_entries() == 4);
  node.commit_all();
  node.wait(6s);
  CHECK(node.received().empty());
  node.apply(1, "AB");
  CHECK(node.received() == lines{"1@0 AB"});
}

TEST_CASE("A batch behind one that awaits the applier ends at its deadline, unless it is committed") {
  numbering_node node;
  node.lead();
  node.submit("a");
  node.submit("b");
  node.commit_all();
  node.submit("c");
  node.submit("d");
  node.wait(5200ms);
  CHECK(node.received() == lines{"3@0 uncertain", "4@0 uncertain"});
}

TEST_CASE("A batch inherits the overtime of the one before it, and ends when nothing finishes") {
  numbering_node node;
  node.submit("a");
  node.submit("b");
  node.submit("c");
  node.receive_backlog();
  for (int i = 0; i < 10; ++i) {
    node.note_apply_progress();
    node.wait(1s);
  }
  node.end_backlog();
  node.answer(0, "A");
  node.wait(4500ms);
  node.answer(1, "B");
  node.wait(4500ms);
  CHECK(node.received() == lines{"1@0 A", "2@0 B"});
  node.wait(700ms);
  CHECK(node.received() == lines{"3@0 uncertain"});
}

TEST_CASE("A session keeps to the bounds on a proposal and on forwarded bytes, without counting its header") {
  peer_options options;
  options.limits.proposal_bytes = 2 * (entry_overhead_bytes + 1);
  options.limits.forwarded_bytes = options.limits.proposal_bytes;
  numbering_node node{options};
  node.submit("abc");
  node.submit("ab");
  node.submit("c");
  CHECK(node.received() == lines{"1@0 too_large", "3@0 busy"});
  node.lead();
  CHECK(node.log_entries() == 4);
}

TEST_CASE("At level 1 a session sends no header, and no second copy of what may have run") {
  numbering_node node;
  node.set_phase(phase::unnumbered);
  node.submit("ab");
  node.answer(0, "A");
  node.wait(3s);
  node.follow(3, 2);
  CHECK(node.sent() == lines{"to 2: ab"});
  CHECK(node.received() == lines{"1@0 A", "1@1 uncertain"});
}

TEST_CASE("Numbered commands wait for the plain ones that a leader may send back") {
  numbering_node node;
  node.set_phase(phase::unknown);
  node.submit("a");
  CHECK(node.sent().empty());
  node.set_phase(phase::unnumbered);
  node.submit("b");
  node.set_phase(phase::numbered);
  node.submit("c");
  CHECK(node.sent() == lines{"to 2: a", "to 2: b"});
  node.answer(0, "A");
  node.refuse(1, refusal::no_leader);
  node.wait(20ms);
  CHECK(node.sent() == lines{"to 2: 2 ack 2 b", "to 2: 3 ack 2 c"});
}

TEST_CASE("A refusal follows the answers of a split batch, and none comes behind it") {
  for (const auto present : {phase::unnumbered, phase::numbered}) {
    numbering_node node;
    node.set_phase(present);
    node.lead();
    node.submit("abc");
    node.commit_all();
    node.apply(1, "A");
    node.stop();
    node.apply(2, "B");
    CHECK(node.received() == lines{"1@0 A", "1@1 uncertain"});
  }
}

TEST_CASE("A port's batches wait for room in their order, and get more time while earlier ones finish") {
  for (const auto present : {phase::unnumbered, phase::numbered}) {
    numbering_node node{with_little_room()};
    node.set_phase(present);
    for (const auto* letters : {"a", "b", "c", "d", "e"})
      node.submit(letters, of_port);
    node.submit("f");
    CHECK(node.received() == lines{"6@0 busy"});
    CHECK(node.sent().size() == 2);
    node.receive_entry(); // A replica that is behind causes no second copies.
    for (std::size_t i = 0; i < 5; ++i) {
      node.wait(4s);
      node.answer(i, std::string(1, static_cast<char>('A' + i)));
    }
    CHECK(node.received() == lines{"1@0 A", "2@0 B", "3@0 C", "4@0 D", "5@0 E"});
  }
}

TEST_CASE("A port's batch that has not left by its deadline is busy, and never uncertain") {
  for (const auto present : {phase::unnumbered, phase::numbered}) {
    numbering_node node{with_little_room()};
    node.set_phase(present);
    for (const auto* letters : {"a", "b"})
      node.submit(letters, of_port);
    node.wait(200ms);
    node.submit("c", of_port);
    node.wait(5s);
    CHECK(node.received() == lines{"1@0 uncertain", "2@0 uncertain", "3@0 busy"});
  }
}

TEST_CASE("A port's batch that a leader has no room for waits for the one before it, but not for a full disk") {
  numbering_node node;
  node.set_phase(phase::unnumbered);
  node.submit("a", of_port);
  node.submit("b", of_port);
  node.refuse(1, refusal::busy);
  node.wait(1s);
  CHECK(node.sent().size() == 2);
  node.answer(0, "A");
  CHECK(node.sent() == lines{"to 2: b"});
  node.refuse(2, refusal::busy);
  CHECK(node.received() == lines{"1@0 A", "2@0 busy"});
}

TEST_CASE("A port's committed command waits while commands finish, and ends when the applier hangs") {
  numbering_node node;
  node.lead();
  node.submit("a");
  node.submit("b", of_port);
  node.commit_all();
  node.wait(4s);
  node.note_apply_progress();
  node.wait(5400ms);
  CHECK(node.received().empty());
  node.wait(300ms);
  CHECK(node.received() == lines{"2@0 uncertain"});
}

TEST_CASE("A port's command that is lost gets no time from later ones") {
  numbering_node node;
  node.set_phase(phase::unnumbered);
  node.submit("a", of_port);
  node.wait(4s);
  node.submit("b", of_port);
  node.answer(1, "B");
  node.wait(1200ms);
  CHECK(node.received() == lines{"2@0 B", "1@0 uncertain"});
}

} // namespace troupe::node_session_test
