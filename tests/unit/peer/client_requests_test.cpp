// What becomes of clients' operations while leaders come and go, links break, and answers come late or never.
#include "actors/requests/node_session.hpp"
#include "tests/unit/cores/lone_peer.hpp"
#include "tests/unit/peer/leader_parts.hpp"

#include <deque>
#include <functional>
#include <map>
#include <random>
#include <set>

using namespace troupe;
using namespace troupe::test;

namespace {

/// The number of the client's batch that was passed on.
std::uint64_t batch_in(const forward& m) {
  return std::stoull(std::string{(*entry_iterator{m.block.payload.view(), {}}).content});
}

/// Node 1 with its clients' requests, at feature level 1. Nodes 2 and 3 get what it forwards, each over a link of its
/// own.
class node_with_clients {
public:
  node_with_clients() {
    core_.on_output = [this](const raft_output& out) {
      peer_.now = core_.now();
      requests_.handle(out);
      if (out.leadership_ended)
        session_.end_leadership(*out.leadership_ended);
      settle();
    };
    requests_.handle(keep_operations{});
    requests_.begin();
  }

  std::uint64_t submits(operation what) {
    unaccepted_[what] = ++submitted_;
    const awaiting who{nullptr, submitted_, 1};
    const client_batch batch{who, what, single_entry(entry_kind::command, std::to_string(submitted_))};
    what == operation::command ? session_.submit(batch) : requests_.handle(batch);
    settle();
    return submitted_;
  }
  void hears_of_leader(std::uint64_t id, std::uint64_t term) { core_.hears(sends_entries(id, term, {})); }
  void becomes_leader() {
    core_.forgets_what_it_said();
    core_.becomes_leader();
  }
  void begins_to_hand_over() { REQUIRE(core_.hears(hand_over{nobody, handover_reason::stopping}).why_not.empty()); }
  void waits(duration span) {
    for (const auto until = core_.now() + span; core_.now() < until;) {
      core_.wait(20ms);
      if (requests_.deadline() <= core_.now())
        requests_.tick();
      if (session_.deadline() <= core_.now())
        session_.tick();
      settle();
    }
  }
  void sees(link_sight what, std::uint64_t of) {
    requests_.handle(link_sighting{peer_id{of}, what, {}});
    settle();
  }
  void is_answered(const forward& batch, std::optional<refusal> why_not = {}) {
    forward_reply reply;
    reply.about = {batch.about.group, batch.about.to, batch.about.from, {}};
    reply.number = batch.number;
    if (why_not) {
      reply.refused = static_cast<std::uint8_t>(*why_not);
    } else {
      answer_list yes;
      yes.add("yes");
      reply.count = 1;
      reply.answers = std::move(yes.bytes);
      reply.ends = std::move(yes.ends);
    }
    if (!session_.handle(reply))
      requests_.handle(reply);
    settle();
  }

  [[nodiscard]] bool may_submit(operation what) const { return !unaccepted_.contains(what); }
  [[nodiscard]] std::uint64_t term() const { return core_.term(); }
  [[nodiscard]] std::uint64_t submitted() const { return submitted_; }

  std::map<std::uint64_t, std::deque<forward>> links;       ///< By who they lead to.
  std::map<std::uint64_t, std::optional<refusal>> told;     ///< What came of each batch: why not, if not.
  std::function<void(std::uint64_t)> on_done = [](auto) {}; ///< A command took effect at this node itself.

private:
  void accept(std::uint64_t number) {
    std::erase_if(unaccepted_, [&](const auto& each) { return each.second == number; });
  }

  void tell(std::uint64_t number, std::optional<refusal> why_not) {
    CHECK_MESSAGE(told.emplace(number, why_not).second, "batch ", number, " is answered once");
    accept(number);
  }

  void hear(const client_reply& reply) {
    const auto* why_not = std::get_if<refusal>(&reply.what);
    if (std::holds_alternative<std::monostate>(reply.what))
      accept(reply.who.number);
    else
      tell(reply.who.number, why_not != nullptr ? std::optional{*why_not} : std::nullopt);
  }

  /// Carries the output out. What this node takes as leader is committed at once.
  void settle() {
    session_.send();
    for (const auto& run : session_.take_up_to(core_.state().log.last_index())) {
      answer_list yes;
      yes.add("yes");
      session_.handle({run.number, std::move(yes)});
      on_done(std::get<client_reply>(peer_.out.actions.back()).who.number);
    }
    for (const auto& action : std::exchange(peer_.out.actions, {}))
      if (const auto* message = std::get_if<peer_message>(&action))
        links[about(*message).to.value()].push_back(std::get<forward>(*message));
      else if (const auto* reply = std::get_if<client_reply>(&action))
        hear(*reply);
      else if (const auto* request = std::get_if<applier_request>(&action))
        tell(std::get<answer_queries>(*request).who.number, std::nullopt);
  }

  lone_peer core_;
  peer_context peer_{core_.core(), core_.state(), core_.now()};
  client_requests requests_{peer_};
  node_session session_{peer_, requests_, {}};
  std::map<operation, std::uint64_t> unaccepted_;
  std::uint64_t submitted_ = 0;
};

} // namespace

SCENARIO("what a leader that is cut off may not have done goes to the next one") {
  node_with_clients node;
  node.hears_of_leader(2, 1);
  const auto command = node.submits(operation::command);
  const auto refused = node.submits(operation::command);
  const auto query = node.submits(operation::query);
  REQUIRE(node.links[2].size() == 3);
  node.is_answered(node.links[2][1], refusal::no_leader);
  node.hears_of_leader(3, 2);
  CHECK(node.links[3].empty()); // Node 2 may yet reply what became of the first, and of the query.
  for (int i = 0; i < 12; ++i) {
    node.waits(100ms);
    node.hears_of_leader(3, 2);
  }
  CHECK(node.told.at(command) == refusal::uncertain);
  REQUIRE(node.links[3].size() == 2);
  node.is_answered(node.links[3][0]);
  node.is_answered(node.links[3][1]);
  CHECK_FALSE(node.told.at(refused));
  CHECK_FALSE(node.told.at(query));
}

SCENARIO("a query is not asked again once a later one was answered: its client would see time go back") {
  node_with_clients node;
  node.hears_of_leader(2, 1);
  const auto lost = node.submits(operation::query);
  const auto later = node.submits(operation::query);
  node.is_answered(node.links[2][1]);
  CHECK_FALSE(node.told.at(later));
  node.hears_of_leader(3, 2);
  node.sees(link_sight::inward_closed, 2);
  CHECK(node.links[3].empty());
  CHECK(node.told.at(lost) == refusal::no_leader);
}

SCENARIO("a command that was sent back is not carried out behind a later one that may have been") {
  node_with_clients node;
  node.hears_of_leader(2, 1);
  const auto first = node.submits(operation::command);
  const auto second = node.submits(operation::command);
  node.is_answered(node.links[2][0], refusal::no_leader);
  WHEN("the leader steps down") {
    node.is_answered(node.links[2][1], refusal::uncertain);
  }
  WHEN("the leader dies") {
    node.sees(link_sight::inward_closed, 2);
  }
  node.hears_of_leader(3, 2);
  REQUIRE(node.links[3].empty());
  CHECK(node.told.at(first) == refusal::no_leader);
  CHECK(node.told.at(second) == refusal::uncertain);
}

SCENARIO("queries that a deposed leader had taken go to the next one before those that came during its handover") {
  node_with_clients node;
  node.becomes_leader();
  node.submits(operation::query);
  node.submits(operation::query);
  node.begins_to_hand_over();
  node.submits(operation::query);
  node.hears_of_leader(2, node.term() + 1);
  REQUIRE(node.links[2].size() == 3);
  for (std::uint64_t i = 0; i < 3; ++i)
    CHECK(batch_in(node.links[2][i]) == i + 1);
}

SCENARIO("what a leader sends back waits for the next one as long as its client does") {
  node_with_clients node;
  node.hears_of_leader(2, 1);
  const auto command = node.submits(operation::command);
  node.waits(1500ms); // Nobody leads.
  node.is_answered(node.links[2][0], refusal::no_leader);
  node.waits(2s);
  CHECK(node.told.empty());
  WHEN("somebody leads") {
    node.hears_of_leader(3, node.term() + 1);
    REQUIRE(node.links[3].size() == 1);
    node.is_answered(node.links[3][0]);
    CHECK_FALSE(node.told.at(command));
  }
  WHEN("nobody does") {
    node.waits(2s);
    CHECK(node.told.at(command) == refusal::no_leader);
  }
}

TEST_CASE("Whatever leaders and links do, each operation is answered once, and commands are done once and in order") {
  std::size_t answered = 0;
  std::size_t refused = 0;
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 dice{seed};
    const auto one_in = [&](unsigned many) { return dice() % many == 0; };
    node_with_clients node;
    std::vector<std::uint64_t> done; ///< Commands, as they took effect.
    node.on_done = [&](std::uint64_t batch) { done.push_back(batch); };
    std::uint64_t leader = 2;
    std::uint64_t term = 1;
    bool is_known = false; ///< Node 1 has heard of it.
    bool is_leaving = false;
    std::map<std::uint64_t, std::deque<std::pair<forward, std::optional<refusal>>>> answers; ///< By who gives them.
    const auto deliver = [&](std::uint64_t to) {
      auto& link = node.links[to];
      if (link.empty())
        return;
      auto batch = std::move(link.front());
      link.pop_front();
      const bool takes = to == leader && !is_leaving;
      if (takes && batch.what == operation::command)
        done.push_back(batch_in(batch));
      answers[to].push_back({std::move(batch), takes ? std::nullopt : std::optional{refusal::no_leader}});
    };
    const auto answer = [&](std::uint64_t from) {
      auto& said = answers[from];
      if (said.empty())
        return;
      const auto [batch, why_not] = std::move(said.front());
      said.pop_front();
      node.is_answered(batch, why_not);
    };
    for (int step = 0; step < 400; ++step) {
      const auto other = 2 + dice() % 2;
      switch (dice() % 10) {
      case 0:
      case 1:
      case 2:
        if (const auto what = one_in(3) ? operation::query : operation::command; node.may_submit(what))
          node.submits(what);
        break;
      case 3:
      case 4:
        for (auto many = dice() % 8; many > 0; --many)
          deliver(other);
        break;
      case 5:
      case 6:
        for (auto many = dice() % 8; many > 0; --many)
          answer(other);
        break;
      case 7:
        node.waits(20ms * (1 + dice() % 5));
        if (is_known)
          node.hears_of_leader(leader, term);
        break;
      case 8:
        if (one_in(10)) {
          node.links[other].clear();
          answers[other].clear();
          if (one_in(2))
            node.sees(link_sight::inward_closed, other);
          if (one_in(2))
            node.sees(link_sight::inward_open, other);
        } else {
          is_leaving = one_in(3);
        }
        break;
      case 9:
        if (one_in(30)) {
          leader = 1;
          is_known = false;
          node.becomes_leader();
        } else if (one_in(leader == 1 ? 2 : 10)) {
          leader = other;
          term = std::max(term, node.term()) + 1;
          is_known = is_leaving = false;
        } else if (leader != 1) {
          is_known = true;
        }
        break;
      }
    }
    node.waits(12s);
    CHECK(node.told.size() == node.submitted());
    CHECK(std::set(done.begin(), done.end()).size() == done.size());
    std::erase_if(done, [&](std::uint64_t batch) { return node.told.at(batch).has_value(); });
    CHECK(std::is_sorted(done.begin(), done.end()));
    for (const auto& [batch, why_not] : node.told)
      ++(why_not ? refused : answered);
  }
  CHECK(answered > refused / 2);
  MESSAGE(answered << " answered, " << refused << " refused");
}

TEST_CASE("A full disk lets senders try again for a moment, so that its report reaches them before the refusal") {
  leader_parts peer{{}, 0, 0};
  client_requests requests{peer.context};
  const auto command = single_entry(entry_kind::command, "x");
  REQUIRE_FALSE(requests.propose(command)); // No follower has it, so the leader cannot hand over.
  peer.leader.hears(disk_room{true});
  CHECK(requests.propose(command) == refusal::busy);
  peer.context.are_commands_resent = true;
  CHECK(requests.propose(command) == refusal::no_leader);
  peer.context.now += 250ms;
  CHECK(requests.propose(command) == refusal::busy);
}

TEST_CASE("A follower's read that reaches its deadline is not ready, unless the leader is gone") {
  for (const bool leader_stays : {true, false}) {
    node_with_clients node;
    node.hears_of_leader(2, 1);
    const auto query = node.submits(operation::query);
    for (int i = 0; i < 52; ++i) {
      if (leader_stays)
        node.hears_of_leader(2, 1);
      node.waits(100ms);
    }
    CHECK(node.told.at(query) == (leader_stays ? refusal::not_ready : refusal::no_leader));
  }
}
