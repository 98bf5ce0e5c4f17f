#include "app/cli/options/recover_verb.hpp"

#include "app/cli/options/as_meant.hpp"
#include "app/cli/options/shown.hpp"

#include <optional>

namespace troupe {

namespace {

constexpr std::string_view recover_about =
    R"(troupe recover - what is left of a cluster, by the disks that are left, and a new cluster of it

usage: troupe recover --dry-run DIR... [--output table|json]
       troupe recover --to NEW [--to NEW]... DIR... [--accept-loss]
       troupe recover --to-backup FILE DIR... [--accept-loss]

DIR is what a node was given as --data, or a copy of it. Name all that are left of one cluster.

--dry-run
Changes nothing: nothing is written, and no lock is taken. Damaged directories can be looked at. So can that of a node that
runs: it is told as it was at one moment, and the command says so; stop the node before you copy its directory.

It shows a line for each directory:
  node, disk  whose it is: the id of the node, and the random name that its disk got when it was first used
  term, index the last entry of its log, as far as that can be read
  written     when the leader of that time wrote that entry, by that machine's clock. Copying does not change it
  snapshot    the last entry whose effect is in the newest good snapshot
  state       sound; damaged; changing (its node writes faster than one can read); unused (never part of a cluster)
Then, in sentences: what is damaged and what follows from it, which members are missing, which directories are older copies,
or the same disk twice, or another cluster's.

The best copy is the one whose last entry has the highest term, and of those the highest index. An acknowledged write is on
the disks of a majority. So if there are undamaged copies of enough members (2 of 3, 3 of 5), the best one has everything
that was acknowledged until the first of them was taken. The command names them, and a time that is no later. With fewer,
nobody can know what is missing.

--output json prints it in one line: {"complete", "complete_until", "best", "clusters", "missing", "needed", "sound",
"directories": [{"directory", "node", "disk", "cluster", "cluster_id", "members", "last": {"term", "index", "time"},
"snapshot": {"term", "index"}, "state", "outdated", "used_by", "problems": [{"file", "offset", "reason"}]}], "findings"}.
Times are in seconds since 1970; what is not known is null.

--to NEW
Makes a new cluster of the best copy. Each NEW is a directory that is empty or not there yet, and becomes the data directory
of one member. One is enough, because others can join it (troupe member add). They keep
the ids of the old members, lowest first, and the cluster its name, so that the old settings fit; all have the same data.
Move each to its machine, and start all.

No node starts on the given directories any more, whatever its release; `recover` can still read them. Where one cannot be
written, such as on a backup, it says so. Members that were not named are not stopped: a majority of those, started, is the
old cluster.

--to-backup FILE
For a sharded cluster, in place of --to. Replays the best log of each group, and writes the newest copy of each
shard into the new file FILE. It changes no DIR. Found a new cluster, and fill it with troupe restore --at. Without
--accept-loss it writes nothing unless enough sound copies of every group are there. --dry-run counts these copies, once
the nodes are stopped.

--accept-loss
Does that though nobody can know what is missing, or though a new cluster was made of one of the directories before: what
that one has done since will not be there. Without it such a command changes nothing.

exit codes
  0  the best copy has everything that was acknowledged before the time that is named; --to: the new cluster is made
  1  a directory cannot be read, for lack of permission
  2  usage: a word is wrong, or a path is no data directory
  4  there is a best copy, and too few sound ones to know what is missing in it
  5  nothing can be had back, the directories are of several clusters, a newer program wrote one, or a node uses one of
     which a new cluster is to be made

examples
  troupe recover --dry-run /mnt/node-1 /mnt/node-3
  troupe recover --dry-run /backup/monday/* --output json
  troupe recover --to /new/1 --to /new/2 --to /new/3 /mnt/node-1 /mnt/node-3
)";

early_end recover_usage_error(const std::string& words) {
  return {exit_code::usage, "troupe recover: " + words + "\nSee troupe recover --help\n"};
}

} // namespace

std::variant<program_options, early_end> parse_recover(const std::vector<std::string>& arguments,
                                                       const surroundings& world) {
  for (const auto& each : arguments)
    if (each == "--help" || each == "-h")
      return early_end{exit_code::ok, std::string{recover_about}};
  recover_settings settings;
  bool is_dry = false;
  for (std::size_t at = 0; at < arguments.size(); ++at) {
    const auto& word = arguments[at];
    const auto is_glued = word.starts_with("--output=");
    const auto is_to_glued = word.starts_with("--to=");
    if (word == "--dry-run") {
      is_dry = true;
    } else if (word == "--accept-loss") {
      settings.accepts_loss = true;
    } else if (word == "--to" || is_to_glued) {
      if (!is_to_glued && at + 1 == arguments.size())
        return recover_usage_error("--to: has no value; give the directory of a new member");
      const auto given = is_to_glued ? word.substr(word.find('=') + 1) : arguments[++at];
      auto meant = as_meant(value_kind::path, given, world);
      if (meant.wrong)
        return recover_usage_error("--to: " + shown(given) + " " + *meant.wrong);
      settings.to.push_back(std::move(meant.text));
    } else if (word == "--to-backup" || word.starts_with("--to-backup=")) {
      if (word == "--to-backup" && at + 1 == arguments.size())
        return recover_usage_error("--to-backup: has no value; give the name of a new file");
      const auto given = word != "--to-backup" ? word.substr(word.find('=') + 1) : arguments[++at];
      auto meant = as_meant(value_kind::path, given, world);
      if (meant.wrong)
        return recover_usage_error("--to-backup: " + shown(given) + " " + *meant.wrong);
      settings.backup = std::move(meant.text);
    } else if (word == "--output" || is_glued) {
      if (!is_glued && at + 1 == arguments.size())
        return recover_usage_error("--output: has no value; give --output table|json");
      const auto given = is_glued ? word.substr(word.find('=') + 1) : arguments[++at];
      const auto value = as_meant(value_kind::words, given, world).text;
      if (value != "table" && value != "json")
        return recover_usage_error("--output: " + shown(given) + " is no way to print it; accepted: table or json");
      settings.output = value == "json" ? output_format::json : output_format::table;
    } else if (word.starts_with("-") && word.size() > 1) {
      return recover_usage_error(
          shown(word) + ": no such flag; accepted: --dry-run, --to, --to-backup, --accept-loss, --output, --help");
    } else {
      auto meant = as_meant(value_kind::path, word, world);
      if (meant.wrong)
        return recover_usage_error(shown(word) + " " + *meant.wrong);
      settings.directories.push_back(std::move(meant.text));
    }
  }
  if (!settings.backup.empty() && (is_dry || !settings.to.empty()))
    return recover_usage_error("--to-backup goes with neither --dry-run nor --to");
  if (!is_dry && settings.to.empty() && settings.backup.empty())
    return recover_usage_error(
        "give --dry-run, which looks and changes nothing, or --to NEW for each member of a new cluster");
  if (is_dry && !settings.to.empty())
    return recover_usage_error("--dry-run changes nothing, and --to writes a new cluster: give one of them");
  if (is_dry && settings.accepts_loss)
    return recover_usage_error("--dry-run loses nothing: --accept-loss goes with --to");
  if (!is_dry && settings.output == output_format::json)
    return recover_usage_error("--output json goes with --dry-run");
  if (settings.directories.empty())
    return recover_usage_error("name the data directories that are left of the cluster, DIR...");
  return program_options{std::move(settings)};
}

} // namespace troupe
