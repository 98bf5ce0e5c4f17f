#include "app/admin/reports.hpp"

#include "app/admin/metrics.hpp"
#include "app/node/client_reports.hpp"

#include <array>

namespace troupe::resp {

namespace {

/// Returns nothing if the request is allowed. The rules are those for AUTH, followed by INFO or TROUPE STATUS.
std::optional<report> refusal_of(node_state& node, const report_request& request) {
  auto& access = node.access;
  const auto& password = node.requirepass();
  const bool may_differ = request.user != users::default_user || (password.empty() && access.table().version() > 0);
  if (!access.knows_users() && may_differ)
    return report{report::unavailable,
                  "no leader has confirmed the cluster's users to this node yet; until then it admits only the user "
                  "default, with the node's own password"};

  if (node.joining.result() == join_check::verdict::refuses)
    return report{report::forbidden, std::string{open_member_refusal}};

  const client_origin origin{request.is_loopback, request.has_certificate};
  const auto login = access.log_in(request.user, request.password, origin, password);
  const auto client = "addr=" + request.address + " via=http";
  if (!login) {
    const auto user = access.find(users::default_user, password);
    if (request.user == users::default_user && user && access.is_protected_from(*user, origin))
      return report{access.table().version() > 0 ? report::needs_login : report::forbidden,
                    "Troupe runs in protected mode: without a password or a client certificate it serves only "
                    "loopback clients that name it localhost or by its IP address. Log in as a user who has a "
                    "password, or start the node with --password-file, --tls-auth-clients or --insecure"};
    if (!request.password)
      return report{report::needs_login, "log in with a user and password of this cluster (Basic authentication)"};
    log_denial(node, {"auth", "toplevel", "AUTH", request.user, client, node.now});
    return report{report::wrong_password, "the user or the password is wrong, or the user is disabled"};
  }

  static constexpr std::array<std::string_view, 1> info_words{"info"};
  static constexpr std::array<std::string_view, 2> status_words{"troupe", "status"};
  const auto words = request.subject == report_subject::metrics ? command_words{info_words} : status_words;
  const auto denied = login->may->check(*node.table.find(words), words);
  if (!denied)
    return std::nullopt;
  log_denial(node, {denied->reason, "toplevel", denied->object, request.user, client, node.now});
  return report{report::forbidden, "this user lacks the permission +" + denied->object};
}

} // namespace

std::vector<report> make_reports(node_state& node, const node_status* status, bool can_read,
                                 std::span<const report_request> requests) {
  // A read waits behind a long script. The leader reports that only while it has a quorum.
  const bool awaits_script = status != nullptr && node.scripts.holds_up(no_group, node.now)
      && status->peer.commit <= status->peer.applied + most_unapplied;
  const auto metrics = [&] { return metrics_text({*status, node}); };
  const auto refusal = [&](const report_request& request) { return refusal_of(node, request); };
  const bool is_ready = (can_read || awaits_script) && !node.is_held_by_join();
  return make_reports({status, static_cast<bool>(node.shards), node.is_stopping, is_ready,
                       node.statistics.total_calls(), metrics, refusal},
                      requests);
}

} // namespace troupe::resp
