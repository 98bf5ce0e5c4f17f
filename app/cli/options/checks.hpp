/// \file
/// Rules that concern several settings at once.
#pragma once

#include "app/cli/options/sources.hpp"

namespace troupe {

/// Fills in what follows from other settings, in options whose single values are good: `listen`, and bounds that nobody
/// has set, which give way to smaller ones that somebody has. Does nothing where something is missing.
void derive(node_settings& node, std::vector<resolved_value>& values);

/// Fewer keys than the default, if values are so long that all of them would fill a server.
void derive(bench_settings& bench, std::vector<resolved_value>& values);

/// One seed, if `--seed` or `--scenario` stands without `--seeds`; and the scenario's own, unless `--seed` is given.
void derive(sim_settings& sim, const std::vector<resolved_value>& values);

/// What does not fit together, each in a line that names the settings and where they came from.
[[nodiscard]] std::vector<std::string> validate(const node_settings& node, const std::vector<resolved_value>& values);

/// What its action lacks, or does not take.
[[nodiscard]] std::vector<std::string> validate(const cert_settings& cert, const std::vector<resolved_value>& values);

[[nodiscard]] std::vector<std::string> validate(const member_settings& member,
                                                const std::vector<resolved_value>& values);
[[nodiscard]] std::vector<std::string> validate(const shard_settings& shard, const std::vector<resolved_value>& values);
[[nodiscard]] std::vector<std::string> validate(const backup_settings& backup,
                                                const std::vector<resolved_value>& values);
[[nodiscard]] std::vector<std::string> validate(const import_settings& import);
[[nodiscard]] std::vector<std::string> validate(const log_settings& log, const std::vector<resolved_value>& values);
[[nodiscard]] std::vector<std::string> validate(const recover_settings& recover,
                                                const std::vector<resolved_value>& values);
[[nodiscard]] std::vector<std::string> validate(const sim_settings& sim, const std::vector<resolved_value>& values);
/// Decides between `--at` and `--data`.
[[nodiscard]] std::vector<std::string> choose_target(restore_settings& restore,
                                                     const std::vector<resolved_value>& values);

/// With `--stateful-set`, takes the id from the host name: `troupe-0` is node 1.
[[nodiscard]] problem complete_by_host_name(node_settings& node, std::vector<resolved_value>& values,
                                            const std::string& host_name);

/// Reads `--ticket`, and takes id, cluster and peers from it where they are not given.
[[nodiscard]] problem complete_by_ticket(node_settings& node, std::vector<resolved_value>& values,
                                         const surroundings& world);

} // namespace troupe
