#include "app/cli/recover/findings.hpp"

#include "actors/support/characters.hpp"
#include "persistence/errors.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <iterator>
#include <string_view>
#include <utility>

namespace troupe {

namespace {

using place = judgement::place;

/// `a`, `a and b`, `a, b and c`.
std::string listed(const std::vector<std::string>& words) {
  std::string text;
  for (std::size_t i = 0; i < words.size(); ++i)
    text += (i == 0 ? "" : i + 1 == words.size() ? " and " : ", ") + words[i];
  return text;
}

/// `node 1`, `nodes 1 and 2`.
std::string nodes_in_words(const std::vector<peer_id>& ids) {
  std::vector<std::string> words;
  std::ranges::transform(ids, std::back_inserter(words), [](peer_id id) { return std::to_string(id.value()); });
  return (ids.size() == 1 ? "node " : "nodes ") + listed(words);
}

std::string position_in_words(const log_position& at) {
  return "entry " + std::to_string(at.index.value()) + " of term " + std::to_string(at.term.value());
}

/// Without the advice that a node gives when it refuses to start.
std::string without_advice(std::string reason) {
  const auto advice = ". " + keep_the_directory();
  if (const auto at = reason.find(advice); at != std::string::npos)
    reason.erase(at, advice.size());
  return reason;
}

class speaker {
public:
  speaker(const std::vector<examined_directory>& all, const judgement& result) : all_{all}, result_{result} {}

  std::vector<std::string> speak() {
    for (const auto& each : all_)
      speak_of(each);
    for (const auto at : result_.left_out)
      say(name(at)
          + (all_[at].copy.is_fresh ? " is of a node that never took part in a cluster, and holds nothing."
                                    : " does not tell whose disk it is: it is left out."));
    if (result_.clusters.size() > 1)
      speak_of_clusters();
    else if (result_.clusters.size() == 1)
      speak_of_cluster();
    return std::move(said_);
  }

private:
  void say(const std::string& sentence) { said_.push_back(escape_controls(sentence)); }

  [[nodiscard]] const std::string& name(place at) const { return all_[at].copy.directory; }

  [[nodiscard]] std::string names(const std::vector<place>& places) const {
    std::vector<std::string> words;
    std::ranges::transform(places, std::back_inserter(words), [this](place at) { return name(at); });
    return listed(words);
  }

  void speak_of(const examined_directory& one) {
    const auto& name = one.copy.directory;
    if (one.used_by)
      say(name + " is in use by process " + std::to_string(*one.used_by)
          + ": it is told as it was at one moment. Stop that node before you copy the directory.");
    if (one.is_given_up)
      say(name + " was given up: `troupe recover` has made a new cluster of it. What that one did since is not here.");
    if (one.log.is_restless) {
      say(name + " changes faster than it can be read: stop its node, and look again. It does not count here.");
      return;
    }
    if (one.log.verdict > log_verdict::torn) {
      for (const auto& each : one.log.problems)
        say(each.file + (each.offset ? " at offset " + std::to_string(*each.offset) : "") + ": "
            + without_advice(each.reason) + ".");
      say(name + ": " + what_is_left(one) + " It is not counted on below.");
    }
    if (!one.log.losses.empty())
      say(name
          + ": an earlier start cut damage off its log, and no leader had repaired that yet: it may lack what its node "
            "had acknowledged. It is not counted on below.");
  }

  static std::string what_is_left(const examined_directory& one) {
    if (one.copy.last)
      return "its data can be had up to " + position_in_words(*one.copy.last)
          + "; later entries are lost, unless another copy has them.";
    return one.log.ends.empty()
        ? "nothing of its data can be had."
        : "nothing of its data can be had: its log goes on behind a snapshot that is missing or damaged.";
  }

  void speak_of_clusters() {
    std::string text = "These are disks of " + std::to_string(result_.clusters.size()) + " clusters: ";
    std::vector<std::string> words;
    for (const auto& each : result_.clusters)
      words.push_back(names(each));
    for (std::size_t i = 0; i < words.size(); ++i)
      text += (i == 0 ? "" : "; ") + words[i];
    say(text + ". Give those of one. (A disk that a node got in the place of a lost one counts as another cluster's.)");
  }

  void speak_of_cluster() {
    for (const auto& each : result_.of_one_disk)
      say(names(each) + " are the same disk, that of node " + std::to_string(all_[each.front()].copy.owner.node.value())
          + ": they count once.");
    for (const auto at : result_.outdated)
      say(name(at) + " is an older copy: node " + std::to_string(all_[at].copy.owner.node.value())
          + " was started again after it was taken. No node must be started on it.");
    speak_of_missing();
    if (!result_.best) {
      say("There is no copy with an entry that can be had back.");
      return;
    }
    say("The best copy is " + name(*result_.best) + ": its last entry is the newest, "
        + position_in_words(*all_[*result_.best].copy.last) + ".");
    if (result_.is_complete())
      speak_of_completeness();
    else
      speak_of_doubt();
  }

  void speak_of_missing() {
    if (result_.missing.empty())
      return;
    const auto are_quorum = result_.missing.size() > result_.members.size() / 2;
    say("No disk of " + nodes_in_words(result_.missing) + " was given."
        + (are_quorum ? " Those are a majority: if their disks still exist, start these nodes, and the cluster goes on "
                        "with everything it ever acknowledged."
                      : ""));
  }

  void speak_of_completeness() {
    const auto& by = result_.vouching;
    const auto end =
        (by.size() == 1 ? name(by.front()) : "the first of " + names(by)) + " was copied or its node ended";
    const auto until = result_.complete_until;
    say("It has everything that was acknowledged before "
        + (until == 0 ? end + "; the logs do not tell when that was."
                      : utc_text(until) + ", and after that until " + end + ".")
        + " What was acknowledged later may be missing.");
    const auto is_current = [this](place at) {
      const auto& one = all_[at];
      return one.copy.is_sound && !one.used_by && !one.is_given_up && std::ranges::count(result_.outdated, at) == 0;
    };
    std::vector<peer_id> current;
    for (const auto at : result_.clusters.front())
      if (const auto id = all_[at].copy.owner.node; is_current(at) && std::ranges::count(current, id) == 0)
        current.push_back(id);
    std::ranges::sort(current);
    if (current.size() > result_.members.size() / 2)
      say("If these are the nodes' own disks and not copies, and you can log in, nothing needs to be recovered: start "
          + nodes_in_words(current) + " on them, and the cluster goes on.");
  }

  void speak_of_doubt() {
    const std::string nobody_knows = "Nobody can know what is missing in it: ";
    if (result_.members.empty())
      say(nobody_knows + "no copy tells who the members of the cluster are.");
    else if (result_.has_two_histories)
      say(nobody_knows
          + "nodes were started both on disks and on copies of them, and either side may have acknowledged what the "
            "other lacks. Give copies that were never started, such as a backup that is unpacked again.");
    else
      say(nobody_knows + "that takes undamaged copies of " + std::to_string(result_.needed) + " of the "
          + std::to_string(result_.members.size()) + " members, and there " + (result_.sound == 1 ? "is " : "are ")
          + (result_.sound == 0 ? "none" : std::to_string(result_.sound)) + ".");
  }

  const std::vector<examined_directory>& all_;
  const judgement& result_;
  std::vector<std::string> said_;
};

} // namespace

std::string utc_text(std::int64_t microseconds) {
  if (microseconds == 0)
    return "unknown";
  const auto seconds = static_cast<std::time_t>(microseconds / 1'000'000);
  std::tm parts{};
  std::array<char, 64> text{};
  const auto size = ::gmtime_r(&seconds, &parts) == nullptr
      ? 0
      : std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S UTC", &parts);
  return size == 0 ? "unknown" : std::string{text.data(), size};
}

std::vector<std::string> findings(const std::vector<examined_directory>& all, const judgement& result) {
  return speaker{all, result}.speak();
}

} // namespace troupe
