/* SPDX-License-Identifier: MIT */
/* backup_cluster.h -- finds out whether a running cluster is the one that a backup has followed
 * last.
 *
 * The cluster's id is not enough, because clusters that were started with the same flags have
 * the same id. So a member of the cluster is asked to compare its own history with the digest at
 * the backup's end (backup_proof.h).
 *
 * Only root may ask for that. For any other user, the cluster is accepted if a follower is
 * running, and the backup is at the cluster's current revision.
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

    /* True if this is the backup's cluster, and the backup has reached the revision that the
     * cluster had when backup_match_cluster() was called. */
    bool is_up_to_date;
};

/* Checks whether the client's cluster is the backup's. Reads the folder, and gives a running follower some seconds to
 * catch up. Errors: INVALID if there is no backup, and those of reading. */
int backup_match_cluster(struct backup_folder *folder, struct client *client,
                         struct cluster_match *ret_match);

#endif
