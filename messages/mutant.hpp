/// \file
/// Historic bugs of Raft systems, each built in as one disabled line. The simulator must find all of them.
///
/// A build with TROUPE_MUTANTS (preset `mutants`) can enable one of them before anything runs. In every other build
/// `TROUPE_MUTANT(name)` is the constant `false`, and the binary contains none of this.
#pragma once

#ifndef TROUPE_MUTANTS

#define TROUPE_MUTANT(name) false

#else

#include <cstdint>
#include <span>
#include <string_view>

namespace troupe {

/// Their names are those of the failures they show (docs/testing.md).
enum class mutant : std::uint8_t {
  none,
  canary,
  E1,
  E2,
  E3,
  E4,
  E5,
  E6,
  E8,
  E10,
  E13,
  E14,
  E15,
  E16,
  E17,
  R1,
  R2,
  R3,
  R4,
  R5,
  R6,
  R7,
  R8,
  R11,
  R12,
  R14,
  R15,
  R16,
  P1,
  P1_log,
  P3,
  P4,
  P6,
  P8,
  P9,
  P11,
  P12,
  P16,
  S2,
  S2_start,
  S3,
  S4,
  S6,
  S7,
  S8,
  M1,
  M2,
  M3,
  M7,
  M11,
  Q1,
  Q2,
  Q3,
  Q4,
  Q5,
  C2,
  C3,
  C3_open,
  C5,
  C6,
  C8,
  L1,
  O2,
  O3,
  O3_late,
  O3_again,
  Z5,
  C4,
  D1,
  D2,
  D3,
  D4,
  D5,
  D6,
  D7,
  D8,
  D9,
  D11,
  D12,
  D13,
  D14,
  T1,
  T2,
  F1,
  F2,
  F3,
  G1,
  G2,
  G3,
  G4,
  G5,
  G6,
  G7,
  G8,
  V1,
  V2,
  V3,
  V4,
  V5,
  V6,
  V7,
  V8,
  V9,
  V10,
  V11,
  V12,
  V13,
  V14,
  V15,
  K1,
  K2,
  K3,
  K4,
  K5,
  K6,
  K7,
  K8,
  K9,
  K10,
  K11,
  K12,
  K13,
  H1,
  H2,
  H3,
  H4,
  H5,
  H6,
  H7,
  H8,
  H9,
  H10,
  H11,
  H12,
  H13,
  H14,
  H15,
  H16,
  H17,
  H18,
  H20,
  H21,
  H22,
  N1,
  N2,
  N3,
  N4,
  N5,
  N6,
  N11,
  N12,
  N13,
  N14,
  N15,
  N16,
  N17,
  N18,
  N19,
  N20,
  H25,
  H26,
  H27,
  H28,
  H29,
  N21,
  N22,
  H30,
  H31,
  H32,
  H33,
  H34,
  W1,
  W2,
  W3,
  W4,
  W5,
  W6,
  W7,
  W8,
  N23,
  N24,
};

/// The one that is awake. It changes only while no node exists.
inline mutant chosen_mutant = mutant::none;

struct mutant_row {
  mutant what = mutant::none;
  std::string_view name;
  std::string_view does;
  /// Whose bug it imitates; `-` if no public one is known.
  std::string_view of;
};

/// All of them, the canary first.
[[nodiscard]] std::span<const mutant_row> all_mutants();

/// Wakes one up by its name; false if there is none of that name.
[[nodiscard]] bool wake_mutant(std::string_view name);

} // namespace troupe

/// Whether the mutant of that name is awake.
#define TROUPE_MUTANT(name) (::troupe::chosen_mutant == ::troupe::mutant::name)

#endif
