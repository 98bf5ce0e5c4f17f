#include "app/node/join_check.hpp"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using namespace troupe;
using namespace troupe::resp;

namespace {

using verdict = join_check::verdict;

constexpr login_report no_login{login_state::no_password};
constexpr login_report password{login_state::own_password};
constexpr login_report certificate{login_state::no_password, true};
constexpr login_report both{login_state::own_password, true};
constexpr login_report starting{login_state::undecided};
constexpr login_report refusing{login_state::refusing};
constexpr login_report cluster_rules{login_state::cluster_rules};
constexpr peer_id self{9};

/// Returns the voters 1 to `count`, and the new member.
membership with_voters(std::uint64_t count) {
  membership all;
  for (std::uint64_t id = 1; id <= count; ++id)
    all.members[peer_id{id}].votes = true;
  all.members[self] = {};
  return all;
}

member_logins from_node_1_on(const std::vector<login_report>& reports) {
  member_logins all;
  for (const auto& each : reports)
    all.emplace(peer_id{all.size() + 1}, each);
  return all;
}

} // namespace

TEST_CASE("logins: a new member refuses only if it would be open beside all others") {
  struct row {
    std::string name;
    login_report own;
    std::vector<login_report> others; ///< Of three members. The rest are down.
    verdict at_once;
    verdict later;
  };
  constexpr auto serves = verdict::serves;
  constexpr auto waits = verdict::undecided;
  constexpr auto refuses = verdict::refuses;
  for (const auto& each :
       std::vector<row>{{"all have a password", no_login, {password, password, password}, refuses, refuses},
                        {"all want certificates", no_login, {certificate, both, certificate}, refuses, refuses},
                        {"it has only half", certificate, {both, both, both}, refuses, refuses},
                        {"one is down", no_login, {password, password}, waits, refuses},
                        {"one is a new member, too", no_login, {password, password, refusing}, refuses, refuses},
                        {"one is open", no_login, {password, no_login}, serves, serves},
                        {"it has a password", password, {both, both, both}, serves, serves},
                        {"all have only certificates", certificate, {certificate}, serves, serves},
                        {"it has certificates instead", certificate, {password, password, password}, serves, serves},
                        {"default has a password for all", cluster_rules, {}, serves, serves},
                        {"it does not know the users", starting, {password, password, password}, waits, waits},
                        {"the others are slow", no_login, {starting, cluster_rules}, waits, waits}}) {
    CAPTURE(each.name);
    auto check = join_check::of_new_member();
    check.step(self, each.own, from_node_1_on(each.others), with_voters(3), instant{});
    CHECK(check.result() == each.at_once);
    check.step(self, each.own, from_node_1_on(each.others), with_voters(3), instant{} + join_check::patience);
    CHECK(check.result() == each.later);
  }
}

TEST_CASE("logins: a new member that refuses ends only if the others keep a quorum") {
  CHECK_FALSE(is_dispensable(self, from_node_1_on({password}), with_voters(1)));
  CHECK(is_dispensable(self, from_node_1_on({password, no_login}), with_voters(2)));
  CHECK_FALSE(is_dispensable(self, from_node_1_on({password, refusing}), with_voters(2)));
  CHECK_FALSE(is_dispensable(self, from_node_1_on({password, password}), with_voters(3)));
  auto with_learner = with_voters(1);
  with_learner.members[self].stays_learner = true;
  CHECK(is_dispensable(self, from_node_1_on({password}), with_learner));
}
