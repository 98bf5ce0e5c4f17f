#include "persistence/snapshot_store.hpp"

#include "messages/mutant.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <exception>
#include <limits>
#include <set>
#include <utility>

namespace troupe {

namespace {

constexpr std::string_view suffix = ".snap";
constexpr std::string_view draft_infix = ".snap.";
constexpr std::string_view draft_suffix = ".tmp";
constexpr std::size_t group_digits = 8;
constexpr std::size_t digits = 16;

std::string hex(std::uint64_t value, std::size_t width) {
  char text[digits];
  const auto end = std::to_chars(text, text + digits, value, 16).ptr;
  const auto used = static_cast<std::size_t>(end - text);
  return std::string(width - std::min(width, used), '0') + std::string(text, used);
}

/// A cleaning job may have removed the directory, if only because it was empty.
std::vector<std::string> list_if_there(file_system& files, const std::string& directory) {
  try {
    return files.list(directory);
  } catch (const io_error& failure) {
    if (failure.number() != ENOENT)
      throw;
    return {};
  }
}

/// Snapshots of one group in a directory, oldest first.
std::vector<snapshot_name> names_of(file_system& files, const std::string& directory, group_id group) {
  std::vector<snapshot_name> found;
  for (const auto& each : list_if_there(files, directory)) // Sorted, and so are the names: by index, then term.
    if (const auto name = to_snapshot_name(each); name && name->group == group)
      found.push_back(*name);
  return found;
}

std::string draft_path(const std::string& directory, const snapshot_name& name, std::uint64_t number) {
  return directory + "/" + to_file_name(name) + "." + std::to_string(number) + std::string{draft_suffix};
}

/// Removes the drafts up to the last of `in_use`, but not those. A full disk may have refused that to their writers.
void discard_abandoned_drafts(file_system& files, const std::string& directory, const std::set<std::uint64_t>& in_use) {
  for (const auto& name : list_if_there(files, directory)) {
    const auto at = name.find(draft_infix);
    if (at == name.npos || !name.ends_with(draft_suffix))
      continue;
    std::uint64_t number = 0;
    std::from_chars(name.data() + at + draft_infix.size(), name.data() + name.size(), number);
    if (number > *in_use.rbegin() || in_use.contains(number))
      continue;
    try {
      files.remove(directory + "/" + name);
    } catch (const io_error&) {
      // Another writer has removed it, or the next one will.
    }
  }
}

} // namespace

std::string to_file_name(const snapshot_name& name) {
  return hex(name.group.value(), group_digits) + "-" + hex(name.at.index.value(), digits) + "-"
      + hex(name.at.term.value(), digits) + std::string{suffix};
}

std::optional<snapshot_name> to_snapshot_name(std::string_view file_name) {
  constexpr auto index_at = group_digits + 1;
  constexpr auto term_at = index_at + digits + 1;
  if (file_name.size() != term_at + digits + suffix.size())
    return std::nullopt;
  const auto number = [file_name](std::size_t at, std::size_t width) {
    std::uint64_t value = 0;
    std::from_chars(file_name.data() + at, file_name.data() + at + width, value, 16);
    return value;
  };
  const snapshot_name name{group_id{static_cast<std::uint32_t>(number(0, group_digits))},
                           {term_number{number(term_at, digits)}, log_index{number(index_at, digits)}}};
  if (to_file_name(name) != file_name)
    return std::nullopt;
  return name;
}

snapshot_mark read_snapshot(file_system& files, const std::string& directory, const snapshot_name& name,
                            const disk_identity& owner) {
  const auto path = directory + "/" + to_file_name(name);
  snapshot_file snapshot{files, path, owner};
  if (snapshot.group() != name.group || snapshot.mark().at != name.at)
    throw storage_error{path, 0,
                        "is the snapshot " + to_file_name({snapshot.group(), snapshot.mark().at})
                            + " by its header: renamed or copied"};
  snapshot.verify();
  return snapshot.mark();
}

snapshot_store::snapshot_store(file_system& files, std::string directory, const disk_identity& owner)
    : files_{files}, directory_{std::move(directory)}, owner_{owner} {}

const std::map<group_id, found_snapshots>& snapshot_store::read_all(const group_list& listed) {
  read_before_.clear();
  if (listed)
    known_.emplace();
  if (!files_.exists(directory_))
    return read_before_;
  std::map<group_id, std::vector<snapshot_name>> names;
  for (const auto& each : files_.list(directory_))
    if (const auto name = to_snapshot_name(each); name && is_listed(listed, name->group))
      names[name->group].push_back(*name);
    else if (name)
      unlisted_.push_back(each);
  for (const auto& [group, its] : names) {
    read_before_.emplace(group, read(its));
    if (known_)
      for (const auto& each : its)
        (*known_)[group].push_back({each.at});
  }
  return read_before_;
}

snapshot_store::name_finder snapshot_store::plan_names(group_id group) const {
  if (!known_)
    return [&files = files_, directory = directory_, group] { return names_of(files, directory, group); };
  std::map<std::string, snapshot_name> by_path; // Sorted as in a listing.
  if (const auto its = known_->find(group); its != known_->end())
    for (const auto& each : its->second)
      by_path.try_emplace(directory_ + "/" + to_file_name({group, each.at}), group, each.at);
  return [&files = files_, by_path = std::move(by_path)] {
    std::vector<snapshot_name> found;
    for (const auto& [path, name] : by_path)
      if (files.exists(path))
        found.push_back(name);
    return found;
  };
}

std::vector<unusable_snapshot> snapshot_store::sync_all() {
  std::vector<unusable_snapshot> unsynced;
  for (auto& [group, found] : read_before_)
    for (const auto all = std::exchange(found.whole, {}); const auto& each : all)
      try {
        sync_file(files_, directory_ + "/" + to_file_name({group, each.at}));
        found.whole.push_back(each);
      } catch (const io_error& failure) {
        if (!failure.is_unreadable() || &each == &all.back())
          throw;
        unsynced.push_back({group, failure.path(), 0, failure.what()});
      }
  return unsynced;
}

std::vector<std::string> snapshot_store::open() {
  if (!files_.exists(directory_))
    files_.make_directories(directory_);
  auto removed = std::exchange(unlisted_, {});
  for (const auto& name : removed)
    discard_file(files_, directory_ + "/" + name);
  for (const auto& name : files_.list(directory_))
    if (name.ends_with(draft_suffix) && name.find(draft_infix) != name.npos) {
      discard_file(files_, directory_ + "/" + name);
      removed.push_back(name);
    }
  files_.sync_directory(directory_);
  return removed;
}

found_snapshots snapshot_store::find(group_id group) {
  auto before = read_before_.extract(group);
  return before ? std::move(before.mapped()) : read(plan_names(group)());
}

found_snapshots snapshot_store::read(const std::vector<snapshot_name>& names) const {
  found_snapshots found;
  for (const auto& name : names) {
    const auto group = name.group;
    const auto path = directory_ + "/" + to_file_name(name);
    try {
      found.whole.push_back(read_snapshot(files_, directory_, name, owner_));
    } catch (const damaged_snapshot& damage) {
      found.damaged.push_back({group, path, damage.offset().value_or(0), damage.why()});
    } catch (const storage_error& misnamed) {
      if (!known_ || misnamed.kind() == damage::none)
        throw;
      found.damaged.push_back({group, path, misnamed.offset().value_or(0), misnamed.why()});
    } catch (const io_error& error) {
      // What a device cannot read back is damage like any other.
      if (!error.is_unreadable())
        throw;
      found.damaged.push_back({group, path, 0, error.what()});
    }
  }
  return found;
}

std::optional<std::string> snapshot_store::find_missing(const std::map<group_id, log_index>& starts) const {
  auto uncovered = starts;
  // A listing may skip a name while a rename replaces it. So a second one must confirm the first.
  for (int listings = 0; listings < 2 && !uncovered.empty(); ++listings)
    for (const auto& each : list_if_there(files_, directory_))
      if (const auto name = to_snapshot_name(each);
          name && starts.contains(name->group) && name->at.index >= starts.at(name->group)
          && files_.size_of(directory_ + "/" + each) > 0)
        uncovered.erase(name->group);
  if (uncovered.empty())
    return std::nullopt;
  return directory_ + "/" + hex(uncovered.begin()->first.value(), group_digits) + "-*" + std::string{suffix};
}

chore snapshot_store::removal_below(group_id group, log_index index) {
  auto find_names = plan_names(group);
  auto discard_drafts = plan_discarding(group);
  if (known_) // A snapshot that is still being written stays known, for the next removal.
    std::erase_if((*known_)[group],
                  [&](const known_file& each) { return each.at.index < index && each.use.expired(); });
  return [&files = files_, directory = directory_, find_names = std::move(find_names),
          discard_drafts = std::move(discard_drafts), index] {
    discard_drafts();
    std::vector<std::string> outdated;
    for (const auto& name : find_names()) {
      if (TROUPE_MUTANT(S6) ? name.at.index < index : name.at.index >= index)
        continue;
      outdated.push_back(directory + "/" + to_file_name(name));
    }
    files.remove_in_steps(outdated);
    if (!outdated.empty())
      files.sync_directory(directory);
  };
}

void snapshot_store::forget(group_id group) {
  read_before_.erase(group);
  if (known_->contains(group))
    forgotten_.push_back(group);
}

std::vector<chore> snapshot_store::removals_of_forgotten() {
  std::vector<chore> removals;
  std::erase_if(forgotten_, [&](group_id group) {
    if (!std::ranges::all_of((*known_)[group], [](const known_file& each) { return each.use.expired(); }))
      return false;
    removals.push_back(removal_below(group, log_index{std::numeric_limits<log_index::rep>::max()}));
    known_->erase(group);
    return true;
  });
  return removals;
}

/// Returns the work that removes the group's known drafts which nobody writes any more.
chore snapshot_store::plan_discarding(group_id group) const {
  std::vector<std::string> abandoned;
  if (known_ && known_->contains(group))
    for (const auto& each : known_->at(group))
      if (each.draft != 0 && each.use.expired())
        abandoned.push_back(draft_path(directory_, {group, each.at}, each.draft));
  return [&files = files_, abandoned = std::move(abandoned)] {
    for (const auto& each : abandoned)
      discard_file(files, each);
  };
}

/// Notes a new draft. Returns the work that removes abandoned ones.
chore snapshot_store::note_draft(const snapshot_name& name, const std::shared_ptr<const std::uint64_t>& number) {
  if (known_) {
    (*known_)[name.group].push_back({name.at, *number, number});
    return plan_discarding(name.group);
  }
  drafts_in_use_[*number] = number;
  std::erase_if(drafts_in_use_, [](const auto& each) { return each.second.expired(); });
  std::set<std::uint64_t> in_use;
  for (const auto& each : drafts_in_use_)
    in_use.insert(each.first);
  return [&files = files_, directory = directory_, in_use] { discard_abandoned_drafts(files, directory, in_use); };
}

snapshot_write_plan snapshot_store::plan_write(group_id group, const snapshot_mark& at) {
  read_before_.erase(group);
  const snapshot_name name{group, at.at};
  const auto number = std::make_shared<const std::uint64_t>(++drafts_);
  return [&files = files_, directory = directory_, name, number, discard_drafts = note_draft(name, number),
          header = snapshot_header{owner_, group, at.at, at.time}] {
    if (!files.exists(directory) && files.exists(directory_of(directory)))
      unless_full([&] { files.make_directories(directory); });
    unless_full(discard_drafts);
    return create_snapshot_file(files, directory + "/" + to_file_name(name), draft_path(directory, name, *number),
                                header, number);
  };
}

snapshot_read_plan snapshot_store::plan_read(group_id group, log_index index, bool is_needed) const {
  return [&files = files_, directory = directory_, owner = owner_, find_names = plan_names(group), group, index,
          is_needed]() -> std::unique_ptr<snapshot_reader> {
    std::optional<snapshot_name> wanted; // Of two terms, which no log agrees to, the later one.
    for (const auto& name : find_names())
      if (name.at.index == index)
        wanted = name;
    const auto path = directory + "/" + to_file_name(wanted.value_or(snapshot_name{group, {{}, index}}));
    const std::string why = "there is no such snapshot (any more)";
    const auto missing = [&] {
      return is_needed ? std::make_exception_ptr(deleted_snapshot{path, why})
                       : std::make_exception_ptr(storage_error{path, why});
    };
    if (!wanted || files.size_of(path) == 0)
      std::rethrow_exception(missing());
    try {
      auto snapshot = std::make_unique<snapshot_file>(files, path, owner);
      if (snapshot->group() != group || snapshot->mark().at != wanted->at)
        throw storage_error{path, 0, "is another snapshot by its header: renamed or copied"};
      return snapshot;
    } catch (const io_error& error) {
      if (error.number() != ENOENT)
        throw;
      std::rethrow_exception(missing()); // Removed since the directory was read.
    }
  };
}

bool has_needed(const std::vector<snapshot_mark>& whole, log_index oldest) {
  return !whole.empty() && whole.back().at.index >= oldest;
}

bool lacks_snapshot(const log_start& start, const found_snapshots& found) {
  return start.before.index > log_index{} && !has_needed(found.whole, start.before.index);
}

void require_no_gap(const std::string& directory, group_id group, const log_start& start,
                    const found_snapshots& found) {
  const auto begins_behind = start.before.index;
  if (!lacks_snapshot(start, found) || TROUPE_MUTANT(P11))
    return;
  auto why = "the log of group " + std::to_string(group.value()) + " begins behind index "
      + std::to_string(begins_behind.value()) + ", and "
      + (found.whole.empty()
             ? "there is no whole snapshot"
             : "the newest whole snapshot is at index " + std::to_string(found.whole.back().at.index.value()))
      + ": what is between is gone";
  for (const auto& each : found.damaged)
    why += "; " + each.file + " at offset " + std::to_string(each.offset) + ": " + each.why;
  throw storage_error{directory, why + ". " + keep_the_directory()};
}

} // namespace troupe
