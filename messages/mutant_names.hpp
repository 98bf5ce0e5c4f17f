/// \file
/// The names of the mutants. Each is an alias of a code in mutant.hpp, and mutant.cpp describes its bug.
/// `TROUPE_MUTANT`, `troupe sim --mutant` and script/mutants take either: `commits_old_term` is `R1`.
#pragma once

#include "messages/mutant.hpp"

#ifdef TROUPE_MUTANTS

#include <string_view>

// clang-format off
#define TROUPE_MUTANT_NAMES(each) \
  each(E1, vote_not_durable) \
  each(E2, step_down_frees_vote) \
  each(E3, own_vote_not_recorded) \
  each(E4, term_from_log) \
  each(E5, ignores_pre_vote_term) \
  each(E6, no_pre_vote) \
  each(E8, no_check_quorum) \
  each(E10, counts_stale_votes) \
  each(E13, accepts_removed_node) \
  each(E14, closed_link_means_death) \
  each(E15, no_stickiness_after_failover) \
  each(E16, refuses_resent_vote) \
  each(E17, equal_timeouts) \
  each(R15, trusts_old_term_reply) \
  each(R16, backs_up_one_entry) \
  each(P16, restart_forgets_log) \
  each(R1, commits_old_term) \
  each(R2, stale_append_truncates) \
  each(R3, acknowledges_unmatched) \
  each(R4, commits_unmatched) \
  each(R5, stale_reject_lowers_match) \
  each(R6, skips_large_entry) \
  each(R7, assumes_followers_match) \
  each(R8, unbounded_uncommitted) \
  each(R11, counts_unsynced_entry) \
  each(R12, deposed_leader_sends) \
  each(R14, commit_index_falls) \
  each(P1, replies_before_sync) \
  each(P1_log, log_not_synced) \
  each(P3, damage_as_torn_write) \
  each(P4, bad_header_ends_log) \
  each(P6, retries_failed_sync) \
  each(P8, directory_not_synced) \
  each(P9, snapshot_index_off_by_one) \
  each(P11, ignores_log_gap) \
  each(P12, truncation_not_durable) \
  each(S2, install_drops_suffix) \
  each(S2_start, restart_drops_suffix) \
  each(S3, install_keeps_conflict) \
  each(S4, installs_stale_snapshot) \
  each(S6, removes_newest_snapshot) \
  each(S7, ignores_failed_restore) \
  each(S8, snapshot_lacks_section) \
  each(M1, changes_voters_early) \
  each(M2, restart_ignores_new_members) \
  each(M3, keeps_truncated_members) \
  each(M7, new_disk_uses_old_members) \
  each(M11, joint_ignores_old_voters) \
  each(Q1, reads_without_quorum) \
  each(Q2, reads_before_first_commit) \
  each(Q3, reuses_read_round) \
  each(Q4, old_term_confirms_read) \
  each(Q5, reads_before_apply) \
  each(Q9, read_joins_earlier_request) \
  each(Q10, damaged_follower_names_term) \
  each(Q11, any_term_confirms_read) \
  each(Q12, pair_reads_during_change) \
  each(Q13, any_pair_confirms_read) \
  each(Q14, pair_reads_before_commit) \
  each(C2, uncertain_as_failed) \
  each(C3, snapshot_omits_sessions) \
  each(C3_open, snapshot_omits_batch_header) \
  each(C4, ended_session_returns) \
  each(C5, partial_batch_as_whole) \
  each(C6, runs_after_gap) \
  each(C8, retry_hides_uncertainty) \
  each(L1, votes_after_log_loss) \
  each(O2, accepts_any_disk) \
  each(O3, only_counts_starts) \
  each(O3_again, refused_start_counts) \
  each(O3_late, late_hello_as_copy) \
  each(Z5, no_flow_control) \
  each(D1, read_expires_by_own_clock) \
  each(D2, partial_transaction) \
  each(D3, expires_by_latest_clock) \
  each(D4, watch_misses_next_change) \
  each(D5, pop_duplicates_element) \
  each(D6, loses_held_elements) \
  each(D7, reads_overtake_logged_read) \
  each(D8, later_watch_hides_change) \
  each(D9, unwatch_affects_all) \
  each(D11, reply_overtakes_invalidation) \
  each(D12, invalidation_overtakes_reply) \
  each(D13, reads_expired_fields) \
  each(D14, hset_keeps_deadline) \
  each(T1, trusts_leader_clock) \
  each(T2, set_back_revives_keys) \
  each(F1, level_before_promise) \
  each(F2, snapshot_omits_level) \
  each(F3, joins_before_promise) \
  each(G1, snapshot_omits_effects) \
  each(G2, acknowledges_effects_early) \
  each(G3, skips_earlier_effects) \
  each(G4, snapshot_omits_timers) \
  each(G5, command_overtakes_timer) \
  each(G6, read_overtakes_timer) \
  each(G7, no_entry_for_timer) \
  each(G8, timer_keeps_old_time) \
  each(G9, watch_skips_acknowledged) \
  each(G10, watch_ignores_snapshot) \
  each(G11, stale_read_of_any_age) \
  each(V1, fork_shares_generation) \
  each(V2, fork_lacks_blocked_clients) \
  each(V3, fork_runs_duplicate) \
  each(V4, fork_outlives_abort) \
  each(V5, fork_outlives_term) \
  each(V6, evaluation_gets_later_time) \
  each(V7, proposal_overtakes_evaluation) \
  each(V8, effects_get_other_seed) \
  each(V9, effects_omit_pfcount) \
  each(V10, fork_shares_upload) \
  each(V11, reads_speculative_state) \
  each(V12, effects_omit_watched_keys) \
  each(V13, pieces_outlive_term) \
  each(V14, snapshot_between_pieces) \
  each(V15, runs_before_intent_commits) \
  each(K1, dead_leader_ends_promise) \
  each(K2, campaigns_despite_promise) \
  each(K3, higher_term_ends_promise) \
  each(K4, votes_right_after_start) \
  each(K5, lease_starts_late) \
  each(K6, lease_ignores_drift) \
  each(K7, lease_ignores_suspend) \
  each(K8, lease_checked_early) \
  each(K9, lease_without_quorum) \
  each(K10, lease_during_member_change) \
  each(K11, lease_after_transfer) \
  each(K12, no_retry_of_refused_votes) \
  each(K13, lease_read_ignores_commit) \
  each(H1, runs_after_freeze) \
  each(H2, reads_departed_shard) \
  each(H3, retries_at_next_group) \
  each(H4, changes_epoch_early) \
  each(H5, moves_after_cancel) \
  each(H6, activates_before_release) \
  each(H7, replaced_disk_counts) \
  each(H8, recreates_deleted_replica) \
  each(H9, move_lowers_time) \
  each(H10, serves_old_epoch) \
  each(H11, acknowledges_functions_early) \
  each(H12, cross_slot_transaction) \
  each(H13, shard_repeats_messages) \
  each(H14, served_clients_not_reported) \
  each(H15, ignores_refused_publish) \
  each(H16, fork_misses_activation) \
  each(H17, shards_not_set_back) \
  each(H18, ignores_report_gap) \
  each(H20, no_relay) \
  each(H21, follower_activates_frozen) \
  each(H22, freezes_before_copy) \
  each(H25, rereplication_ignores_zones) \
  each(H26, rereplicates_in_wide_outage) \
  each(H27, returned_node_stays_empty) \
  each(H28, no_rereplication) \
  each(H29, rebalance_ignores_pins) \
  each(H30, recovery_resets_epoch) \
  each(H31, recovery_without_fencing) \
  each(H32, recovery_omits_log_tail) \
  each(H33, recovery_ignores_sealed_copy) \
  each(H34, recovery_ignores_survivor) \
  each(H35, mixes_query_copies) \
  each(H36, runs_late_queries) \
  each(N1, write_ignores_budget) \
  each(N2, unbounded_command_growth) \
  each(N3, unbounded_transaction_growth) \
  each(N4, budget_exceeds_voters) \
  each(N5, budget_not_renewed) \
  each(N6, unbounded_script_growth) \
  each(N11, volatile_evicts_any_key) \
  each(N12, write_outruns_eviction) \
  each(N13, replicas_evict_differently) \
  each(N14, evictions_not_logged) \
  each(N15, other_memory_as_data) \
  each(N16, shortage_evicts) \
  each(N17, rename_ignores_budget) \
  each(N18, once_stores_refusal) \
  each(N19, counts_lagging_replica) \
  each(N20, volatile_ignores_other_groups) \
  each(N21, command_overtakes_repeatable) \
  each(N22, returns_dropped_reply) \
  each(N23, limit_splits_transaction) \
  each(N24, trial_skips_reads) \
  each(Q15, barrier_before_delivery) \
  each(Q16, barrier_joins_earlier_request) \
  each(U1, leader_blames_own_disk) \
  each(U2, timer_ignores_vote_write) \
  each(U3, late_votes_dropped) \
  each(U30, several_syncs_as_one) \
  each(U31, idle_leader_blames_disk) \
  each(U32, transfer_ignores_slow_commits) \
  each(U33, stop_ignores_slow_disks) \
  each(U4, stuck_leader_stays) \
  each(U5, lagging_follower_runs_first) \
  each(U6, handover_bounces) \
  each(U7, resends_by_time) \
  each(U8, rollback_unnoticed) \
  each(U9, rollback_refilled_at_once) \
  each(U10, clone_is_believed) \
  each(U11, operation_outlives_deadline) \
  each(U12, hang_needs_entry) \
  each(U13, probe_skips_service) \
  each(U14, probe_wakes_service) \
  each(U15, successor_far_behind) \
  each(U16, last_able_voter_leaves) \
  each(U17, hung_voter_stays) \
  each(U18, deadline_ignores_progress) \
  each(U19, calls_ignore_cost) \
  each(U20, reads_pile_up) \
  each(U21, progress_hides_in_call) \
  each(U34, patience_ignores_deadline) \
  each(U35, lag_is_absolute) \
  each(U36, first_report_is_trusted) \
  each(U37, hung_follower_seems_able) \
  each(U38, service_gets_single_commands) \
  each(U39, address_from_caller) \
  each(U40, candidates_stay_together) \
  each(U41, copy_outlives_truncation) \
  each(U42, copy_outlives_void_log) \
  each(U43, copies_dropped_entries) \
  each(U44, idle_group_keeps_segments) \
  each(U45, log_kept_for_one_entry) \
  each(W1, switches_version_early) \
  each(W2, snapshot_omits_version) \
  each(W3, message_before_version) \
  each(W4, snapshot_omits_monitors) \
  each(W5, exit_not_resent) \
  each(W6, restart_keeps_monitors) \
  each(W7, silence_not_reported) \
  each(W8, live_follower_as_silent) \
  each(W9, snapshot_omits_replies) \
  each(W10, command_opens_session) \
  each(W11, monitored_session_expires) \
  each(W12, resends_in_new_session) \
  each(W13, ignores_signs_of_life) \
  each(W14, silence_outlasts_leader) \
  each(X1, keeper_takes_older_catalog) \
  each(X2, list_not_synced) \
  each(X3, new_disk_takes_old_place) \
  each(X4, switch_ignores_disks) \
  each(X5, removed_disk_returns) \
  each(X6, catalog_reuses_id) \
  each(X7, catalog_takes_older_members) \
  each(X8, failed_replica_is_forgotten) \
  each(X9, remade_group_keeps_session) \
  each(X10, publishes_before_promise) \
  each(X11, older_program_takes_kind) \
  each(X12, host_leaves_with_majority) \
  each(X13, replacement_is_forgotten)
// clang-format on

namespace troupe {

namespace mutant_names {
using enum mutant;
#define TROUPE_MUTANT_ALIAS(code, name) inline constexpr mutant name = mutant::code;
TROUPE_MUTANT_NAMES(TROUPE_MUTANT_ALIAS)
#undef TROUPE_MUTANT_ALIAS
} // namespace mutant_names

/// Returns the mutant's name, or its code if it has no name.
[[nodiscard]] constexpr std::string_view alias_of(const mutant_row& row) {
#define TROUPE_MUTANT_CASE(code, name)                                                                                 \
  case mutant::code: return #name;
  switch (row.what) {
    TROUPE_MUTANT_NAMES(TROUPE_MUTANT_CASE)
  default: return row.name;
  }
#undef TROUPE_MUTANT_CASE
}

/// Returns whether `word` is the mutant's code or name.
[[nodiscard]] constexpr bool names_mutant(std::string_view word, const mutant_row& row) {
  return word == row.name || word == alias_of(row);
}

} // namespace troupe

// The macro of mutant.hpp knows only the codes.
#undef TROUPE_MUTANT
#define TROUPE_MUTANT(name) (::troupe::chosen_mutant == ::troupe::mutant_names::name)

#endif
