// A plain struct as a replicated typed actor.
#include "tests/library/replicated/nodes.hpp"
#include "troupe/replicated.hpp"

namespace troupe::library::replicated_test {

struct deposit {
  std::int64_t amount = 0;
};
struct withdraw {
  std::int64_t amount = 0;
};
struct rename {
  std::string name;
};
auto inspect(auto& f, deposit& x) {
  return f(x.amount);
}
auto inspect(auto& f, withdraw& x) {
  return f(x.amount);
}
auto inspect(auto& f, rename& x) {
  return f(x.name);
}

} // namespace troupe::library::replicated_test

TROUPE_NUMBERED_MESSAGE(troupe::library::replicated_test::deposit, 308)
TROUPE_NUMBERED_MESSAGE(troupe::library::replicated_test::withdraw, 309)
TROUPE_NUMBERED_MESSAGE(troupe::library::replicated_test::rename, 310)

namespace troupe::library::replicated_test {

struct account {
  using messages =
      tags<tag<"deposit", deposit>, tag<"withdraw", withdraw>, tag<"rename", rename>, tag<"get", caf::get_atom>>;

  std::int64_t handle(const deposit& m) { return balance += m.amount; }
  caf::expected<std::int64_t> handle(withdraw m) {
    if (m.amount > balance)
      return seam::error_from({7, seam::category_named("bank"), name + " has too little"});
    return balance -= m.amount;
  }
  void handle(rename m) { name = std::move(m.name); }
  [[nodiscard]] std::int64_t handle(caf::get_atom) const { return balance; }

  std::int64_t balance = 0;
  std::string name;
};
auto inspect(auto& f, account& x) {
  return f(x.balance, x.name);
}

/// Another program: its type for the tag "deposit" has another name, and it knows no other command.
struct renamed {
  using messages = tags<tag<"get", caf::get_atom>, tag<"deposit", withdraw>>;
  std::int64_t handle(withdraw m) { return sum += m.amount; }
  [[nodiscard]] std::int64_t handle(caf::get_atom) const { return sum; }
  std::int64_t sum = 0;
  std::string title;
};
auto inspect(auto& f, renamed& x) {
  return f(x.sum, x.title);
}

struct accounts : nodes_of<replicated<account>> {
  using nodes_of::nodes_of;
  void start_all() {
    for (std::size_t i = 0; i < nodes.size(); ++i)
      start(i);
  }
  auto call(std::size_t i, auto message) { return caf::make_function_view((*this)[i].actor())(std::move(message)); }
};

TEST_CASE_FIXTURE(accounts, "Each host's typed actor gives typed replies, also a handler's own error") {
  start_all();
  CHECK(call(0, deposit{5}) == 5);
  CHECK(call(1, deposit{7}) == 12);
  CHECK(static_cast<bool>(call(2, rename{"Ada"})));
  CHECK(call(2, caf::get_atom_v) == 12);
  for (std::size_t i = 0; i < 3; ++i) {
    const auto refused = call(i, withdraw{13});
    REQUIRE_FALSE(static_cast<bool>(refused));
    CHECK(seam::parts_of(refused.error()).code == 7);
    CHECK(seam::parts_of(refused.error()).category == seam::category_named("bank"));
    CHECK(refused.error().context().get_as<std::string>(0) == "Ada has too little");
    CHECK(may_have_run(refused.error()));
  }
  CHECK(call(0, withdraw{2}) == 10);
}

TEST_CASE_FIXTURE(accounts, "A sender's read sees the commands that it has not waited for") {
  start_all();
  for (std::int64_t i = 1; i <= 30; ++i) {
    const auto to = (*this)[i].actor();
    test->send(to, rename{"nobody waits"});
    auto first = test->request(to, caf::infinite, deposit{1});
    const auto expect = [&](std::int64_t balance) { CHECK(balance == i); };
    const auto fail = [&](const caf::error& error) { FAIL_CHECK(compat::render(system, error)); };
    test->request(to, caf::infinite, caf::get_atom_v).receive(expect, fail);
    first.receive(expect, fail);
  }
  CHECK(test->mailbox().empty()); // A handler without a reply sends nothing.
}

TEST_CASE_FIXTURE(accounts, "Typed requests run once while the leader stops, and snapshots bring its state back") {
  adjust = [](node_config& config) {
    config.options.snapshots = {.log_entries = 20, .trailing_entries = 0, .kept = 1};
  };
  start_all();
  REQUIRE(call(0, deposit{0}) == 0);
  const auto old = leader();
  REQUIRE(eventually([&] { return (*this)[old + 1].state().level == highest_feature_level; }));
  // Commands run in order. But a new leader's replies may overtake those that the node's own applier has to give.
  const auto ask = [&] { return test->request((*this)[old + 1].actor(), patience, deposit{1}); };
  std::vector<decltype(ask())> requests;
  for (int i = 0; i < 200; ++i) {
    requests.push_back(ask());
    if (i == 100)
      nodes[old].reset();
  }
  for (std::int64_t expected = 0; auto& each : requests)
    each.receive([&](std::int64_t sum) { CHECK(sum == ++expected); },
                 [&](const caf::error& error) { FAIL_CHECK(compat::render(system, error)); });
  REQUIRE(eventually([&] { return (*this)[leader()].state().log_start > log_index{100}; }));
  start(old);
  REQUIRE(eventually([&] { return (*this)[old].state().applied > log_index{200}; }));
  REQUIRE(eventually([&] { return (*this)[leader()].transfer(peer_id{old + 1}).what == change_result::kind::done; }));
  CHECK(call(old, caf::get_atom_v) == 200);
}

TEST_CASE_FIXTURE(accounts, "An error says whether the command may have run") {
  adjust = [](node_config& config) { config.options.client_deadline = 300ms; };
  start(0);
  const auto unrun = call(0, deposit{1}).error();
  CHECK(refusal_in(unrun) == refusal::no_leader);
  CHECK_FALSE(may_have_run(unrun));
  CHECK(compat::render(system, unrun).find("nothing was done") != std::string::npos);
  start_all();
  REQUIRE(eventually([&] { return static_cast<bool>(call(0, deposit{0})); }));
  const auto last = leader();
  nodes[(last + 1) % 3].reset();
  nodes[(last + 2) % 3].reset();
  const auto before = (*this)[last].state().last;
  const auto open = call(last, deposit{1}).error();
  CHECK(may_have_run(open) == ((*this)[last].state().last > before)); // On a busy machine it may have stepped down.
  CHECK_FALSE(may_have_run(call(last, caf::get_atom_v).error()));
}

TEST_CASE("A replicated actor outlives a linked client and messages outside its interface") {
  accounts one{1};
  one.start_all();
  const auto untyped = caf::actor_cast<caf::actor>(one[0].actor());
  one.test->send_exit(untyped, caf::exit_reason::unknown);
  one.test->send(untyped, caf::make_error(caf::sec::runtime_error));
  one.test->request(untyped, caf::infinite, 1.5)
      .receive([] { FAIL_CHECK("answered"); },
               [](const caf::error& error) { CHECK(error == caf::sec::unexpected_message); });
  CHECK(one.call(0, deposit{1}) == 1);
}

TEST_CASE("A renamed struct reads the old log") {
  accounts one{1};
  one.start_all();
  REQUIRE(one.call(0, deposit{5}) == 5);
  one.nodes[0].reset();
  const replicated<renamed> other{one.system, one.config(0)};
  CHECK(caf::make_function_view(other.actor())(caf::get_atom_v) == 5);
}

TEST_CASE("An unknown or changed command stops the state machine with its tag, but an unknown read only fails") {
  using former = replicated_machine<account>;
  replicated_machine<renamed> machine;
  answer_list answers;
  const auto apply = [&](const std::string& content) {
    const command one{log_index{9}, {}, 0, content};
    static_cast<void>(machine.apply({&one, 1}, answers));
  };
  CHECK_THROWS_WITH(apply(former::encode(rename{"x"})),
                    "entry 9 has the tag \"rename\", which this program does not know. Run a program that lists it");
  CHECK_THROWS_WITH(apply(former::encode(deposit{1}) + 'x'),
                    doctest::Contains("the \"deposit\" of entry 9 does not fit its type"));
  CHECK_THROWS(apply(""));
  apply("\x83new");
  machine.query(former::encode(caf::get_atom_v) + 'x', answers);
  machine.query(former::encode(deposit{1}), answers);
  REQUIRE(answers.count() == 3);
  for (std::size_t i = 0; i < 3; ++i)
    CHECK(refusal_in(former::decode_reply<caf::get_atom>(answers.at(i)).error()) == refusal::not_ready);
  CHECK(machine.state().sum == 0);
}

} // namespace troupe::library::replicated_test
