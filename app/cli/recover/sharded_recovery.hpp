/// \file
/// `troupe recover --to-backup`: what is left of a sharded cluster, as one backup file.
#pragma once

#include "app/cli/options/exit_code.hpp"
#include "app/cli/options/program_options.hpp"
#include "app/cli/recover/examination.hpp"
#include "app/cli/recover/judgement.hpp"

namespace troupe {

/// `root` judges the copies of group 0 in `all`, and has a best one. Holds one group in memory at a time.
/// Without `settings.backup` it only reports what is left.
/// Throws `io_error`, `storage_error` and `std::runtime_error`.
[[nodiscard]] exit_code recover_shards(file_system& files, const recover_settings& settings,
                                       const std::vector<examined_directory>& all, const judgement& root);

} // namespace troupe
