/* SPDX-License-Identifier: MIT */
/* sim_scenario_inside.h -- declares the scenarios that the table in sim_scenario.c takes from other
 * files. */
#ifndef DECREE_SIM_SCENARIO_INSIDE_H
#define DECREE_SIM_SCENARIO_INSIDE_H

#include "sim_run.h"

#define NODE(id) (1u << (id))

void scenario_prepare_busy_disk(struct sim_options *options);
void scenario_script_busy_disk(struct sim_run *run);

/* The following scenarios are about members: how they join, leave, lose their data and lead. */
void scenario_prepare_roster(struct sim_options *options);
void scenario_prepare_wiped_alone(struct sim_options *options);
void scenario_prepare_old_folder(struct sim_options *options);
void scenario_prepare_no_witness(struct sim_options *options);
void scenario_prepare_six(struct sim_options *options);
void scenario_prepare_damaged_records(struct sim_options *options);
void scenario_prepare_lost_file(struct sim_options *options);
void scenario_script_moved_files(struct sim_run *run);
void scenario_script_lost_file(struct sim_run *run);
void scenario_script_wiped_disk(struct sim_run *run);
void scenario_script_wiped_alone(struct sim_run *run);
void scenario_script_foreign_folder(struct sim_run *run);
void scenario_script_old_folder(struct sim_run *run);
void scenario_script_late_witness(struct sim_run *run);
void scenario_script_no_witness(struct sim_run *run);
void scenario_script_removed_returns(struct sim_run *run);
void scenario_script_all_others_replaced(struct sim_run *run);
void scenario_script_repair_waits(struct sim_run *run);
void scenario_script_stale_roster(struct sim_run *run);
void scenario_script_recovery(struct sim_run *run);
void scenario_script_last_member(struct sim_run *run);
void scenario_prepare_wrong_voter(struct sim_options *options);
void scenario_script_wrong_voter(struct sim_run *run);
void scenario_prepare_follower_removed(struct sim_options *options);
void scenario_script_follower_removed(struct sim_run *run);
void scenario_prepare_cuts(struct sim_options *options);
void scenario_script_unheard_member(struct sim_run *run);
void scenario_prepare_founders_wait(struct sim_options *options);
void scenario_script_founders_wait(struct sim_run *run);
void scenario_script_founders_wiped(struct sim_run *run);
void scenario_prepare_sole_founder(struct sim_options *options);
void scenario_script_sole_founder(struct sim_run *run);
void scenario_prepare_late_founder(struct sim_options *options);
void scenario_script_late_founder(struct sim_run *run);
void scenario_script_slow_heartbeats(struct sim_run *run);
void scenario_prepare_two_sites(struct sim_options *options);
void scenario_script_two_sites(struct sim_run *run);
void scenario_script_flapping_site(struct sim_run *run);
void scenario_prepare_last_resort(struct sim_options *options);
void scenario_script_last_resort(struct sim_run *run);
void scenario_prepare_small_packets(struct sim_options *options);
void scenario_script_leader_sends_small(struct sim_run *run);
void scenario_script_leader_gets_small(struct sim_run *run);
void scenario_script_no_better_leader(struct sim_run *run);
void scenario_prepare_first_sends_small(struct sim_options *options);
void scenario_script_first_sends_small(struct sim_run *run);
void scenario_script_crawling_links(struct sim_run *run);
void scenario_prepare_crawling_links(struct sim_options *options);
void scenario_script_damaged_records(struct sim_run *run);

#endif
