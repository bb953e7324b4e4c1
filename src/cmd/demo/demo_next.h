/* SPDX-License-Identifier: MIT */
/* demo_next.h -- what to type after the demonstration. The lines work as printed: they name the program that runs now, in
 * whatever folder it is, and ports that are free. */
#ifndef DECREE_CMD_DEMO_NEXT_H
#define DECREE_CMD_DEMO_NEXT_H

#include "demo_cluster.h"

/* How to start a store of one's own. */
void demo_next_print(const struct demo_cluster *cluster);

/* How to use and to end the cluster, which stays. */
void demo_next_print_kept(const struct demo_cluster *cluster);

#endif
