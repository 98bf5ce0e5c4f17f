#include "persistence/replica_directory.hpp"

#include "messages/shard_map.hpp"
#include "messages/wire.hpp"
#include "persistence/readable_part.hpp"

#include <algorithm>

namespace troupe {

namespace {

constexpr std::uint64_t replica_list_format = 1;
constexpr std::size_t list_reserve_bytes = 16384;

std::string list_reserve_path(const std::string& data_directory) {
  return data_directory + "/groups.room";
}

bool is_group_name(const std::string& name) {
  return std::ranges::all_of(name, [](char each) { return each >= '0' && each <= '9'; });
}

} // namespace

std::string replica_list_path(const std::string& data_directory) {
  return data_directory + "/groups/list";
}

replica_directory::replica_directory(file_system& files, const std::string& data_directory, const log_options& log,
                                     storage_maker make)
    : files_{files}, data_directory_{data_directory}, log_{log}, make_{std::move(make)} {
  if (!make_)
    make_ = [&files](group_id, const std::string& path, const log_options& options) {
      return std::make_shared<log_storage>(files, path, options);
    };
  const auto groups = directory_of(replica_list_path(data_directory));
  if (!log.must_exist && !files.exists(replica_list_path(data_directory))) {
    files.make_directories(groups);
    save({});
  }
  list_ = read_list(files, data_directory);
  sync_file(files, replica_list_path(data_directory));
  files.sync_directory(groups); // A killed node may have renamed the list, and not synced that.
  for (const auto& name : files.list(groups)) {
    const auto is_it = [&](const auto& each) { return std::to_string(each.first.value()) == name; };
    if (is_group_name(name) && std::ranges::none_of(list_.replicas, is_it))
      remove_files(std::string{groups}.append("/").append(name));
  }
  finish_removals();
}

replica_list replica_directory::read_list(file_system& files, const std::string& data_directory) {
  const auto path = replica_list_path(data_directory);
  if (!files.exists(path))
    throw storage_error{path, "is missing", damage::corrupt, {}, keep_the_directory()};
  const auto whole = read_needed(files, path);
  const auto bytes = std::string_view{whole}.substr(0, whole.size() - std::min(whole.size(), sizeof(std::uint32_t)));
  if (bytes.empty() || wire_reader{std::string_view{whole}.substr(bytes.size())}.take<std::uint32_t>() != crc32c(bytes))
    throw storage_error{path, "has a wrong checksum", damage::corrupt, {}, keep_the_directory()};
  number_reader in{bytes};
  const auto format = in.next();
  replica_list list{in.next<group_id>(), {}};
  for (auto left = in.count(); left > 0; --left) {
    auto& members = list.replicas[in.next<group_id>()];
    members = take_members(in);
  }
  if (format != replica_list_format || !in.complete())
    throw storage_error{path, "was written by a newer release; run that one", damage::none};
  return list;
}

std::string replica_directory::path_of(const std::string& data_directory, group_id group) {
  return data_directory + (group == no_group ? "/log" : "/groups/" + std::to_string(group.value()));
}

void replica_directory::open_all() {
  for (const auto& each : list_.replicas)
    opened_.emplace(each.first, open(each.first));
}

std::shared_ptr<storage> replica_directory::open(group_id group) {
  if (auto early = opened_.extract(group))
    return std::move(early.mapped());
  auto options = log_;
  options.must_exist = true;
  options.may_lose = list_.replicas.at(group).size() >= 3;
  return make_(group, path_of(data_directory_, group), options);
}

std::shared_ptr<storage> replica_directory::create(group_id group, const std::vector<group_member>& members) {
  const auto path = path_of(data_directory_, group);
  auto options = log_;
  options.must_exist = options.may_lose = false;
  auto next = list_;
  next.highest = std::max(next.highest, group);
  next.replicas[group] = members;
  finish_removals();
  try {
    auto made = make_(group, path, options);
    save(std::move(next));
    return made;
  } catch (const io_error& failure) {
    if (failure.fault() == disk_fault::none)
      throw;
    is_unlisting_due_ = true; // Unless the list can be read now.
    unless_full([&] { is_unlisting_due_ = read_list(files_, data_directory_).replicas.contains(group); });
    unlisted_.push_back(group);
    unless_full([this] { finish_removals(); }); // Half a replica would take what space there is.
    throw;
  }
}

void replica_directory::remove(group_id group) {
  unlist(group);
  unlisted_.push_back(group);
  finish_removals();
}

void replica_directory::unlist(group_id group) {
  auto next = list_;
  next.replicas.erase(group);
  const auto path = path_of(data_directory_, group);
  // The new list needs space. A listed replica does without its spare and reserve.
  discard_file(files_, list_reserve_path(data_directory_));
  discard_file(files_, spare_path(path));
  discard_file(files_, reserve_path(path));
  unless_full([&] { files_.sync_directory(path); });
  save(std::move(next));
  is_unlisting_due_ = false;
}

void replica_directory::finish_removals() {
  if (is_unlisting_due_)
    unlist(unlisted_.back());
  for (; !unlisted_.empty(); unlisted_.pop_back())
    remove_files(path_of(data_directory_, unlisted_.back()));
  if (const auto room = list_reserve_path(data_directory_); !files_.exists(room))
    unless_full([&] { replace_durably(files_, room, std::string(list_reserve_bytes, '\0')); });
}

void replica_directory::save(replica_list next) {
  std::string bytes;
  put_numbers(bytes, replica_list_format, next.highest, next.replicas.size());
  for (const auto& [group, members] : next.replicas) {
    put_numbers(bytes, group);
    put_members(bytes, members);
  }
  const auto checksum = crc32c(bytes);
  wire_writer{bytes}.put(checksum);
  replace_durably(files_, replica_list_path(data_directory_), bytes);
  list_ = std::move(next);
}

void replica_directory::remove_files(const std::string& path) {
  for (const auto& directory : {path + "/snapshots", path}) {
    if (!files_.exists(directory))
      continue;
    auto paths = files_.list(directory);
    for (auto& each : paths)
      each.insert(0, directory + "/");
    files_.remove_in_steps(paths);
    files_.sync_directory(directory);
    files_.remove(directory + '/');
  }
}

} // namespace troupe
