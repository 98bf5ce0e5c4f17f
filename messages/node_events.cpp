#include "messages/node_events.hpp"

#include "messages/text.hpp"

#include <algorithm>

namespace troupe {

namespace {

struct event_wording {
  std::string_view kind;
  std::string_view part;  ///< The line must contain it.
  std::string_view words; ///< They follow the node's name. A field's name stands in braces.
};

/// The first row that fits counts.
constexpr event_wording event_wordings[] = {
    {"pre_vote", "dead_leader=", "has lost its link to leader {dead_leader}, and asks for pre-votes."},
    {"pre_vote", "", "reaches its election timeout (§5.2). With a pre-vote, it first asks whether it could win."},
    {"election", "", "becomes a candidate in term {term}, votes for itself, and sends RequestVote (§5.2)."},
    {"vote", "refused=", "refuses its vote to node {candidate}: {refused}."},
    {"vote", "", "votes for node {candidate} in term {term}: its vote was free, and that log is up to date (§5.4.1)."},
    {"leader", "", "follows node {leader}, the leader of term {term}."},
    {"step_down", "no_quorum", "steps down: no majority has replied within an election timeout."},
    {"step_down", "disk_stalled", "steps down: its disk hangs."},
    {"step_down", "newer_members", "steps down: the members have changed, and its log lacks that change."},
    {"step_down", "no_inodes", "steps down: its disk has no free inodes."},
    {"step_down", "quota", "steps down: its disk has reached its quota."},
    {"step_down", "missing_files", "steps down: some of its files were deleted."},
    {"step_down", "no_descriptors", "steps down: it is out of file descriptors."},
    {"step_down", "file_too_large", "steps down: a file would exceed its size limit."},
    {"step_down", "disk_full", "steps down: its disk is full."},
    {"step_down", "", "steps down ({reason})."},
    {"log_cut", "", "deletes its entries from index {from} on: they conflict with those of leader {leader} (§5.3)."},
    {"members", "", "has committed a change of members: {all} (§6)."},
    {"snapshot", "", "has written a snapshot, which covers its log up to index {index} (§7)."},
    {"snapshot_installed", "",
     "installs the leader's snapshot up to index {index}: the leader has dropped entries that it lacks (§7)."},
    {"shard_moved", "", "has moved shard {shard} from group {from} to group {to}."},
    {"move_cancelled", "", "has cancelled the move of shard {shard} to group {to}."},
};

const event_wording* wording_of(std::string_view line) {
  const auto* found = std::ranges::find_if(event_wordings, [line, kind = log_field(line, "event")](const auto& each) {
    return each.kind == kind && line.find(each.part) != std::string_view::npos;
  });
  return found != std::end(event_wordings) ? found : nullptr;
}

} // namespace

std::string_view log_field(std::string_view line, std::string_view key) {
  for (auto at = line.find(key); at != std::string_view::npos; at = line.find(key, at + 1))
    if (auto rest = line.substr(at + key.size()); rest.starts_with('=') && (at == 0 || line[at - 1] == ' ')) {
      const bool is_quoted = rest.starts_with("=\"");
      rest.remove_prefix(is_quoted ? 2 : 1);
      return rest.substr(0, rest.find(is_quoted ? '"' : ' '));
    }
  return {};
}

std::string event_in_words(peer_id node, std::string_view line) {
  const auto* found = wording_of(line);
  if (found == nullptr)
    return {};
  const bool has_won = found->kind == "leader" && log_field(line, "leader") == text(node);
  auto words = "Node " + text(node) + ' ';
  auto rest = has_won ? "becomes the leader of term {term}: a majority has voted for it (§5.2)." : found->words;
  for (auto open = rest.find('{'); open != std::string_view::npos; open = rest.find('{')) {
    const auto close = rest.find('}');
    words.append(rest.substr(0, open)).append(log_field(line, rest.substr(open + 1, close - open - 1)));
    rest.remove_prefix(close + 1);
  }
  return words.append(rest);
}

void recent_events::note(const std::string& line, instant now) {
  constexpr std::ptrdiff_t most_of_a_kind = 4;
  const auto* found = wording_of(line);
  if (found == nullptr || (!all_.empty() && all_.back().second.view() == line))
    return;
  const auto is_alike = [found](const auto& each) { return log_field(each.second.view(), "event") == found->kind; };
  if (std::ranges::count_if(all_, is_alike) == most_of_a_kind)
    all_.erase(std::ranges::find_if(all_, is_alike));
  all_.emplace_back(now, shared_bytes{std::string{line}});
}

void recent_events::note(const membership& members, instant now) {
  if (std::exchange(members_version_, members.version).value_or(members.version) == members.version
      || members.is_joint())
    return;
  std::string all;
  for (const auto& each : members.listed())
    all.append(all.empty() ? "" : ", ").append(text(each.id)).append(" ").append(name_of(each.role));
  note("event=members all=\"" + all + '"', now);
}

} // namespace troupe
