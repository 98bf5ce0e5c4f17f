#include "app/cli/recover/sharded_recovery.hpp"

#include "actors/shards/group/root_machine.hpp"
#include "actors/shards/recovery/newest_copies.hpp"
#include "app/cli/options/shown.hpp"
#include "app/cli/progress_line.hpp"
#include "app/cli/recover/log_source.hpp"
#include "app/cli/recover/recovered_backup.hpp"
#include "app/store/shard_store.hpp"
#include "persistence/replica_directory.hpp"

#include <algorithm>
#include <iostream>

namespace troupe {

namespace {

/// What is left of one data group.
struct group_remains {
  std::size_t members = 0;
  std::set<peer_id> sound; ///< The members of which there is a sound copy.
  const disk_copy* best = nullptr;
  log_position last;

  /// Every quorum then includes one of them.
  [[nodiscard]] bool is_complete() const { return 2 * sound.size() >= members && members > 0; }
};

class sharded_recovery {
public:
  sharded_recovery(file_system& files, const recover_settings& settings) : files_{files}, settings_{settings} {}

  exit_code run(const std::vector<examined_directory>& all, const judgement& root) {
    std::optional<recovered_backup> file;
    if (!settings_.backup.empty())
      file.emplace(settings_.backup);
    const auto& best = all[*root.best].copy;
    const auto users = std::make_shared<kv::store>();
    const auto controller = std::make_shared<sharding::root_machine>(shard_count, users);
    replay_log({files_, replica_directory::path_of(best.directory, no_group), best.owner, no_group}, best.last->index,
               controller);
    for (const auto at : root.clusters.front()) {
      report_damage(all[at].copy.directory, all[at].log);
      examine_replicas(all[at].copy, std::ranges::count(root.outdated, at) > 0);
    }
    choose_copies();
    if (!file) {
      const bool is_complete = report(std::cout, controller->map(), root);
      std::cout << "troupe recover --to-backup FILE" << (is_complete ? "" : " --accept-loss")
                << " saves what is left. If each group has a majority of sound original disks, start these instead.\n";
      return is_complete ? exit_code::ok : exit_code::unreachable;
    }
    if (!report(std::cerr, controller->map(), root) && !settings_.accepts_loss)
      return refuse(exit_code::unreachable,
                    "nobody can know what is missing. If that is to be accepted, add --accept-loss");
    file->add_root(*users);
    write_shards(*file);
    progress_.clear();
    file->finish();
    return exit_code::ok;
  }

private:
  exit_code refuse(exit_code code, const std::string& why) const {
    progress_.clear();
    std::cerr << "troupe recover: nothing was written: " << why << '\n';
    return code;
  }

  void report_damage(const std::string& directory, const log_inspection& found) {
    progress_.clear();
    if (found.verdict > log_verdict::torn)
      for (const auto& each : found.problems)
        std::cerr << in_plain(each.file, 400) << ": " << in_plain(each.reason, 1000) << '\n';
    for (const auto& each : found.losses)
      std::cerr << in_plain(directory, 400) << " has lost entries of group " << each.group.value() << " to damage\n";
  }

  /// Without a sound list, it takes the directories that are there. None of them counts as sound then.
  void examine_replicas(const disk_copy& node, bool is_outdated) {
    if (is_outdated)
      std::cerr << in_plain(node.directory, 400) << " is an older copy: its node has started since\n";
    else
      examined_.insert(node.owner.node);
    std::map<group_id, std::size_t> sizes;
    try {
      for (const auto& [group, members] : replica_directory::read_list(files_, node.directory).replicas)
        sizes[group] = members.size();
    } catch (const storage_error& failure) {
      std::cerr << in_plain(failure.file(), 400) << ": " << failure.why() << '\n';
      if (files_.exists(node.directory + "/groups"))
        for (const auto& name : files_.list(node.directory + "/groups"))
          sizes.emplace(static_cast<std::uint32_t>(std::strtoul(name.c_str(), nullptr, 10)), 0);
      sizes.erase(no_group);
    }
    for (const auto& [id, size] : sizes) {
      progress_.show(std::chrono::steady_clock::now(), "reading group " + std::to_string(id.value()));
      const auto found = verify_log(files_, node.directory, id);
      report_damage(node.directory, found);
      auto& group = groups_[id];
      group.members = std::max(group.members, size);
      if (size > 0 && !is_outdated && found.verdict <= log_verdict::torn && found.losses.empty() && !found.is_restless)
        group.sound.insert(node.owner.node);
      for (const auto& end : found.ends)
        if (end.group == id && end.is_whole && end.at > group.last) {
          group.best = &node;
          group.last = end.at;
        }
    }
  }

  std::shared_ptr<sharding::host> replayed(group_id id) {
    progress_.show(std::chrono::steady_clock::now(), "replaying group " + std::to_string(id.value()));
    const auto& group = groups_.at(id);
    auto host = std::make_shared<sharding::host>(
        sharding::host::parts{.shards = shard_count, .around = {kv::make_shard_factory({})}, .group = id});
    host->keep_released();
    replay_log({files_, replica_directory::path_of(group.best->directory, id), group.best->owner, id}, group.last.index,
               host);
    return host;
  }

  void choose_copies() {
    for (const auto& [id, group] : groups_)
      if (group.best != nullptr)
        copies_.add(id, *replayed(id));
    for (shard_id shard = 0; shard < shard_count; ++shard)
      if (const auto holder = copies_.holder_of(shard); holder != no_group)
        chosen_[shard] = holder;
  }

  /// Prints what is left. Returns whether that is all which was acknowledged.
  bool report(std::ostream& out, const shard_map& map, const judgement& root) {
    progress_.clear();
    bool is_complete = root.is_complete() && chosen_.size() == shard_count;
    out << "group 0: " << root.sound << " sound copies of " << root.members.size()
        << (root.is_complete() ? "\n" : ", too few to know what is missing\n");
    for (const auto& [id, group] : map.groups)
      if (map.is_in_use(id)) {
        auto& remains = groups_[id];
        remains.members = group.members.size();
        is_complete = is_complete && remains.is_complete() && !group.repair;
        if (group.repair)
          out << "group " << id.value() << " was being repaired, so it may lack acknowledged writes\n";
        out << "group " << id.value() << ": " << remains.sound.size() << " sound copies of " << remains.members
            << (remains.is_complete() ? "" : ", too few to know what is missing");
        std::string_view before = "; look for the disk of node ";
        for (const auto& each : group.members)
          if (!remains.is_complete() && !examined_.contains(each.id))
            out << std::exchange(before, " or ") << each.id.value();
        out << '\n';
      }
    if (chosen_.size() < shard_count)
      out << "nothing is left of " << shard_count - chosen_.size() << " shards\n";
    const auto outdated =
        std::ranges::count_if(chosen_, [&](const auto& each) { return copies_.is_outdated(each.first, map); });
    if (outdated > 0)
      out << "only an old copy is left of " << outdated
          << " shards; look for later disks of the groups that took them\n";
    is_complete = is_complete && outdated == 0;
    if (is_complete)
      out << "They hold all that was acknowledged before the first of them was copied, or its node stopped.\n";
    return is_complete;
  }

  void write_shards(recovered_backup& file) {
    for (const auto& [id, group] : groups_) {
      std::shared_ptr<sharding::host> host;
      for (const auto& [shard, owner] : chosen_) {
        if (owner != id)
          continue;
        if (!host)
          host = replayed(id);
        file.add_shard(kv::store_of(*host->shards()[shard].machine()));
      }
    }
  }

  file_system& files_;
  const recover_settings& settings_;
  progress_line progress_;
  std::map<group_id, group_remains> groups_;
  std::set<peer_id> examined_; ///< The nodes whose latest disks were given.
  sharding::newest_copies copies_{shard_count};
  std::map<shard_id, group_id> chosen_;
};

} // namespace

exit_code recover_shards(file_system& files, const recover_settings& settings,
                         const std::vector<examined_directory>& all, const judgement& root) {
  return sharded_recovery{files, settings}.run(all, root);
}

} // namespace troupe
