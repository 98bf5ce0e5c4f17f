#include "app/health/service_problems.hpp"

#include "actors/members/change.hpp"
#include "actors/tls/credentials.hpp"
#include "app/health/memory_status.hpp"
#include "messages/terms.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::resp {

namespace {

cluster_problem hold_problem(peer_id id, const lasting_hold& hold) {
  const auto node = node_name(id);
  const auto lasted = " for " + rounded_time(hold.lasted);
  const auto subject = std::to_string(hold.subject);
  const auto refuses = node + " has refused commands" + lasted + ": ";
  switch (hold.cause) {
  case hold_cause::all_paused:
    return {"clients_paused", id, node + " has held up all commands" + lasted + ", after CLIENT PAUSE or DEBUG SLEEP",
            "wait until the pause ends, or send clients to another node"};
  case hold_cause::writes_paused:
    return {"clients_paused", id, node + " has held up writes" + lasted + ", after CLIENT PAUSE WRITE",
            "wait until the pause ends, or send CLIENT UNPAUSE to that node"};
  case hold_cause::script:
    return {"script_running", nobody, "long scripts have held up commands" + lasted,
            "wait, or stop the script with SCRIPT KILL or FUNCTION KILL"};
  case hold_cause::eviction:
    return {"writes_wait", id,
            node + " has held up writes" + lasted + ": they wait for eviction, or for a group's memory limit",
            "wait; if that lasts, write more slowly, or raise maxmemory"};
  case hold_cause::delivery:
    return {"publishers_wait", id,
            node + " has held up publishers" + lasted + ": messages arrive faster than it delivers them",
            "publish less, or spread the subscribers over more nodes"};
  case hold_cause::unapplied:
    return {
        "apply_slow", id,
        "a committed entry" + (hold.subject != 0 ? " of group " + subject : "") + " has waited" + lasted
            + " to be applied at " + node,
        "after a start, wait until it has loaded its state; otherwise look for slow commands, and check its processor"};
  case hold_cause::unserved:
    return {"shard_paused", nobody, "shard " + subject + " has not served" + lasted + ": it is being moved or loaded",
            "wait; if that lasts, check the logs, disks and links of its groups' leaders"};
  case hold_cause::effects:
    return {"effects_pending", id, refuses + "too many effects are not acknowledged",
            "check the actor that receives the effects, or raise peer_options::effect_bytes"};
  case hold_cause::leader_queue:
    return {"overloaded", id, refuses + "too many wait for the leader",
            "send less at once, or raise --max-uncommitted, --max-forwarded or --max-waiting-reads"};
  case hold_cause::node_queue:
    return {"overloaded", id, refuses + "too many wait at that node",
            "send less at once, or raise --max-gathered and --max-unanswered"};
  case hold_cause::input:
    return {"overloaded", id, refuses + "too much input of clients waits",
            "send less at once, or raise --max-input-all"};
  case hold_cause::script_queue:
    return {"overloaded", id, refuses + "scripts wait too long behind other scripts", "run fewer or shorter scripts"};
  case hold_cause::kept_replies:
    return {"overloaded", id, refuses + "the replies of blocking commands take too much memory",
            "pop fewer or smaller values at once"};
  case hold_cause::memory:
    return {"memory_short", id, refuses + "they, or their replies, do not fit into memory",
            "read the clients' OOM errors; ask for less at once, delete keys, or give the nodes more memory"};
  case hold_cause::timeout:
    return {"timeouts", id, "commands at " + node + " have timed out" + lasted + ", although there is a leader",
            "mend the other problems first; then check the leader's load, and the network to it"};
  }
  return {"overloaded", id, node + " has held up commands" + lasted + ", for a cause that only its newer release knows",
          "ask " + terms().status + " at that node"};
}

cluster_problem certificate_problem(peer_id id, std::int64_t ends_at, std::int64_t now) {
  return {"certificate_expires", id,
          "the certificate of " + node_name(id) + ", or its CA, " + (now < ends_at ? "expires on " : "has expired on ")
              + tls::date_of(ends_at) + ", and new connections fail from then on",
          "replace it, and", remedy::reload_certificates};
}

cluster_problem difference_problem(peer_id id, std::uint64_t scripts) {
  return {"replica_differs", id,
          node_name(id) + " has skipped the writes of " + std::to_string(scripts)
              + (scripts == 1 ? " script" : " scripts") + ", because its state differs from the leader's",
          "do not let it lead, and follow \"Replicas that differ\" in docs/operate/troubleshoot.md"};
}

void add_limit_problems(std::vector<cluster_problem>& problems, peer_id id, const health_report& report) {
  const auto node = node_name(id);
  if (report.is_at_client_limit)
    problems.push_back({"clients_full", id, node + " refuses new clients: it has reached its limit of connections",
                        "look for leaked connections, or raise its --max-clients and its limit of open files"});
  if (report.snapshot_lacks_memory)
    problems.push_back({"snapshot_lacks_memory", id,
                        node + " has abandoned a snapshot for lack of memory, so its log grows",
                        "it tries again by itself; if that recurs, give it memory for twice its data"});
  // A cache lowers such a limit by itself, and gets a note.
  if (const auto& memory = report.memory;
      memory && !memory->is_backstop && memory->allowed != 0 && memory->limit >= memory->allowed)
    problems.push_back({"memory_limit_too_high", id,
                        node + " cannot reach its maxmemory of " + memory_in_words(memory->limit)
                            + ": its system allows only " + memory_in_words(memory->allowed),
                        "lower its maxmemory to half of that, or give it more memory"});
}

} // namespace

std::vector<cluster_problem> service_problems(const std::vector<member_health>& members) {
  std::vector<cluster_problem> problems;
  for (const auto& each : members) {
    if (!each.report)
      continue;
    const auto id = each.member.id;
    for (const auto& hold : each.report->holds)
      if (auto found = hold_problem(id, hold);
          found.node != nobody || std::ranges::count(problems, found.code, &cluster_problem::code) == 0)
        problems.push_back(std::move(found));
    if (const auto scripts = each.report->skipped_scripts; scripts != 0)
      problems.push_back(difference_problem(id, scripts));
    add_limit_problems(problems, id, *each.report);
    if (const auto ends_at = each.report->certificate_ends_at)
      problems.push_back(certificate_problem(id, *ends_at, each.report->wall_time / 1'000'000));
  }
  return problems;
}

} // namespace troupe::resp
