/* SPDX-License-Identifier: MIT */
/* backup_proof.h -- shows that a server has the history of a backup, before the follower continues that backup.
 *
 * The cluster's id does not show it: two restores of one snapshot have the same id, and so has a cluster that begins anew. The last
 * change does not show it either. So the follower restores its last moment, compacts that store as far as the server has, and
 * compares the hashes of both. These cover every key, and every change that the server can still read. The proof needs nothing but
 * the files and HashKV, so it holds for the backups and the servers of release 0.3.0 too.
 */
#ifndef DECREE_CMD_BACKUP_PROOF_H
#define DECREE_CMD_BACKUP_PROOF_H

#include "backup_folder.h"
#include "client.h"

enum proof_result {
    PROOF_SAME = 1,
    PROOF_FAILED,    /* the chain must end; the folder's sentence says why */
    PROOF_UNANSWERED /* the client has the error, and has moved on to its next server */
};

/* The last hash of the backup's side, which a second attempt need not compute again. All zero for a new chain. */
struct backup_proof {
    int64_t revision, compacted;
    uint32_t hash;
    enum grpc_status code; /* of PROOF_UNANSWERED */
};

/* end is the last whole frame that the follower has written. The server is the one that has answered the client last. */
enum proof_result backup_prove(struct backup_proof *proof, struct backup_folder *folder,
                               const struct backup_place *end, struct client *client);

#endif
