/* SPDX-License-Identifier: MIT */
/* backup_cluster.h -- finds out whether a running cluster is the one that a backup has followed last.
 *
 * The cluster's id is not enough, because clusters with the same flags have the same one. So the
 * member compares its own history with the digest at the backup's end (backup_proof.h). It does
 * that only for root. For other users, a running follower must be at the cluster's present
 * revision.
 */
#ifndef DECREE_CMD_BACKUP_CLUSTER_H
#define DECREE_CMD_BACKUP_CLUSTER_H

#include "backup_folder.h"
#include "client.h"

struct cluster_match {
    /* The other fields are valid only if this is OK. Otherwise the client has the error text. */
    enum grpc_status code;

    /* NULL if this is the backup's cluster. Otherwise it says why that is not proved, as text to
     * print after the server's name. */
    const char *doubt;

    /* This is the backup's cluster, and the backup has reached the revision that the cluster had at the call. */
    bool is_up_to_date;
};

/* Checks whether the client's cluster is the backup's. Reads the folder, and gives a running follower some seconds to
 * catch up. Errors: INVALID if there is no backup, and those of reading. */
int backup_match_cluster(struct backup_folder *folder, struct client *client,
                         struct cluster_match *ret_match);

#endif
