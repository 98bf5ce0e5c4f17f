#include "app/health/login_problems.hpp"

#include <algorithm>
#include <string>

namespace troupe::resp {

namespace {

/// Returns the members whose report `fits`.
std::vector<peer_id> members_with(const std::vector<member_health>& members, const auto& fits) {
  std::vector<peer_id> ids;
  for (const auto& each : members)
    if (each.report && fits(each.report->login))
      ids.push_back(each.member.id);
  return ids;
}

peer_id only_one_of(const std::vector<peer_id>& ids) {
  return ids.size() == 1 ? ids.front() : nobody;
}

} // namespace

std::vector<cluster_problem> login_problems(const std::vector<member_health>& members) {
  const auto is_open = [&](const login_report& one) {
    return !members_with(members, [&](const login_report& other) { return one.is_open_beside(other); }).empty();
  };
  const auto in_state = [&](login_state state) {
    return members_with(members, [state](const login_report& one) { return one.state == state; });
  };
  const std::string same_login = "the others' --password-file, and with --tls-auth-clients if they have that";
  std::vector<cluster_problem> problems;
  if (const auto ids = members_with(members, is_open); !ids.empty())
    problems.push_back({"open_node", only_one_of(ids),
                        "clients need no password at " + node_names(ids)
                            + ", and reach all data there, although another node asks for a login",
                        "restart " + node_names(ids) + " with " + same_login});
  if (const auto ids = in_state(login_state::refusing); !ids.empty())
    problems.push_back({"login_missing", only_one_of(ids),
                        "clients are refused at " + node_names(ids)
                            + ": a new member does not serve without a password while the others ask for a login",
                        "restart " + node_names(ids) + " with " + same_login});
  if (const auto ids = in_state(login_state::ignored_password); !ids.empty())
    problems.push_back(
        {"password_ignored", only_one_of(ids),
         "the password in the settings of " + node_names(ids)
             + " has no effect: the user default has its own rules for all nodes, and a password there still works",
         std::string{ignored_password_remedy}});
  return problems;
}

} // namespace troupe::resp
