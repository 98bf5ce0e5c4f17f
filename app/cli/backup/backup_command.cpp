#include "app/cli/backup/backup_command.hpp"

#include "app/cli/backup/backup_file.hpp"
#include "app/cli/backup/joined_rdb.hpp"
#include "app/cli/backup/patient_client.hpp"
#include "app/cli/backup/retention.hpp"
#include "app/cli/backup/shard_copies.hpp"
#include "app/cli/backup/store_copy.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "app/cli/real_time.hpp"
#include "app/cli/standard_streams.hpp"
#include "app/commands/rdb/rdb_writer.hpp"
#include "app/protocol/slots.hpp"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <utility>

namespace troupe {

namespace {

using namespace backup;

std::string path_of_backup(const backup_settings& settings) {
  return settings.keep == 0
      ? settings.file
      : (std::filesystem::path{settings.file} / dated_name(std::chrono::system_clock::now())).string();
}

void warn_of_spared(older_backups::paths files, std::string_view why) {
  if (files.empty())
    return;
  std::ranges::sort(files);
  std::cerr << "troupe backup: warning: --keep spares these files, because " << why << ":\n";
  for (const auto& each : files)
    std::cerr << "  " << in_plain(each.string(), 400) << '\n';
}

class backup_run {
public:
  explicit backup_run(const backup_settings& settings)
      : settings_{settings}, path_{path_of_backup(settings)}, file_{path_}, client_{settings.at, settings.access,
                                                                                    settings.timeout} {}

  exit_code play() {
    if (!file_.trouble().empty())
      return refuse(exit_code::failed, file_.trouble());
    if (const auto code = copy_cluster(); code != exit_code::ok || is_embedded_)
      return code;
    if (!joined_.end(static_cast<std::uint64_t>(keys_)) || !file_.finish())
      return refuse(exit_code::failed, file_.trouble());
    const auto extent =
        is_sharded_ ? " in " + std::to_string(shard_count) + " shards" : " as of entry " + std::to_string(index_);
    if (!announce("of " + std::to_string(keys_) + (keys_ == 1 ? " key" : " keys") + extent, joined_.bytes()))
      return exit_code::ok;
    if (is_importing_)
      return refuse(exit_code::ok,
                    "an import is under way, so this backup may lack keys of its source. It does not count as the last "
                    "backup");
    // The backup is good without this record. Full disks refuse it for long.
    patient_client hasty{settings_.at, settings_.access, short_timeout()};
    const auto recorded = hasty.ask({"TROUPE", "BACKUP", "DONE"});
    if (!recorded.is_ok() && settings_.keep > 0)
      std::cerr << "troupe backup: the cluster has not recorded this backup for its metrics: "
                << server_error(recorded.text) << '\n';
    return settings_.keep > 0 ? delete_surplus() : exit_code::ok;
  }

private:
  using step = store_copy::step;

  /// Returns the timeout of requests that the backup does not depend on.
  [[nodiscard]] duration short_timeout() const {
    return std::min<duration>(settings_.timeout, std::chrono::seconds{3});
  }

  /// Prints that the backup is whole. Returns whether it counts as the last backup.
  bool announce(const std::string& about, std::uint64_t bytes) {
    progress_.clear();
    (file_.is_stdout() ? std::cerr : std::cout)
        << "backup " << about << ": " << (file_.is_stdout() ? "stdout" : in_plain(path_, 400)) << ", "
        << size_in_words(bytes) << std::endl;
    const bool is_discarded = file_.is_stdout() && is_stdout_discarded();
    if (is_discarded)
      refuse(exit_code::ok, "stdout is /dev/null, so this does not count as the last backup");
    return !is_discarded;
  }

  /// Does all of the work at an embedded cluster. After a lost connection it begins anew, at any node.
  exit_code back_up_embedded() {
    is_embedded_ = true;
    tool_client nodes{settings_.at, settings_.access, settings_.timeout};
    nodes.allow_http(http_use::admin);
    resp_reply reply;
    std::uint64_t bytes = 0;
    const auto take = [&](std::string_view piece) {
      progress_.show(now(), "backup: " + size_in_words(bytes += piece.size()));
      return file_.write(piece);
    };
    for (unsigned beginnings = 1;; ++beginnings) {
      if (const auto code = choose_embedded(nodes); code != exit_code::ok)
        return code;
      reply = stream_backup(nodes.address(), settings_.access, settings_.timeout, take);
      if (!file_.trouble().empty())
        return refuse(exit_code::failed, file_.trouble());
      if (!reply.is_lost() || beginnings == 3 || (std::exchange(bytes, 0) > 0 && !file_.rewind()))
        break;
    }
    if (reply.what != resp_reply::kind::integer)
      return refuse(reply.is_lost() ? exit_code::unreachable : exit_code::failed,
                    to_string(nodes.address()) + ": " + server_error(reply.text) + "; there is no whole backup");
    if (!file_.finish())
      return refuse(exit_code::failed, file_.trouble());
    if (!announce("as of entry " + std::to_string(reply.number), bytes))
      return exit_code::ok;
    if (const auto recorded = nodes.call({"TROUPE", "BACKUP", "DONE"}); !recorded.is_ok())
      refuse(exit_code::ok, "the node has not recorded this backup for its metrics: " + server_error(recorded.text));
    return exit_code::ok;
  }

  /// Waits for a node that knows a leader.
  exit_code choose_embedded(tool_client& nodes) {
    for (const auto until = now() + settings_.timeout;; std::this_thread::sleep_for(std::chrono::milliseconds{100})) {
      const auto status = nodes.choose();
      const auto* none = std::get_if<no_status>(&status);
      if (none == nullptr && settings_.keep > 0)
        return refuse(exit_code::usage,
                      "--keep knows only the server's files, and this node is embedded in a program; name a new file "
                      "for each backup, and delete the old ones yourself");
      if (none == nullptr && std::get<node_status>(status).leader != nobody)
        return exit_code::ok;
      const auto code = none != nullptr ? exit_code_of(*none) : exit_code::no_leader;
      if (code != exit_code::no_leader || now() >= until)
        return refuse(code,
                      to_string(nodes.address()) + ": "
                          + (none != nullptr ? server_error(none->why) : "no leader is known; see troupe status"));
    }
  }

  exit_code delete_surplus() try {
    const auto older =
        review_backups({path_, origin_, static_cast<std::uint64_t>(keys_), joined_.bytes()}, settings_.keep);
    warn_of_spared(older.larger,
                   "the cluster has lost most of its data since. Delete them if that loss was meant. Otherwise restore "
                   "the newest of them into a new cluster");
    warn_of_spared(older.foreign,
                   "they are of another cluster. If that has lost its disks, they may be all that is left. Move them "
                   "to a directory of their own");
    warn_of_spared(older.unnamed,
                   "an older release wrote them, so they name no cluster. Delete them once you no longer need them");
    warn_of_spared(older.ahead,
                   "they hold a later state than this backup. Unless another run has just written them, the cluster "
                   "was set back, and has lost writes that they hold. Move them to a directory of their own");
    for (const auto& each : older.damaged)
      std::cerr << "troupe backup: " << in_plain(each.string(), 400)
                << " is damaged, and does not count for --keep; check its disk\n";
    for (const auto& each : older.surplus)
      if (std::filesystem::remove(each))
        std::cout << "deleted " << in_plain(each.string(), 400) << '\n';
    return exit_code::ok;
  } catch (const std::filesystem::filesystem_error& failure) {
    return refuse(exit_code::failed,
                  in_plain(failure.path1().string(), 400) + ": " + failure.code().message()
                      + "; the new backup is whole, but older ones could not be deleted");
  }

  exit_code refuse(exit_code code, const std::string& words) {
    progress_.clear();
    std::cerr << "troupe backup: " << words << '\n';
    return code;
  }

  exit_code refuse(const resp_reply& why, int shard = -1) {
    if (why.is_lost() && shard >= 0)
      return refuse(exit_code::unreachable,
                    to_string(settings_.at) + ": shard " + std::to_string(shard) + ": " + server_error(why.text)
                        + "; troupe shard status shows whether its group has a leader");
    if (why.is_lost())
      return refuse(exit_code::unreachable, to_string(settings_.at) + ": " + server_error(why.text));
    if (why.text.find("unknown") != why.text.npos && why.text.find("command") != why.text.npos)
      return refuse(exit_code::failed,
                    to_string(settings_.at) + ": the server does not know TROUPE BACKUP: it is no node of Troupe");
    return refuse(is_no_leader(why) ? exit_code::no_leader : exit_code::failed,
                  to_string(settings_.at) + ": " + server_error(why.text));
  }

  exit_code refuse(step failure, const resp_reply& why, int shard = -1) {
    if (failure == step::gone_too_often)
      return refuse(exit_code::no_leader,
                    to_string(settings_.at) + ": the leader has changed " + std::to_string(store_copy::most_beginnings)
                        + " times during the backup, or ran short of memory; run it again when the cluster is calm");
    if (failure == step::damaged)
      return refuse(exit_code::failed,
                    "what came is not what the node has sent: its checksum is wrong. No backup was "
                    "made; run it again");
    return refuse(why, shard);
  }

  exit_code copy_cluster() {
    store_copy root{""};
    auto code = copy_root(root);
    if (is_embedded_)
      return code;
    if (root.is_open())
      static_cast<void>(client_.try_all({root.end_request()}, short_timeout()));
    if (code != exit_code::ok || !is_sharded_)
      return code;
    shard_copies shards;
    while (code == exit_code::ok && !shards.is_done())
      code = copy_round(shards);
    static_cast<void>(client_.try_all(shards.last_requests(), short_timeout()));
    return code;
  }

  /// Returns the cluster's id. A cluster that release 0.1 founded has none. The addresses stand in for it then.
  resp_reply ask_cluster_name() {
    auto id = client_.ask({"TROUPE", "BACKUP", "CLUSTER"});
    if (id.is_lost() || is_no_leader(id))
      return id;
    const auto& name = id.text;
    const bool is_known = !id.is_error() && name != "0" && !name.empty() && name.size() <= 20;
    return {resp_reply::kind::bulk,
            is_known ? name : '@' + std::to_string(commands::dump::checksum(to_string(settings_.at)))};
  }

  /// Copies group 0, which without shards has all data. With shards it waits in memory until it is whole.
  exit_code copy_root(store_copy& root) {
    for (auto code = exit_code::ok;;) {
      const auto reply = client_.ask(root.request());
      if (client_.has_met_http() && !root.is_open())
        return back_up_embedded();
      if (reply.is_error("SHARDED") && !std::exchange(is_sharded_, true)) {
        root = store_copy{"ROOT"};
        continue;
      }
      switch (const auto next = root.receive(reply)) {
      case step::begun: code = begin_root(root); break;
      case step::piece: code = root.pieces() == 1 ? add_head(reply.text) : add_to_root(reply.text); break;
      case step::whole:
        return !is_sharded_ || joined_.add(root_bytes_) ? exit_code::ok : refuse(exit_code::failed, file_.trouble());
      case step::gone:
        if (!is_sharded_ && !joined_.rewind())
          return refuse(exit_code::failed,
                        "the leader has changed meanwhile, or ran short of memory, and stdout cannot be begun anew: "
                        "the copy is not whole; run it again");
        break;
      default: return refuse(next, reply);
      }
      if (code != exit_code::ok)
        return code;
    }
  }

  exit_code begin_root(const store_copy& root) {
    keys_ = root.keys();
    index_ = root.index();
    root_bytes_.clear();
    const auto cluster = ask_cluster_name();
    if (cluster.what != resp_reply::kind::bulk)
      return refuse(cluster);
    origin_ = {cluster.text, static_cast<std::uint64_t>(index_)};
    return exit_code::ok;
  }

  exit_code add_head(const std::string& piece) {
    is_importing_ = commands::is_taken_during_import(piece);
    if (is_importing_ && settings_.keep > 0)
      return refuse(exit_code::failed,
                    "an import is under way, so a backup may lack keys of its source. None was made, and no older one "
                    "is deleted; run it again after the import");
    return add_to_root(with_origin(piece, origin_));
  }

  exit_code add_to_root(const std::string& piece) {
    if (is_sharded_)
      root_bytes_ += piece;
    else if (!joined_.add_piece(piece))
      return refuse(exit_code::failed, file_.trouble());
    show_progress(root_bytes_.size());
    return exit_code::ok;
  }

  /// Only failed requests are repeated, because each BEGIN takes one of its shard's few places for backups.
  /// For the same reason all replies are received, also behind a failure: their views must be freed.
  exit_code copy_round(shard_copies& shards) {
    const auto round = shards.next_round();
    auto replies = client_.try_all(round.commands, settings_.timeout);
    auto code = exit_code::ok;
    for (std::size_t i = 0; i < round.shards.size(); ++i) {
      const bool repeats = code == exit_code::ok && outcome_of(replies[i]) != try_outcome::replied;
      const auto reply = repeats ? client_.ask(round.commands[i]) : std::move(replies[i]);
      if (const auto next = shards.receive(round.shards[i], reply); next >= step::refused && code == exit_code::ok)
        code = refuse(next, reply, round.shards[i]);
    }
    if (code != exit_code::ok)
      return code;
    while (const auto whole = shards.take_whole()) {
      if (!joined_.add(whole->bytes))
        return refuse(exit_code::failed, file_.trouble());
      keys_ += whole->copy.keys();
    }
    show_progress(shards.held_bytes());
    return exit_code::ok;
  }

  void show_progress(std::size_t held_bytes) {
    progress_.show(std::chrono::steady_clock::now(),
                   "backup of " + std::to_string(keys_) + " keys: " + size_in_words(joined_.bytes() + held_bytes));
  }

  const backup_settings& settings_;
  std::string path_;
  backup_file file_;
  joined_rdb joined_{file_};
  patient_client client_;
  progress_line progress_;
  std::int64_t keys_ = 0;
  std::int64_t index_ = 0;
  backup_origin origin_;
  bool is_importing_ = false; ///< As of the copied state.
  bool is_sharded_ = false;
  bool is_embedded_ = false; ///< `back_up_embedded` has taken over.
  std::string root_bytes_;
};

} // namespace

exit_code run_backup(const backup_settings& settings) {
  return settings.verifies ? verify_backup(settings.file) : backup_run{settings}.play();
}

} // namespace troupe
