/* SPDX-License-Identifier: MIT */
/* sim_settings.h -- the settings that may differ between members. With the chance of the knob unequal, a node draws
 * its own at a start, around those of the run. The draws depend on the seed, the node and its life alone. */
#ifndef DECREE_SIM_SETTINGS_H
#define DECREE_SIM_SETTINGS_H

#include "sim_cluster.h"

/* Both change what the options of the run have set. */
void sim_settings_of_cores(const struct sim_node *node, struct decree_config *core,
                           struct decree_registers_config *registers);
void sim_settings_of_journal(struct sim_node *node, struct disk_journal_options *disk);

#endif
