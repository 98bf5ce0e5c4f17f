/// \file
/// The contract of `storage` as checks that you can run against your own store, in any test framework.
///
///     troupe::storage_under_test mine;
///     mine.fresh = [&] { remove_all(directory); };
///     mine.open = [&] { return std::make_unique<my_store>(directory); };
///     const auto report = troupe::check_storage(mine, {.seed = 7});
///     if (!report.conforms()) std::cerr << report.text();
///
/// Link with the library's persistence part. Needs no CAF. A framework that wants one test per check takes the names
/// from `storage_checks` and runs each with `run_storage_check`.
///
/// The checks test only the contract in storage.hpp. A store may split or join batches, if each entry keeps its index,
/// term, leader time, kind and bytes. The calling thread makes every call to the store. Read plans, chores and
/// snapshots also run on the checks' own threads.
///
/// For a store that keeps no snapshots (`storage::keeps_snapshots`) the checks of snapshots, and of where a log begins,
/// are skipped.
#pragma once

#include "troupe/storage.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// A store to check, and the operations on its medium.
struct storage_under_test {
  /// Opens the store on the existing data, or creates it if there is none. Never called while a store is open.
  std::function<std::unique_ptr<storage>()> open;

  /// Deletes all data. Called while no store is open, before each check.
  std::function<void()> fresh;

  /// Optional: simulates a power loss by dropping all that is not durable. The store is open during the call and
  /// destroyed right after; its last writes must be lost too. Without this, the checks only close and reopen stores,
  /// and skip the rest.
  std::function<void()> lose_power = {};

  /// Optional, only with `lose_power`: the medium does `steps` more writes or syncs, and then stops until the next
  /// call. The checks call it, submit, and then cut the power or close the store as if killed. The submit may throw or
  /// never complete; a snapshot's sink must throw. Before reopening, the checks pass the largest `std::size_t`, so the
  /// medium works again.
  std::function<void(std::size_t steps)> stop_medium_after = {};
};

/// How to check.
struct storage_check_options {
  /// Decides every random choice. The same seed makes the same calls.
  std::uint64_t seed = 1;
  /// Steps of the random history. More find more.
  std::size_t random_steps = 200;
  /// How long a store may take to call `done`.
  std::chrono::milliseconds patience = std::chrono::seconds{30};
};

enum class storage_verdict { passed, failed, skipped };

/// How one check ended.
struct storage_check_result {
  /// The check's name: a sentence about storage.
  std::string check;
  storage_verdict verdict = storage_verdict::passed;
  /// What was expected and what came, or why the check was skipped; empty if it passed.
  std::string words;
  /// Brings the same run back.
  std::uint64_t seed = 0;

  /// One line: verdict, check, words, seed.
  [[nodiscard]] std::string text() const;
};

/// How all of them ended.
struct storage_conformance_report {
  std::vector<storage_check_result> results;

  /// Whether no check failed. Skipped checks do not count.
  [[nodiscard]] bool conforms() const;
  /// One line per check, then one with the counts.
  [[nodiscard]] std::string text() const;
};

/// Called with the result of each check.
using storage_check_sink = std::function<void(const storage_check_result&)>;

/// The names of all checks, in the order in which they run: simple ones first, so that the first failure is the one to
/// look at.
[[nodiscard]] const std::vector<std::string>& storage_checks();

/// Runs one check in a fresh place. `check` must be one of `storage_checks()`; any other name is a failed result.
[[nodiscard]] storage_check_result run_storage_check(std::string_view check, const storage_under_test& subject,
                                                     const storage_check_options& options = {});

/// Runs all checks. Catches the store's exceptions and reports them as failures. A store that crashes the process (an
/// assertion, a data race) ends the run.
[[nodiscard]] storage_conformance_report check_storage(const storage_under_test& subject,
                                                       const storage_check_options& options = {},
                                                       const storage_check_sink& sink = {});

} // namespace troupe
