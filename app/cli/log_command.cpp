#include "app/cli/log_command.hpp"

#include "app/cli/data_path.hpp"
#include "app/cli/options/shown.hpp"
#include "messages/host_name.hpp"
#include "persistence/data_directory.hpp"
#include "persistence/host_list.hpp"
#include "persistence/log_dump.hpp"
#include "persistence/log_inspection.hpp"
#include "persistence/replica_directory.hpp"

#include <nlohmann/json.hpp>

#include <exception>
#include <iostream>
#include <optional>

namespace troupe {

namespace {

template <class T>
nlohmann::ordered_json or_null(const std::optional<T>& value) {
  return value ? nlohmann::ordered_json(*value) : nlohmann::ordered_json(nullptr);
}

std::string json_of(const log_inspection& found) {
  auto problems = nlohmann::ordered_json::array();
  for (const auto& each : found.problems)
    problems.push_back(
        {{"file", each.file}, {"offset", or_null(each.offset)}, {"lsn", or_null(each.lsn)}, {"reason", each.reason}});
  auto snapshots = nlohmann::ordered_json::array();
  for (const auto& each : found.snapshots)
    snapshots.push_back({{"file", each.file},
                         {"group", each.group.value()},
                         {"index", each.at.index.value()},
                         {"term", each.at.term.value()},
                         {"bytes", each.bytes},
                         {"good", !each.problem}});
  auto losses = nlohmann::ordered_json::array();
  for (const auto& each : found.losses)
    losses.push_back({{"group", each.group.value()}, {"loss", each.number}});
  nlohmann::ordered_json all;
  all["verdict"] = to_string(found.verdict);
  all["records"] = found.records;
  all["snapshots"] = std::move(snapshots);
  all["problems"] = std::move(problems);
  all["losses"] = std::move(losses);
  return all.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

void print_table(const log_inspection& found) {
  std::cout << "verdict  " << to_string(found.verdict) << "\nrecords  " << found.records << '\n';
  if (found.snapshots.empty())
    std::cout << "snapshot none\n";
  for (const auto& each : found.snapshots)
    std::cout << "snapshot " << (each.problem ? "bad" : "good") << ", group " << each.group.value() << ", index "
              << each.at.index.value() << ", term " << each.at.term.value() << ", " << each.bytes
              << " bytes: " << each.file << '\n';
  for (const auto& each : found.problems) {
    std::cout << "problem  " << each.file;
    if (each.offset)
      std::cout << " at offset " << *each.offset;
    if (each.lsn)
      std::cout << ", lsn " << *each.lsn;
    std::cout << ": " << each.reason << '\n';
  }
  const bool is_damaged = found.verdict == log_verdict::corrupt || found.verdict == log_verdict::suspect;
  if (is_damaged && std::ranges::all_of(found.problems, [](const auto& each) { return each.lsn.has_value(); }))
    std::cout << "remedy   copy the directory, and start the node: if the others are a quorum, they repair bad records\n";
  else if (is_damaged)
    std::cout << "remedy   copy the directory, and start the node: if it cannot run, it names the next step\n";
  for (const auto& each : found.losses)
    std::cout << "loss     group " << each.group.value() << ", loss " << each.number
              << ": what it lost is not repaired, and it cannot vote until a leader has repaired it\n";
}

bool is_of_host(file_system& files, const std::string& directory) try {
  const auto noted = data_directory::read_identity(files, directory);
  return noted && has_groups_in_name(noted->cluster);
} catch (const storage_error&) {
  return false; // The inspection reports it.
}

/// Returns the groups that have logs of their own: the data groups of a sharded node. Throws `storage_error`.
std::vector<group_id> data_groups_in(file_system& files, const std::string& directory) {
  std::vector<group_id> groups;
  if (is_of_host(files, directory))
    static_cast<void>(host_list::read(files, directory));
  else if (files.exists(directory + "/groups"))
    for (const auto& [group, members] : replica_directory::read_list(files, directory).replicas)
      groups.push_back(group);
  return groups;
}

/// A host's log still has records of the groups that it has forgotten.
group_list listed_groups_in(file_system& files, const std::string& directory) try {
  return is_of_host(files, directory) ? group_list{host_list::read(files, directory).groups()} : std::nullopt;
} catch (const storage_error&) {
  return std::nullopt; // `data_groups_in` reports it.
}

log_inspection verify_all_logs(file_system& files, const std::string& directory) {
  auto all = verify_log(files, directory, {}, listed_groups_in(files, directory));
  try {
    for (const auto group : data_groups_in(files, directory)) {
      auto one = verify_log(files, directory, group);
      all.verdict = std::max(all.verdict, one.verdict);
      all.records += one.records;
      std::ranges::move(one.snapshots, std::back_inserter(all.snapshots));
      std::ranges::move(one.problems, std::back_inserter(all.problems));
      std::ranges::move(one.losses, std::back_inserter(all.losses));
    }
  } catch (const storage_error& failure) {
    all.verdict = log_verdict::corrupt;
    all.problems.push_back({failure.file(), {}, {}, failure.why()});
  }
  return all;
}

bool dump_all_logs(file_system& files, const std::string& directory) {
  bool is_sound = dump_log(files, directory, std::cout);
  for (const auto group : data_groups_in(files, directory))
    is_sound = dump_log(files, directory, std::cout, group) && is_sound;
  return is_sound;
}

exit_code verify(file_system& files, const std::string& directory, output_format output) {
  const auto found = verify_all_logs(files, directory);
  if (output == output_format::json)
    std::cout << json_of(found) << '\n';
  else
    print_table(found);
  return found.verdict <= log_verdict::torn ? exit_code::ok : exit_code::bad_data;
}

} // namespace

exit_code run_log(const log_settings& settings) {
  const auto files = real_file_system();
  auto directory = settings.directory;
  while (directory.size() > 1 && directory.ends_with('/'))
    directory.pop_back();
  auto code = exit_code::bad_data;
  try {
    if (const auto why = why_no_data_directory(*files, directory)) {
      std::cerr << "troupe log: " << in_plain(directory) << ": " << *why << '\n';
      return exit_code::usage;
    }
    if (settings.what == log_settings::action::verify)
      code = verify(*files, directory, settings.output);
    else if (dump_all_logs(*files, directory))
      code = exit_code::ok;
  } catch (const std::exception& failure) {
    std::cout.flush();
    std::cerr << "troupe log: " << failure.what() << '\n';
    return exit_code::failed;
  }
  std::cout.flush();
  return code;
}

} // namespace troupe
