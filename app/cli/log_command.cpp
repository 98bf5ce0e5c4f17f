#include "app/cli/log_command.hpp"

#include "app/cli/data_path.hpp"
#include "app/cli/options/shown.hpp"
#include "persistence/log_dump.hpp"
#include "persistence/log_inspection.hpp"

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
  for (const auto& each : found.losses)
    std::cout << "loss     group " << each.group.value() << ", loss " << each.number
              << ": what it lost is not repaired, and it cannot vote until a leader has repaired it\n";
}

exit_code verify(file_system& files, const std::string& directory, output_format output) {
  const auto found = verify_log(files, directory);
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
    else if (dump_log(*files, directory, std::cout))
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
