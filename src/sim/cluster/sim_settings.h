/* SPDX-License-Identifier: MIT */
/* sim_settings.h -- the settings of a node's engine and journal. With the chance of the knob unequal, a node draws
 * its own at a start, around those of the run. The draws depend on the seed, the node and its life alone. */
#ifndef DECREE_SIM_SETTINGS_H
#define DECREE_SIM_SETTINGS_H

#include "sim_cluster.h"
#include "start.h"

/* Opens the engine, with the log and the registers. */
void sim_settings_open_engine(struct sim_node *node, const struct start *start);

/* Changes what the options of the run have set. */
void sim_settings_of_journal(struct sim_node *node, struct disk_journal_options *disk);

#endif
