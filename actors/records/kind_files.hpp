/// \file
/// The folder `kinds/KIND` of a host. It has a node's files `interface`, `layout` and `message-layout`, for all groups
/// of that kind.
#pragma once

#include "persistence/file_system.hpp"
#include "troupe/state_machine.hpp"

#include <set>
#include <string>
#include <typeindex>
#include <utility>

namespace troupe {

class kind_files {
public:
  kind_files(file_system& files, std::string data_directory)
      : files_{files}, data_directory_{std::move(data_directory)} {}

  /// Throws `std::runtime_error` unless the data of that kind are for this program. Otherwise it records the program.
  /// `machine` is null for a service. The versions up to `used` may have written the data.
  void operator()(const std::string& kind, const state_machine* machine, program_version used);

private:
  file_system& files_;
  std::string data_directory_;
  std::set<std::pair<std::string, std::type_index>> checked_; ///< Looked up only.
};

} // namespace troupe
