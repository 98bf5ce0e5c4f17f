// What becomes of clients' operations while leaders come and go, links break, and answers come late or never.
#include "actors/peer/client_desk.hpp"
#include "tests/cores/lone_peer.hpp"

#include <deque>
#include <functional>
#include <map>
#include <random>
#include <set>

using namespace troupe;
using namespace troupe::test;

namespace {

client_actor::behavior_type deaf_client(client_actor::pointer) {
  return {[](const submission_accepted&) {}, [](const submission_answered&) {}, [](const submission_refused&) {}};
}

/// The number of the client's batch that was passed on.
std::uint64_t batch_in(const forward& m) {
  return std::stoull(std::string{(*entry_iterator{m.block.payload.view(), {}}).content});
}

/// Node 1 with its desk. Nodes 2 and 3 get what it passes on, each over a link of its own.
class desk_of_node_1 {
public:
  desk_of_node_1() {
    for (const std::uint64_t id : {2, 3})
      parts_.others.try_emplace(peer_id{id});
    desk_.keep_operations();
    desk_.begin();
  }
  ~desk_of_node_1() { caf::anon_send_exit(client_, caf::exit_reason::user_shutdown); }

  // What the desk asks of its peer's shell.
  template <class To, class Message>
  void send(const To&, Message what) {
    hear(std::move(what));
  }
  void delayed_send(desk_of_node_1*, duration after, forwards_due) { alarm_ = now() + after; }
  struct watch {
    instant at;
    [[nodiscard]] instant now() const { return at; }
  };
  [[nodiscard]] watch clock() const { return {core_.now()}; }
  [[nodiscard]] instant now() const { return core_.now(); }

  // What happens to it.
  std::uint64_t submits(operation what) {
    entry_block_builder block;
    block.add(entry_kind::command, std::to_string(++submitted_));
    submit batch{client_, submitted_, what, block.take()};
    unaccepted_[what] = submitted_;
    desk_.accept(batch);
    settle();
    return submitted_;
  }
  void hears_of_leader(std::uint64_t id, std::uint64_t term) {
    core_.hears(sends_entries(id, term, {}));
    settle();
  }
  void becomes_leader() {
    core_.becomes_leader();
    settle();
  }
  void begins_to_hand_over() {
    peer_output out;
    REQUIRE(core_.core().hand_over(nobody, now(), out).empty());
  }
  void waits(duration span) {
    for (const auto until = now() + span; now() < until;) {
      core_.wait(20ms);
      settle();
      if (alarm_ && *alarm_ <= now()) {
        alarm_.reset();
        desk_.expire_forwards();
        settle();
      }
    }
  }
  void sees(link_sight what, std::uint64_t of) {
    desk_.note({peer_id{of}, what, {}});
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
    desk_.pass_on_answers(reply);
    settle();
  }

  [[nodiscard]] bool may_submit(operation what) const { return !unaccepted_.contains(what); }
  [[nodiscard]] std::uint64_t term() const { return core_.term(); }
  [[nodiscard]] std::uint64_t submitted() const { return submitted_; }

  std::map<std::uint64_t, std::deque<forward>> links;       ///< By who they lead to.
  std::map<std::uint64_t, std::optional<refusal>> told;     ///< What came of each batch: why not, if not.
  std::function<void(std::uint64_t)> on_done = [](auto) {}; ///< A command took effect at this node itself.

private:
  void hear(forward what) { links[what.about.to.value()].push_back(std::move(what)); }
  void hear(const submission_accepted& m) {
    std::erase_if(unaccepted_, [&](const auto& each) { return each.second == m.number; });
  }
  void hear(const submission_answered& m) { tell(m.number, std::nullopt); }
  void hear(const submission_refused& m) { tell(m.number, m.why); }
  void hear(const answer_queries& m) { tell(m.who.number, std::nullopt); }
  void hear(const forward_reply&) {}

  void tell(std::uint64_t number, std::optional<refusal> why_not) {
    CHECK_MESSAGE(told.emplace(number, why_not).second, "lot ", number, " is answered once");
    hear(submission_accepted{number});
  }

  /// As the shell does behind each event. What this node takes as leader is committed at once.
  void settle() {
    for (const auto& read : std::exchange(core_.confirmed, {}))
      desk_.answer(read);
    desk_.fail(std::exchange(core_.failed, {}));
    desk_.notice_leader();
    for (const auto& run : desk_.take_up_to(core_.core().entries().last_index())) {
      on_done(run.number);
      tell(run.number, std::nullopt);
    }
    core_.forgets_what_it_said();
  }

  caf::actor_system_config config_;
  caf::actor_system system_{config_};
  client_actor client_ = system_.spawn(deaf_client);
  lone_peer core_;
  peer_actor_parts parts_ = [] {
    peer_actor_parts parts;
    parts.self = peer_id{1};
    return parts;
  }();
  client_desk<desk_of_node_1> desk_{this, core_.core(), parts_};
  std::optional<instant> alarm_;
  std::map<operation, std::uint64_t> unaccepted_;
  std::uint64_t submitted_ = 0;
};

} // namespace

SCENARIO("what a leader that is cut off may not have done goes to the next one") {
  desk_of_node_1 node;
  node.hears_of_leader(2, 1);
  const auto command = node.submits(operation::command);
  const auto refused = node.submits(operation::command);
  const auto query = node.submits(operation::query);
  REQUIRE(node.links[2].size() == 3);
  node.is_answered(node.links[2][1], refusal::no_leader);
  node.hears_of_leader(3, 2);
  CHECK(node.links[3].empty()); // Node 2 may yet say what became of the first.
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
  desk_of_node_1 node;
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
  desk_of_node_1 node;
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
  desk_of_node_1 node;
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
  desk_of_node_1 node;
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
    desk_of_node_1 node;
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
