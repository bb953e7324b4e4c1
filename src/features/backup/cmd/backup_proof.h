/* SPDX-License-Identifier: MIT */
/* backup_proof.h -- proves that a member has a backup's history: by the digest of its last frame, or else by a test restore.
 *
 * Usually the follower sends that digest (history_digest.h), and the member compares it with its own. This fails in two cases:
 *
 *   - The frame is of release 0.3.0 and has no digest, or the member has been loaded after a compaction that the frame lacks. The
 *     follower then computes the digest for the member's compaction from its own files, and sends that.
 *   - The member runs release 0.3.0. The follower then compares the hash of its restored store with the member's HashKV.
 *
 * `end` is the last whole frame that the follower has written.
 */
#ifndef DECREE_CMD_BACKUP_PROOF_H
#define DECREE_CMD_BACKUP_PROOF_H

#include "backup_folder.h"
#include "client.h"

struct history_answer {
    /*
     * The outcome of backup_ask_history(). It is OK, ABORTED if the member's history differs from
     * the backup's, OUT_OF_RANGE if the member has compacted beyond the backup's end, or another
     * error of the client.
     */
    enum grpc_status code;
    bool compares_digests, is_proven;
    int64_t compacted;
    uint64_t connection; /* see client_connection_number() */
};

/*
 * Asks a member whether it has the backup's history up to `end`. It opens a stream from there, and
 * ends it at the first message. The call needs root's rights.
 */
struct history_answer backup_ask_history(struct client *client, uint64_t cluster_id,
                                         const struct backup_place *end);

/*
 * Recomputes the history's digest in `end`, as it would be in a store that is compacted at the
 * revision `compacted`. After an error, folder->sentence says why, and the follower must begin a
 * new chain of files.
 */
int backup_renew_digest(struct backup_folder *folder, struct backup_place *end, int64_t compacted);

enum proof_result {
    PROOF_SAME = 1,
    PROOF_FAILED, /* A new chain of files must begin. The folder's `sentence` says why. */
    /* The server has not answered. The client has the error, and has moved on to its next
     * server. */
    PROOF_UNANSWERED
};

/*
 * Compares the hash of the restored backup with that of the server that has answered the client
 * last. *ret_code is the status of that call, if the result is PROOF_UNANSWERED.
 */
enum proof_result backup_compare_hashes(struct backup_folder *folder,
                                        const struct backup_place *end, struct client *client,
                                        enum grpc_status *ret_code);

#endif
