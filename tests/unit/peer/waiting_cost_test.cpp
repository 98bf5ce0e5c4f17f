// An operation costs the same however many others wait, and their number is bounded.
#include "actors/requests/node_session.hpp"
#include "messages/wire.hpp"
#include "tests/support/instruction_count.hpp"
#include "tests/unit/cores/lone_peer.hpp"

#include <deque>

namespace troupe::waiting_cost_test {

namespace {

using namespace test;

enum class kind : std::uint8_t { barrier, leader_read, local_read, plain_command, numbered_command, start };
enum class place : std::uint8_t { leader, leader_with_backlog, follower, refused_follower, no_leader };

/// Node 1, at which operations of one kind wait. Each is a batch of its own.
class waiting_node {
public:
  waiting_node(kind what, place where) : what_{what}, where_{where} {
    core_.on_output = [this](const raft_output& out) {
      peer_.now = core_.now();
      requests_.handle(out);
    };
    if (what == kind::plain_command)
      session_.set_phase(session_start::phase::unnumbered);
    core_.wait(1ms);
    requests_.handle(keep_operations{});
    requests_.begin();
    if (where == place::leader || where == place::leader_with_backlog)
      core_.becomes_leader();
    else if (where != place::no_leader)
      core_.hears(sends_entries(2, 1, {}));
  }

  /// At a `refused_follower`, the leader has sent most of them back.
  void fill(std::size_t count) {
    for (std::size_t i = 0; i < count; ++i)
      submit();
    while (where_ == place::refused_follower && forwards_.size() > count / 4)
      reply_to_oldest();
    if (where_ == place::leader_with_backlog) {
      core_.flushes();
      core_.disk_catches_up();
      core_.hears_of_follower(2, core_.last());
      REQUIRE(core_.state().commit.value() > count);
    }
  }

  /// One more operation comes, the applier reports, the session's timer fires, and the leader replies once.
  void play_round() {
    peer_.now += 20ms; // The pause after a refusal is over.
    submit();
    requests_.note_applied({});
    session_.note_applied({});
    session_.tick();
    if (!forwards_.empty())
      reply_to_oldest();
  }

  void submit() {
    client_batch batch{{nullptr, ++submitted_}, operation::query, single_entry(entry_kind::command, "x")};
    batch.is_barrier = what_ == kind::barrier;
    if (what_ == kind::local_read)
      batch.reads.what = read_policy::kind::local;
    if (what_ == kind::plain_command || what_ == kind::numbered_command)
      batch.what = operation::command;
    if (what_ == kind::start)
      refusals.push_back(requests_.handle(start{batch.block.payload}).refused);
    else if (batch.what == operation::command)
      session_.submit(std::move(batch));
    else
      requests_.handle(std::move(batch));
    finish_step();
  }

  std::deque<std::optional<refusal>> refusals;

private:
  void reply_to_oldest() {
    forward_reply reply;
    reply.about = {{}, peer_id{2}, peer_id{1}, {}};
    reply.number = forwards_.front();
    forwards_.pop_front();
    if (where_ == place::refused_follower) {
      reply.refused = static_cast<std::uint8_t>(refusal::no_leader);
    } else {
      wire_writer{reply.answers}.put(std::uint64_t{1}).put(std::uint64_t{0}); // It also serves as a read index.
      reply.ends = {static_cast<std::uint32_t>(reply.answers.size())};
    }
    if (!session_.handle(reply))
      requests_.handle(std::move(reply));
    finish_step();
  }

  void finish_step() {
    session_.send();
    for (const auto& action : std::exchange(peer_.out.actions, {}))
      if (const auto* sent = std::get_if<forward>(std::get_if<peer_message>(&action)))
        forwards_.push_back(sent->number);
      else if (const auto* reply = std::get_if<client_reply>(&action); reply != nullptr && reply->what.index() == 2)
        refusals.emplace_back(std::get<refusal>(reply->what));
  }

  kind what_;
  place where_;
  lone_peer core_;
  peer_context peer_{core_.core(), core_.state(), core_.now()};
  client_requests requests_{peer_};
  node_session session_{peer_, requests_, {{}, 1, 1}};
  std::deque<std::uint64_t> forwards_;
  std::uint64_t submitted_ = 0;
};

constexpr std::array batch_kinds{kind::barrier, kind::leader_read, kind::local_read, kind::plain_command,
                                 kind::numbered_command};

/// Returns the instructions of one round while `waiting` operations wait.
std::optional<std::uint64_t> cost_at(kind what, place where, std::size_t waiting, std::uint64_t most) {
  waiting_node node{what, where};
  node.fill(waiting);
  REQUIRE(std::ranges::none_of(node.refusals, [](const auto& each) { return each.has_value(); }));
  const auto count_round = [&] { return count_instructions([&] { node.play_round(); }, most); };
  const auto first = count_round();
  node.play_round(); // One round may grow a container, or tidy the heap.
  return std::min(first, count_round());
}

void check_cost_is_constant(kind what, place where) {
  CAPTURE(what);
  CAPTURE(where);
  const auto usual = cost_at(what, where, 2'000, 1'000'000);
  if (!usual) {
    MESSAGE("skipped: this test needs ptrace");
    return;
  }
  const auto most = *usual + 10'000; // A walk takes several instructions for each of the others.
  CHECK(cost_at(what, where, 20'000, most).value_or(most) < most);
}

} // namespace

TEST_CASE("An operation costs the same while ten times as many wait") {
  for (const auto where : {place::leader, place::follower, place::refused_follower, place::no_leader})
    for (const auto what : batch_kinds)
      check_cost_is_constant(what, where);
  check_cost_is_constant(kind::start, place::leader); // Others refuse it at once.
  for (const auto what : {kind::plain_command, kind::numbered_command})
    check_cost_is_constant(what, place::leader_with_backlog);
}

TEST_CASE("Small batches that wait are bounded by their number, long before their bytes") {
  for (const auto where : {place::follower, place::no_leader})
    for (const auto what : {kind::local_read, kind::numbered_command}) {
      CAPTURE(what);
      CAPTURE(where);
      waiting_node node{what, where};
      node.fill(most_waiting_batches);
      CHECK(node.refusals.empty());
      node.submit();
      REQUIRE(node.refusals.size() == 1);
      CHECK(node.refusals.front() == refusal::busy);
    }
}

} // namespace troupe::waiting_cost_test
