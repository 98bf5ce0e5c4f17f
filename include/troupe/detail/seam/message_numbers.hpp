/// \file
/// The type ids that Troupe takes of CAF 1.1. No id of a local message leaves its process, so their order may change.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

namespace troupe::seam {

inline constexpr std::uint16_t first_type_id = 8192;
inline constexpr std::uint16_t last_type_id = 8447;

/// Each argument of `TROUPE_LOCAL_MESSAGE` in the library, between spaces.
inline constexpr std::string_view local_message_names =
    " addresses_resolved announce announcement announcements answer_queries append_entries append_reply applied "
    "applied_command applied_commands applier_probe applier_progress apply_due apply_entries ask_effects "
    "ask_read_index ask_standing ask_state barrier_reply beat_due begin begin_dialing build_job call carry_out "
    "carry_out_build carry_out_chore carry_out_job carry_out_quietly carry_out_read change_outcome change_request "
    "chore_due chore_finished command_list credentials_reloaded deadline_due dialed_by_peer disk_room disk_work_due "
    "effect effect_done effect_news effect_receiver effects_due entries_evaluated entries_fetched evaluate_entries "
    "evaluation_begun evaluation_labelled fetch_entries fetch_piece files_due follower_heard forward forward_reply "
    "founding_answer founding_call founding_due founding_news founding_progress group_durable hand_over "
    "health_changed health_frame held_due idle_due inbound_links install_snapshot installed_snapshot keep_operations "
    "kill_evaluation leader_news leadership_callback leadership_change let_go level_outcome level_promised "
    "level_report level_state link_down link_due link_refused link_sighting link_traffic link_up links_changed "
    "load_snapshot log_read look_up lost_message_due lost_request members_committed batch_due notices_due "
    "open_to_peers operations_due order_ended order_snapshot outcome peer_identified peer_news peer_noted peer_state "
    "persist_request persisted piece_fetched piece_read piece_stored raft_event::commit_whole_log "
    "raft_event::time_out read_barrier read_log_request reception_failed recover_log recovered_group release_log "
    "request_vote resp::action::report_memory resp::health_due resp::health_updated resp::measure_disk_space "
    "resp::measured_disk_space resp::report_order resp::reports_wanted resp::service_state room_due service_look_due "
    "session_answers set_courier shard_result sharding::ask_controller sharding::budget_changed sharding::build_shard "
    "sharding::event::holdings_applied sharding::event::map_applied sharding::hand_over_groups sharding::lend_shard "
    "sharding::replica_made sharding::root_attached sharding::serve_client sharding::shard_batch sharding::shard_call "
    "sharding::shard_news sharding::shard_notice sharding::shard_outcomes sharding::transfer_order sink_finished "
    "campaign_report group_arrived group_left group_result groups::ask_catalog groups::catalog_replied "
    "groups::catalog_update groups::change_group groups::check_leaving groups::group_opened groups::hand_over_all "
    "groups::host_attached groups::list_report groups::members_learned groups::open_group groups::replica_failed "
    "groups::replica_started groups::watch_groups raft_event::campaign_turn "
    "budget_turn version_hold node_attached node_refused handle_event::actor_exited "
    "port_submission slice_due signs_of_life handle_request handle_due handle_event::released "
    "forget_replica log_failed open_replica replica_opened "
    "ask_client_counts client_counts client_message client_messages "
    "snapshot_checked snapshot_job snapshot_reply snapshot_written start start_all start_all_reply start_reply "
    "state_built state_view_taken stop_link stop_peer store_promise submission_accepted submission_answered "
    "submission_refused submit subscribe_to_leadership take_snapshot take_state_view ticket_shown timeout_now "
    "turn_given turn_wanted view_released view_returned visit_machines vote_reply vouch_for vouched want_level "
    "watch_files watch_founding watch_health watch_peer ";
static_assert(std::ranges::count(local_message_names, ' ') <= last_type_id - first_type_id);

consteval std::uint16_t local_message_id(std::string_view name) {
  auto id = first_type_id;
  for (auto rest = local_message_names.substr(1); !rest.empty(); ++id) {
    const auto end = rest.find(' ');
    if (rest.substr(0, end) == name)
      return id;
    rest.remove_prefix(end + 1);
  }
  throw "add this message to local_message_names";
}

} // namespace troupe::seam
