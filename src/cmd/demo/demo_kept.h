/* SPDX-License-Identifier: MIT */
/* demo_kept.h -- ends the clusters that `decree demo --keep` left running.
 *
 *     TMPDIR/decree-demo-XXXXXX/kept      the demonstration ended well, and its cluster was left
 *                              /n1.pid    proves which process is n1; see pid_file.h
 */
#ifndef DECREE_CMD_DEMO_KEPT_H
#define DECREE_CMD_DEMO_KEPT_H

#include "demo_cluster.h"

/* Marks the cluster as left running. Returns 0 or a negative errno. */
int demo_kept_mark(const struct demo_cluster *cluster);

/* Ends all that were left by this user, removes their folders, and prints which. Returns an exit status. */
int demo_kept_stop(void);

#endif
